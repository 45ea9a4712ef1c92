"""Several programs on a machine, `count`, start order, readiness, setup, files, and what a failed start says."""

import os
import re

import pytest

from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, NO_STORM, shell, simulator  # noqa: F401

CALM = IDLE_CLIENT + NO_STORM
N1 = '[[machine]]\nname = "n1"\n'
SLEEP = "exec sleep 1000"


def service(name, script, keys=""):
    return f'[[machine.service]]\nname = "{name}"\n{shell(script)}{keys}\n'


@pytest.mark.parametrize("text, expected", [
    ("{{name}} {{number}} {{count}} {{address}}", "n2 2 3 10.0.0.2"),
    ("{{ name }}", "n2"),
    ("{{peers}} {{others}}", "n1,n2,n3 n1,n3"),
    ("{{#peers ;}}{{number}}={{address}}{{/peers}}", "1=10.0.0.1;2=10.0.0.2;3=10.0.0.3"),
    ("{{#others}}<{{name}}>{{/others}}", "<n1><n3>"),
    ("{{.Name}} {{{name}}}", "{{.Name}} {n2}"),
])
def test_variables_tell_copies_apart(sim, text, expected):
    machine = '[[machine]]\nname = "n{{number}}"\ncount = 3\n' + shell(f'echo "{text}"; {SLEEP}')
    assert sim.trace(machine + CALM).printed("n2") == [expected]


def test_a_machine_without_count_has_no_variables(sim):
    assert sim.trace(N1 + shell(f"echo {{{{name}}}}; {SLEEP}") + CALM).printed("n1") == ["{{name}}"]


def test_names_with_dots_and_aliases_resolve(sim):
    script = f"getent hosts db.example.com primary; cat /etc/hostname; {SLEEP}"
    trace = sim.trace('[[machine]]\nname = "db.example.com"\naliases = "primary"\n' + shell(script) + CALM)
    *hosts, name = trace.printed("db.example.com")
    assert [line.split() for line in hosts] == [["10.0.0.1", "db.example.com", "primary"]] * 2
    assert name == "db.example.com"


def test_a_client_may_use_an_alias(sim):
    client = '[[client]]\nname = "c"\nto = "primary:80"\n'
    failure = sim.failure(N1 + 'aliases = "primary"\n' + shell(SLEEP) + client + NO_STORM + SOON)
    assert "n1:80" in failure["message"]


def test_files_come_from_this_computer_with_their_modes(sim):
    (sim.folder / "tree/deep").mkdir(parents=True)
    (sim.folder / "tree/deep/tool").write_text("#!/bin/sh\necho {{name}} ran\n")
    os.chmod(sim.folder / "tree/deep/tool", 0o750)
    (sim.folder / "key").write_bytes(b"\0\xff")
    files = ('[machine.files]\n"/opt/app" = { from = "tree" }\n"/etc/key" = { from = "key", mode = "0600" }\n'
             '"/etc/note" = { text = "abc", mode = 0o400 }\n')
    script = f"/opt/app/deep/tool; stat -c '%a %s %U' /opt/app/deep/tool /etc/key /etc/note; {SLEEP}"
    trace = sim.trace(N1 + 'user = "nobody"\n' + shell(script) + files + CALM)
    assert trace.printed("n1") == ["{{name}} ran", "750 28 nobody", "600 2 nobody", "400 3 nobody"]


def test_each_service_is_restarted_alone_and_shares_the_machine(sim):
    steady = service("steady", f"echo shared > /dev/shm/x; echo started; {SLEEP}")
    flaky = service("flaky", f"sleep 0.3; cat /dev/shm/x; mkdir /srv/ran 2>&- || {SLEEP}")
    trace = sim.trace(N1 + steady + flaky + CALM)
    assert trace.printed("n1", "steady") == ["started"]
    assert trace.printed("n1", "flaky") == ["shared"] * 2


def test_a_restart_waits_for_its_delay(sim):
    machine = N1 + shell(f"echo up; echo >>/srv/n; sleep 0.5; [ $(wc -l </srv/n) -lt 3 ] || {SLEEP}")
    machine += 'restart_delay = "2s"\n'
    trace = sim.trace(machine + IDLE_CLIENT + NO_STORM.replace("1s", "6s"))
    assert [round(line.time, 1) for line in trace if line.text == "up"] == [0, 2.5, 5]


def test_every_service_is_watched(sim):
    machine = N1 + service("a", SLEEP)
    assert sim.failure(machine + service("b", "sleep 0.5; kill -SEGV $$") + CALM)["oracle"] == "program"
    promise = '[promises]\nnever_printed = ["corrupt"]\n'
    assert sim.failure(machine + service("b", f"echo corrupt; {SLEEP}") + CALM + promise)["oracle"] == "never printed"


def test_services_start_in_order_and_setup_runs_once(sim):
    app = '[[machine]]\nname = "app"\nafter = "db"\n' + shell(f"echo app starts; {SLEEP}")
    database = ('[[machine]]\nname = "db"\n'
                + service("server", f"echo server starts; sleep 2; : > /run/up; {SLEEP}",
                          'after = "format"\nready = "test -e /run/up"')
                + service("format", "sleep 1; echo format starts", "once = true"))
    # The first try fails, as it does while a cluster elects a leader.
    setup = '[[setup]]\non = "db"\ncommand = "test -e /srv/tried && echo setup starts || ! : > /srv/tried"\n'
    storm = '[storm]\nlength = "5s"\nfaults = ["kill"]\n'
    trace = sim.trace_where(app + database + setup + IDLE_CLIENT + storm,
                            lambda trace: len(trace.printed("db", "server")) > 1 and len(trace.printed("app")) > 1)
    starts = trace.matching(" starts")
    assert [line.text.split()[0] for line in starts[:4]] == ["format", "server", "app", "setup"]
    assert starts[2].time >= 3
    assert {line.text.split()[0] for line in starts[4:]} == {"server", "app"}


def test_a_health_check_must_pass_again_after_the_storm(sim):
    script = f"test -e /srv/lock || : > /run/up; : > /srv/lock; {SLEEP}"
    machine = N1 + shell(script) + 'ready = { command = "test -e /run/up", every = "2s" }\n'
    sim.passes(machine + NO_STORM)
    failure = sim.failure(machine + '[storm]\nlength = "3s"\nfaults = ["kill"]\n', "--seeds", "8", "--until-failure")
    assert "after the fault phase, n1 is not ready: its health check exited with code 1" in failure["message"]


NOISY = "seq -f line%g 30"
SOON = '[promises]\nstart_within = "2s"\n'
WAITING_CLIENT = '[[client]]\nname = "c"\nto = "n1:80"\n'


@pytest.mark.parametrize("text, cause", [
    (N1 + shell(f"{NOISY}; exit 3") + WAITING_CLIENT, "ended by itself with exit code 3 before any fault"),
    (N1 + shell(f"{NOISY}; {SLEEP}") + WAITING_CLIENT, "did not answer c"),
    (N1 + shell(f"{NOISY}; {SLEEP}") + "ready = 80\n", "n1 is not ready: port 80 accepts no connection"),
    (N1 + shell(f"{NOISY}; {SLEEP}") + 'ready = { command = "sleep 9", timeout = "1s" }\n', "check timed out"),
    (N1 + service("a", SLEEP, 'after = "b"') + service("b", f"{NOISY}; {SLEEP}", "once = true") + IDLE_CLIENT,
     "n1/b is not ready: it has not completed"),
    (N1 + shell(SLEEP) + f'[[setup]]\ncommand = "{NOISY}; exit 4"\n' + IDLE_CLIENT, "it exited with code 4"),
    (N1 + shell(SLEEP) + f'prepare = ["/bin/sh", "-c", "{NOISY}; exit 5"]\n' + IDLE_CLIENT, "exit code 5"),
    (N1 + shell(f"{NOISY}; sleep 1000 &") + WAITING_CLIENT, "it must stay in the foreground"),
], ids=["exit", "client", "port", "check", "once", "setup", "prepare", "background"])
def test_a_failed_start_shows_its_cause_and_the_last_twenty_lines(sim, text, cause):
    message = sim.failure(text + NO_STORM + SOON)["message"]
    assert cause in message
    assert re.findall(r"line(\d+)", message) == [str(number) for number in range(11, 31)]


def test_wiped_disk_takes_only_the_data_directories(sim):
    script = f"cd /srv; echo $(cat data/id data/log kept); echo log > data/log; echo kept > kept; sync; {SLEEP}"
    machine = ('[[machine]]\nname = "n{{number}}"\ncount = 3\ndata = "/srv/data/"\n' + shell(f"exec 2>&-; {script}")
               + 'files = { "/srv/data/id" = "id\\n" }\n')

    def restarts(trace):
        return {text for number in "123" for text in trace.printed("n" + number)[1:]}

    trace = sim.trace_where(machine + IDLE_CLIENT + '[storm]\nlength = "5s"\nfaults = ["wiped_disk"]\n', restarts)
    assert restarts(trace) == {"id kept"}
