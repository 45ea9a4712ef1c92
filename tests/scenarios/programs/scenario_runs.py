"""Writes scenario files, runs them, and reads their traces."""

import json
import re
from typing import NamedTuple

import pytest

from tests.support import commands

IDLE_CLIENT = '[[client]]\nname = "c"\nprogram = "/bin/true"\nevery = "1m"\n'
NO_STORM = '[storm]\nlength = "1s"\nfaults = []\n'


def shell(script):
    """The keys that run a shell script."""
    return f"program = \"/bin/sh\"\narguments = ['-c', '''{script} ''']\n"


class Line(NamedTuple):
    time: float
    machine: str
    component: str
    text: str


class Trace(list):
    def printed(self, machine, program=""):
        component = f"program/{program}" if program else "program"
        return [line.text for line in self if (line.machine, line.component) == (machine, component)]

    def matching(self, text):
        return [line for line in self if text in line.text]


class Simulator:
    def __init__(self, programs, folder):
        self.program = programs / "keelson-sim"
        self.folder = folder

    def run_file(self, path, *flags):
        done = commands.run(self.program, "run", path, *flags, cwd=self.folder, expect=None)
        if done.returncode == 2 and "packaged program" in done.stderr:
            pytest.skip(done.stderr.strip())
        return done

    def run(self, text, *flags):
        (self.folder / "my.toml").write_text(text)
        return self.run_file("my.toml", *flags)

    def report(self, text, *flags):
        # Few tests read what a server's failure needs, and finding that takes many runs. A later flag wins.
        quick = [] if "[test]" in text else ["--explain", "0"]
        done = self.run(text, "--json", *quick, *flags)
        assert done.returncode in (0, 1), done.output
        return json.loads(done.stdout)

    def passes(self, text, *flags):
        report = self.report(text, *flags)
        assert not report["failures"] and not report["divergences"], report
        return report

    def failure(self, text, *flags):
        failures = self.report(text, *flags)["failures"]
        assert failures
        return failures[0]

    def trace(self, text, seed=1):
        """The trace of a run that must pass, without its system calls."""
        done = self.run(text, "--seed", str(seed), "--trace", "trace")
        assert done.returncode == 0, done.output
        found = re.findall(r"^\[ *([\d.]+)s\] (\S+) (\S+): (.*)$", (self.folder / "trace").read_text(), re.M)
        return Trace(Line(float(time), *rest) for time, *rest in found if rest[1] != "call")

    def trace_where(self, text, condition):
        """The first trace in which the storm did what the test needs."""
        for seed in range(1, 40):
            if condition(trace := self.trace(text, seed)):
                return trace
        raise AssertionError("no storm did what the test needs")


@pytest.fixture(name="sim")
def simulator(programs, tmp_path):
    return Simulator(programs, tmp_path)
