"""Loops without system calls end as on Linux, and a seed still means one run."""

import os
import pathlib

import pytest

from tests.scenarios.programs.scenario_runs import NO_STORM, simulator  # noqa: F401
from tests.support import commands

WAITING = ["spins", "counts", "works_until_alarm", "allocates_until_alarm", "polls", "measures", "measures_long"]


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    built = tmp_path_factory.mktemp("computing") / "computing"
    commands.run("cc", "-O1", "-pthread", "-o", built, pathlib.Path(__file__).with_name("computing.c"))
    return built


def system(program, kind):
    return f"""[[machine]]
name = "n1"
program = "/bin/sleep"
arguments = ["infinity"]

[[client]]
name = "c"
program = "{program}"
arguments = ["{kind}"]
every = "1m"
{NO_STORM}"""


@pytest.mark.parametrize("kind", WAITING)
def test_the_loop_ends_on_linux_and_repeats_in_the_simulator(sim, program, kind):
    commands.run(program, kind)
    sim.passes(system(program, kind), "--twice-in-process", "--jobs", "1")


def test_the_attempts_of_a_run_give_one_trace(sim, program):
    trace = sim.trace(system(program, "counts"))
    assert [line.time for line in trace] == sorted(line.time for line in trace)
    assert len(trace.printed("c")) == 2  # The client runs before the storm, and after it.
    assert trace.matching("waits in a loop at computing+") and not trace.matching("run starts again")


@pytest.mark.parametrize("kind, most", [("polls", 10_000), ("looks_for_file", 60_000), ("uses_processor_time", 60_000)])
def test_polling_for_half_a_second_takes_few_calls(sim, program, kind, most):
    assert 100 < int(sim.trace(system(program, kind)).printed("c")[0]) < most


@pytest.mark.parametrize("line, least, most", [("no luck", 2, 4), ("line $_", 0, 1)])
def test_a_loop_that_prints_the_same_line_for_ever_slows_down(sim, line, least, most):
    script = f"$| = 1; $began = time; print qq({line}\\n) for 1 .. 65000; $took = time - $began; "
    script += f"exit($took < {least} || $took > {most})"
    setup = f"[[setup]]\non = 'n1'\ncommand = ['/usr/bin/perl', '-e', '{script}']\n"
    sim.passes(setup + system("/bin/true", ""))


def test_a_computation_is_the_same_whether_or_not_the_timer_sees_it(sim, program):
    def digest(rounds):
        setup = f'[[setup]]\non = "n1"\ncommand = "ROUNDS={rounds:012} exec {program} computes"\n'
        return sim.passes(setup + system(program, "measures"))["digest"]

    before = os.times().children_user
    commands.run("env", "ROUNDS=300000000", program, "computes")
    per_second = int(300_000_000 / max(os.times().children_user - before, 0.01))
    # After three seconds the simulator tries whether the loop waits.
    assert digest(1000) == digest(4 * per_second)


def test_the_limit_counts_the_processor_time_of_programs(sim, program):
    assert sim.failure(system(program, "computes_for_ever_between_calls"), "--limit", "1s")["oracle"] == "stuck"
