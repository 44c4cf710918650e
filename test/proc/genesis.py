"""Signing keys and a signed genesis for pbft spaces, made as their owners would make them."""
import os

from nodes import skein


class Keys:
    """A key for each of the nodes 1 to `count`, in `folder`."""

    def __init__(self, folder, count=4):
        self.paths = {number: os.path.join(folder, f"signing-{number}.key") for number in range(1, count + 1)}
        self.members = ",".join(f"{number}:{skein('trust', 'key', path).strip()}" for number, path in self.paths.items())

    def setting(self, number):
        """For the command line of skeind."""
        return ["--signing-key", self.paths[number]] if number in self.paths else []

    def space(self, name, prefix):
        """What follows the prefix in SPACE CREATE."""
        signatures = ",".join(skein("trust", "sign", path, name, prefix, self.members).strip() for path in self.paths.values())
        return "PROTOCOL", "pbft", "OPTION", "members", self.members, "signatures", signatures

    def chain(self, name, prefix):
        """The same for a chain space with quick blocks."""
        signatures = ",".join(skein("trust", "sign", path, name, prefix, self.members, "--chain", "--block-ms", 50).strip()
                              for path in self.paths.values())
        return "PROTOCOL", "chain", "OPTION", "members", self.members, "signatures", signatures, "block-ms", "50"
