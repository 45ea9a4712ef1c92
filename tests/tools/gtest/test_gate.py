"""`run` and `gate` take a program with simulated tests."""

import os
import re
import shlex
import shutil
from xml.etree import ElementTree

import pytest

from tests.support.commands import run


@pytest.fixture
def tester(programs, tmp_path):
    (tmp_path / "my build").mkdir()
    shutil.copy(programs / "../test-bin/gtest-specimens", tmp_path / "my build/app")

    def call(line, expect=0, **variables):
        return run(programs / "keelson-gate", *shlex.split(line), cwd=tmp_path, expect=expect,
                   env={**os.environ, **variables}).output
    return call


def test_a_stored_failure_is_red_until_it_is_fixed(tester, tmp_path):
    gate = "gate --scenario './my build/app:Gated.*' --seeds 5 --search 0.3 --shrink 5"
    tester(gate + " --out out", expect=1)
    stored = tmp_path / "tests/regressions"
    stored.mkdir(parents=True)
    shutil.move(next(tmp_path.glob("out/Gated*.shrunk.repro")), stored / "bug.repro")
    assert re.search(r"rate: \w+ [1-9]", (stored / "bug.repro").read_text())
    assert "the same failure" in tester(f"replay {stored}/bug.repro", expect=1)
    assert "still there" in tester(gate, expect=1)
    (tmp_path / "my build").rename(tmp_path / "other")
    assert "bug.repro" in tester(gate.replace("my build", "other") + " --verbose", IS_FIXED="1")


@pytest.mark.parametrize("version, code, words", [
    ("moved", 0, "also before"), ("other", 1, "not found before"), ("elsewhere", 1, "not found before")])
def test_an_assertion_that_has_only_moved_is_not_new(tester, tmp_path, version, code, words):
    shutil.copy(tmp_path / "my build/app", tmp_path / version)
    gate = f"gate 'my build/app:Edited.*' --seeds 12 --search 1 --shrink 0 --before {version}"
    assert words in tester(gate, expect=code)


def test_the_log_and_junit_have_the_shrunk_run_and_name_one_seed(tester, tmp_path):
    log = tester("gate 'my build/app:Gated.*' --seeds 20 --jobs 3 --shrink 5 --out out --junit gate.xml", expect=1)
    tester("merge out --junit merged.xml", expect=1)
    [seed] = {re.search(r"-(\d+)", file.name)[1] for file in tmp_path.glob("out/Gated*")}
    texts = [log]
    for file in ("gate.xml", "merged.xml"):
        suite = ElementTree.parse(tmp_path / file).getroot()
        assert suite.get("failures") == "1"
        texts.append(suite.find("testcase/failure").text)
    for text in texts:
        assert set(re.findall(r"(?:seed |UntilFixed-)(\d+)", text)) == {seed}, text
        assert "value 1:\n    10\n" in text and "One of the test's own checks" in text, text
        assert "reached:" not in text and "faults (injected" not in text


def test_each_test_is_a_case_of_junit_also_over_shards(tester, tmp_path):
    tests = "'my build/app:Passes*.[PE]*'"
    tester(f"run {tests} --time 1.5s --junit run.xml")
    for shard in "01":
        tester(f"gate --scenario {tests} --seeds 30 --shard {shard}/2 --out shards/{shard}")
    tester("merge shards --junit gate.xml")
    for file in ("run.xml", "gate.xml"):
        names = {case.get("name") for case in ElementTree.parse(tmp_path / file).iter("testcase")}
        assert {"my build/app:Passes.Prints", "my build/app:PassesWithFixture.EachRunHasACopy"} <= names


@pytest.mark.parametrize("tests", ["Passes.Prints:PassesWithFixture.*", "Passes.Pr*:PassesWithFixture.*-*.Pre*:No.ne"])
def test_a_filter_of_googletest_selects_tests(tester, tests):
    assert "0 of 2 tests failed" in tester(f"run 'my build/app:{tests}'")


def test_the_repeat_line_works_with_other_commands(tester):
    words = re.findall(r"repeat: \S+ run (.*)", tester("run 'my build/app:Gated.UntilFixed' --seeds 5", expect=1))[0]
    tester(f"run {words} --trace trace", expect=1)
    tester(f"run {words} --trace trace", IS_FIXED="1")
    assert "number < 10" in tester(f"show {words} --format text")
    assert "least.repro" in tester(f"shrink {words} --budget 1 --out least.repro")


@pytest.mark.parametrize("line, code, words", [
    ("run 'my build/app:Gone.*'", 2, "no simulated test 'Gone.*'; it has "),
    ("run gone:Gated.UntilFixed", 2, "'gone'"),
    ("show 'my build/app' --seed 1", 2, "name one"),
    ("run 'my build/app' --with crash", 2, "cannot change"),
    ("gate --scenario 'my build/app:Odd.Skips' --seeds 3", 4, "skipped"),
    ("run 'my build/app:Odd.Skips' --out logs", 4, "skipped"),
    ("run 'my build/app:WrongFixture.*'", 1, "broke 'assertion'"),
    ("gate 'my build/app:Shop.Order' --seeds 2 --shrink 0", 1, "never called"),
    ("gate --scenario 'my build/app' --before 'my build/app'", 2, "would excuse every failure"),
])
def test_what_cannot_be_tested_is_no_pass(tester, line, code, words):
    assert words in tester(line, expect=code, DEED="no mail")


def test_another_program_is_not_run(tester, tmp_path):
    (tmp_path / "script").write_text("#!/bin/sh\ntouch ran\n")
    (tmp_path / "script").chmod(0o755)
    assert 'put it after "--"' in tester("run ./script", expect=2) and not (tmp_path / "ran").exists()
