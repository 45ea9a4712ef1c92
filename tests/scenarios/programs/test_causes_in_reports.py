"""A server that loops or stays down is reported with its cause, and a correct one is not."""

import re

import pytest

from tests.scenarios.programs.harness_support import IDLE, NEEDS_X86, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, shell
from tests.scenarios.programs.small_store import CLIENT, store
from tests.support import commands
from tests.support.campaign import only_in_campaign

pytestmark = NEEDS_X86
LOOP = """#include <unistd.h>
static void retry(void) { for (;;) close(99); }
int main(void) { sleep(1), retry(); }
"""
MACHINE = '[[machine]]\nname = "n2"\nready = "true"\n'
LEADERS = ('[[machine]]\ncount = 3\nname = "n{{number}}"\nready = "true"\n' + shell("echo leads; exec sleep 999") +
           '[leader]\nprinted = "leads"\n[storm]\nlength = "2s"\n')


@pytest.mark.parametrize("limit", ["10m", "300ms"])
def test_a_loop_over_system_calls_has_its_own_stack(sim, limit):
    commands.run("cc", "-g", "-x", "c", "-", "-o", "server", cwd=sim.folder, stdin=LOOP)
    failure = sim.failure(IDLE + MACHINE + 'program = "server"\n[storm]\nlength = "2s"\nfaults = []\n',
                          "--limit", limit)
    assert failure["oracle"] == "stuck" and "retry at" in failure["message"] and "of n1" not in failure["message"]


@only_in_campaign  # Each makes 400,000 system calls.
@pytest.mark.parametrize("job, is_stuck", [
    ("chdir q(/dev/) . sprintf(q(%b), $_) =~ s|0|/|gr =~ s|1|./|gr for 1 .. 4e5", False),
    ("chdir q(/dev/) for 1 .. 4e5", True),
    ("pipe R, W; syswrite(W, q(ab)), sysread(R, $x, 2) for 1 .. 2e5", False),
    ("pipe R, W; syswrite(W, q(a)), sysread(R, $x, 2) for 1 .. 2e5", True)])
def test_a_long_job_that_makes_progress_is_not_stuck(sim, job, is_stuck):
    script = f"program = '/usr/bin/perl'\narguments = ['-e', 'sleep 1; {job}; sleep 999']\n"
    done = sim.run(MACHINE + script + '[storm]\nlength = "9s"\nfaults = []\n', "--explain", "0")
    assert done.returncode == is_stuck and ("'stuck'" in done.stdout) == is_stuck, done.output


def test_a_server_that_stays_down_has_its_lost_files_and_not_the_threads_of_others(sim):
    server = shell("cd /srv; [ -e id ] || { : >id; sync .; echo 1 >>id; }; [ -s id ] && exec sleep 999; exit 1")
    storm = '[storm]\nlength = "2s"\nfaults = []\nscript = ["at 0.5s: crash n2 for 100ms"]\n'
    message = sim.failure(IDLE + MACHINE + server + storm)["message"]
    assert "/srv/id lost writes: it has 0 bytes instead of 2" in message and "the threads of" not in message


def test_calibration_reports_a_server_that_does_not_return(sim):
    start = 'exit 1 if -z "id"; open(I, ">id"); system("sync", "."); syswrite(I, 1)'
    said = sim.run(store(at_start=start) + CLIENT + '[storm]\nfaults = ["crash"]\n', "--explain", "0").stdout
    assert "calibration" in said and "/srv/id lost writes" in said


@pytest.mark.parametrize("rules, ids", [(3, 3), (2, 1)])
def test_a_restarted_service_gets_a_new_id_except_in_an_older_file(sim, rules, ids):
    sim.save('[[machine]]\nname = "n1"\n' + shell("echo id $$; exec sleep 999") + IDLE_CLIENT +
             '[storm]\nlength = "3s"\nscript = ["at 1s: kill n1 for 100ms", "at 2s: crash n1 for 100ms"]\n')
    (sim.folder / "my.repro").write_text(f"keelson-repro 1\nscenario: my.toml\nrules: {rules}\n")
    assert len({line.text for line in sim.replayed("my.repro") if re.match(r"id \d", line.text)}) == ids


def test_the_kinds_of_storm_take_turns(sim):
    kinds = {"random faults": 2, "forced failovers": 1, "rounds around the smallest quorum": 2}
    assert sim.passes(LEADERS, "--seed", "77", "--seeds", "5")["parts"] == kinds
    assert sim.gate("--seeds", "5", "--no-controls", expect=None)["scenarios"][0]["parts"] == kinds
    assert "too few for forced failovers" in sim.run(LEADERS, "--seeds", "2").stdout
    assert [seed for seed in range(1, 6) if sim.trace(LEADERS, seed).matching("smallest quorum")] == [2, 5]
