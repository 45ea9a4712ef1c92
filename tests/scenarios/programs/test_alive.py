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


BUSY = PEER.replace(SLEEP, "while sleep 0.1; do :; done")
WORDS = ["connection refused", "FATAL: the connection table is corrupt", "leader election lost", "kaputt 7"]


def scripted(*lines):
    return '[storm]\nlength = "6s"\nfaults = []\n' + (f"script = {list(lines)}\n" if lines else "")


# Each row has the keys of a service that exits at 3.9 s, the faults, and the end of the warning if it is excused.
EXITS = {
    "a fault elsewhere": ("", ["at 1s: pause n2 for 3s"], None),
    "an old pause": ("", ["at 0.2s: pause n1 for 1s"], None),
    "an unfelt pause": ("", ["at 2s: pause n1 for 1s"], None),
    "a pause": ("", ["at 3s: pause n1 for 1.5s"], None),
    "a step of its clock": ("", ["at 3s: step_wall_clock n1 by 5s", "at 1s: pause n2 for 1s"], None),
    "no restart": ('restart = "never"\n', ["at 3s: pause n1 for 1.5s"], None),
    "a policy and a step": ('restart = "on_failure"\n', ["at 3s: step_wall_clock n1 by 5s"], "It was restarted."),
    "no restart, and a fault elsewhere": ('restart = "never"\n', ["at 1s: pause n2 for 3s"], None),
    "a policy": ('restart = "on_failure"\n', ["at 1s: pause n2 for 3s"], "It was restarted."),
    "the default as a policy": ('restart = "always"\n', ["at 1s: pause n2 for 3s"], "It was restarted."),
    "a policy without a fault": ('restart = "on_failure"\n', [], None),
}


@pytest.mark.parametrize("keys, faults, warning", EXITS.values(), ids=EXITS)
def test_facts_decide_an_exit_whatever_its_words_are(sim, keys, faults, warning):
    for words in WORDS:
        done = sim.run(N1 + exits_once(words) + keys + BUSY + IDLE_CLIENT + scripted(*faults))
        assert done.returncode == (0 if warning else 1) and words in done.stdout, done.output
        assert not warning or warning in done.stdout


def test_a_policy_excuses_no_crash(sim):
    text = N1 + exits_once(PYTHON % "KeyError: 7") + 'restart = "on_failure"\n' + BUSY + IDLE_CLIENT
    assert sim.failure(text + scripted("at 2s: pause n1 for 1s"))["oracle"] == "program"


def test_the_verdict_shows_each_excused_exit_with_its_last_line(sim):
    workers = "".join(f'[[machine]]\nname = "w{number}"\nrestart = "on_failure"\n' + exits_once(words)
                      for number, words in enumerate(WORDS))
    text = sim.run(workers + BUSY + IDLE_CLIENT + scripted("at 1s: pause n2 for 1s")).stdout
    assert all(words in text[text.index("the rule 'restart' excused 4 failures"):] for words in WORDS)


SERVES = "$l = IO::Socket::INET->new(LocalPort => 80, Listen => 5, ReuseAddr => 1); $s = $l->accept; "
CALLS = "select(undef, undef, undef, 0.1) until $s = IO::Socket::INET->new(q(%s:80)); "


def perl(script):
    return f"program = '/usr/bin/perl'\narguments = ['-MIO::Socket::INET', '-e', '{script}']\nready = 'true'\n"


ECHOES = SERVES + "print $s $_ while <$s>; "
PUSHES = SERVES + "print($s 1), select(undef, undef, undef, 0.2) for 1..%d; "
WAITS = "do { vec($r, fileno $s, 1) = 1; scalar select $r, undef, undef, %s };"
# Each row has what a program does before it dies, what its peer does, the peer's fault, and the run's exit code.
PEERS = {
    "its peer": (CALLS % "n2" + "<$s>;", SERVES, "kill", 0),
    "long ago": (CALLS % "n2" + "<$s>; sleep 3;", SERVES, "kill", 1),
    "its client": (SERVES + "<$s>;", CALLS % "n1", "kill", 1),
    "no reply": (CALLS % "n2" + "sleep 2; print $s qq(a\\n);" + WAITS % 1, ECHOES, "isolate", 0),
    "no wait for a reply": (CALLS % "n2" + "sleep 2; print $s qq(a\\n); sleep 1;", ECHOES, "isolate", 1),
    "no more news": (CALLS % "n2" + "sysread $s, $_, 9 while " + WAITS % 1, PUSHES % 99, "isolate", 0),
    "a killed wait": (CALLS % "n2" + "sleep 2; fork or alarm(1), print($s qq(a\\n)), <$s>; close $s; wait;",
                      ECHOES, "isolate", 0),
    "no connection": ("sleep 2; IO::Socket::INET->new(PeerAddr => q(n2:80), Timeout => 1);", SERVES, "isolate", 0),
    "a late reply": (CALLS % "n2" + "sleep 2; print $s qq(a\\n); <$s>;", ECHOES, "isolate", 1),
    "an idle connection": (CALLS % "n2" + "print $s qq(a\\n); <$s>; sleep 3;", ECHOES, "isolate", 1),
}


@pytest.mark.parametrize("own, peer, fault, code", PEERS.values(), ids=PEERS)
def test_an_exit_needs_a_connection_of_its_own_that_has_failed_or_kept_it_waiting(sim, own, peer, fault, code):
    first = f"mkdir q(/srv/ran) or sleep 999; {own} die qq(kaputt\\n)"
    done = sim.run(N1 + perl(first) + '[[machine]]\nname = "n2"\n' + perl(peer + "sleep 999") +
                   scripted(f"at 1s: {fault} n2 for 3s").replace('"6s"', '"12s"'))
    assert done.returncode == code and "kaputt" in done.stdout, done.output


EVENT_LOOP = """
import asyncio, os, sys, time
async def main():
    if os.path.exists("/srv/ran"): time.sleep(999)
    os.mkdir("/srv/ran")
    await asyncio.sleep(0.1)
    reader, writer = await asyncio.open_connection("n2", 80)
    for _ in range(%d):
        writer.write(b"a\\n")
        try: await asyncio.wait_for(reader.readline(), 1)
        except (OSError, asyncio.TimeoutError): break
        await asyncio.sleep(0.1)
    else: await asyncio.sleep(3.5)
    sys.exit("kaputt")
asyncio.run(main())
"""


@pytest.mark.parametrize("requests, code", [(99, 0), (1, 1)], ids=["it gives up", "its connection is idle"])
def test_an_event_loop_waits_only_for_the_connections_that_it_uses(sim, requests, code):
    own = f"program = '/usr/bin/python3'\narguments = ['-c', '''{EVENT_LOOP % requests}''']\nready = 'true'\n"
    done = sim.run(N1 + own + '[[machine]]\nname = "n2"\n' + perl(ECHOES + "sleep 999") +
                   scripted("at 1s: isolate n2 for 4s"))
    assert done.returncode == code and "kaputt" in done.stdout, done.output


@pytest.mark.parametrize("own, peer", [
    ("sysread $s, $_, 9 while " + WAITS % 1, PUSHES % 9),
    ("for (1..9) { print $s 1; " + WAITS % 0.5 + "}", SERVES),
], ids=["it has nothing to say", "it only collects logs"])
def test_the_silence_of_a_peer_that_no_fault_has_reached_explains_no_exit(sim, own, peer):
    first = f"mkdir q(/srv/ran) or sleep 999; {CALLS % 'n2'} {own} die qq(kaputt\\n)"
    machines = N1 + perl(first) + '[[machine]]\nname = "n2"\n' + perl(peer + "sleep 999") + BUSY.replace("n2", "n3")
    assert "kaputt" in sim.failure(machines + scripted("at 0.5s: pause n3 for 5s"))["message"]


RELAYS = SERVES + "$SIG{PIPE} = q(IGNORE); %s $u = IO::Socket::INET->new(q(n3:80)); "
PROXIES = RELAYS % "$_ = <$s>;" + "print $u $_; print $s scalar <$u>; "
ASKS = CALLS % "n2" + "sleep 2; print $s qq(a\\n);" + WAITS % 1
LISTENS = CALLS % "n2" + "sysread $s, $_, 9 while " + WAITS % 1
FORWARDS = RELAYS % "" + "print $s $_ while sysread $u, $_, 9; "
# Each row has what n1 does before it dies, what n2 and n3 do, the fault, and the run's exit code.
CHAINS = {
    "the source behind a relay": (LISTENS, FORWARDS, PUSHES % 99, "at 1s: pause n3 for 3s", 0),
    "the link behind a relay": (LISTENS, FORWARDS, PUSHES % 99, "at 1s: isolate n3 for 3s", 0),
    "a source that has recovered": (LISTENS, FORWARDS, PUSHES % 19, "at 1s: pause n3 for 0.3s", 1),
    "a server that was never reached": (ASKS, PROXIES, ECHOES, "at 1s: isolate n3 for 4s", 0),
    "a server that recovers": (ASKS, PROXIES, "mkdir q(/srv/ran) or $late = 1; " + SERVES + "sleep 2 * $late; ",
                               "at 0.5s: kill n3 for 0.5s", 0),
    "a greeting in place of the reply": (
        "sleep 2; " + CALLS % "n2" + "print $s qq(a\\n); sysread $s, $_, 9; " + WAITS % 1,
        RELAYS % "$_ = <$s>; print $s 1;", ECHOES, "at 1s: pause n3 for 4s", 0),
    "an unused connection": (CALLS % "n2" + WAITS % 4, SERVES, "", "at 1s: pause n2 for 0.1s", 1),
    "an unused local socket": ("$s = IO::Socket::INET->new(PeerAddr => q(127.0.0.1:8125), Proto => q(udp)); " +
                               WAITS % 4, "", "", "at 1s: pause n3 for 4s", 1),
    "a machine that the peer does not know": (ASKS, SERVES, "", "at 1s: pause n3 for 3s", 1),
    "another peer of its own": (CALLS.replace("$s", "$t") % "n3" + ASKS, SERVES, SERVES,
                                "at 0.5s: pause n3 for 0.3s", 1),
}


@pytest.mark.parametrize("own, peer, third, fault, code", CHAINS.values(), ids=CHAINS)
def test_a_fault_explains_a_silence_as_far_as_connections_lead(sim, own, peer, third, fault, code):
    others = "".join(f'[[machine]]\nname = "{name}"\n' + perl(script + "select(undef, undef, undef, 0.3) while 1")
                     for name, script in [("n2", peer), ("n3", third)])
    done = sim.run(N1 + perl(f"mkdir q(/srv/ran) or sleep 999; {own} die qq(kaputt\\n)") + others + scripted(fault))
    assert done.returncode == code and "kaputt" in done.stdout, done.output


def test_an_action_elsewhere_explains_no_silence(sim):
    action = '[[action]]\nname = "idle"\non = "n3"\ncommand = "true"\n'
    machines = N1 + perl(f"mkdir q(/srv/ran) or sleep 999; {ASKS} die qq(kaputt\\n)") + \
        '[[machine]]\nname = "n2"\n' + perl(SERVES + "sleep 999") + BUSY.replace("n2", "n3")
    assert "kaputt" in sim.failure(machines + action + scripted("at 1s: action idle n3"))["message"]


def test_a_fault_of_aws_explains_a_silence(sim):
    script = "while curl -sS -o /dev/null -m2 $AWS_ENDPOINT_URL/photos; do sleep 1; done; echo kaputt; exit 1"
    aws = 'ready = "true"\n[aws]\nbuckets = ["photos"]\nfaults = ["slow"]\n'
    done = sim.run(N1 + shell(script) + aws + scripted().replace('"6s"', '"15s"'))
    assert done.returncode == 0 and "kaputt" in done.stdout, done.output


def test_a_long_poll_hides_no_later_request(sim):
    polls = CALLS.replace("$s", "$t") % "n3" + "print $t qq(a\\n); vec($r, fileno $t, 1) = 1; "
    others = "".join(f'[[machine]]\nname = "{name}"\n' + perl(script + "sleep 999")
                     for name, script in [("n2", ECHOES), ("n3", SERVES)])
    own = f"mkdir q(/srv/ran) or sleep 999; {polls} {ASKS} select undef, undef, undef, 0.05; " \
          "$r = q(); vec($r, fileno $t, 1) = 1; select $r, undef, undef, 0.2; die qq(kaputt\\n)"
    done = sim.run(N1 + perl(own) + others + WAIT + scripted("at 0.5s: isolate n2 for 3s"))
    assert done.returncode == 0 and "kaputt" in done.stdout, done.output


def test_a_finished_job_does_not_run_again(sim):
    job = '[[machine.service]]\nname = "job"\nrestart = "on_failure"\n' + shell("sleep 0.1; echo done")
    trace = sim.trace_where(N1 + shell(f"echo start; {SLEEP}") + job + storm("kill"),
                            lambda trace: len(trace.printed("n1")) > 2)
    assert trace.printed("n1", "job") == ["done"]
