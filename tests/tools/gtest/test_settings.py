"""Which seeds a simulated test runs, in which order and how often."""

import collections
import re

import pytest

from tests.support.commands import run


@pytest.fixture
def runs_of(specimen, tmp_path):
    def count(name, **variables):
        (tmp_path / "runs").unlink(missing_ok=True)
        specimen(f"Settings.{name}", expect=0, **variables)
        return collections.Counter((tmp_path / "runs").read_text().split())
    return count


def test_the_first_seed_and_one_in_ten_run_twice(runs_of):
    assert list(runs_of("Default", KEELSON_JOBS="1").values()) == [2, *[1] * 9] * 10
    assert list(runs_of("Default", KEELSON_SEED="47").values()) == [2]


def test_each_repeat_has_new_seeds_unless_a_variable_names_them(specimen, tmp_path):
    for variables, seeds in ({}, 21), ({"KEELSON_SEED": "5"}, 1):
        (tmp_path / "runs").unlink(missing_ok=True)
        specimen("Settings.Seeds", "--gtest_repeat=3", expect=0, **variables)
        assert len(set((tmp_path / "runs").read_text().split())) == seeds


def test_a_discarded_first_seed_hands_its_repeat_on(specimen):
    assert "not deterministic" in specimen("Settings.DiffersAfterDiscards")


@pytest.mark.parametrize("name, variables, seeds", [
    ("Seeds", {}, 7), ("SeedsBeforeTime", {}, 3), ("NoTime", {}, 1), ("Seeds", {"KEELSON_SEEDS": "9"}, 9),
    ("Seeds", {"KEELSON_SEED": "9"}, 1), ("NoTime", {"KEELSON_SEEDS": "4"}, 4)])
def test_the_code_chooses_the_seeds_unless_a_variable_does(runs_of, name, variables, seeds):
    assert len(runs_of(name, **variables)) == seeds


def test_the_code_chooses_the_first_seed(runs_of):
    assert runs_of("FirstSeed") == runs_of("Default", KEELSON_SEED="6", KEELSON_SEEDS="2")


def test_a_test_with_a_time_takes_it_and_counts_its_seeds(specimen, tmp_path):
    output = specimen("Settings.Time", expect=0)
    assert f"held in {len(set((tmp_path / 'runs').read_text().split()))} seed" in output
    assert int(re.search(r"OK \] Settings.Time \((\d+) ms", output)[1]) >= 200


def test_the_code_turns_shrinking_off(specimen):
    assert "Ctrl-C" not in specimen("Settings.NoShrinking")


def test_a_bad_setting_is_named(specimen):
    assert "the test's .seeds must be at least 1" in specimen("Settings.NoSeeds")


@pytest.mark.parametrize("name, variables, warning", [
    ("Seeds", {"KEELSON_SEEDS": "2"}, "KEELSON_SEEDS replaces the test's .seeds"),
    ("Time", {"KEELSON_SEED": "2"}, "KEELSON_SEED replaces the test's .time"),
    ("FirstSeed", {"KEELSON_JOBS": "2"}, "KEELSON_JOBS replaces the test's .jobs"),
    ("Seeds", {"KEELSON_JOBS": "999"}, "at most 256 seeds run at once"),
    ("Seeds", {"KEELSON_SEDS": "2"}, "KEELSON_SEDS has no effect; is KEELSON_SEEDS meant?"),
    ("Seeds", {"RC_PARAMS": "max_success=5"}, "RC_PARAMS has no effect"),
    ("VariableInBody", {}, "the body sets KEELSON_SEEDS, which is too late"),
    ("Seeds", {"KEELSON_LISTEN": "127.0.0.1:80"}, None),
])
def test_no_setting_is_ignored_in_silence(specimen, name, variables, warning):
    warnings = re.findall("^warning: (.*)", specimen(f"Settings.{name}", expect=0, **variables), re.MULTILINE)
    assert [each[:len(warning or "")] for each in warnings] == ([warning] if warning else [])


def test_the_tester_names_the_settings_that_its_flags_replace(programs, tmp_path, monkeypatch):
    monkeypatch.setenv("KEELSON_SEEDS", "9")
    output = run(programs / "keelson-gate", "run", f"{programs}/../test-bin/gtest-specimens:Settings.Seeds", "--seeds",
                 "2", cwd=tmp_path).output
    assert "the flags replace KEELSON_SEEDS" in output and "seeds and times in the test's code" in output


def test_the_last_failure_runs_first_until_it_is_fixed(specimen):
    def output_of(expect, **variables):
        return specimen("Rare.Failure", expect=expect, **{"KEELSON_SEEDS": "1", **variables})

    assert "last failure" not in output_of(0)
    [seed] = re.findall(r"^seed (\d+) failed", output_of(1, KEELSON_SEED="1000", KEELSON_SEEDS="1000"), re.MULTILINE)
    again = output_of(1)
    assert f"seed {seed} failed" in again and "actual: 10 vs 10" in again and "Ctrl-C" not in again, again
    assert "last failure" not in output_of(0, KEELSON_SEED="1")
    edited = output_of(1, LEAST_BAD="11")  # The shrunk run passes, and its seed does not.
    assert f"seed {seed} failed" in edited and "actual: 11 vs 11" in edited, edited
    assert f"the last failure runs first: seed {seed}" in output_of(0, LEAST_BAD=str(2**32))
    assert "last failure" not in output_of(0)


@pytest.mark.parametrize("file", ["*.repro", "*.last"])
def test_a_damaged_file_of_the_last_failure_changes_no_verdict(specimen, tmp_path, file):
    specimen("Gated.UntilFixed")
    next(tmp_path.rglob(file)).write_bytes(b"\xff\n")
    assert "value 1:\n    10\n" in specimen("Gated.UntilFixed")
