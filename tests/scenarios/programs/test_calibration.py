"""The storm and its clients fit what a few first runs have shown, and vary by seed."""

import json
import re

import pytest

from tests.scenarios.programs.harness_support import command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, NO_STORM, shell
from tests.scenarios.programs.small_store import ONE_KILL, OWN_DATA, PLAIN_CLIENT, REDIRECT, pair, store

SEARCH = ("--seeds", "30", "--until-failure", "--jobs", "1", "--no-controls")
BRIEF = PLAIN_CLIENT.replace("300ms", "50ms") + NO_STORM
CUT = "$body = substr($body, 0, %d)"


def test_faults_outlast_a_slow_failover_and_the_stored_run_keeps_its_times(sim):
    assert sim.failure(pair(12, flaw=OWN_DATA), *SEARCH, "--out", "found")["oracle"] == "linearizable"
    [stored] = (sim.folder / "found").iterdir()
    assert 100 < int(re.search(r"plan/known/failover 0 (\d+)", stored.read_text())[1]) < 140
    assert "the same failure as recorded" in sim("replay", stored, expect=1).stdout


@pytest.mark.parametrize("keys", ['longest_fault = "1s"\nlength = "4s"', 'length = "4s"'])
def test_the_times_of_a_file_win_and_the_verdict_says_what_they_miss(sim, keys):
    text = pair(40, flaw=OWN_DATA, storm=f'faults = ["kill"]\n{keys}\n')
    assert re.search("^Held: .* no observed failover", sim.run(text, "--seeds", "3").stdout, re.M)


def test_a_machine_that_none_replaces_is_named(sim):
    assert re.search("no server takes over within 90 s when n. is down", sim.run(pair(1000)).stdout)


def test_calibration_ends_at_the_first_crash_after_its_power_loss(sim):
    start = 'kill "ABRT", $$ if -e "/srv/id"; open(I, ">id"); system("sync")'
    text = store(at_start=start) + PLAIN_CLIENT + '[storm]\nfaults = ["crash"]\n'
    findings = json.loads(sim.run(text, "--json", "--explain", "0").stdout)["ledger"]["findings"].values()
    assert [each["oracle"] for each in findings if each["origin"] == "calibration"] == ["program"]


def test_a_storm_without_power_losses_gets_its_times_in_spite_of_such_a_crash(sim):
    start = ('unlink("d"), kill "ABRT", $$ if -e "d" and `cat d` ne "x" x 99999; sleep 14; '
             'open(D, ">d"); system("sync"); syswrite(D, "x" x 99999)')
    text = store(at_start=start) + PLAIN_CLIENT.replace("300ms", "1s") + '[storm]\nfaults = ["kill"]\n'
    done = sim.run(text, "--seeds", "4")
    assert done.returncode == 0 and "the rule 'trial' excused" in done.stdout, done.stdout


def test_a_slow_start_has_its_time_after_the_storm_unless_the_file_limits_that(sim):
    text = store(at_start="sleep 14") + PLAIN_CLIENT.replace("300ms", "1s") + '[storm]\nfaults = ["kill"]\n'
    sim.passes(text, "--seeds", "4")
    assert sim.failure(text + '[promises]\nanswer_within = "10s"\n', *SEARCH)["oracle"] == "answer within"


def test_the_storm_waits_for_the_first_leader(sim):
    text = '[[machine]]\nname = "n1"\n' + shell("sleep 15; echo elected; exec sleep 999") + IDLE_CLIENT
    assert sim.trace(text + '[leader]\nprinted = "elected"\n' + ONE_KILL).matching("kill n1")[0].time > 15


@pytest.mark.parametrize("flaw, keys, words", [
    (CUT % 255, "", "with 255 bytes instead of"), (CUT % 65535, "", "with 65535 bytes instead of"),
    ('substr($body, 4096, 1) = "?" if $size > 4096', "", "with damage at byte 4096"),
    (CUT % 20, 'largest_value = "100"\n', "with 20 bytes instead of")])
def test_damage_to_large_values_is_found(sim, flaw, keys, words):
    assert words in sim.failure(store(at_request=flaw) + BRIEF.replace("[storm]", keys + "[storm]"), *SEARCH)["message"]


@pytest.mark.parametrize("limit, keys, warns", [
    ("", "", False), ("return 413 if $size > 100", "", False), (CUT % 255, 'largest_value = "255"\n', False),
    (CUT % 20, "", True), (r"die if $body =~ /\D/", "", True)])
def test_a_store_may_limit_its_values(sim, limit, keys, warns):
    report = sim.passes(store(at_request=limit) + BRIEF.replace("[storm]", keys + "[storm]"), "--seeds", "6")
    assert any("small numbers" in each for each in report["warnings"]) == warns


@pytest.mark.parametrize("size", ["0", "2MiB", "big"])
def test_a_wrong_size_is_refused(sim, size):
    assert "must be a size" in sim.refusal(store() + PLAIN_CLIENT + f'largest_value = "{size}"\n')


@pytest.mark.parametrize("follower", [REDIRECT, REDIRECT.replace("307", "301").replace("/$key", ":80"), "503"])
def test_a_follower_may_redirect_or_refuse_but_not_hang(sim, follower):
    text = pair(follower=follower, storm='faults = []\nlength = "5s"\nscript = ["at 1s: kill n1 for 3s"]\n')
    text += '[[blind_spot]]\ncontrols = ["lost_data", "rolled_back_disks", "refused_writes"]\nreason = "db has them"\n'
    report = sim.passes(text + '[promises]\nstart_within = "4s"\n', "--controls")
    assert not report["missing_evidence"] and report["controls"][-1]["result"] == "noticed"


def test_servers_that_all_refuse_are_broken(sim):
    assert "did not answer c" in sim.failure(pair(follower="503", flaw="return 503"))["message"]


@pytest.mark.parametrize("keys, counts", [("", {"1", "2", "4"}), ("processors = 1\n", {"1"})])
def test_seeds_draw_the_processors_that_the_file_leaves_open(sim, keys, counts):
    text = f'[[machine]]\nname = "n1"\n{keys}' + shell("nproc; exec sleep 999") + IDLE_CLIENT + ONE_KILL
    assert {sim.trace(text, seed).printed("n1")[0] for seed in range(1, 16)} == counts
