"""`gate --before` follows a test through a rename, and tells a renamed test from a new one."""

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.support import commands
from tests.tools.suite_support import build_suite, gate_flags

pytestmark = NEEDS_X86
GATE = (*gate_flags(30), "--explain", "0", "--before", "old", "--search", "2s", "--")

# The calls in `sell` make half of the seeds fail. With a rare race, the verdict would depend on the machine's speed.
SEATS = """
import os
import threading
import unittest


class Hall:
    sold = 0

    def sell(self):
        seat = self.sold
        for _ in range(12):
            os.getppid()
        self.sold = seat + 1

    def taken(self):
        return self.sold


class HallTest(unittest.TestCase):
    def test_rush(self):
        hall = Hall()
        desks = [threading.Thread(target=hall.sell) for _ in range(3)]
        for desk in desks:
            desk.start()
        for desk in desks:
            desk.join()
        self.assertEqual(hall.taken(), 3)
"""


def test_an_old_race_stays_old_if_its_method_test_class_and_file_are_renamed(sim):
    (sim.folder / "old").mkdir()
    (sim.folder / "old" / "test_hall.py").write_text(SEATS)
    renamed = SEATS.replace("taken", "occupied").replace("test_rush", "test_crowd").replace("HallTest", "Seats")
    (sim.folder / "test_seats.py").write_text(renamed)
    text = sim(*GATE, "/usr/bin/python3", "-m", "unittest", "-v").stdout
    assert "also before this change: command/test test_crowd" in text


def edit_suite(folder, old, new):
    source = folder / "suite.c"
    source.write_text(source.read_text().replace(old, new))
    commands.run("cc", "-g", "-O1", "-pthread", "suite.c", "-o", "suite", cwd=folder)


@pytest.mark.parametrize("was_racy, code, words", [
    (True, 0, "also before this change"), (False, 1, "not found before this change")])
def test_a_renamed_test_of_a_divided_suite_is_compared_with_itself(sim, was_racy, code, words):
    build_suite(sim.folder / "old", is_racy=was_racy)
    build_suite(sim.folder, is_racy=True)
    edit_suite(sim.folder, "S.adds", "S.sums")
    assert words in sim(*GATE, "./suite", expect=code).stdout


def test_the_flake_of_a_deleted_test_excuses_no_test_that_was_there_before(sim):
    build_suite(sim.folder / "old", is_racy=True)
    build_suite(sim.folder, is_racy=True)
    edit_suite(sim.folder, '"S.follows", "S.adds"', '"S.follows", "S.plain8", NULL')
    edit_suite(sim.folder, "S.adds", "S.idles")
    assert "with it: command/test S.idles" in sim(*GATE, "./suite", expect=1).stdout


def test_a_failure_of_a_new_test_is_said_to_be_that(sim):
    (sim.folder / "old").mkdir()
    (sim.folder / "old" / "test_hall.py").write_text(SEATS.replace("range(3)", "range(1)").replace(", 3)", ", 1)"))
    added = SEATS[SEATS.index("    def test_rush"):].replace("test_rush", "test_crowd")
    (sim.folder / "test_hall.py").write_text((sim.folder / "old" / "test_hall.py").read_text() + added)
    text = sim(GATE[0], "--allow-undecided", *GATE[1:], "/usr/bin/python3", "-m", "unittest", expect=1).stdout
    assert "in a new test" in text and "not found before" not in text
