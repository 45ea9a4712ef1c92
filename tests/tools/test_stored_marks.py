"""A stored run names the marks of its situation. A miss is a warning, or makes the file stale."""

import json
import pathlib
import re
from typing import Any

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, CommandLine
from tests.scenarios.programs.test_antithesis import assertion, reporter, say
from tests.support import ROOT
from tests.support.commands import Finished, run

REACHED = "wal: sealed"
MISSED = "wal: no run comes here"


class Folder:
    """It has the stored run `stored/one.repro`."""

    def __init__(self, programs: pathlib.Path, path: pathlib.Path) -> None:
        self.program, self.path = programs / "keelson-gate", path
        self.file = path / "stored" / "one.repro"
        self.file.parent.mkdir()

    def store_fixed_bug(self, *marks: str) -> None:
        text = pathlib.Path(ROOT, "tests/regressions/vote_of_a_removed_node.repro").read_text()  # Its runs are cheap.
        text = re.sub(r"(?m)^(#\+|rate:) .*\n", "", text).replace("\nseed: ", "\nrate: neighbours 20/20\nseed: ")
        self.file.write_text(text + "".join(f"#+ {each}\n" for each in marks))

    def run(self, *arguments: str, expect: int | None = 0) -> str:
        done: Finished = run(self.program, *arguments, cwd=self.path, expect=expect)
        return done.stdout

    def gate(self, *flags: str, expect: int) -> str:
        return self.run("gate", "--scenario", "replaced_leader", "--seeds", "4", "--jobs", "1",
                        "--regressions", "stored", *flags, expect=expect)


@pytest.fixture(name="folder")
def make_folder(programs: pathlib.Path, tmp_path: pathlib.Path) -> Folder:
    return Folder(programs, tmp_path)


@pytest.mark.parametrize("marks, code, missed, verdict", [
    ([f"must reach: {REACHED}", f"reaches: {REACHED}"], 0, [], "held"),
    ([f"reaches: {MISSED}", f"must reach: {REACHED}"], 0, [MISSED],
     f"held, but the run does not reach its mark '{MISSED}'"),
    ([f"must reach: {MISSED}"], 4, [MISSED], f"STALE: the run does not reach its mark '{MISSED}'"),
    ([f"reaches: {MISSED}", "must reach: wal: seald"], 4, ["wal: seald", MISSED],
     f"STALE: the run does not reach its mark 'wal: seald' (did you mean '{REACHED}'?), nor 1 more")])
def test_only_a_required_mark_turns_a_gate_red(folder: Folder, marks: list[str], code: int, missed: list[str],
                                               verdict: str) -> None:
    folder.store_fixed_bug(*marks)
    report = folder.gate("--json", "--junit", "gate.xml", expect=code)
    stored: dict[str, Any] = json.loads(report)["regressions"][0]
    assert (stored["verdict"], stored["missed_marks"], stored["missed_required_mark"]) == (verdict, missed, code == 4)
    assert ("does not reach" in (folder.path / "gate.xml").read_text()) == bool(missed)
    (folder.path / "gate.json").write_text(report)
    text = folder.run("merge", "gate.json", expect=code)
    assert (f"regression stored/one.repro: {verdict}" in text) == bool(missed)
    assert f"{0 if missed else 1} of 1 runs that once showed a bug now pass" in text
    assert f"regression stored/one.repro: {verdict}" in folder.run("merge", "gate.json", "--verbose", expect=code)


@pytest.mark.parametrize("mark, code, words", [
    (f"must reach: {REACHED}", 0, "the run reaches all marks"),
    (f"reaches: {MISSED}", 0, "warning: the run does not reach"),
    (f"must reach: {MISSED}", 4, "STALE: the run does not reach")])
def test_a_replay_says_whether_it_reaches_the_marks(folder: Folder, mark: str, code: int, words: str) -> None:
    folder.store_fixed_bug(mark)
    assert words in folder.run("replay", str(folder.file), expect=code)


@pytest.mark.parametrize("mark, code, is_decided", [
    (f"reaches: {REACHED}", 0, True), (f"reaches: {MISSED}", 0, False), (f"must reach: {MISSED}", 4, False)])
def test_a_search_that_misses_the_situation_calls_no_bug_fixed(folder: Folder, mark: str, code: int,
                                                               is_decided: bool) -> None:
    folder.store_fixed_bug(mark)
    text = folder.run("replay", str(folder.file), "--search", "1m", expect=code)
    assert ("reached the file's marks; it used to fail in 100 %\n" in text) == is_decided
    assert ("none reached the file's marks, so the gate could not tell" in text) != is_decided


def test_the_marks_follow_a_failure_into_its_new_files(folder: Folder) -> None:
    marks = f"#+ reaches: canary: the token was taken\n#+ must reach: {MISSED}\n"
    folder.run("shrink", "canary", "--seed", "10", "--jobs", "1", "--out", str(folder.file))
    failing = folder.file.read_text() + marks
    folder.file.write_text(failing)
    assert "STALE" not in folder.run("replay", str(folder.file), expect=1)
    folder.file.write_text(re.sub(r"(?m)^net/.*\n", "", failing))  # An edit has taken the run off its path.
    found = folder.run("replay", str(folder.file), "--search", "1m", expect=1).split("the new file is ")[1].strip()
    folder.run("shrink", found, "--jobs", "1", "--out", str(folder.file))
    assert marks in folder.file.read_text()


def program_with(*assertions: object) -> str:
    return reporter(say(*assertions)).replace("faults = []", 'faults = ["kill"]')


@NEEDS_X86
def test_an_assertion_of_a_program_is_a_mark_whose_loss_leaves_the_gate_green(programs: pathlib.Path,
                                                                              tmp_path: pathlib.Path) -> None:
    sim = CommandLine(programs, tmp_path)
    sim.save(program_with(assertion("Always", "nothing is lost", False)))
    sim("run", "my.toml", "--seed", "1", "--out", "stored", expect=1)
    file, = (tmp_path / "stored").glob("*.repro")
    file.write_text(file.read_text() + "#+ reaches: a torn record was dropped\n")
    for message, missed in (("a torn record was dropped", []), ("another branch", ["a torn record was dropped"])):
        sim.save(program_with(assertion("Always", "nothing is lost"), assertion("Reachable", message)))
        stored, = sim.gate("--seeds", "9", "--regressions", "stored", "--search", "0", "--no-controls")["regressions"]
        assert stored["missed_marks"] == missed
