"""--time and signals end a run or a gate with a report, and explaining keeps to its budget."""

import signal

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.tools.gate_support import GATE, report_of, saved_seeds, started, wait_for, with_suite  # noqa: F401

pytestmark = NEEDS_X86


@pytest.mark.parametrize("subcommand", [("run",), GATE])
def test_the_limit_ends_a_run_that_would_take_minutes_and_nothing_has_held(sim, subcommand):
    text = sim(*subcommand, "--time", "1s", "--", "sh", "-c", "while :; do cat /dev/null; done", expect=4).stdout
    assert "no seed" in text and "held" not in text.lower()


def test_the_limit_also_holds_with_a_number_of_seeds(sim):
    assert "--time was enough for" in sim("run", "canary", "--seeds", "1000000000", "--time", "1s", expect=None).stdout


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_a_run_with_its_report_and_its_files(sim, number):
    with started(sim, "run", "--time", "1h", "--out", "out", "--", "./suite", "race") as process:
        assert "S.race" in process.stdout.readline() and list(sim.folder.glob("out/*.repro"))
        process.send_signal(number)
        text = process.stdout.read()
        assert process.wait() == -number
    assert "a signal stopped the run" in text and text.splitlines()[-1].startswith("Broken: ")


def test_a_gate_that_was_stopped_has_not_held(sim):
    with started(sim, *GATE, "--time", "1h", "--", "./suite", "fine") as process:
        wait_for(lambda: saved_seeds(sim))
        process.terminate()
        assert "was stopped before its end" in process.stdout.read()
    assert "was stopped before its end" in sim("merge", "out", expect=4).stdout


def test_a_diagnosis_that_ran_out_claims_nothing(sim):
    text = sim("run", "--explain", "1ms", "--seeds", "4", "--check", "test -s suite", "--", "sh", "-c", "echo >suite",
               expect=1).stdout
    assert "the budget for explaining ran out" in text and "hold with an fsync()" not in text


@pytest.mark.parametrize("test", ["race", "hang"])
def test_a_test_of_a_long_suite_is_explained_alone(sim, test):
    report = report_of(sim, "run", "--jobs", "1", "--until-failure", "--seeds", "200",
                       "--", "stdbuf", "-oL", "./suite", *["fine"] * 100, test, expect=1)
    [failure] = report["command"]["failures"].values()
    assert failure["name"] == f"S.{test}" and "running the test alone" in failure["diagnosis"]["text"]
