"""A script strikes as it says, a wrong one is refused, and `shrink` writes one that fails again."""

import json

import pytest

from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, shell, simulator  # noqa: F401
from tests.scenarios.programs.small_cluster import CLUSTER, faults_of, storm
from tests.support import commands

ACTION = '[[action]]\nname = "greet"\ncommand = "echo hello"\non = "n1"\n'
LINES = {
    "pause leader for 0.25s": "pause n2 for 250ms",
    "cut_receives same for 150us": "cut_receives n2 for 150us",
    "partition n3 n1 for 20ms": "partition n3 n1 for 20ms",
    "clog n1 leader by 30ms for 20ms": "clog n1 n2 by 30ms for 20ms",
    "bridge n3 n2 n1 for 20ms": "bridge n3 n2 n1 for 20ms",
    "slow_disk same_as_3 by 5ms for 1s": "slow_disk n3 by 5ms for 1.000s",
    "clock_jump n1 by -2h for 10ms": "clock_jump n1 by -2h 0m for 10ms",
    "action greet": "action greet on n1",
    "crash_all for 10ms": "crash_all for 10ms",
}


def test_the_lines_strike_in_order_and_no_other_fault_does(sim):
    text = CLUSTER + ACTION + storm(*(f"1s later: {line}" for line in LINES), more='without = ["bad_network"]\n')
    faults = faults_of(sim.trace(text))
    assert [fault.text for fault in faults] == list(LINES.values())
    times = [0] + [fault.time for fault in faults]
    assert all(0.89 < later - earlier < 1.11 for earlier, later in zip(times, times[1:]))


def test_seeds_vary_what_a_line_leaves_open(sim):
    text = CLUSTER + storm("at 1s: pause follower", "0s later: pause follower", more='faults = []\nlength = "2s"\n')
    runs = [faults_of(sim.trace(text, seed)) for seed in range(1, 9)]
    assert {(first.machine, second.machine) for first, second in runs} == {("n1", "n3"), ("n3", "n1")}
    assert len({first.time for first, _ in runs}) > 1 and len({first.text for first, _ in runs}) > 2


# A machine that is killed between its two renames says so at its next start.
RENAMES = """
[[machine]]
name = "n{{number}}"
count = 2
program = "/usr/bin/perl"
arguments = ["-e", '''$| = 1; chdir "/srv"; print "half done\\n" if -e "first";
  open(my $file, ">", "idle"); close $file;
  while (1) { rename "idle", "first"; rename "first", "idle"; select undef, undef, undef, 0.5 }''']
ready = ["/bin/true"]
[promises]
never_printed = ["half done"]
"""


@pytest.mark.parametrize("site, fails", [("after rename idle", True), ("before rename f*", True),
                                         ("before rename idle", False), ("after rename first", False)])
def test_an_aimed_line_waits_for_its_call(sim, site, fails):
    assert bool(sim.report(RENAMES + storm(f"at 1s: aimed_kill n2 for 10ms {site}"))["failures"]) == fails


def test_a_line_that_never_strikes_is_reported(sim):
    done = sim.run(RENAMES + storm("at 0s: pause n1", "at 1s: aimed_kill n2 after fsync /none"))
    assert "line 2 of the script had not struck" in done.output


# A machine that has lost its process twice says so.
TWICE = ('[[machine]]\nname = "n{{number}}"\ncount = 3\n'
         + shell("echo >>/srv/starts; [ $(wc -l </srv/starts) -lt 3 ] || echo THIRD; exec sleep 1000")
         + IDLE_CLIENT + '[leader]\ncommand = "true"\non = "n1"\nevery = "1m"\n[promises]\nnever_printed = ["THIRD"]\n')


@pytest.mark.parametrize("system, faults, needed", [
    (TWICE, '["kill", "pause", "isolate", "slow_disk"]', ["kill", "kill"]),
    (RENAMES, '["aimed_kill", "pause", "isolate"]', ["aimed_kill"]),
], ids=["two kills", "aimed"])
def test_shrinking_leaves_the_needed_faults_as_a_script_that_fails_again(sim, system, faults, needed):
    text = f"{system}[storm]\nfaults = {faults}\n"
    seed = sim.failure(text, "--seeds", "30", "--until-failure", "--jobs", "1")["seed"]
    done = commands.run(sim.program, "shrink", "my.toml", "--seed", str(seed), "--json", "--budget", "5m",
                        cwd=sim.folder)
    shrunk = json.loads(done.stdout)
    assert [line.partition(": ")[2].split()[0] for line in shrunk["script"]] == needed
    assert len(needed) <= shrunk["faults"] <= shrunk["faults_before"]  # A round of failovers keeps its cuts.
    seed = sim.failure(system + storm(*shrunk["script"]), "--seeds", "4", "--until-failure")["seed"]
    done = commands.run(sim.program, "shrink", "my.toml", "--seed", str(seed), "--json", "--budget", "1",
                        cwd=sim.folder)
    assert json.loads(done.stdout)["faults"] == len(needed)


@pytest.mark.parametrize("line, error", [
    ("pause n1", "must begin like 'at 2s:'"),
    ("at 2: pause n1", "'2' is not a time"),
    ("at 1.2.3s: pause n1", "is not a time"),
    ("at -1s: pause n1", "must not be negative"),
    ("at 1001d: pause n1", "at most 1000d"),
    ("at 99999999999999d: pause n1", "too long"),
    ("at 2d: pause n1", "must end within a day"),
    ("at 1s: paus n1", "is 'pause' meant?"),
    ("at 1s:", "'' is not a fault"),
    ("at 1s: bad_disk", "lasts for a whole run"),
    ("at 1s: pause", "needs a machine"),
    ("at 1s: upgrade n1 n2", "takes one machine"),
    ("at 1s: clog n1", "takes two machines"),
    ("at 1s: clog n1 n1", "'n1' is repeated"),
    ("at 1s: crash_all n1", "takes no machine"),
    ("at 1s: ring", "needs 4 machines"),
    ("at 1s: partition n1 n2 n3", "needs 4 machines"),
    ("at 1s: pause n9", "'n9' is not a machine"),
    ("at 1s: pause same", "after an earlier line"),
    ("at 1s: pause n1 for", "is not a time"),
    ("at 1s: pause n1 for 0s", "positive time"),
    ("at 1s: pause n1 for 1s for 2s", "'for' is not expected"),
    ("at 1s: pause n1 by 1s", "takes no 'by'"),
    ("at 1s: sync_error n1 for 1s", "takes no 'for'"),
    ("at 1s: kill n1 after fsync /a", "takes no site"),
    ("at 1s: aimed_kill n1", "needs a site"),
    ("at 1s: aimed_error n1 after fsync /a", "only strike before"),
    ("at 1s: action leave", "no [[action]] is named 'leave'"),
    ("at 1s: action greet n2", "not a machine of that action"),
    ("at 1s: upgrade n1", "no program has an 'upgrade'"),
])
def test_a_wrong_line_is_refused(sim, line, error):
    done = sim.run(CLUSTER + ACTION + storm(line))
    assert done.returncode == 2 and error in done.stderr


@pytest.mark.parametrize("text, error", [
    (storm(), "is empty"),
    (storm("at 5s: kill n1", more='length = "4s"'), "must reach beyond the last line"),
    (storm("at 1s: kill n1", more='machines = "n2"'), "faults may not strike 'n1'"),
    (storm("at 1s: kill n1", more='every = "1s"'), "means nothing"),
    (storm("at 1s: crash_all", "at 2s: kill same"), "strikes no single machine"),
])
def test_a_script_must_fit_its_storm(sim, text, error):
    done = sim.run(CLUSTER + text)
    assert done.returncode == 2 and error in done.stderr
