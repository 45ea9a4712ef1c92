"""What the tests of races and hangs share: a folder with the benchmark's bugs, and searches in it."""

import pathlib
import re
import shutil

import pytest

from tests.scenarios.programs.harness_support import CommandLine
from tests.support import commands

BUGS = pathlib.Path(__file__).resolve().parents[2] / "bench/race_bugs"


class Project(CommandLine):
    def write(self, name, text):
        (self.folder / name).write_text(text)

    def build(self, line):
        tool = line.split()[0]
        if not shutil.which(tool):
            pytest.skip(f"{tool} is not installed")
        commands.run("sh", "-c", line, cwd=self.folder)

    def search(self, command, *flags, seeds=200, expect=1):
        return self("run", "--jobs", "1", "--until-failure", "--seeds", str(seeds), *flags, "--", *command.split(),
                    expect=expect).stdout

    def place(self, file, text):
        """Returns "FILE:LINE" for the first line that has the text."""
        lines = (self.folder / file).read_text().splitlines()
        return f"{file}:{next(number for number, line in enumerate(lines, 1) if text in line)}"


def failed_seed(report):
    return re.search(r"seed (\d+) broke", report)[1]


@pytest.fixture(name="project")
def project_with_bugs(programs, tmp_path):
    shutil.copytree(BUGS, tmp_path, dirs_exist_ok=True)
    return Project(programs, tmp_path)
