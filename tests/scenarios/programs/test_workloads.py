"""[[workload]] and [[invariant]]: programs of the user's that check a system."""
import json
import re

import pytest

from tests.scenarios.programs.harness_support import EXAMPLE, IDLE, assertions_of, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import NO_STORM, shell

WORKLOAD = '[[workload]]\nname = "w"\n'
CLIENT = '[[client]]\nname = "c"\nprogram = "/bin/true"\n'
TWO = IDLE + IDLE.replace("n1", "n2")
WRITE = '{"type":"invoke","f":"write","value":1}\\n{"type":"ok","f":"write","value":1}\\n'
READ = '{"type":"invoke","f":"read"}\\n{"type":"ok","f":"read","value":%d}\\n'


def register_workload(script, keys=""):
    return IDLE + NO_STORM + WORKLOAD + 'model = "register"\n' + keys + shell('exec >"$KEELSON_HISTORY"\n' + script)


def invariant(command, keys="", machines=IDLE, storm=NO_STORM):
    return f"{machines}{CLIENT}{storm}[[invariant]]\nname = \"i\"\ncommand = '''{command}'''\n{keys}"


def test_the_example_holds(sim):
    assert EXAMPLE.count("\n") <= 60
    report = sim.passes(EXAMPLE, "--seeds", "2")
    assert report["counts"]["operations of workloads"] > 40
    assert assertions_of(report)["the history of adder is decided"] == ("Sometimes", 2, 0, "held")


def test_a_planted_bug_is_found_through_the_history_and_shrunk(sim):
    planted = EXAMPLE.replace("os.fsync(directory)", "pass") + '[storm]\nlength = "2s"\nfaults = ["crash"]\n'
    failure = sim.failure(planted, "--seeds", "40", "--until-failure")
    assert failure["oracle"] == "history" and "lost" in failure["fingerprint"]
    sim("shrink", "my.toml", "--seed", str(failure["seed"]), "--budget", "5m", "--jobs", "1", "--out", "small.repro")
    text = sim("show", "small.repro", "--format", "text", expect=None).stdout
    lost = re.search(r"lost element: (\d+) was acknowledged", text)[1]
    beginning = "\n".join(text.splitlines()[:10])
    assert "1 fault:" in beginning and "crash" in beginning and f"/srv/numbers/{lost} is gone" in beginning


@pytest.mark.parametrize("script", [
    f"printf '{WRITE}{READ % 1}'",
    f"printf '{WRITE}' | sed 's/$/\\r/'",
    f"printf '\\n{WRITE}\\n'",
    f"printf '{WRITE[:-2]}'",
    f"printf '{WRITE[:9]}'; printf '{WRITE[9:]}'",
    f"printf '\\033[1;39m{WRITE}'",
    f"printf '\\357\\273\\277{WRITE}'; printf '\\357\\273\\277{READ % 1}'",
    f"printf '{WRITE}'; printf '{WRITE[:9]}'; sleep 1000",
], ids=["plain", "CRLF", "blank lines", "no last newline", "in pieces", "colors", "BOM", "killed within a line"])
def test_forms_of_a_valid_history(sim, script):
    assert sim.passes(register_workload(script))["counts"]["operations of workloads"] > 1


@pytest.mark.parametrize("script, oracle, words", [
    (f"printf '{WRITE}{READ % 2}'", "history", "workload w: "),
    (f"printf '{WRITE}\\nhello\\n'", "history", "workload w, line 4 of its history: "),
    (f"printf '{WRITE}{WRITE[:9]}'", "history", "workload w, line 3 of its history: "),
    ("printf '\\377\\376\\n'", "history", "workload w, line 1 of its history: "),
    ("""echo '{"type":"ok","f":"read","value":1}'""", "history", "workload w, line 1 of its history: "),
    ("head -c 17000000 /dev/zero; sleep 1000", "history", "the line is longer than 16 MiB"),
    ("sleep 5", "answer within", "before any fault, workload w recorded no successful operation"),
    (f"[ $KEELSON_PHASE = final ] && sleep 3 && exit 75; printf '{WRITE}'", "answer within",
     "after the fault phase, workload w"),
])
def test_a_wrong_history_fails_the_run(sim, script, oracle, words):
    failure = sim.failure(register_workload(script))
    assert failure["oracle"] == oracle and words in failure["message"]


def line(kind, operation, value):
    return json.dumps({"type": kind, "f": operation, "value": value, "process": operation}) + "\\n"


def in_a_long_storm(model, early, later):
    """Returns a scenario whose workload records `early`, and 3 s afterwards `later`."""
    script = f"[ $KEELSON_PHASE = storm ] && printf '{early}' && sleep 3\nprintf '{later}'; [ $KEELSON_PHASE = final ]"
    return (f'{IDLE}[storm]\nfaults = []\nlength = "1m"\n{WORKLOAD}model = "{model}"\n'
            + shell(f'exec >"$KEELSON_HISTORY"\n{script} || sleep 1000'))


def test_a_run_stops_soon_after_its_history_is_wrong(sim):
    failure = sim.failure(in_a_long_storm("register", WRITE + READ % 2, READ % 1))
    assert failure["oracle"] == "history" and failure["at_seconds"] < 2


@pytest.mark.parametrize("model, early, later", [
    ("set", line("invoke", "add", 1) + line("ok", "add", 1) + line("invoke", "read", None) + line("ok", "read", []),
     line("invoke", "read", None) + line("ok", "read", [1])),
    ("register", line("invoke", "write", 1) + line("invoke", "read", None) + line("ok", "read", 1), READ % 1),
], ids=["a stale read of a set", "an open write"])
def test_a_history_that_can_still_become_valid_does_not_stop_the_run(sim, model, early, later):
    sim.passes(in_a_long_storm(model, early, later))


def test_a_history_without_a_model_fails_the_run(sim):
    failure = sim.failure(register_workload(f"printf '{WRITE}'").replace('model = "register"', ""))
    assert "has no 'model'" in failure["message"]


def test_python_writes_each_line_at_once(sim):
    script = "import os; print('early', file=(f := open(os.environ['KEELSON_HISTORY'], 'w'))); os._exit(0)"
    failure = sim.failure(register_workload(f'python3 -S -c "{script}"'))
    assert failure["message"].endswith("early")


def test_copies_share_one_history(sim):
    script = f"if [ $KEELSON_COPY = 1 ]; then printf '{WRITE}'; else sleep 0.1; printf '{READ}'; fi"
    sim.passes(register_workload(script % 1, "copies = 2\n"))
    assert sim.failure(register_workload(script % 2, "copies = 2\n"))["oracle"] == "history"


def test_a_failure_during_the_storm_counts_for_a_workload_but_not_for_a_client(sim):
    script = shell('echo >>/count; [ $(wc -l </count) != 4 ] || { echo "balance is -1"; exit 3; }')
    failure = sim.failure(IDLE + NO_STORM + WORKLOAD + script)
    assert failure["message"].startswith("workload w exited with code 3") and "balance is -1" in failure["message"]
    sim.passes(IDLE + NO_STORM + WORKLOAD + script.replace("exit 3", "exit 75"))
    sim.passes(IDLE + NO_STORM + '[[client]]\nname = "c"\n' + script)


def test_a_workload_may_run_on_a_machine_of_the_system(sim):
    workload = WORKLOAD + 'on = "n1"\n' + shell("[ $(uname -n) = n1 ] && sleep 0.2")
    sim.passes(IDLE + workload + '[storm]\nlength = "3s"\nfaults = ["crash", "stop"]\n', "--seeds", "4")


def test_draws_come_from_the_seed_and_never_repeat(sim):
    sim.save(IDLE + NO_STORM + WORKLOAD + 'every = "10s"\n' + shell('od -An -v -tx8 -w8 -N64 "$KEELSON_RANDOM"'))
    (sim.folder / "zeros.repro").write_text("keelson-repro 1\nscenario: my.toml\n")

    def draws(*run):
        return [text for _, machine, component, text in sim.replayed(*run) if (machine, component) == ("w", "program")]

    first = draws("my.toml", "--seed", "1")
    assert len(set(first)) == 16 and first == draws("my.toml", "--seed", "1")
    assert not set(first) & set(draws("my.toml", "--seed", "2"))
    assert len(set(draws("zeros.repro"))) == 16


def test_an_invariant_runs_on_every_machine_with_its_disk(sim):
    machines = IDLE + '[[machine]]\nname = "n2"\n' + shell("echo torn >/state; exec sleep 1000")
    check = "! cat /state"
    failure = sim.failure(invariant(check, machines=machines))
    assert failure["message"].startswith("invariant i on n2 exited with code 1") and "torn" in failure["message"]
    report = sim.passes(invariant(check, 'on = ["n1"]', machines))
    assert assertions_of(report)["invariant i"] == ("Command", 1, 0, "held")


def test_only_an_invariant_of_the_storm_sees_a_passing_state(sim):
    machine = '[[machine]]\nname = "n1"\n' + shell("sleep 0.4; : >/wrong; sleep 0.3; rm /wrong; exec sleep 1000")
    sim.passes(invariant("[ ! -e /wrong ]", machines=machine))
    failure = sim.failure(invariant("[ ! -e /wrong ]", 'when = "storm"\nevery = "100ms"', machine))
    assert failure["oracle"] == "invariant" and failure["at_seconds"] < 0.8


def test_faults_do_not_break_an_invariant(sim):
    machine = IDLE + 'files = { "/check" = "#!/bin/sh\\nset -e\\ncat /check >/copy\\nsleep 0.1" }\n'
    storm = '[storm]\nlength = "3s"\n' \
            'faults = ["crash", "kill", "stop", "pause", "read_error", "write_error", "full_disk"]\n'
    text = invariant("", 'when = "storm"\nevery = "100ms"', machine, storm).replace("''''''", '["/check"]')
    assert assertions_of(sim.passes(text, "--seeds", "5"))["invariant i"][1] > 10


@pytest.mark.parametrize("command, words", [
    ("echo same; uname -n >&2", None),
    ("[ -e /synced ] && echo same || { : >/synced; uname -n; }", None),
    ("[ -e /up ] || { : >/up; exit 1; }", None),
    ("echo same; uname -n", "in line 2, n1 printed 'n1' and n2 printed 'n2'"),
    ("[ $(uname -n) = n1 ] || echo more", "in line 1, n1 printed nothing and n2 printed 'more'"),
    ("echo refused; exit 1", "on n1 it exited with code 1"),
    ("sleep 100", "on n1 it timed out"),
])
def test_replicas_must_agree_after_healing(sim, command, words):
    text = invariant(command, 'agree = true\nwithin = "2s"', TWO)
    if words is None:
        sim.passes(text)
    else:
        failure = sim.failure(text)
        assert failure["oracle"] == "replicas agree" and words in failure["message"]


def test_a_gate_whose_histories_decide_nothing_is_vacuous(sim):
    add = """printf '{"type":"%s","f":"add","value":%s}\\n' invoke $KEELSON_START ok $KEELSON_START"""
    sim.save(register_workload(add).replace("register", "set"))
    report = sim.gate("--seeds", "1", "--no-controls", expect=4)
    without_faults, unread, undecided = report["vacuities"]
    assert "no acknowledged write was read again" in unread
    assert "no fault struck" in without_faults
    assert undecided == "my.toml: Sometimes 'the history of w is decided' was never true"


TRUE = 'program = "/bin/true"\n'


@pytest.mark.parametrize("text, words", [
    (IDLE + WORKLOAD, "line 5: 'program' is missing in [[workload]]"),
    (IDLE + WORKLOAD + TRUE + 'model = "sets"\n', "line 8: 'model' has 'sets'; is 'set' meant?"),
    (IDLE + WORKLOAD + TRUE + 'model = "list-append"\nisolation = "serialisable"\n',
     "line 9: 'isolation' has 'serialisable'"),
    (IDLE + WORKLOAD + TRUE + 'model = "set"\ntotal = 5\n', "line 8: 'model' "),
    (IDLE + WORKLOAD + TRUE + "total = 5\n", "line 8: 'total' needs a 'model'"),
    (IDLE + WORKLOAD + TRUE + "copies = 0\n", "line 8: 'copies' must be a number from 1 to 100"),
    (IDLE + WORKLOAD.replace('"w"', '"n1"') + TRUE, "called 'n1'"),
    (IDLE + CLIENT + '[[invariant]]\nname = "i"\n', "line 8: 'command' is missing"),
    (invariant("true", 'when = "strom"'), "'when' has 'strom'; is 'storm' meant?"),
    (invariant("true", 'on = ["n9"]'), "'on' "),
    (invariant("true", "agree = true"), "'agree' needs two machines or more"),
    (invariant("true", 'agree = true\nwhen = "storm"', TWO), "'when' must be \"end\""),
    (invariant("true", '[[invariant]]\nname = "i"\ncommand = "true"'), "'name' is that of another invariant"),
])
def test_a_wrong_file_is_refused(sim, text, words):
    assert words in sim.refusal(text)
