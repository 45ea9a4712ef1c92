"""Controls break the system on purpose, and the verdict names those that the scenario does not notice."""

import json

import pytest

from tests.scenarios.programs.harness_support import IDLE, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, shell
from tests.scenarios.programs.small_store import CLIENT, FRONT, ONE_KILL, store, workload

ALL = {"lost_data", "rolled_back_disks", "refused_writes", "dead_server"}
WRITE = "ask n1 PUT $KEELSON_START x || exit 75; echo $KEELSON_START >>/srv/keys"
READ = "for key in $(%s /srv/keys); do ask n1 GET $key || exit 1; done"
BLIND = IDLE + IDLE_CLIENT + ONE_KILL
SPOT = '[[blind_spot]]\ncontrols = %s\nreason = "it is a cache"\n'


def ends_with(final):
    return workload(f"if [ $KEELSON_PHASE = storm ]; then {WRITE}; else {final}; fi")


def controls(sim, text, result):
    return [each for each in sim.passes(text + ONE_KILL, "--controls")["controls"] if each["result"] == result]


@pytest.mark.parametrize("user, noticed", [
    (CLIENT, ALL),
    (CLIENT + 'model = "register"\n', ALL),
    (ends_with(f"{READ % 'cat'}; {WRITE}"), ALL),
    (ends_with(READ % "cat"), ALL - {"refused_writes"}),
    (ends_with(READ % "head -1"), {"lost_data", "dead_server"}),
    (ends_with(WRITE), {"refused_writes", "dead_server"}),
    (ends_with("true"), set()),
    ('[[client]]\nname = "c"\nto = "n1:80"\n', set()),
], ids=["kv", "register", "thorough", "reads", "reads the oldest", "writes", "nothing", "connects"])
def test_a_scenario_notices_the_controls_that_its_end_looks_for(sim, user, noticed):
    results = {each["name"]: each["result"] for each in sim.passes(store() + user + ONE_KILL, "--controls")["controls"]}
    assert results == {name: "noticed" if name in noticed else "blind" for name in ALL}


def test_one_server_of_each_kind_hangs_and_no_job_does(sim):
    job = '[[machine]]\nname = "job"\nrestart = "never"\nprogram = "/bin/true"\n'
    text = store() + store("n2") + IDLE.replace("n1", "idle") + job + CLIENT
    assert [each["damage"] for each in controls(sim, text, "blind")] == \
        ["idle never answered again", "n2 never answered again"]
    text += SPOT % '["dead_server"]' + 'on = "id*"\n'
    assert [each["damage"] for each in controls(sim, text, "blind")] == ["n2 never answered again"]


def test_the_verdict_names_a_blind_spot_and_what_to_add(sim):
    said = sim.run(store() + ends_with(READ % "cat") + ONE_KILL, "--controls").stdout
    assert "would not notice if the disks refused all writes for good; write again after the fault phase" in said
    assert said.splitlines()[-1].startswith("Held") and "noticed 3 of 4 controls, but would not" in said


@pytest.mark.parametrize("flags, verdict", [(["--seeds", "9"], "Held"), (["--seeds", "10"], "Vacuous"),
                                            (["--seeds", "10", "--no-controls"], "Held"), (["--controls"], "Vacuous")])
def test_ten_seeds_have_controls_and_to_notice_none_is_vacuous(sim, flags, verdict):
    assert sim.run(BLIND, *flags).stdout.splitlines()[-1].startswith(verdict)


def test_a_blind_gate_fails_also_when_merged_unless_that_is_intended(sim):
    sim.save(BLIND)
    assert "noticed none of the controls" in sim.gate("--seeds", "1", expect=4)["vacuities"][0]
    for shard in "01":
        (sim.folder / shard).write_text(json.dumps(sim.gate("--seeds", "1", "--shard", f"{shard}/2")))
    assert "would not notice if all data were lost" in sim("merge", "0", "1", expect=4).stdout
    sim.save(BLIND + SPOT % sorted(ALL))
    assert {each["detail"] for each in sim.gate("--seeds", "1")["scenarios"][0]["controls"]} == {"it is a cache"}


def test_an_accepted_failure_can_be_a_blind_spot(sim):
    accept = '[[accept]]\npromise = "linearizable"\ntext = "linearizable"\nreason = "r"\n'
    assert [each["detail"] for each in controls(sim, store() + CLIENT + accept, "blind")] == \
        ["an [[accept]] hides that"] * 2


def test_a_server_that_cannot_restart_has_not_noticed_lost_data(sim):
    text = IDLE + '[[machine]]\nname = "n2"\n' + shell("mkdir /srv/lock && exec sleep 1000")
    text += '[[setup]]\ncommand = "sleep 1"\n' + IDLE_CLIENT
    assert [each["name"] for each in controls(sim, text, "undecided")] == ["lost_data", "rolled_back_disks"]


def test_a_slow_restart_has_not_noticed_lost_data(sim):
    text = store(at_start="sleep 5", at_request="return 200") + '[[client]]\nname = "c"\nget = "http://n1:80/"\n'
    results = sim.passes(text + ONE_KILL.replace("kill", "pause"), "--controls")["controls"]
    assert [each["result"] for each in results] == ["undecided", "undecided", "blind", "noticed"]
    assert "also fails without the damage" in results[0]["detail"]


LOG = 'open(F, ">log"), syswrite(F, 1);'
IN_MEMORY = '$m{$key} = $body if $verb ne "GET"; return $m{$key} ? (200, $m{$key}) : 404'
ONE_PAUSE = ONE_KILL.replace("kill", "pause")


@pytest.mark.parametrize("saves, spot, words, code", [
    (LOG, "", "server's bug: when the disks refused", 1),
    (LOG, SPOT % '["refused_writes"]', "intended blind spot", 0),
    (LOG, SPOT % '["lost_data"]', "their data may not be on these disks", 0),
    ("", "", "acknowledged a write without using these disks", 0)])
def test_a_write_that_succeeds_on_a_dead_disk_is_not_the_fault_of_the_scenario(sim, saves, spot, words, code):
    sim.save(store(at_request=saves + IN_MEMORY) + CLIENT + ONE_PAUSE + spot)
    said = sim("run", "my.toml", "--controls", expect=code).stdout
    assert words in said and "write again" not in said
    assert said.splitlines()[-1].startswith("Broken" if code else "Held")
    sim.gate("--seeds", "1", "--out", "out", expect=code)
    sim("merge", "out", "--junit", "out.xml", expect=code)
    assert ('message="a server acknowledged' in (sim.folder / "out.xml").read_text()) == bool(code)


def test_a_server_whose_data_are_on_a_spared_machine_may_fail_to_log(sim):
    front = store(at_request=LOG + FRONT.split("$me =")[0] + "return db($_)")
    report = sim.passes(store("db") + front + CLIENT + ONE_PAUSE + 'machines = "n1"\n', "--controls")
    assert "may not be on these disks" in report["controls"][2]["detail"]


@pytest.mark.parametrize("gives_up", ["exit 1", "kill ABRT => $$"])
@pytest.mark.parametrize("user, result", [
    ('[[client]]\nname = "c"\nget = "http://n1:80/health"\n', "undecided"),
    (workload("ask n1 GET health || exit 75"), "undecided"),
    (CLIENT, "noticed")], ids=["pings", "a workload pings", "writes"])
def test_a_server_that_gives_up_shows_only_what_a_writer_would_notice(sim, gives_up, user, result):
    server = store(at_request=f'open(F, ">log") && syswrite(F, 1) or {gives_up}; return 200 if $key eq "health"')
    control = sim.passes(server + user + ONE_PAUSE, "--controls")["controls"][2]
    assert (control["name"], control["result"]) == ("refused_writes", result)


@pytest.mark.parametrize("keys, error", [
    (SPOT % '["lost_dta"]', "lost_data"), (SPOT % "[]", "'controls' is empty"),
    ('[[blind_spot]]\ncontrols = ["lost_data"]\n', "'reason' is missing"),
    (SPOT % '["lost_data"]' + 'on = "n1"\n', "only for the control dead_server"),
    (SPOT % '["dead_server"]' + 'on = "n9"\n', "n9")])
def test_a_wrong_blind_spot_is_refused(sim, keys, error):
    assert error in sim.refusal(BLIND + keys)
