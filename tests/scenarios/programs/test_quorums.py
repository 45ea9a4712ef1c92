"""Rounds around the smallest quorum, and the part of users' workloads in bursts and tours."""

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT
from tests.scenarios.programs.small_cluster import faults_of
from tests.scenarios.programs.small_store import CLIENT, OWN_DATA, pair, workload
from tests.scenarios.programs.test_failovers import AT_ONCE, FIRST_PART, FORCED, TOUR, replay, times_of

pytestmark = NEEDS_X86
# n1 leads. The others keep asking it, and it syncs before its third reply after a restart.
REPLICA = r"""use Socket; use IO::Handle; $| = 1; $SIG{PIPE} = "IGNORE"; $to = sockaddr_in(80, inet_aton("10.0.0.1"));
while ($ARGV[0] > 1) { socket(S, PF_INET, SOCK_STREAM, 0); connect(S, $to) and syswrite(S, "?") and sysread(S, $_, 1);
  close S; select($n, $n, $n, 0.3) }
print "I lead\n"; socket(L, PF_INET, SOCK_STREAM, 0); setsockopt(L, SOL_SOCKET, SO_REUSEADDR, 1); bind(L, $to);
listen(L, 9); open(F, ">/srv/vote");
while (accept(C, L)) { sysread(C, $_, 1); syswrite(F, "v"), F->sync, print "voted\n" if ++$asked == 3;
  syswrite(C, "!") }"""
DRIVEN = "plan/tactics/workloads 0 1\n"
# It writes once in the storm, and reads in the final phase.
WORKLOAD = workload(r"""say() { echo "{\"event\":\"$1\",\"process\":1,\"op\":\"$2\",\"value\":$3}" >$KEELSON_HISTORY; }
  echo copy $KEELSON_COPY; for n in n1 n2; do
    if [ $KEELSON_PHASE = storm ]; then say invoke write 7; ask $n PUT k 7 && say ok write 7 && exit; say info write 7
    else say invoke read null; ask $n GET k && say ok read 7 && exit
      [[ $reply = *" 404 "* ]] && say ok read null && exit; say fail read null; fi
  done; [ -z "$KEELSON_AWAY" ] && exit 75""") + 'model = "register"\n'


def replicas(count):
    return f"""[[machine]]\nname = "n{{{{number}}}}"\ncount = {count}\nprogram = "/usr/bin/perl"
arguments = ["-e", '''{REPLICA}''', "{{{{number}}}}"]\n{IDLE_CLIENT}[leader]\nprinted = "I lead"\n"""


def one_round(*draws):
    lines = "".join(f"plan/failover/quorum/0 {nth} {value}\n" for nth, value in enumerate(draws) if value)
    return "plan/fit/failovers 0 1\nplan/tactics/quorum 0 1\n" + lines


def with_workload(keys="", **settings):
    text = pair(**settings)
    return text[:text.index(CLIENT[:10])] + WORKLOAD + keys + text[text.index("[storm]"):]


@pytest.mark.parametrize("count, leader, faults", [
    (3, 0, "isolate n3, stuck_disk n2, isolate n1, crash n2"),
    (3, 1, "isolate n3, stuck_disk n1, isolate n2, crash n1"),
    (3, 2, "isolate n1, stuck_disk n3, isolate n2, crash n3"),
    (4, 0, "isolate n4, stuck_disk n2, stuck_disk n3, isolate n1, crash n2, crash n3"),
    (5, 0, "isolate n4, isolate n5, stuck_disk n3, isolate n1, isolate n2, crash n3")])
def test_the_two_quorums_share_only_what_restarts(sim, count, leader, faults):
    trace = replay(sim, replicas(count), one_round(1, leader, 0, 1, 1))
    assert ", ".join(f"{each.name} {each.machine.rstrip(':')}" for each in faults_of(trace)) == faults


def test_a_voter_is_cut_off_just_after_the_reply_that_it_has_synced(sim):
    trace = replay(sim, replicas(3), one_round(2, 0, 1, 1))
    assert [each.name for each in faults_of(trace)] == "isolate pause crash cut_receives isolate crash bridge".split()
    voted = [line.time for line in trace if line.text == "voted"]
    assert 0 <= times_of(trace, "just after its vote")[0] - voted[1] < 0.002


@pytest.mark.parametrize("draws, faults", [
    ((1, 0, 0, 1, 2, 1), "isolate n3, slow_disk n2, isolate n1, crash n2, clog n2"),
    ((2, 0, 1, 2), "isolate n3, crash n1, stuck_disk n3, stuck_disk n2, cut_receives n1, isolate n2, crash n1"),
    ((2, 0, 2, 2, 0, 0, 1), "isolate n3, kill n1, kill n2, kill n3, stuck_disk n3, stuck_disk n2, cut_receives n1")])
def test_disks_and_links_hold_a_decision_back(sim, draws, faults):
    trace = replay(sim, replicas(3), one_round(*draws))
    assert ", ".join(f"{each.name} {each.machine.rstrip(':')}" for each in faults_of(trace)).startswith(faults)


def test_a_reply_without_a_sync_may_count_as_a_vote(sim):
    trace = replay(sim, replicas(3).replace("F->sync, ", "").replace("== 3", "== 1"), one_round(2, 0, 1, 1, 0, 0, 0, 1))
    voted = [line.time for line in trace if line.text == "voted"]
    assert 0 <= times_of(trace, "just after its vote")[0] - voted[1] < 0.002


@pytest.mark.parametrize("flaw, keys, is_found", [
    (OWN_DATA, "", True), ("", "", False), (OWN_DATA, "tour = false\n", False)])
def test_a_workload_takes_the_tour(sim, flaw, keys, is_found):
    trace = replay(sim, with_workload(keys, flaw=flaw, storm='faults = ["kill"]\nlength = "1s"\n'), TOUR + DRIVEN)
    assert bool(times_of(trace, "while the others are read")) == (not keys)
    assert ("broke 'history'" in sim("replay", "my.repro", expect=int(is_found)).stdout) == is_found


def test_further_copies_run_only_during_a_burst(sim):
    text = with_workload("burst_copies = 2\n", storm='faults = ["kill"]\nlength = "6s"\n')
    trace = replay(sim, text, FORCED + DRIVEN + AT_ONCE + "plan/failover/0 6 1\n" + FIRST_PART)
    starts = [line.time for line in trace if line.text == "copy 3"]
    assert times_of(trace, "until others serve")[0] <= starts[0] < starts[-1] < starts[0] + 3.1
