"""Clock jumps, operators' actions, upgrades, and the choice of machines and of the length of faults."""

import pytest

from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, shell, simulator  # noqa: F401

HOUR, DAY = 3600, 86400
NAMES = ["n1", "n2"]
TWO = '[[machine]]\nname = "n{{number}}"\ncount = 2\n'
CLOCK = "while date +%s; do sleep 0.5; done"
IDLE = shell("echo started; exec sleep 1000")


def storm(fault, keys=""):
    return f'[storm]\nlength = "4s"\nfaults = ["{fault}"]\n{keys}\n'


def jumps(trace, machine):
    """The large steps of the machine's wall clock, in seconds."""
    times = [int(text) for text in trace.printed(machine)]
    return [after - before for before, after in zip(times, times[1:]) if abs(after - before) > 60]


def starts(trace, machine):
    return [line for line in trace.matching("starts") if (line.machine, line.component) == (machine, "machine")]


def late_client(script):
    """Its command takes so long that the machines run for a while after the storm."""
    return '[[client]]\nname = "c"\n' + shell(f"{script}; sleep 1")


def test_one_clock_jumps_and_is_corrected(sim):
    system = TWO + shell(CLOCK) + late_client(":") + storm("clock_jump", 'machines = "n2"')
    trace = sim.trace_where(system, lambda trace: jumps(trace, "n2"))
    assert HOUR - 2 <= abs(jumps(trace, "n2")[0]) <= 90 * DAY + 2
    assert abs(sum(jumps(trace, "n2"))) < 60
    assert not jumps(trace, "n1")


def test_all_clocks_jump_together_by_up_to_months(sim):
    system = TWO + shell(CLOCK) + late_client("date +%s") + storm("clock_jump_all")
    trace = sim.trace_where(system, lambda trace: abs(sum(jumps(trace, "n1"))) > 30 * DAY)
    last = [int(trace.printed(machine)[-1]) for machine in NAMES + ["c"]]
    assert max(last) - min(last) <= 2


def test_a_clock_jumps_while_its_machine_is_down(sim):
    script = "date +%s; exec sleep 1000"
    system = TWO + shell(script) + IDLE_CLIENT + storm("clock_jump_at_boot", 'longest_clock_jump = "2h"')
    trace = sim.trace_where(system, lambda trace: jumps(trace, "n1"))
    assert abs(jumps(trace, "n1")[0]) <= 2 * HOUR + 5


def test_clocks_jump_only_on_request(sim):
    system = TWO + IDLE + IDLE_CLIENT + '[storm]\nlength = "4s"\n'
    assert not any(sim.trace(system, seed).matching("clock_jump") for seed in range(1, 6))
    sim.trace_where(system + 'with = ["clock_jump_all"]\n', lambda trace: trace.matching("clock_jump_all"))


ACTION = '[[action]]\nname = "compact"\non = "n2"\ncommand = "echo on $(hostname); {}"\n'


@pytest.mark.parametrize("script, end", [("true", "exited with code 0"), ("exit 3", "exited with code 3"),
                                         ("sleep 99", "timed out")])
def test_an_action_runs_on_its_machine_and_may_fail(sim, script, end):
    system = TWO + IDLE + IDLE_CLIENT + ACTION.format(script) + storm("action")
    trace = sim.trace_where(system, lambda trace: trace.printed("n2", "compact"))
    assert set(trace.printed("n2", "compact")) == {"on n2"}
    assert len(trace.matching(f"action compact on n2 {end}")) == len(trace.printed("n2", "compact"))


def test_an_upgrade_replaces_the_program_for_good_and_keeps_the_disk(sim):
    machine = (TWO + shell("echo $VERSION $(cat /srv/by); echo $VERSION > /srv/by; exec sleep 1000")
               + 'environment = { VERSION = "old" }\nupgrade = { environment = { VERSION = "new" } }\n')
    system = machine + 'files = { "/srv/by" = "" }\n' + late_client(":") + storm('upgrade", "stop')
    trace = sim.trace_where(system, lambda trace: "new new" in trace.printed("n1"))
    printed = trace.printed("n1")
    assert set(printed[printed.index("new old") + 1:]) == {"new new"}


def test_faults_strike_only_the_named_machines(sim):
    system = TWO + IDLE + IDLE_CLIENT + storm('crash_all", "kill', 'machines = ["*2"]')
    trace = sim.trace_where(system, lambda trace: len(starts(trace, "n2")) > 2)
    assert len(starts(trace, "n1")) == 1


def test_faults_last_as_long_as_the_file_says(sim):
    system = ('[[machine]]\nname = "n1"\n' + IDLE + IDLE_CLIENT
              + '[storm]\nlength = "10m"\nfaults = ["kill"]\nshortest_fault = "40s"\nlongest_fault = "1m"\n')
    trace = sim.trace_where(system, lambda trace: len(starts(trace, "n1")) > 3)
    kills = [line for line in trace.matching("killed") if line.machine == "n1"]
    down_for = [start.time - kill.time for kill, start in zip(kills, starts(trace, "n1")[1:]) if start.time < 600]
    assert min(down_for) >= 40


def test_a_seed_repeats_with_all_of_them(sim):
    machine = TWO + shell(CLOCK) + 'upgrade = { environment = { A = "b" } }\nready = "true"\n'
    everything = '[storm]\nlength = "4s"\nwith = ["clock_jump", "clock_jump_all", "clock_jump_at_boot"]\n'
    sim.passes(machine + ACTION.format("sleep 1") + everything, "--seeds", "6", "--twice")
