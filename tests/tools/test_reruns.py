"""A changed run that a limit has ended is no pass, and one pass does not make a part of a storm needed."""

import json
import pathlib
import re
from typing import Any

import pytest

from tests.support.commands import Finished, run


class Specimens:
    """It runs the scenarios of rerun_specimens.cc in a folder."""

    def __init__(self, program: pathlib.Path, folder: pathlib.Path) -> None:
        self.program, self.folder = program, folder

    def __call__(self, *arguments: str, expect: int = 0) -> Finished:
        done: Finished = run(self.program, *arguments, cwd=self.folder, expect=expect)
        return done

    def store(self, scenario: str, *streams: str) -> str:
        """Returns the file of a run that draws 1 from each of these streams."""
        lines = ["keelson-repro 1", f"scenario: {scenario}", "seed: 1", "", *(f"{each} 0 1" for each in streams)]
        (self.folder / "run.repro").write_text("\n".join(lines) + "\n")
        return "run.repro"

    def shrink(self, *arguments: str) -> tuple[dict[str, Any], list[str]]:
        """Returns the report, and the streams that are left."""
        report = json.loads(self("shrink", *arguments, "--json", "--out", "least.repro").stdout)
        return report, re.findall(r"(?m)^(\S+) \d+ \d+$", (self.folder / "least.repro").read_text())


@pytest.fixture(name="specimens")
def make_specimens(programs: pathlib.Path, tmp_path: pathlib.Path) -> Specimens:
    return Specimens(programs.parent / "test-bin" / "rerun-specimens", tmp_path)


@pytest.mark.parametrize("scenario", ["busy", "late"])
def test_a_choice_that_only_shortens_the_run_goes(specimens: Specimens, scenario: str) -> None:
    report, left = specimens.shrink(specimens.store(scenario, "cause", "shortcut"))
    assert (left, report["shrunk"]) == (["cause"], "fully")


def test_a_run_that_never_ends_proves_nothing(specimens: Specimens) -> None:
    report, left = specimens.shrink(specimens.store("endless", "shortcut"))
    assert (left, report["shrunk"]) == (["shortcut"], "partly")
    assert "passes with" not in (specimens.folder / "least.repro").read_text()
    assert 0 < report["rates"]["seeds"]["failed"] == report["rates"]["seeds"]["runs"] < 20


def test_the_cause_is_not_a_choice_that_only_saves_events(specimens: Specimens) -> None:
    text = specimens("cause", specimens.store("busy", "cause", "shortcut"), "--runs", "200", "--json").stdout
    before_all, after_shortcut, after_cause = (point["probability"] for point in json.loads(text))
    assert abs(after_shortcut - before_all) < 0.13 and after_cause == 1


def test_only_the_needed_parts_of_a_fragile_failure_stay(specimens: Specimens) -> None:
    failures = json.loads(specimens("run", "fragile", "--seeds", "40", "--json", expect=1).stdout)["failures"]
    assert len(failures) >= 4
    for failure in failures[:4]:
        one, two = (specimens.shrink("fragile", "--seed", str(failure["seed"]), "--jobs", jobs)[1] for jobs in "12")
        assert one == two
        assert [each for each in one if "/part/" in each] == ["storm/part/2", "storm/part/5"]


@pytest.mark.parametrize("streams, flags, count", [
    ([], ["--at", "1500ms"], "1"), ([], ["--at", "2.5s"], "2"), ([], ["--at", "0.5s"], ""), ([], [], "4"),
    (["crash"], ["--at", "2.5s"], "2")])
def test_files_copies_the_disks_of_a_moment(specimens: Specimens, streams: list[str], flags: list[str],
                                            count: str) -> None:
    text = specimens("files", specimens.store("counter", *streams), "--out", "disks", *flags).stdout
    assert (specimens.folder / "disks/n1/count").read_text() == count
    assert ("at the end of the run" in text) == (not flags)


@pytest.mark.parametrize("streams, time, code, words", [
    ([], "9s", 2, "the run ends at 4.5"), ([], "soon", 2, "is not a time"), ([], "3", 2, "is not a time"),
    (["crash"], "4s", 1, "the disks are lost")])
def test_files_copies_nothing_for_a_moment_that_the_run_lacks(specimens: Specimens, streams: list[str], time: str,
                                                              code: int, words: str) -> None:
    done = specimens("files", specimens.store("counter", *streams), "--out", "disks", "--at", time, expect=code)
    assert words in done.stderr and not (specimens.folder / "disks/n1").exists()
