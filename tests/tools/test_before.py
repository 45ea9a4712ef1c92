"""`gate --before` decides by experiment whether a failure is new."""

import shutil

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.tools.suite_support import LIST, build_suite, gate_flags, gate_over
from tests.tools.test_one_verdict import COIN
from tests.tools.test_verdicts import CLIENT

pytestmark = NEEDS_X86
BEFORE = ("--before", "old", "--search", "500ms")


@pytest.mark.parametrize("scenario", [("--", "./suite"), ("--scenario", "my.toml")], ids=["command", "file"])
def test_an_old_failure_is_not_red(sim, scenario):
    for folder in sim.folder, sim.folder / "old":
        build_suite(folder, is_racy=True)
        (folder / "my.toml").write_text('[test]\ncommand = ["./suite"]\n')
    assert "also before this change: command/test S.adds" in sim(*gate_flags(40), "--before", "old", *scenario).stdout
    sim("merge", "out")


@pytest.mark.parametrize("words", ["a wrong sum", "too late"])
def test_an_old_timeout_excuses_no_new_race(sim, words):
    build_suite(sim.folder / "old", is_hasty=True)
    build_suite(sim.folder, is_hasty=True, is_racy=True, words=words)
    summary = gate_over(sim, *BEFORE, "--", "./suite", expect=1)
    answer = summary["excuses"]["not_before"][f"command/test S.adds; says: {words}; needs: a short delay"]
    assert answer.startswith("not found before this change in ")
    assert summary["command"]["failures"]["command/test S.adds"]["diagnosis"]["text"].startswith("A race")
    sim("replay", max(sim.folder.glob("out/*.repro"), key=lambda each: each.stat().st_mtime), expect=1)


def test_an_outdated_rate_is_not_the_fault_of_the_change(sim):
    for folder in sim.folder, sim.folder / "old":
        build_suite(folder, is_racy=True)
    (sim.folder / LIST).write_text("command/test S.adds; says: a wrong sum; rate: 2 of 1000\n")
    assert gate_over(sim, "--before", "old", "--", "./suite")["excuses"]["as_frequent_before"]


def test_a_checkout_that_runs_the_new_code_or_none_excuses_nothing(sim):
    build_suite(sim.folder / "old")
    build_suite(sim.folder, is_racy=True)
    for folder in sim.folder, sim.folder / "old":
        (folder / "run.sh").write_text(f"exec '{sim.folder}/suite'")
    gate = (*gate_flags(30), *BEFORE, "--explain", "0", "--")
    assert "still uses the changed" in sim(*gate, "sh", "run.sh", expect=1).stdout
    assert "not found before this change" in sim(*gate, sim.folder / "suite", expect=1).stdout
    (sim.folder / "old" / "suite").unlink()
    assert "--before excuses nothing: " in sim(*gate, "./suite", expect=1).stdout


def test_the_failure_of_a_server_is_searched_for_too(sim):
    scenario = f'[[machine]]\nname = "n1"\nprogram = "./serve"\n{CLIENT}[promises]\nnever_printed = ["FATAL"]\n'
    for folder, words in (sim.folder, "one"), (sim.folder / "old", "one"), (sim.folder / "other", "two"):
        folder.mkdir(exist_ok=True)
        (folder / "my.toml").write_text(scenario)
        (folder / "serve").write_text(f"#!/bin/sh\n{COIN} && echo FATAL {words}\nexec sleep 1000\n")
        (folder / "serve").chmod(0o755)
    gate = (*gate_flags(6), "--no-controls", "--search", "200ms", "--scenario", "my.toml", "--before")
    assert "also before this change" in sim(*gate, "old").stdout
    assert "not found before this change" in sim(*gate, "other", expect=1).stdout


@pytest.mark.parametrize("earlier, exit_codes, answer", [
    ("../test-bin/broken-promises", [0, 4], "also before this change: assert/"),  # It may be vacuous.
    ("keelson-sim", [1], "cannot run the scenario 'assert'"),
    ("/bin/true", [1], "cannot run the scenario 'assert'")])
def test_a_scenario_in_cpp_runs_in_the_earlier_program(sim, earlier, exit_codes, answer):
    shutil.copy(sim.program.parent / earlier, sim.folder / "old")
    sim.program = sim.program.parent / "../test-bin/broken-promises"
    done = sim(*gate_flags(20), *BEFORE, "--scenario", "assert", expect=None)
    assert done.returncode in exit_codes and answer in done.stdout, done.output
    assert "not found before" not in done.stdout and "CHECK failed" not in done.stderr


@pytest.mark.parametrize("path, error", [("gone", "does not exist"), (".", "present build"), ("/bin/sh", "no folder")])
def test_a_wrong_path_is_refused(sim, path, error):
    assert error in sim("gate", "--before", path, "--", "true", expect=2).stderr
