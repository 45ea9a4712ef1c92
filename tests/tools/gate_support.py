"""A quick suite with a race and a timing assumption, and ways to disturb the tester while it runs."""

import contextlib
import json
import pathlib
import subprocess
import time

import pytest

from tests.scenarios.programs.harness_support import CommandLine
from tests.support import commands
from tests.tools.test_report_by_test import SUITE

# The suite obeys GoogleTest's filter.
FILTER = 'char* f = getenv("GTEST_FILTER"); if (f && (*f == \'-\' ? strstr(f, test) != 0 : !is(f + 2))) continue;'
SOURCE = "#include <stdlib.h>\n" + SUITE.replace("*++argv)) {", "*++argv)) {" + FILTER)
GATE = ("gate", "--shrink", "0", "--out", "out")


def build(folder, source=SOURCE):
    commands.run("cc", "-O1", "-pthread", "-x", "c", "-", "-o", "suite", cwd=folder, stdin=source)


@pytest.fixture(name="sim")
def with_suite(programs, tmp_path):
    build(tmp_path)
    return CommandLine(programs, tmp_path)


def report_of(sim, subcommand, *arguments, expect=0):
    return json.loads(sim(subcommand, "--json", *arguments, expect=expect).stdout)


@contextlib.contextmanager
def started(sim, *arguments):
    with subprocess.Popen([sim.program, *arguments], cwd=sim.folder, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def wait_for(condition):
    for _ in range(12_000):
        if found := condition():
            return found
        time.sleep(0.005)
    raise TimeoutError


def saved_seeds(sim):
    return sum(json.loads(each.read_text())["seeds"] for each in sim.folder.glob("out/*.json"))


def children_of(pid):
    try:
        return [int(each) for each in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    except OSError:
        return []
