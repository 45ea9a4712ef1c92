"""How seeds go about a storm: whom faults strike, what follows them, and what a seed saves."""

import collections
import platform
import re

import pytest

from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, shell, simulator  # noqa: F401
from tests.scenarios.programs.small_cluster import CLUSTER, faults_of, storm
from tests.support import commands

IDLE = '[[machine]]\nname = "n{{number}}"\ncount = 3\nprogram = "/bin/sleep"\narguments = ["1000"]\n' + IDLE_CLIENT


def replay(sim, text, *choices):
    """Returns the trace of a run with only these choices."""
    (sim.folder / "my.toml").write_text(text)
    (sim.folder / "my.repro").write_text("\n".join(["keelson-repro 1", "scenario: my.toml", "", *choices, ""]))
    commands.run(sim.program, "replay", "my.repro", "--trace", "trace", cwd=sim.folder, expect=None)
    return (sim.folder / "trace").read_text()


def test_faults_prefer_the_leader_and_spare_no_machine(sim):
    text = IDLE + '[leader]\ncommand = "true"\non = "n2"\nevery = "1m"\n'
    text += '[storm]\nfaults = ["slow_disk"]\nlength = "30s"\n'
    struck = collections.Counter(fault.machine for seed in range(1, 13) for fault in faults_of(sim.trace(text, seed)))
    assert struck["n2"] > 1.5 * max(struck["n1"], struck["n3"]) and min(struck["n1"], struck["n3"]) > 0


def test_in_a_sparse_storm_faults_come_in_bursts(sim):
    text = IDLE + '[storm]\nfaults = ["slow_disk"]\nlength = "10m"\nevery = "1m"\nlongest_fault = "1s"\n'
    runs = [faults_of(sim.trace(text, seed)) for seed in range(1, 13)]
    gaps = [later.time - earlier.time for faults in runs for earlier, later in zip(faults, faults[1:])]
    # Independent faults would be this close in one case of forty.
    assert sum(gap < 1.5 for gap in gaps) > len(gaps) / 8


def test_every_sets_how_dense_faults_are(sim):
    def count(every):
        text = IDLE + f'[storm]\nfaults = ["slow_disk"]\nlength = "20s"\nevery = "{every}"\n'
        return sum(len(faults_of(sim.trace(text, seed))) for seed in range(1, 7))
    assert count("200ms") > 4 * count("5s")


@pytest.mark.parametrize("keys, error", [('every = "11s"', "must be at most 'length'"),
                                         ('every = "1ms"\nlength = "1h"', "times 'every'")])
def test_a_wrong_density_is_refused(sim, keys, error):
    done = sim.run(f"{IDLE}[storm]\n{keys}\n")
    assert done.returncode == 2 and error in done.stderr


def test_a_replay_keeps_a_follow_up_and_its_machine_without_the_fault_before(sim):
    trace = replay(sim, IDLE + '[storm]\nfaults = ["kill"]\n', "plan/tactics/follow 0 1", "plan/follow/8 0 1",
                   "plan/follow/8 9 3")
    assert trace.count("nemesis: ") == 2 and "nemesis: 1.000s: kill n3" in trace


def test_in_some_default_storms_machines_are_cut_off_in_turn(sim):
    trace = replay(sim, IDLE, "plan/tactics/rolling 0 4", "plan/rolling/1 0 3", "plan/rolling/2 0 1")
    assert re.findall(r"nemesis: ([\d.]+)s: isolate (n.) for 600ms", trace) == [("0.600", "n3"), ("1.200", "n1")]
    sim.trace_where(IDLE, lambda trace: len(trace.matching(": isolate n")) > 12)


def test_a_blow_at_a_recovering_machine_is_repeated_at_the_others(sim):
    script = "cd /srv; : >a; : >b; : >c; : >d; exec sleep 1000"
    text = ('[[machine]]\nname = "n{{number}}"\ncount = 5\n' + shell(script) + IDLE_CLIENT
            + '[storm]\nfaults = ["crash_all", "aimed_kill"]\nlength = "2s"\nevery = "2s"\n')
    kills = [(seed, line.text.partition("aimed_kill n")[2].partition(",")[0])
             for seed in range(1, 13) for line in sim.trace(text, seed).matching(": aimed_kill n")]
    machines_by_site = collections.Counter((seed, kill[1:]) for seed, kill in set(kills))
    assert sum(count >= 4 for count in machines_by_site.values()) >= 3


# n1 prints the bytes of two connections in the order in which it reads them.
LISTENER = r"""
[[machine]]
name = "n1"
program = "/usr/bin/perl"
arguments = ["-e", '''use Socket; $| = 1; socket(L, PF_INET, SOCK_STREAM, 0); bind(L, sockaddr_in(80, INADDR_ANY));
  listen(L, 5); accept($peer[$_], L) for 0, 1; vec($all, fileno $_, 1) = 1 for @peer;
  while (select($ready = $all, undef, undef, undef)) {
    for (@peer) { sysread($_, $text, 99) and print "$text\n" if vec($ready, fileno $_, 1) } }''']
[[machine]]
name = "s{{number}}"
count = 2
program = "/usr/bin/perl"
arguments = ["-e", '''use Socket; select undef, undef, undef, 0.1; socket(S, PF_INET, SOCK_STREAM, 0);
  connect(S, sockaddr_in(80, inet_aton("10.0.0.1")));
  for (0 .. 9) { syswrite(S, chr(65 + 32 * ($ARGV[0] % 2) + $_)); select undef, undef, undef, 0.3 }
  sleep 1000''', "{{number}}"]
""" + IDLE_CLIENT


@pytest.mark.parametrize("fault", ["pause", "cut_receives"])
def test_after_a_fault_connections_are_heard_in_many_orders_and_each_keeps_its_own(sim, fault):
    text = LISTENER + storm(f"at 500ms: {fault} n1 for 1.5s", more='faults = []\nlength = "4s"\n')
    traces = [sim.trace(text, seed) for seed in range(1, 9)]
    heard = ["".join(trace.printed("n1")) for trace in traces]
    assert len(set(heard)) > 1 and any(trace.matching("connections are heard") for trace in traces)
    streams = {"".join(filter(case, each)).lower() for each in heard for case in (str.islower, str.isupper)}
    assert streams == {"abcdefghij"}


@pytest.mark.parametrize("order", [7, 15, 23])
def test_a_machine_that_wakes_may_hear_all_its_clients_before_its_peers(sim, order):
    text = LISTENER + storm("at 500ms: pause n1 for 1.5s", more='faults = []\nlength = "4s"\nmachines = ["n1", "s1"]\n')
    after = replay(sim, text, f"plan/order/pause/500 0 {order}").partition("n1 machine: resumes")[2]
    assert re.findall(r"n1 program: (\w+)", after)[0] == "CDEFG"


# Every 100 ms, n1 sends a byte to each of two peers. It prints if their echoes come late.
BROADCASTER = r"""
[[machine]]
name = "n1"
program = "/usr/bin/perl"
arguments = ["-e", '''use Socket; $| = 1; socket(L, PF_INET, SOCK_STREAM, 0); bind(L, sockaddr_in(80, INADDR_ANY));
  listen(L, 5); accept($peer[$_], L) for 0, 1;
  while (1) { select undef, undef, undef, 0.1; $sent = time; syswrite($_, "x") for @peer;
    sysread($_, $echo, 1) for @peer; print "late echo\n" if time > $sent + 1 }''']
[[machine]]
name = "s{{number}}"
count = 2
program = "/usr/bin/perl"
arguments = ["-e", '''use Socket; select undef, undef, undef, 0.1; socket(S, PF_INET, SOCK_STREAM, 0);
  connect(S, sockaddr_in(80, inet_aton("10.0.0.1"))); syswrite(S, $byte) while sysread(S, $byte, 1)''']
""" + IDLE_CLIENT


@pytest.mark.parametrize("is_on", [False, True])
def test_a_pause_may_wait_until_replies_of_peers_are_due(sim, is_on):
    text = BROADCASTER + '[storm]\nfaults = ["pause"]\nshortest_fault = "2s"\nlength = "5s"\n'
    trace = replay(sim, text, *["plan/tactics/broadcast 0 1"] * is_on, "plan/tactics/order 0 1",
                   "plan/tactics/follow 0 1", "plan/follow/6 0 1")
    assert ": pause n1" in trace and ("program: late echo" in trace) == is_on


def test_in_some_default_storms_threads_stop_often_and_briefly(sim):
    text = CLUSTER + '[storm]\nlength = "2s"\nwithout = ["rot", "misdirected_write", "wiped_disk", "preemption"]\n'
    parks = sim.trace_where(text, lambda trace: len(trace.matching("aimed_park")) > 20).matching("aimed_park")
    assert all(re.search(r"for (\d{1,8}ns|\d{1,5}us|\d\d?ms)$", park.text) for park in parks)  # Under 100 ms.


def aimed_faults(sim, keys):
    harmless = '"rot", "misdirected_write", "wiped_disk", "preemption"'
    text = CLUSTER + f'[storm]\nlength = "6s"\n{keys % harmless}\n'
    struck = sim.report(text, "--seeds", "16", "--no-controls")["evidence"]["faults"]
    return {name for name, count in struck.items() if name.startswith("aimed_") and count}


def test_aimed_faults_join_the_default_storm_unless_their_plain_form_is_left_out(sim):
    assert aimed_faults(sim, 'without = [%s, "pause", "aimed_crash", "reset_connections"]') == {"aimed_kill"}
    assert not aimed_faults(sim, 'without = [%s]\nfaults = ["kill", "crash", "pause"]')


def test_short_sleeps_take_longer_in_some_storms_if_machines_may_be_slow(sim):
    nanosleep = {"x86_64": 35, "aarch64": 101}[platform.machine()]
    script = (f"$| = 1; sleep 1; $t = pack(q(q2), 0, 20000); syscall({nanosleep}, $t, 0) for 1 .. 100; "
              "print qq(done\\n); sleep 99")
    text = (f"[[machine]]\nname = 'n1'\nprogram = '/usr/bin/perl'\narguments = ['-e', '{script}']\n"
            + IDLE_CLIENT + '[storm]\nlength = "2s"\nfaults = ["%s"]\n')

    def done_at(fault, *choices):
        [line] = [each for each in replay(sim, text % fault, *choices).splitlines() if each.endswith("program: done")]
        return float(line[1:line.index("s]")])
    assert done_at("slow_machine", "plan/tactics/sleep 0 1") - done_at("slow_machine") > 0.09
    assert done_at("slow_disk", "plan/tactics/sleep 0 1") == done_at("slow_disk")
    assert 0.007 < done_at("slow_disk", "plan/tactics/slack 0 1") - done_at("slow_disk") < 0.01
