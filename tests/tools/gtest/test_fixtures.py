"""A fixture may have the habits that it has with plain GoogleTest, and still checks each run."""

import re
import shutil

import pytest

from tests.support.commands import run

SHARED = "the fixture is set up once"
# Each of these makes the runs share one fixture.
REASONS_TO_SHARE = ["random", "thread in set-up"]


@pytest.fixture
def habits(specimen, tmp_path):
    def output_of(listed, *flags, expect=0, **variables):
        output = specimen("Habits.Work", *flags, expect=expect, HABITS=listed,
                          **{"KEELSON_SEEDS": "6", "KEELSON_SHRINK_SECONDS": "0.05", **variables})
        assert not (tmp_path / "scratch").exists(), output
        return output
    return output_of


@pytest.mark.parametrize("listed", [
    "", "thread", "draw", "needs body", "body writes", "slow, draw", "slow, needs body", "slow, body writes",
    "thread, draw, needs body", "slow", "random", "slow, random", "thread in set-up", "thread in tear-down",
    "thread in set-up, thread in tear-down", "blocked signals"])
@pytest.mark.parametrize("jobs", ["", "3"])
def test_a_correct_test_passes_and_leaves_no_folder(habits, listed, jobs):
    assert "[  PASSED  ] 1 test" in habits(f"folder, mock, {listed}", KEELSON_JOBS=jobs, KEELSON_SEEDS="3")


@pytest.mark.parametrize("listed", ["", "thread", "slow", "thread, timed wait", "thread, awaits body"])
def test_each_run_has_its_own_fixture_if_it_can(habits, tmp_path, listed):
    assert SHARED not in habits(f"steps, {listed}", KEELSON_SEEDS="2")
    assert re.fullmatch("(up down ){3,}", (tmp_path / "steps").read_text())


@pytest.mark.parametrize("listed", ["", "slow", "thread, timed wait", "thread, awaits body"])
def test_tear_down_checks_the_files_of_a_run(habits, listed):
    assert "file_size" in habits(f"folder, read back, {listed}", expect=1)


def test_a_shared_fixture_is_not_set_up_for_each_seed(habits, tmp_path):
    output = habits("steps, thread in set-up", KEELSON_SEEDS="30")
    assert "checks of files in TearDown see no run" in output
    assert SHARED in output and output.count("a run\n") == 30
    assert re.fullmatch("(up down ){1,2}", (tmp_path / "steps").read_text())


@pytest.mark.parametrize("reason", ["", *REASONS_TO_SHARE])
@pytest.mark.parametrize("bug, words", [("open order", "open_orders_"), ("mock, no call", "never called")])
def test_tear_down_and_mocks_see_each_run(habits, reason, bug, words):
    output = habits(f"folder, {reason}, {bug}", expect=1)
    assert words in output and "not deterministic" not in output, output


def test_a_tear_down_that_cannot_see_the_runs_is_named_and_mocks_still_count(habits):
    output = habits("thread in tear-down, mock, no call", expect=1)
    assert "its checks see no run" in output and "never called" in output, output


@pytest.mark.parametrize("reason", ["", "thread in tear-down"])
@pytest.mark.parametrize("ending", ["", "assertion", "promise", "exception", "abort", "exit"])
def test_tear_down_follows_every_ending_and_knows_of_a_failure(habits, reason, ending):
    output = habits(f"folder, {reason}, {ending}", expect=1 if ending else 0)
    assert ("the logs are dumped" in output) == bool(ending), output
    assert "create_directory" not in output


@pytest.mark.parametrize("reason", ["", "folder", *REASONS_TO_SHARE])
def test_set_up_may_record_a_property_and_choose_the_seeds(habits, tmp_path, reason):
    output = habits(f"property, variable, {reason}", "--gtest_output=xml:report.xml")
    assert output.rpartition(SHARED)[2].count("a run\n") == 3, output
    assert '<property name="owner" value="ada"/>' in (tmp_path / "report.xml").read_text()


@pytest.mark.parametrize("reason", REASONS_TO_SHARE)
def test_the_failure_of_a_shared_fixture_repeats(habits, tmp_path, reason):
    habits(f"folder, assertion, {reason}", expect=1)
    output = habits(f"folder, assertion, {reason}", expect=1, KEELSON_REPLAY=str(next(tmp_path.rglob("*.repro"))))
    assert "still there" in output and "not deterministic" not in output.lower(), output


@pytest.mark.parametrize("listed, jobs, limit", [("folder", "3", "--seeds 12"), ("folder", "3", "--time 2s"),
                                                 ("thread in set-up", "2", "--seeds 4"),
                                                 ("blocked signals", "2", "--seeds 4")])
def test_a_gate_runs_such_fixtures_too(programs, tmp_path, monkeypatch, listed, jobs, limit):
    monkeypatch.setenv("HABITS", listed)
    run(programs / "keelson-gate", "gate", f"{programs}/../test-bin/gtest-specimens:Habits.Work", "--jobs", jobs,
        *limit.split(), cwd=tmp_path)


def test_the_manuals_way_into_gdb_stops_in_the_body(habits, programs, tmp_path, monkeypatch):
    if not shutil.which("gdb"):
        pytest.skip("gdb is not installed")
    habits("folder, assertion", expect=1)
    monkeypatch.setenv("HABITS", "folder, assertion")
    monkeypatch.setenv("KEELSON_REPLAY", str(next(tmp_path.rglob("*.repro"))))
    commands = ["set debuginfod enabled off", "set follow-fork-mode child", "handle SIGSYS nostop noprint",
                "break keelson::sim::World::add_machine", "run", "kill"]
    output = run("gdb", "-q", "-batch", "-nx", *(f"-ex={each}" for each in commands), "--args",
                 programs / "../test-bin/gtest-specimens", "--gtest_filter=Habits.Work", cwd=tmp_path).output
    assert re.search(r"Breakpoint 1[.\d]*, .*add_machine", output), output
