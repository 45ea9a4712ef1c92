"""Tests with parameters and with types, by what those of habit_specimens.cc print."""

import re

import pytest

from tests.support.commands import run

INSTANCES = [("Some/Limit.IsKept/0", "Some/Limit.IsKept/1", "10 vs 10"), ("Sum/0.HasRoom", "Sum/1.HasRoom", "vs 255")]


@pytest.mark.parametrize("good, bad, shrunk", INSTANCES)
def test_each_instance_has_its_own_verdict_and_files(specimen, tmp_path, good, bad, shrunk):
    specimen(good, expect=0)
    output = specimen(bad)
    assert shrunk in output.partition("One of the test's own checks")[2], output
    [repeat] = re.findall(r"repeat: (.*)", output)
    assert shrunk in run("bash", "-c", repeat, cwd=tmp_path, expect=1).output
    assert "the last failure runs first" in specimen(bad)


@pytest.mark.parametrize("good, bad, shrunk", INSTANCES)
def test_a_gate_runs_and_replays_each_instance(programs, tmp_path, good, bad, shrunk):
    def tester(*words, expect):
        return run(programs / "keelson-gate", *words, cwd=tmp_path, expect=expect).output
    program = programs / "../test-bin/gtest-specimens"
    tester("run", f"{program}:{good}", "--seeds", "20", expect=0)
    log = tester("gate", f"{program}:{good}:{bad}", "--seeds", "20", "--shrink", "5", "--out", "out", expect=1)
    assert set(re.findall(r"BROKEN .* in \S+?:(\S+):", log)) == {bad}, log
    [file] = tmp_path.glob("out/S*.shrunk.repro")
    assert shrunk in tester("replay", file, expect=1)


def test_a_gate_takes_only_the_simulated_instances(programs, tmp_path):
    output = run(programs / "keelson-gate", "run", f"{programs}/../test-bin/gtest-specimens:Some/*", cwd=tmp_path,
                 expect=None).output
    assert set(re.findall(r"Some/Limit[.\w/]+", output)) == set(INSTANCES[0][:2]), output
