"""A fault lasts until another server has taken over, a tour reads each replica, and the verdict counts failovers."""

import re

import pytest

from tests.scenarios.programs.harness_support import command_line  # noqa: F401
from tests.scenarios.programs.small_cluster import faults_of
from tests.scenarios.programs.small_store import CLIENT, ONE_KILL, OWN_DATA, pair, store

FORCED = "plan/known/failover 0 50\nplan/fit/scale 0 1\nplan/fit/failovers 0 1\nplan/failover/0 0 1\n"
AT_ONCE = "plan/failover/0 2 1\n"
FIRST_PART, SECOND_PART = "plan/failover/0 9 1\n", "plan/failover/0 10 1\n"
TOUR = "plan/fit/tour 0 1\nplan/tour/0 0 1\nplan/tour/1 0 1\n"
LEADER = '[leader]\non = "n*"\nget = "/c-c1"\n'
# It says what it has seen first after a pause.
WAITER = r"""use Socket; $| = 1; socket(L, PF_INET, SOCK_STREAM, 0);
bind(L, sockaddr_in(80, INADDR_ANY)); listen(L, 50);
while (1) { vec($set = "", fileno(L), 1) = 1; $before = time; WAIT;
  print $ready ? "connection\n" : "timeout\n" if time > $before + 1; accept(C, L), close C if $ready }"""


def replay(sim, text, choices):
    sim.save(text)
    (sim.folder / "my.repro").write_text(f"keelson-repro 1\nscenario: my.toml\nrules: 2\n\n{choices}")
    return sim.replayed("my.repro")


def times_of(trace, text):
    return [line.time for line in trace if text in line.text]


@pytest.mark.parametrize("lease", [2, 7])
def test_a_fault_lasts_until_the_takeover(sim, lease):
    trace = replay(sim, pair(lease) + LEADER, FORCED + AT_ONCE + FIRST_PART)
    assert lease - 1.5 < times_of(trace, "starts again")[0] - times_of(trace, "until others serve")[0] < lease + 1


@pytest.mark.parametrize("pattern, faults", [(7, ["isolate", "stuck_disk"]), (8, ["pause", "freeze_clock"])])
def test_a_pair_strikes_one_machine_at_once_if_both_are_allowed(sim, pattern, faults):
    choices = FORCED + f"plan/failover/0 1 {pattern}\n" + AT_ONCE + FIRST_PART + SECOND_PART
    one, other = faults_of(replay(sim, pair(storm=f'length = "6s"\nfaults = {faults}\n'), choices))
    assert [one.name, other.name] == faults and (one.time, one.machine) == (other.time, other.machine)
    [alone] = faults_of(replay(sim, pair(storm=f'length = "6s"\nfaults = {faults[:1]}\n'), choices))
    assert alone.name == faults[0]
    [left] = faults_of(replay(sim, pair(storm=f'length = "6s"\nfaults = {faults}\n'), choices.replace(FIRST_PART, "")))
    assert left.name == faults[1]


def test_a_burst_of_writes_comes_while_the_replica_is_away(sim):
    text = pair(flaw=r'warn "ballast\n" if $key =~ /-b/') + LEADER
    choices = FORCED + AT_ONCE + "plan/failover/0 7 1\n" + FIRST_PART
    trace = [line for line in replay(sim, text, choices) if line.component != "call"]
    writes = times_of(trace, "ballast")
    assert len(writes) == 150 and writes[-1] < times_of(trace, "starts again")[0]


@pytest.mark.parametrize("lease, flaw, choices, is_found", [
    (2, OWN_DATA, TOUR, True), (2, OWN_DATA, "", False), (2, "", TOUR, False), (1000, OWN_DATA, TOUR, False)],
    ids=["wrong replica", "no tour", "correct", "unavailable"])
def test_the_tour_accuses_only_a_wrong_replica(sim, lease, flaw, choices, is_found):
    trace = replay(sim, pair(lease, flaw=flaw, storm='faults = ["kill"]\nlength = "1s"\n'), choices)
    assert bool(times_of(trace, "while the others are read")) == bool(choices)
    assert ("broke 'linearizable'" in sim("replay", "my.repro", expect=int(is_found)).stdout) == is_found


def test_a_correct_pair_holds_and_the_verdict_counts_its_failovers(sim):
    assert re.search(r"^Held: .* \d+ failovers", sim.run(pair() + LEADER, "--seeds", "2", "--twice").stdout, re.M)


@pytest.mark.parametrize("wait", ["$ready = select($set, undef, undef, 0.01)",
                                  "select(undef, undef, undef, 0.01); $ready = select($set, undef, undef, 0)"])
def test_after_a_pause_a_waiting_connection_mostly_beats_a_timeout(sim, wait):
    text = f"""[[machine]]\nname = "n1"\nprogram = "/usr/bin/perl"\narguments = ["-e", '''{WAITER}''']
[[client]]\nname = "c"\nto = "n1:80"\nevery = "500ms"
[storm]\nfaults = []\nscript = {["3.1s later: pause n1 for 2.5s"] * 8}\n"""
    assert sim.trace(text.replace("WAIT", wait)).printed("n1").count("connection") >= 5


def test_the_report_of_a_hang_has_the_last_words_first_and_names_the_faults(sim):
    failure = sim.failure(store(at_request=r'warn("I give up\n"), sleep 999 if $again') + CLIENT + ONE_KILL)
    assert failure["message"].splitlines()[1:3] == ["  last lines of n1:", "    I give up"]
    assert failure["facts"]["needs"]["faults"] == [{"name": "kill", "machine": "n1"}]
