"""A campaign outlasts killed workers and shards, and `merge` reports all that it has."""

import contextlib
import os
import shutil
import signal

import pytest

from tests.scenarios.programs.harness_support import IDLE, NEEDS_X86
from tests.tools.gate_support import (GATE, SOURCE, build, children_of, report_of, saved_seeds, started,  # noqa: F401
                                      wait_for, with_suite)
from tests.tools.test_verdicts import CLIENT, KILLS

pytestmark = NEEDS_X86
FINE = ("--", "./suite", "fine")
RACE = ("--", "./suite", "race")


def findings(report):
    return report["seeds"], report["digest"], report["kinds"], report["divergences"]


@pytest.mark.parametrize("victim", ["worker", "program"])
def test_a_killed_process_changes_no_result(sim, victim):
    def kill_one():
        workers = [each for each in children_of(process.pid) if children_of(each)]
        for pid in workers if victim == "worker" else sum(map(children_of, workers), []):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
                return True
        return False

    with started(sim, *GATE, "--seeds", "60", *FINE) as process:
        wait_for(lambda: list(sim.folder.glob("out/*.json")))
        wait_for(kill_one)
        assert process.wait() == 0, process.stdout.read()
    assert findings(report_of(sim, "merge", "out")) == findings(report_of(sim, *GATE, "--seeds", "60", *FINE))


def test_a_killed_shard_goes_on_and_counts_each_seed_once(sim):
    with started(sim, *GATE, "--time", "1h", *RACE):
        wait_for(lambda: saved_seeds(sim))
    gate = (*GATE, "--explain", "0", "--seeds", str(saved_seeds(sim) + 30), *RACE)
    assert "going on after" in sim(*gate, expect=1).stderr
    resumed = report_of(sim, "merge", "out", expect=1)
    assert "going on after" not in sim(*gate, expect=1).stderr
    assert findings(resumed) == findings(report_of(sim, "merge", "out", expect=1))


@pytest.mark.parametrize("change, goes_on", [("nothing", True), ("program", False), ("data", False), ("file", False)])
def test_old_results_count_only_while_they_are_true(sim, change, goes_on):
    (sim.folder / "names").write_text("broken")
    command = ("--explain", "0", "--", "sh", "-c", "./suite $(cat names)")
    sim(*GATE, "--seeds", "2", *command, expect=1)
    if change == "program":
        build(sim.folder, SOURCE + "int more = 1;")
    elif change != "nothing":
        (sim.folder / ("names" if change == "data" else "out/keelson-seed-report-0.json")).write_text("fine")
    done = sim(*GATE, "--seeds", "8", *command, expect=int(change != "data"))
    assert ("going on after the 2 seeds" in done.stderr) == goes_on and "\n8 seeds, " in done.stdout


def test_merge_names_a_bug_once_and_what_is_missing(sim):
    for shard in range(3):
        sim(*GATE, "--shard", f"{shard}/5", "--seeds", "8", "--explain", "0", *RACE, expect=None)
    (sim.folder / "3.json").touch()
    text = sim("merge", "out", "3.json", expect=1).stdout
    assert text.count("this is <race>") == 1 and text.count("\n") <= 24, text
    assert "3.json: " in text and "shard 3/5 and 4/5" in text


def test_merge_keeps_builds_apart_but_not_checkouts(sim):
    command = ("--seeds", "4", "--", "sh", "-c", "./suite fine")
    sim(*GATE, "--shard", "0/2", *command)
    sim.folder = shutil.copytree(sim.folder, sim.folder / "copy")
    sim(*GATE, "--shard", "1/2", *command)
    assert report_of(sim, "merge", "out")["seeds"] == 8
    build(sim.folder, SOURCE + "int more = 1;")
    sim(*GATE, "--shard", "1/2", *command)
    report = report_of(sim, "merge", "out", expect=4)
    assert (report["seeds"], report["other_builds"][0]["seeds"]) == (4, 4)
    assert "programs differ" in sim("merge", "out", expect=4).stdout


def test_shards_share_out_stored_failures_and_controls(sim):
    sim.save(IDLE + CLIENT + KILLS)
    (sim.folder / "stored").mkdir()
    for name in "abc":
        (sim.folder / "stored" / f"{name}.repro").write_text("keelson-repro 1\nscenario: canary\n\n")
    shards = [sim.gate("--seeds", "1", "--regressions", "stored", "--shard", f"{shard}/2") for shard in range(2)]
    assert [len(each["regressions"]) for each in shards] == [2, 1]
    assert [bool(each["scenarios"][0]["controls"]) for each in shards] == [False, True]


def test_a_failure_runs_twice_even_if_other_seeds_do_not(sim):
    report = report_of(sim, *GATE, "--seeds", "24", "--twice", "0", "--explain", "0", *RACE, expect=1)
    assert report["seeds_run_once"] == 24 - report["failure_count"] > 0


def test_one_worker_runs_the_same_seeds_twice(sim):
    one, two = (report_of(sim, *GATE, "--jobs", jobs, "--seeds", "12", "--", "./suite", "broken", expect=1)
                for jobs in "12")
    assert (one["seeds"], one["seeds_run_once"]) == (12, 0)
    assert (one["digest"], one["artifacts"]) == (two["digest"], two["artifacts"])
