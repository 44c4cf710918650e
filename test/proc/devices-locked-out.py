"""A guest that writes by its certificate's name is given a secret as a device. Its refusal raises the alarm at once."""
import tempfile

import mosquitto
from harness import check, free_port, run, wait_for
from mqtt import Brokers


def main():
    mosquitto.need()
    with tempfile.TemporaryDirectory() as folder:
        authority = mosquitto.certificate(folder, "authority")
        server, lamp = (mosquitto.certificate(folder, name, authority) for name in ("server", "lamp"))
        port = free_port()
        listener = f"mqtts://127.0.0.1:{port} cert={server}.crt key={server}.key ca={authority}.crt login=certificate anonymous=guest"
        publish = ["mosquitto_pub", "-h", "127.0.0.1", "-p", port, "--cafile", f"{authority}.crt", "--cert", f"{lamp}.crt",
                   "--key", f"{lamp}.key", "-i", "lamp", "-V", 5, "-q", 1, "-t", "by/lamp", "-m", 1]
        with Brokers(1, ("--mqtt-listeners", listener)) as site:
            site.wait_all_serve()
            # The first rule takes note of the site's start, so that the second gives devices no minute to connect.
            site.call(1, "RULE", "CREATE", "first", "WHEN", "none > 1", "UNKNOWN", "off")
            site.call(1, "ACL", "SETUSER", "guest", "on", "topic-write=by/%u")
            check(not mosquitto.call(*publish, code=None), "the guest is let in")
            site.call(1, "DEVICE", "ADD", "lamp", "SHA256", "0" * 64)
            site.call(1, "DEVICE", "ENTITY", "lamp", "power", "TOPIC", "by/lamp")
            site.call(1, "RULE", "CREATE", "lost", "DEVICES")
            check(mosquitto.call(*publish, code=None), "the guest is refused the device's id")
            wait_for("the alarm", lambda: "lamp seems locked out" in str(site.call(1, "ALARM", "LIST")), 90)


run(main)
