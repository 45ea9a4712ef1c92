"""[tolerates] limits the storm, and the verdict says which faults were left out."""

import json
import re
import shlex

import pytest

from tests.scenarios.programs.harness_support import IDLE, NEEDS_X86, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT
from tests.scenarios.programs.small_cluster import faults_of, storm

pytestmark = NEEDS_X86
THREE = IDLE.replace('"n1"', '"n{{number}}"\ncount = 3') + IDLE_CLIENT
SMALL_STEPS = """[storm]\nlength = "3s"\nfaults = ["step_wall_clock"]\n[[blind_spot]]\nreason = "idle"
controls = ["lost_data", "rolled_back_disks", "refused_writes", "dead_server"]\n"""


def perl(script):
    return f"[[machine]]\nname = 'n1'\nprogram = '/usr/bin/perl'\narguments = ['-e', '{script}']\n{IDLE_CLIENT}"


def writer(at_error):
    return perl(f'open F, ">/srv/f"; while (sleep 1) {{ syswrite(F, "x") or {at_error} }}')


@pytest.mark.parametrize("line, words, fault", [
    ("power_losses = 0", "power losses", "crash_loop"), ('disk_errors = "Never"', "disk errors", "full_disk"),
    ("network_faults = false", "network faults", "isolate"), ("kills = false", "kills", "kill"),
    ("stalls = false", "stalls", "pause"), ("wrong_clocks = false", "wrong clocks", "freeze_clock")])
def test_a_family_is_left_out_and_named(sim, line, words, fault):
    text = f"{THREE}[tolerates]\n{line}\n"
    assert f"left out {words}, clock jumps and damage" in sim.run(text, "--seeds", "4").stdout
    assert f"rules out '{fault}'" in sim.refusal(f'{text}[storm]\nwith = ["{fault}"]')


@pytest.mark.parametrize("most, between, victims", [
    (1, "at 3s: crash n2 for 1s", "n1 n3"), (2, "at 3s: crash n2 for 1s", "n1 n2 n3"),
    (1, "at 3s: crash n1 for 1s", "n1 n1 n3"), (1, "at 3s: isolate n1 for 5s", "n1")])
def test_a_machine_counts_until_it_could_catch_up(sim, most, between, victims):
    script = storm("at 1s: crash n1 for 1s", between, "at 9s: crash n3 for 1s")
    faults = faults_of(sim.trace(f"{THREE}{script}[tolerates]\npower_losses = {most}"))
    assert [each.machine for each in faults if each.name == "crash"] == victims.split()


@pytest.mark.parametrize("at_error, value", [
    ("kill ABRT, $$", "stop"), ('warn "PANIC"', "stop"), ("kill SEGV, $$", "never")])
def test_the_report_offers_the_line_and_only_a_deliberate_stop_is_excused(sim, at_error, value):
    text = writer(at_error) + storm("at 1s: write_error n1") + '[promises]\nnever_printed = ["PANIC"]\n'
    assert f'[tolerates]: disk_errors = "{value}"' in sim.run(text).stdout
    assert sim.run(text + '[tolerates]\ndisk_errors = "stop"').returncode == (value != "stop")


def test_a_stop_needs_a_recent_error_of_its_own_disk(sim):
    limits = storm("at 1s: write_error n1") + '[tolerates]\ndisk_errors = "stop"\n'
    other = perl("sleep 3; kill ABRT, $$").replace("n1", "n2").replace(IDLE_CLIENT, "")
    for machines in (writer("sleep(7), kill ABRT, $$"), writer("1") + other):
        assert sim.failure(machines + limits)["oracle"] == "program"


def test_a_long_run_tries_clock_jumps_and_only_warns(sim):
    text = perl("$began = time; while (select($n, $n, $n, 0.1), 1) { kill ABRT, $$ if abs(time - $began) > 3000 }")
    done = sim.run(text + SMALL_STEPS, "--seeds", "50")
    assert done.returncode == 0 and "Clock jumps were tried in 3 more runs" in done.stdout
    repeat = re.search(r"warning: .* and needs a clock jump; repeat: (.*)", done.stdout)[1]
    assert "SIGABRT" in sim(*shlex.split(repeat)[1:], expect=1).stdout


def test_a_failed_trial_runs_again_as_an_ordinary_seed(sim):
    def run(spared):
        text = perl(f'$| = 1; $n = int rand 1e9; sleep 1; print "drew $n\\n" if "{spared}" !~ $n; sleep')
        done = sim.run(text + SMALL_STEPS + '[promises]\nnever_printed = ["drew"]\n', "--seeds", "50", "--json")
        assert done.returncode == 1
        return json.loads(done.stdout)["failures"]

    # The second server fails in every seed but those of the campaign.
    failures = run(" ".join(re.findall(r"drew (\d+)", str(run("")))))
    assert len(failures) == 3 and "clock_jump" not in str(failures)
    assert all(int(each["seed"]) > 50 for each in failures)
