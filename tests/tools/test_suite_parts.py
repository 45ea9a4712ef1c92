"""The seeds of a gate run one test or a few, and compile nothing."""

import json
import shutil

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.support import commands
from tests.tools.gate_support import GATE, report_of
from tests.tools.suite_support import build_suite, gate_over

pytestmark = NEEDS_X86
PYTHON = "import threading, time, unittest\nclass Shop(unittest.TestCase):\n" + "".join(
    f"    def test_plain{n}(self): pass\n" for n in range(8)) + """\
    def test_busy(self):
        thread = threading.Thread(target=list)
        thread.start()
        thread.join()
        time.sleep(1)
"""
GO = """package shop
import ("sync"; "testing")
func TestPlain(t *testing.T) { t.Run("inner", func(*testing.T) {}) }
func TestBusy(t *testing.T) {
    var workers sync.WaitGroup
    sum := 0
    workers.Add(2)
    for i := 0; i < 2; i++ { go func() { sum++; workers.Done() }() }
    workers.Wait()
    if sum != 2 { t.Fatal("a wrong sum") }
}
"""


def turns_in(summary):
    return {test: each["seeds"] for test, each in summary["command"]["turns"].items()}


def runs_without_faults(cache):
    return sum(b'"stamps":' in each.read_bytes() for each in cache.glob("*/*"))


def seed_of_race(summary):
    """Returns a seed of a part. The report shows the first that a worker has examined, perhaps of all tests."""
    assert list(summary["command"]["failures"]) == ["command/test S.adds"]
    return next(str(each["seed"]) for each in summary["failures"] if int(each["seed"]) >> 52 == 1)


def test_tests_with_threads_get_seeds_unless_they_need_the_others(sim, tmp_path_factory, monkeypatch):
    cache = tmp_path_factory.mktemp("cache")
    monkeypatch.setenv("KEELSON_CACHE", str(cache))
    build_suite(sim.folder)
    flags = ("--seeds", "30", "--twice", "100", "--jobs", "2")
    turns = turns_in(report_of(sim, *GATE, *flags, "--", "./suite")["scenarios"][0])
    # The whole command has had one. So has S.follows, which has failed.
    assert runs_without_faults(cache) == 2
    assert turns.pop("S.follows") == 0
    assert set(turns) == {"", "S.adds", "S.idles"} and min(turns.values()) > 3


def test_a_filter_without_effect_is_not_used(sim):
    build_suite(sim.folder)
    assert turns_in(gate_over(sim, "--", "env", "-u", "GTEST_FILTER", "./suite", seeds=9)) == {"": 9}


def test_a_test_that_holds_the_baseline_up_is_named_and_the_others_get_their_seeds(sim):
    build_suite(sim.folder, is_racy=True, endless="S.idles")
    done = sim(*GATE, "--json", "--time", "20s", "--seeds", "40", "--explain", "0", "--", "./suite", expect=1)
    assert "the test 'S.idles' holds the baseline up" in done.stderr
    report = json.loads(done.stdout)
    assert any("'S.idles' held the baseline up" in each for each in report["vacuities"])
    [stored] = (sim.folder / "out").glob("keelson-seed-*.repro")
    assert "S.adds" in sim("replay", stored, expect=1).stdout


def test_a_slow_test_that_cannot_be_skipped_does_not_count_as_skipped(sim):
    build_suite(sim.folder, endless="S.idles")
    done = sim(*GATE, "--time", "24s", "--", "env", "-u", "GTEST_FILTER", "./suite", expect=4)
    assert "its runner cannot skip it" in done.stderr and "+skip" not in done.stdout


def test_a_command_that_fails_without_its_slow_test_is_not_blamed(sim):
    build_suite(sim.folder, endless="S.idles")
    done = sim(*GATE, "--time", "9s", "--", "sh", "-c", './suite && test -z "$GTEST_FILTER"', expect=4)
    assert "the gate waits for all tests" in done.stderr and "+skip" not in done.stdout


@pytest.mark.parametrize("source", ["before", "an edit", "the last commit"])
def test_changed_code_gets_most_seeds_and_each_seed_repeats(sim, source):
    def commit():
        for words in ("init",), ("add", "suite.c"), ("commit", "-m", "a"):
            commands.run("git", "-c", "user.name=a", "-c", "user.email=a@example.com", *words, cwd=sim.folder)

    build_suite(sim.folder / "old" if source == "before" else sim.folder)
    if source != "before":
        commit()
    build_suite(sim.folder, is_racy=True)
    if source == "the last commit":
        commit()
    flags = ("--before", "old", "--search", "0") if source == "before" else ()
    summary = gate_over(sim, *flags, "--explain", "0", "--", "./suite", expect=1)
    assert turns_in(summary)["S.adds"] > 5 * turns_in(summary)["S.idles"] > 0
    seed = seed_of_race(summary)
    again = report_of(sim, "run", "--seed", seed, "--explain", "0", "--", "./suite", expect=1)
    assert turns_in(again) == {"S.adds": 1}


def test_a_seed_with_a_focus_finds_the_race_of_a_change_and_its_file_repeats_it(sim):
    build_suite(sim.folder / "old")
    build_suite(sim.folder, is_racy=True)
    summary = gate_over(sim, "--before", "old", "--search", "0", "--explain", "0", "--", "./suite", expect=1)
    seed = next(str(each["seed"]) for each in summary["failures"] if int(each["seed"]) >> 20 & 7 == 7)
    sim("shrink", "--budget", "300ms", "--seed", seed, "--out", "race.repro", "--", "./suite", expect=None)
    assert "S.adds" in sim("replay", "race.repro", expect=1).stdout


def test_the_stored_failure_of_a_part_is_searched_for_in_that_part(sim):
    build_suite(sim.folder, is_racy=True)
    seed = seed_of_race(gate_over(sim, "--explain", "0", "--", "./suite", expect=1))
    sim("shrink", "--budget", "300ms", "--seed", seed, "--out", "race.repro", "--", "./suite", expect=None)
    sim("replay", "race.repro", expect=1)
    commands.run("cc", "-pthread", "suite.c", "-o", "suite", cwd=sim.folder)
    assert "found again" in sim("replay", "--search", "20s", "race.repro", expect=1).stdout


@pytest.mark.parametrize("runner", [("unittest",), ("pytest", "-q")], ids=lambda each: each[0])
def test_the_runners_of_python_are_divided(sim, runner, tmp_path_factory, monkeypatch):
    cache = tmp_path_factory.mktemp("cache")
    monkeypatch.setenv("KEELSON_CACHE", str(cache))
    (sim.folder / "test_shop.py").write_text(PYTHON)
    turns = turns_in(gate_over(sim, "--", "/usr/bin/python3", "-m", *runner, seeds=3, expect=None))
    assert [("test_busy" in test, seeds > 0) for test, seeds in turns.items() if test] == [(True, True)]
    assert runs_without_faults(cache) == 1


# It stands for Jest, whose filter of names would still load each file.
JEST = """#!/bin/sh
[ "$1" = --runTestsByPath ] && shift || set -- a.test.js b.test.js
for file; do sleep 1 | cat; echo "PASS $file"; done
echo "Tests:       ${#}0 passed, ${#}0 total"
"""


def test_jest_is_divided_by_file(sim):
    (sim.folder / "jest").write_text(JEST)
    (sim.folder / "jest").chmod(0o755)
    assert turns_in(gate_over(sim, "--", "./jest", seeds=6)) == {"": 2, "a.test.js": 2, "b.test.js": 2}


@pytest.mark.skipif(not shutil.which("go"), reason="Go is not installed")
def test_go_compiles_once_and_its_tests_keep_their_names(sim):
    (sim.folder / "go.mod").write_text("module example.com/shop\ngo 1.19\n")
    (sim.folder / "shop_test.go").write_text(GO)
    summary = gate_over(sim, "--explain", "0", "--", "go", "test", "-vet=off", "./...", seeds=40, expect=1)
    assert list(summary["command"]["failures"]) == ["command/test example.com/shop.TestBusy"]
    assert turns_in(summary) == {"example.com/shop.TestBusy": 40, "example.com/shop.TestPlain": 14}
