"""Services must stay up, come back after the storm, and not exit with errors that no fault explains."""

import pytest

from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, shell, simulator  # noqa: F401

N1 = '[[machine]]\nname = "n1"\n'
SLEEP = "exec sleep 1000"
PEER = '[[machine]]\nname = "n2"\n' + shell(SLEEP)
LISTEN = "exec python3 -S -c 'import socket, time; s = socket.create_server((\"%s\", %s)); time.sleep(1000)'"
WAIT = '[[setup]]\ncommand = "sleep 1"\n'


def storm(*faults, length=4):
    return IDLE_CLIENT + f'[promises]\nstart_within = "3s"\nanswer_within = "3s"\n' \
                         f'[storm]\nlength = "{length}s"\nfaults = {list(faults)}\n'


def again(first, later):
    """Returns a script that does one thing at its first start, and another at all later ones."""
    return f"if [ -e /srv/ran ]; then {later}; fi; : >/srv/ran; {first}"


def exits_once(words, code=1):
    return shell(again(f"sleep 3.9; printf '{words}'; exit {code}", SLEEP))


@pytest.mark.parametrize("script, keys, faults, words", [
    ("sleep 0.5; exit 0", "", [], "n1 does not stay up: it ended by itself with exit code 0"),
    (again(SLEEP, "echo stale lock; exit 1"), "", ["kill"], "does not stay up: it ended by itself with exit code 1"),
    (again(SLEEP, "sleep 0.8; exit 1"), 'restart = "never"\n', ["kill"], "n1 does not stay up"),
    (again(LISTEN % ("", 80), SLEEP), "", ["kill"], "n1 accepts no connection on port 80"),
    (again(LISTEN % ("", 50051), LISTEN % ("127.0.0.1", 50051)), "", ["kill"], "no connection on port 50051"),
    (again(LISTEN % ("", 80), "exit 0"), 'restart = "on_failure"\n', ["kill"], "n1 does not stay up"),
], ids=["loop", "lock", "no policy", "port", "loopback", "gives up"])
def test_a_service_that_is_down_after_the_storm_fails_the_run(sim, script, keys, faults, words):
    failure = sim.failure(N1 + shell(script) + keys + (WAIT if faults else "") + storm(*faults))
    assert failure["oracle"] == "alive" and words in failure["message"]


@pytest.mark.parametrize("text", [
    N1 + shell(LISTEN % ("", 0)),
    N1 + shell(again(LISTEN % ("", 80), "sleep 5; " + LISTEN % ("", 80))),
    N1 + shell(again(LISTEN % ("", 80), SLEEP)) + 'ready = "true"\n',
    N1 + shell(again(LISTEN % ("", 80), SLEEP)) + PEER.replace(SLEEP, again(SLEEP, LISTEN % ("", 80))),
], ids=["any port", "slow", "health check", "role moves"])
def test_ports_that_need_not_come_back_at_once(sim, text):
    sim.passes(text + WAIT + storm("crash_all").replace("[storm]", "[storm]\nlose_names = false"))


def test_a_machine_with_a_damaged_disk_may_stay_down(sim):
    copies = '[[machine]]\nname = "n{{number}}"\ncount = 3\n'
    script = f"[ -e /srv/set-up ] && [ ! -e /srv/ran ] && echo panic: no state && exit 2; : >/srv/ran; {SLEEP}"
    setup = "".join(f'[[setup]]\non = "n{number}"\ncommand = "sleep 0.1; : >/srv/set-up"\n' for number in (1, 2, 3))
    assert sim.trace(copies + shell(script) + setup + storm("wiped_disk")).matching("panic: no state")


PYTHON = 'Traceback (most recent call last):\\n  File "connection.py", line 7, in f\\n%s\\n'


@pytest.mark.parametrize("words, code, shown", [
    ("panic: nil map\\n\\ngoroutine 1:\\nmain.serveConnection()\\n\\t/app/main.go:9\\n", 2, "panic: nil map"),
    ("thread main panicked at src/main.rs:4:5:\\nindex out of bounds\\n", 101, "index out of bounds"),
    (PYTHON % "KeyError: 7", 1, "KeyError: 7 at connection.py:7"),
    ("Exception in thread main java.lang.NullPointerException\\n", 1, "NullPointerException"),
    ("TypeError: x is undefined\\n\\nNode.js v20.1.0\\n", 1, "TypeError"),
    (PYTHON % "AssertionError: two leaders", 1, "two leaders"),
    (PYTHON % "AssertionError: connection refused", 1, "connection refused"),
    (PYTHON % "RuntimeError: the quorum has a negative timeout", 1, "negative timeout"),
    ("panic: a connection reset the leader\\n", 2, "reset the leader"),
    ("thread main panicked at src/main.rs:4:5:\\ndeadline is unreachable\\n", 101, "deadline"),
], ids=["go", "rust", "python", "java", "node", "assertion", "quoting assertion", "words", "go words", "rust words"])
def test_an_uncaught_error_is_a_crash(sim, words, code, shown):
    text = N1 + exits_once(words, code) + storm("step_wall_clock", "slow_machine")
    failure = sim.failure(text)
    assert failure["oracle"] == "program" and f"exit code {code}" in failure["message"] and shown in failure["message"]
    sim.passes(text.replace("[promises]", "[promises]\nmay_crash = true"))


def test_an_error_without_any_fault_fails_the_run(sim):
    message = sim.failure(N1 + exits_once("giving up", 3) + storm())["message"]
    assert "n1 ended by itself with exit code 3, which no fault explains" in message and "giving up" in message


@pytest.mark.parametrize("words, keys, fault, warning", [
    ("connection refused\\ngiving up", "", "slow_machine", None),
    (PYTHON % "ConnectionResetError: reset", "", "slow_machine", "ConnectionResetError"),
    ("connection refused", 'restart = "never"\n', "slow_machine", "It has no restart policy"),
    ("connection refused", "", "slow_machine", None),
    ("FATAL: the vector clock went back", "", "slow_machine", "clock went back. It was restarted."),
    ("leader election lost", "", "slow_machine", None),
], ids=["farewell", "uncaught", "no policy", "lost peer", "vague words", "lost leader"])
def test_an_exit_that_a_fault_may_explain_is_at_most_a_warning(sim, words, keys, fault, warning):
    busy = PEER.replace(SLEEP, "while sleep 0.1; do :; done")
    done = sim.run(N1 + exits_once(words) + keys + busy + storm(fault))
    assert done.returncode == 0, done.output
    assert warning in done.stdout if warning else "ended by itself" not in done.stdout


@pytest.mark.parametrize("words, keys", [
    ("giving up", ""), ("giving up", 'restart = "on_failure"\n'), ("FATAL: invariant violated: two leaders", ""),
    ("FATAL: two leaders in term 5", ""),
    ("error: connection reset\\nFATAL: the sum is wrong, exiting", "")])
def test_a_fault_alone_explains_no_exit(sim, words, keys):
    busy = PEER.replace(SLEEP, "while sleep 0.1; do :; done")
    assert sim.failure(N1 + exits_once(words) + keys + busy + storm("slow_machine"))["oracle"] == "program"


SERVES = "$l = IO::Socket::INET->new(LocalPort => 80, Listen => 5, ReuseAddr => 1); $s = $l->accept; "
CALLS = "select(undef, undef, undef, 0.1) until $s = IO::Socket::INET->new(q(%s:80)); "


def perl(script):
    return f"program = '/usr/bin/perl'\narguments = ['-MIO::Socket::INET', '-e', '{script}']\nready = 'true'\n"


@pytest.mark.parametrize("own, peer, pause, code", [
    (CALLS % "n2", SERVES, 0, 0), (CALLS % "n2", SERVES, 2, 1), (SERVES, CALLS % "n1", 0, 1),
], ids=["its peer", "long ago", "its client"])
def test_an_exit_in_unknown_words_needs_a_failed_connection_of_its_own(sim, own, peer, pause, code):
    first = f"mkdir q(/srv/ran) or sleep 999; {own} <$s>; sleep {pause}; die qq(kaputt\\n)"
    done = sim.run(N1 + perl(first) + '[[machine]]\nname = "n2"\n' + perl(peer + "sleep 999") +
                   '[storm]\nlength = "5s"\nfaults = []\nscript = ["at 1s: kill n2 for 1s"]\n')
    assert done.returncode == code and "kaputt" in done.stdout, done.output


def test_a_finished_job_does_not_run_again(sim):
    job = '[[machine.service]]\nname = "job"\nrestart = "on_failure"\n' + shell("sleep 0.1; echo done")
    trace = sim.trace_where(N1 + shell(f"echo start; {SLEEP}") + job + storm("kill"),
                            lambda trace: len(trace.printed("n1")) > 2)
    assert trace.printed("n1", "job") == ["done"]
