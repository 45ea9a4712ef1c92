"""Which faults strike where: damage spares what no system can do without, and a named fault does strike."""

import re

import pytest

from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, shell, simulator  # noqa: F401

SLEEP = "exec sleep 1000"
COPIES = '[[machine]]\nname = "n{{number}}"\ncount = 3\n'
WIPES = IDLE_CLIENT.replace('"c"', '"client"') + '[storm]\nlength = "3s"\nfaults = ["wiped_disk"]\n'


def machine(name, keys):
    return f'[[machine]]\nname = "{name}"\n{keys}\n'


def three(keys):
    """Returns machines a, b and c. Their keys have the name in the place of NAME, and a number for NUMBER."""
    return "".join(machine(name, keys.replace("NAME", name).replace("NUMBER", str(number)))
                   for number, name in enumerate("abc", 1))


def wiped(sim, text, seed):
    return {line.machine for line in sim.trace(text + WIPES, seed).matching("wiped") if line.component == "disk"}


TAIL = 'program = "/usr/bin/tail"\narguments = ["-f", "/dev/null", "-s", "NUMBER", "/dev/NAME"]'
IDLE = 'program = "/bin/sleep"\narguments = ["1000"]'
ONLY_COPY = '[[machine.service]]\nname = "only"\nprogram = "/usr/bin/tail"\narguments = ["-f", "/dev/null"]'
SCRIPT = 'files = { "/srv/run" = "#!/bin/sh\\n: %s\\nexec sleep 1000" }\n'


@pytest.mark.parametrize("text, victims", [
    (three(TAIL), "abc"),
    (three(shell(f": NUMBER; {SLEEP}")), "abc"),
    (three(SCRIPT % "NUMBER" + 'program = "/srv/run"'), "abc"),
    (three(shell(f": NAME; {SLEEP}") + 'replica_group = "store"'), "abc"),
    (three(TAIL) + machine("x", IDLE) + machine("y", IDLE), "abc"),
    (machine("a", IDLE + "\n" + ONLY_COPY) + machine("b", IDLE) + machine("c", IDLE), "bc"),
    (three(shell(f": NAME; {SLEEP}")), ""),
    (three(SCRIPT % "NAME" + 'program = "/srv/run"'), ""),
    (three(SCRIPT % "NAME" + 'program = "/bin/sh"\narguments = ["/srv/run"]'), ""),
    (three(IDLE + '\nreplica_group = "NAME"'), ""),
    (machine("a", IDLE) + machine("b", IDLE) + machine("c", shell(SLEEP)), ""),
], ids=["options", "numbers", "script", "group", "others", "only service", "commands", "scripts", "interpreted",
        "own groups", "two"])
def test_a_wipe_takes_a_minority_of_the_machines_that_run_the_same(sim, text, victims):
    for seed in range(1, 4):
        machines = wiped(sim, text, seed)
        assert len(machines) == bool(victims) and machines <= set(victims)


# It checks the configuration at each start, and keeps data that it knows to be all "a".
CHECKS = """[ "$(cat /srv/conf)" = "$(seq 900)" ] || echo CONFIGURATION
[ -e /srv/data ] && [ -n "$(tr -d a </srv/data | od)" ] && echo DATA
[ -e /srv/data ] || { head -c 3000 /dev/zero | tr '\\0' a >/srv/new; sync /srv/new; mv /srv/new /srv/data; }
while sleep 0.5; do echo more >>/srv/log; sync /srv/log /srv; done"""
WRITE = "seq 900 >/srv/conf"
SERVER = '[[machine.service]]\nname = "server"\n'
SOURCES = {
    "files": COPIES + 'files = { "/srv/conf" = "%s" }\n' % "\\n".join(map(str, range(1, 901))) + shell(CHECKS),
    "prepare": COPIES + f'prepare = ["/bin/sh", "-c", "{WRITE}"]\n' + shell(CHECKS),
    "once": COPIES + SERVER + 'after = "job"\n' + shell(CHECKS)
    + '[[machine.service]]\nname = "job"\nonce = true\n' + shell(WRITE),
    "setup": COPIES + shell(f"[ -e /srv/log ] || sleep 0.2; {CHECKS}")
    + "".join(f'[[setup]]\non = "n{number}"\ncommand = "{WRITE}"\n' for number in (1, 2, 3)),
}


@pytest.mark.parametrize("source", SOURCES)
def test_no_fault_takes_what_the_scenario_made(sim, source):
    text = SOURCES[source] + IDLE_CLIENT + '[promises]\nnever_printed = ["%s"]\n[storm]\nlength = "4s"\nfaults = %s\n'
    counts = sim.passes(text % ("CONFIGURATION", '["wiped_disk", "crash_all"]'), "--seeds", "3")["faults"]
    assert counts["disk.wiped"]["effective"] > 0
    counts = sim.passes(text % ("CONFIGURATION", '["rot", "misdirected_write"]'), "--seeds", "6")["faults"]
    assert counts["disk.misdirected_write"]["effective"] > 0
    assert "DATA" in sim.failure(text % ("DATA", '["rot"]'), "--seeds", "12", "--until-failure")["message"]


@pytest.mark.parametrize("data", ["", 'data = "/srv"\n'])
def test_a_new_disk_gets_the_changes_of_the_setup_and_not_those_of_the_service(sim, data):
    setup = ("cd /srv; sleep 0.2; mkdir -p t/deep; echo x >t/deep/f; mv t made; ln -s made/deep/f link; rm old; "
             "chmod 600 given; echo more >>given; rm /etc/group")
    script = (f"cd /srv; echo $(find . | sort) $(cat link given) $(stat -c %a given) $(ls /etc/group); "
              f"sleep 0.1; : >own; sleep 0.5; touch made/own; sync; {SLEEP}")
    text = (COPIES + data + 'files = { "/srv/old" = "", "/srv/given" = "" }\n' + shell(f"exec 2>&-; {script}")
            + f'[[setup]]\ncommand = "{setup}"\n' + WIPES)
    trace = sim.trace_where(text, lambda trace: len(trace.printed("n1")) > 1)
    assert trace.printed("n1")[1] == ". ./given ./link ./made ./made/deep ./made/deep/f x more 600"


# The server makes a table when it is asked to, and never syncs. Its first start leaves a file, too.
TABLES = f"""[ -e /srv/asked ] && ! grep -q columns /srv/table && echo TABLE
[ -e /srv/asked ] && ! grep -q 1 /srv/version && echo VERSION
[ -e /srv/asked ] && {SLEEP}
echo 1 >/srv/version; : >/run/up; until [ -e /srv/asked ]; do sleep 0.1; done
echo columns >/srv/new; mv /srv/new /srv/table; {SLEEP}"""
ASK = ": >/srv/asked; until [ -e /srv/table ]; do sleep 0.1; done"


@pytest.mark.parametrize("asker", [
    f'[[setup]]\ncommand = "{ASK}"\n',
    '[[machine.service]]\nname = "job"\nonce = true\nafter = "server"\n' + shell(ASK)], ids=["setup", "once"])
@pytest.mark.parametrize("file_system", ["ext4", "posix"])
def test_what_a_server_writes_for_the_setup_is_durable(sim, asker, file_system):
    text = (machine("n1", SERVER + 'ready = "test -e /run/up -o -e /srv/asked"\n' + shell(TABLES)) + asker + IDLE_CLIENT
            + f'[storm]\nlength = "3s"\nfaults = ["crash"]\nfile_system = "{file_system}"\n'
            + '[promises]\nnever_printed = ["%s"]\n')
    sim.passes(text % "TABLE", "--seeds", "3")
    assert "VERSION" in sim.failure(text % "VERSION", "--seeds", "3", "--until-failure")["message"]


@pytest.mark.parametrize("fault, is_named", [("wiped_disk", True), ("kill", False)])
def test_a_failure_says_that_its_machine_has_a_damaged_disk(sim, fault, is_named):
    # Each machine refuses to start a second time.
    setup = "".join(f'[[setup]]\non = "n{number}"\ncommand = "sleep 0.1; : >/srv/set-up"\n' for number in (1, 2, 3))
    text = COPIES + shell(f"[ -e /srv/set-up ] && echo REFUSED; {SLEEP}") + setup + WIPES.replace("wiped_disk", fault)
    message = sim.failure(text + '[promises]\nnever_printed = ["REFUSED"]\n')["message"]
    note = f"the storm had damaged the disk of {re.search(r'n[123]', message)[0]} (wiped_disk)"
    assert (note in message) == is_named and ("damaged" in message) == is_named, message


def test_a_wrong_history_says_that_a_machine_has_a_damaged_disk(sim):
    record = """printf '{"type": "%s", "f": "%s", "value": %s}\\n'"""
    lost = (f"if [ $KEELSON_PHASE = storm ]; then {record} invoke add 1 ok add 1; {SLEEP}; "
            f"else {record} invoke read null ok read []; fi > $KEELSON_HISTORY")
    workload = f'[[workload]]\nname = "w"\nmodel = "set"\n{shell(lost)}'
    message = sim.failure(COPIES + shell(f"echo 1 >/srv/data; sync; {SLEEP}") + workload + WIPES)["message"]
    assert "lost element" in message and "the storm had damaged the disk of n" in message, message


def test_a_failure_says_that_its_machine_has_not_finished_a_stop(sim):
    keys = shell("trap 'rm /run/up' TERM; : >/run/up; while :; do sleep 0.1; done") + 'ready = "test -e /run/up"\n'
    storm = '[storm]\nlength = "2s"\nfaults = ["stop"]\n[promises]\nanswer_within = "2s"\n'
    assert "the storm had told n1 to stop, and it has not exited" in sim.failure(machine("n1", keys) + storm)["message"]
    sim.passes(machine("n1", keys + 'stop_grace_period = "1s"') + storm)


@pytest.mark.parametrize("key, faults", [
    ("faults", ["kill"]), ("with", ["clock_jump"]), ("faults", ["action"]),
    ("faults", ["partition", "crash", "pause", "rot", "stop", "full_disk", "clock_jump_all"])])
def test_a_named_fault_strikes_in_every_seed(sim, key, faults):
    text = COPIES + IDLE + '\n[[action]]\nname = "x"\ncommand = "true"\n' + IDLE_CLIENT + f"[storm]\n{key} = {faults}\n"
    for seed in range(1, 11):
        sim.run(text, "--seed", str(seed), "--trace", "trace")
        assert set(re.findall(r"nemesis: [\d.]+s: (\w+)", (sim.folder / "trace").read_text())) >= set(faults)


def test_a_named_condition_holds_in_nearly_every_seed(sim):
    text = machine("n1", shell("while sleep 1; do date; done")) + IDLE_CLIENT + '[storm]\nfaults = ["bad_clocks"]\n'
    assert sim.passes(text + 'length = "1s"\n', "--seeds", "20")["faults"]["clock.drift"]["injected"] >= 16
