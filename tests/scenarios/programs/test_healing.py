"""The default storm destroys no data, its end heals every fault, and restarts back off."""

import json

from tests.scenarios.programs.harness_support import IDLE, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, shell

# Each machine works with its disk, and compares its clock with those of all others. That must be quick.
SYSTEM = r"""
[[machine]]
name = "n{{number}}"
count = 4
program = "/usr/bin/perl"
arguments = ["-e", '''use Socket; socket(L, PF_INET, SOCK_STREAM, 0); setsockopt(L, SOL_SOCKET, SO_REUSEADDR, 1);
  bind(L, sockaddr_in(80, INADDR_ANY)); listen(L, 9); syswrite(C, time . "\n"), close C while accept(C, L)''']
upgrade = { program = "/bin/perl" }
ready = 80
[[machine]]
name = "calm"
program = "/bin/sleep"
arguments = ["1000"]
[[action]]
name = "nothing"
command = "true"
[[invariant]]
name = "healthy"
within = "1s"
command = ["/bin/bash", "-ec", '''began=${EPOCHREALTIME/./}
  printf %099999d 0 >/srv/file; sync /srv/file; read -n 1 </srv/file
  for peer in n1 n2 n3 n4; do read there </dev/tcp/$peer/80; (((there - EPOCHSECONDS) ** 2 <= 1)); done
  took=$((${EPOCHREALTIME/./} - began)); echo took $took; ((0 < took && took < 30000))''']
[storm]
length = "2s"
shortest_fault = "1900ms"
longest_fault = "2s"
machines = "n*"
"""


def test_after_each_fault_of_the_table_links_disks_and_clocks_work_again(sim):
    keys = json.loads(sim("keys", "--schema").stdout)["definitions"]["storm"]["properties"]
    faults = keys["faults"]["allOf"][0]["items"]["enum"]
    assert {"step_wall_clock", "freeze_clock", "bad_clocks"} < set(faults)
    failures = {fault: sim.report(f'{SYSTEM}faults = ["{fault}"]\n')["failures"] for fault in faults}
    assert {fault: found[0]["message"] for fault, found in failures.items() if found} == {}


def test_a_program_may_wait_until_the_time_that_its_fast_clock_has_shown(sim):
    server = shell("sleep 2; date +%s >/srv/seen; exec sleep 1000")
    check = "ready = { command = '[ ! -e /srv/seen ] || [ $(date +%s) -ge $(cat /srv/seen) ]', every = '5s' }\n"
    storm = '[storm]\nlength = "3s"\nfaults = []\nscript = ["at 1s: step_wall_clock n1 by 40s"]\n'
    assert sim.passes('[[machine]]\nname = "n1"\n' + server + check + storm)["virtual_seconds"] > 40


def test_data_are_destroyed_only_on_request(sim):
    text = IDLE.replace('"n1"', '"n{{number}}"\ncount = 3') + IDLE_CLIENT + "[storm]\n"
    damage = {"rot", "misdirected_write", "wiped_disk"}
    for keys, allowed in [("", set()), (f"without = {list(damage)}", set()), ('with = ["rot"]', {"rot"})]:
        assert set(sim.passes(text + keys)["evidence"]["faults"]) & damage == allowed


def test_a_service_that_keeps_exiting_is_restarted_ever_more_slowly(sim):
    server = shell("echo >>/srv/starts; case $(wc -l </srv/starts) in 1|10) exec sleep 1000; esac; "
                   "echo cannot connect; exit 1")
    storm = '[storm]\nlength = "20s"\nfaults = []\nscript = ["at 1s: kill n1 for 100ms"]\n'
    trace = sim.trace('[[machine]]\nname = "n1"\nrestart = "always"\n' + server + IDLE_CLIENT + storm)
    times = [line.time for line in trace if line.text == "cannot connect"]
    assert [round(later - earlier, 1) for earlier, later in zip(times, times[1:])] == [.1, .2, .4, .8, 1.6, 3.2, 3.2]
