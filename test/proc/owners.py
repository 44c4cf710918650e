"""Daemons with signing keys and a pbft space `ledger`. Nodes 1 to 4 are its members."""
from genesis import Keys
from harness import Resp, check, wait_for
from nodes import Nodes, fields, skein

MEMBERS = (1, 2, 3, 4)


class Owners(Nodes):
    keys = None
    prefix = "l:"

    def start(self, number, *more, **named):
        self.keys = self.keys or Keys(self.folder, len(MEMBERS))
        super().start(number, *more, *self.keys.setting(number), **named)

    def once(self, number, *words):
        """The reply or error of a single attempt."""
        with Resp(self.port(number), 60) as client:
            return client.pipeline([words])[0]

    def create(self):
        words = ("SPACE", "CREATE", "ledger", "PREFIX", self.prefix, *self.keys.space("ledger", self.prefix))
        self.call(1, "DBSIZE")
        wait_for("the space is created", lambda: (reply := self.once(1, *words)) == "OK" or "already" in str(reply), 60, 0.1)
        for number in MEMBERS:
            self.wait_serving(number)

    def info(self, number):
        return fields(self.call(number, "SPACE", "INFO", "ledger"))

    def wait_serving(self, number):
        wait_for(f"node {number} serves the space", lambda: self.info(number)["writable"], 60)


def expect_no_key_missed(nodes, number):
    """No backup has the signing key, and a restored space would not run with it either."""
    Nodes.start(nodes, number)
    nodes.call(number, "DBSIZE")
    status = skein("status", "--addr", nodes.address(number))
    check("restored without its other members" in status and "signing key" not in status, status)
    nodes.end(number)
