"""Puts the leaders of a playground where a measurement needs them. Left to itself, a cluster elects them by chance."""
from harness import wait_for


def leads(ground, number):
    with ground.client(number) as client:
        return client.call("INFO", "skein").count(b"role=leader")


def place_leaders(ground, leaders):
    """`leaders` has a node's number for each space."""
    def placed():
        if all(leads(ground, number) == list(leaders.values()).count(number) for number in ground.numbers):
            return True
        for number in ground.numbers:
            with ground.client(number) as client:
                client.pipeline([("NODE", "TRANSFER", leader, space) for space, leader in leaders.items() if leader != number])
        return False
    wait_for("the leaders are where they were sent", placed, 60, 0.5)
