"""With a list of known failures, only news is red."""

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.tools.gate_support import GATE, SOURCE, build, report_of, with_suite  # noqa: F401
from tests.tools.test_verdicts import printing

pytestmark = NEEDS_X86
LIST = "keelson-known.txt"
ENTRY = "command/test café \\#1"
ODD_NAME = ("--", "sh", "-c", "echo 'not ok 1 - café #1'; exit 1")


def test_recorded_failures_are_known_and_others_are_new(sim):
    (sim.folder / LIST).write_text("command/test S.gone  # bug 7")
    sim(*GATE, "--seeds", "2", "--", "./suite", "broken", expect=1)
    assert "Added 1 line" in sim("accept", "out").stdout and "Added 0 lines" in sim("accept", "out").stdout
    assert (sim.folder / LIST).read_text().startswith("command/test S.gone  # bug 7\ncommand/test S.broken; says: ")
    assert report_of(sim, "merge", "out", expect=None)["failure_count"] == 0
    assert "'S.broken' is skipped" in sim(*GATE, "--seeds", "8", "--", "./suite", "broken", expect=4).stdout
    text = sim(*GATE, "--seeds", "24", "--", "./suite", "broken", "race", expect=1).stdout
    for line in ("new: S.race: ", "S.broken' is skipped", "the rule 'list' excused"):
        assert text.count(line) == 1, text
    assert "--known none" in sim("run", "--known", "none", "--", "./suite", "broken", expect=1).stdout


def test_a_known_failure_of_a_server_hides_no_later_one(sim):
    sim.save(printing(r"FATAL one\nFATAL two"))
    for word in ("one", "two"):
        (sim.folder / "run.json").write_text(sim("run", "my.toml", "--json", expect=1).stdout)
        assert f"FATAL {word}" in sim("accept", "run.json").stdout
    sim("run", "my.toml")


@pytest.mark.parametrize("flags", [("--accept", "hasty"), ("--known", "list")])
def test_the_search_for_a_stored_failure_knows_them_too(sim, flags):
    sim("run", "--out", "stored", "--jobs", "1", "--", "./suite", "broken", "hasty", expect=1)
    build(sim.folder, SOURCE.replace('!is("broken")', '!is("hasty")'))
    (sim.folder / "list").write_text("command/test S.hasty")
    gate = (*GATE, "--seeds", "1", "--regressions", "stored", "--search", "200ms")
    for given, has_failed in ((), True), (flags, False):
        [stored] = report_of(sim, *gate, *given, "--", "./suite", "fine", expect=None)["regressions"]
        assert ("failure" in stored) == has_failed


def test_one_entry_accepts_timing_assumptions_but_no_race(sim):
    (sim.folder / LIST).write_text("timing assumption\n")
    assert report_of(sim, "run", "--seeds", "40", "--", "./suite", "hasty")["known"]["timing assumption"] > 0
    report = report_of(sim, "run", "--seeds", "40", "--", "./suite", "hasty", "race", expect=1)
    assert list(report["command"]["failures"]) == ["command/test S.race"]


def test_the_list_is_read_however_it_was_saved(sim):
    (sim.folder / "run.json").write_text(sim("run", "--json", *ODD_NAME, expect=1).stdout)
    assert ENTRY in sim("accept", "run.json").stdout
    for text, encoding in [(ENTRY, "utf-8-sig"), (f"# a\r\n{ENTRY}\r\n", "utf-8"),
                           (f"\n \t{ENTRY.replace(' ', '  ')} \t# why\n\n", "utf-8")]:
        (sim.folder / LIST).write_bytes(text.encode(encoding))
        assert report_of(sim, "run", *ODD_NAME)["known"] == {"command/test café #1": 1}


def test_a_bad_list_is_refused(sim):
    assert "cannot read 'list'" in sim("run", "canary", "--known", "list", expect=2).stderr
    for text, error in [("\ntest_a", "list:2: 'test_a' is no entry"), ("simulator/x", "cannot be")]:
        (sim.folder / "list").write_text(text)
        assert error in sim("run", "canary", "--known", "list", expect=2).stderr


def test_a_test_is_still_known_by_the_name_that_lacked_its_package(sim):
    (sim.folder / "go.sh").write_text(r"printf -- '--- FAIL: TestA (0s)\nFAIL\tshop\t0.1s\n'; exit 1")
    sim.save('[test]\ncommand = "sh go.sh"\n')
    sim("run", "my.toml", "--out", ".", expect=1)
    stored = sim.folder / "my-1.repro"
    stored.write_text(stored.read_text().replace("shop.TestA", "TestA"))
    assert "the same failure as recorded" in sim("replay", stored, expect=1).stdout
    sim.save('[test]\ncommand = "sh go.sh"\n[[accept]]\npromise = "command"\ntext = "\'TestA\'"\nreason = "r"\n')
    sim("run", "my.toml")
