"""keelson-sim opens the .repro files of simulated tests, and their seeds run on several cores."""

import json
import os
import re

import pytest

from tests.support.commands import run


def fail(programs, folder, jobs="2"):
    run(programs / "../test-bin/gtest-specimens", "--gtest_filter=Fails.AfterAFault", cwd=folder, expect=1,
        env={**os.environ, "KEELSON_JOBS": jobs, "KEELSON_OUT": f"with {jobs}"})
    return next((folder / f"with {jobs}").glob("*.repro"))


@pytest.fixture(scope="module")
def stored(programs, tmp_path_factory):
    return fail(programs, tmp_path_factory.mktemp("failures"))


@pytest.mark.parametrize("command, code, words", [
    ("replay", 1, "the same failure as recorded"),
    ("show --format text", 0, "crash"),
    ("show --out page.html", 0, "page.html: "),
    ("shrink --out smaller.repro", 0, "smaller.repro"),
    ("logs --machine nobody", 2, "no machine 'nobody'"),
])
def test_a_command_runs_in_the_program_of_the_test(programs, tmp_path, stored, command, code, words):
    output = run(programs / "keelson-sim", *command.split(), stored, cwd=tmp_path, expect=code).output
    assert words in output and "[ RUN" not in output


def test_json_stays_clean_and_a_new_file_opens_too(programs, tmp_path, stored):
    shrunk = run(programs / "keelson-sim", "shrink", stored, "--json", "--out", "new.repro", cwd=tmp_path).stdout
    assert json.loads(shrunk)["oracle"]
    run(programs / "keelson-sim", "replay", "new.repro", cwd=tmp_path, expect=1)


@pytest.mark.parametrize("header", ["program", "scenario"])
def test_a_program_or_test_that_is_gone_is_no_pass(programs, stored, header):
    edited = stored.with_name("edited.repro")
    edited.write_text(re.sub(rf"(?m)^{header}: .*", f"{header}: gone", stored.read_text()))
    assert "did not run the test" in run(programs / "keelson-sim", "replay", edited, expect=2).output


def test_the_number_of_jobs_does_not_change_which_seed_is_reported(programs, tmp_path):
    assert fail(programs, tmp_path, "1").name == fail(programs, tmp_path, "7").name
