"""Brokers whose disks and clocks go through test/nemesis/shim.c."""
import os
import sys
from unittest import mock

from harness import BUILD, ROOT
from mqtt import Brokers

sys.path.insert(0, os.path.join(ROOT, "test", "nemesis"))
import control  # noqa: E402
import power  # noqa: E402


class FaultyBrokers(Brokers):
    def __init__(self, *arguments):
        self.controls = {}
        super().__init__(*arguments)

    def start(self, number, *more, **others):
        if number not in self.controls:
            self.controls[number] = control.Control(self.path(f"{number}.control"))
        variables = control.environment(self.controls[number], self.path(f"{number}.undo"))
        with mock.patch.dict(os.environ, variables, LD_PRELOAD=os.path.join(BUILD, "nemesis-shim.so")):
            super().start(number, *more, **others)

    def cut_power(self, chance, everything):
        """Of all at once. Returns how many changes were lost or torn."""
        numbers = list(self.processes)
        for process in self.processes.values():
            process.kill()
        for number in numbers:
            self.end(number)
        return sum(power.cut(self.path(number), self.path(f"{number}.undo"), chance, everything) for number in numbers)
