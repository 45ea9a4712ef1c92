"""The checks in both/ run on the real kernel, which proves them, and on the simulated one. Both must agree."""

import os
import pathlib

import pytest

from tests.support.commands import run

BOTH = pathlib.Path(__file__).resolve().parent / "both"
PYTHON = ["/usr/bin/python3", "-BIS"]
SEEDS = int(os.environ.get("KEELSON_KERNEL_SEEDS", "30"))
# Each seed gets a process and a directory of its own.
RANDOM_CALLS = """
import os, random, runpy, sys
calls = runpy.run_path(sys.argv[1])["run"]
for seed in range(int(sys.argv[2])):
    if os.fork() == 0:
        os.mkdir(str(seed))
        os.chdir(str(seed))
        print(*(f"seed {seed}: {line}" for line in calls(random.Random(seed))), sep="\\n", flush=True)
        os._exit(0)
    assert os.wait()[1] == 0
"""


def simulated(programs, *command):
    return run(programs / "run-simulated", *command, env={**os.environ, "VISIBLE": str(BOTH)})


@pytest.mark.parametrize("checks", sorted(BOTH.glob("*_checks.py")), ids=lambda path: path.stem)
def test_checks_pass_in_both_worlds(checks, programs, tmp_path):
    run(*PYTHON, checks, cwd=tmp_path)
    simulated(programs, *PYTHON, checks)


@pytest.mark.parametrize("calls", sorted(BOTH.glob("random_*.py")), ids=lambda path: path.stem)
def test_random_calls_give_the_same_results(calls, programs, tmp_path):
    command = [*PYTHON, "-c", RANDOM_CALLS, calls, str(SEEDS)]
    real = run(*command, cwd=tmp_path).stdout.splitlines()
    assert len(real) > SEEDS
    assert simulated(programs, *command).stdout.splitlines() == real


def test_the_manual_has_the_table_of_system_calls(programs):
    page = (BOTH.parents[3] / "docs/reference/system-calls.md").read_text()
    assert page.endswith(run(programs / "run-simulated", "--system-calls").stdout)
