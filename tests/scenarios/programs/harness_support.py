"""Runs any command of keelson-sim for test_workloads.py and test_antithesis.py."""
import json
import pathlib
import platform
import re

import pytest

from tests.scenarios.programs.scenario_runs import Line, Simulator
from tests.support import ROOT, commands

EXAMPLE = pathlib.Path(ROOT, "scenarios", "examples", "python-service.toml").read_text(encoding="utf-8")
IDLE = '[[machine]]\nname = "n1"\nprogram = "/bin/sleep"\narguments = ["100000"]\n'
NEEDS_X86 = pytest.mark.skipif(platform.machine() != "x86_64", reason="this host is no x86-64")


class CommandLine(Simulator):
    def __call__(self, *arguments, expect=0):
        done = commands.run(self.program, *arguments, expect=None, cwd=self.folder)
        if done.returncode == 2 and "packaged program" in done.stderr:
            pytest.skip(done.stderr.strip())
        assert expect in (None, done.returncode), done.output[-4000:]
        return done

    def save(self, text):
        (self.folder / "my.toml").write_text(text, encoding="utf-8")

    def gate(self, *flags, expect=0):
        return json.loads(self("gate", "--scenario", "my.toml", "--json", *flags, expect=expect).stdout)

    def refusal(self, text):
        done = self.run(text)
        assert done.returncode == 2, done.output
        return done.stderr

    def replayed(self, *run):
        """Returns the trace of a run, which may fail."""
        self("replay", *run, "--trace", "trace.txt", expect=None)
        text = (self.folder / "trace.txt").read_text(encoding="utf-8", errors="replace")
        found = re.findall(r"^\[ *([\d.]+)s\] (\S+) ([^:\s]+): (.*)$", text, re.MULTILINE)
        return [Line(float(time), *rest) for time, *rest in found]


@pytest.fixture(name="sim")
def command_line(programs, tmp_path):
    return CommandLine(programs, tmp_path)


def assertions_of(report):
    return {each["message"]: (each["type"], each["true"], each["false"], each["verdict"])
            for each in report["assertions"]}
