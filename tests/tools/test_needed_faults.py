"""Each promise is broken amid harmless faults. Its report has its facts, and names the fault that it needs."""

import json
import re
import signal
import subprocess
from pathlib import Path

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import IDLE_CLIENT, shell
from tests.scenarios.programs.small_store import CLIENT, bash, store, workload
from tests.scenarios.programs.test_antithesis import SETUP, assertion, say
from tests.support import ROOT, commands

pytestmark = NEEDS_X86

LINES_OF_SCREEN = 30
PROMISES = '[promises]\nanswer_within = "2s"\nstart_within = "2s"\nnever_printed = ["corrupt"]\n'
STORM = """[storm]\nlength = "3s"\nfaults = []
script = ["at 0.3s: pause n1 for 20ms", "at 1.5s: kill n1 for 100ms", "at 1.55s: slow_disk n1 by 5ms for 20ms"]\n"""
ASKS = '[[client]]\nname = "c"\nget = "http://n1/"\nevery = "300ms"\n'
FORGETS = store(at_start="unlink <k*>")
SECOND_LEADER = store(at_request="return $again ? 200 : 503") + store("n2", at_request="return 200")
IS_FIRST_LIFE = "[ ! -e /srv/again ]"
READS_BACK = r"""tell() {
    printf '{"process":0,"event":"%s","op":"%s","key":"k","value":%s,"node":"n1"}\n' "$@" >>$KEELSON_HISTORY; }
    if mkdir /srv/wrote; then tell invoke put 1; ask n1 PUT k 1 && tell ok put 1; exit; fi
    ask n1 GET k; [[ $reply ]] || exit 75; value=null; [[ $reply = *1 ]] && value=1
    tell invoke get null; tell ok get $value"""


def restarted(then="touch /srv/again", keys="", name="n1", first=""):
    """Returns a machine that does this whenever it starts again."""
    script = f"{first}if ! mkdir /srv/ran 2>/dev/null; then {then}\nfi; exec sleep 999"
    return f'[[machine]]\nname = "{name}"\n{keys}\n' + shell(script)


def etcd(model):
    server = "etcd --data-dir /srv/etcd --heartbeat-interval 20 --election-timeout 100 " + " ".join(
        f"--{flag}-client-urls http://0.0.0.0:2379" for flag in ("listen", "advertise"))
    return ('[[machine]]\nname = "n1"\nready = 2379\n' + shell(f"rm -rf /srv/etcd; exec {server}")
            + f'[[client]]\nname = "c"\nto = "n1:2379"\nprotocol = "etcd"\nmodel = "{model}"\n')


NEED_THE_KILL = {
    "program": restarted("kill -SEGV $$") + IDLE_CLIENT,
    "alive": restarted("exit 1") + IDLE_CLIENT,
    "ready": restarted(keys=f'ready = "{IS_FIRST_LIFE}"'),
    "answer within": store(at_request="return $again ? 500 : 200") + ASKS,
    "never printed": restarted("echo corrupt") + IDLE_CLIENT,
    "sanitizer": restarted("echo a.c:1:2: runtime error: overflow") + IDLE_CLIENT,
    "expect": store(at_request='return 200, $again ? "no" : "yes"') + ASKS + 'expect = "yes"\nstrict = true\n',
    "must grow": store(at_request="return 200, ++$count") + ASKS + "must_grow = true\n",
    "only one": SECOND_LEADER + ASKS.replace('"c"', '"c{{number}}"').replace("n1", "n{{number}}")
    + 'count = 2\nonly_one = "a"\n',
    "one leader": SECOND_LEADER + '[leader]\nget = "/"\nonly_one = true\n',
    "linearizable": FORGETS + CLIENT,
    "revisions": etcd("watch"),
    "lease": etcd("lease"),
    "history": FORGETS + workload(READS_BACK) + 'model = "kv"\n',
    "workload": store(at_request="return $again ? 500 : 200") + workload('ask n1 GET k; [[ $reply != *" 500 "* ]]'),
    "invariant": restarted() + f'[[invariant]]\nname = "i"\non = "n1"\ncommand = "{IS_FIRST_LIFE}"\n',
    "replicas agree": restarted() + restarted(name="n2")
    + '[[invariant]]\nname = "i"\non = "n*"\nagree = true\nwithin = "1s"\ncommand = "ls /srv"\n',
    "assertion": restarted(say(assertion("Always", "it starts once", False))) + "[antithesis]\n",
    "test command": restarted(keys='root = "image"', first=say(SETUP)) + "[antithesis]\n",
    "command": store(at_request="return $again ? 500 : 200")
    + f"[test]\ncommand = ['/bin/bash', {bash('sleep 2.5; ask n1 GET k')}]\n",
}
NEED_NO_FAULT = {
    "prepare": restarted(keys='prepare = ["/bin/false"]') + IDLE_CLIENT,
    "setup": restarted() + IDLE_CLIENT + '[[setup]]\ncommand = "false"\n',
    "answer within": store(at_request='return $verb eq "GET" ? 404 : 500') + CLIENT,
    "check": restarted() + '[test]\ncommand = "true"\ncheck = "false"\n',
}
# These are about code in the simulator's own process, so broken_promises.cc breaks them. A scenario file or a command
# can only get stuck: its programs are processes of their own, and it has neither demand() nor RunLimits.
NEED_THE_KILL_IN_CPP = ["assert", "crash", "tripwire", "stuck", "liveness", "limits", "process"]
SEED_WITH_PAUSES = "1"

HTTP_REFUSAL = r"HTTP/1.1 500 -\r\nConnection: close\r\nContent-Length: 4\r\n\r\nfull"
# Each protocol has its models, a refusal in Perl's notation, and the reason that a failure takes from it.
REFUSALS = {
    "redis": (["kv", "queue", "set"], r"-ERR full\r\n", "'-ERR full'"),
    "postgres": (["kv", "list-append"], r"E\0\0\0\x0bMfull\0\0Z\0\0\0\5I", "'full'"),
    "mariadb": (["kv", "list-append"], r"\x0d\0\0\0\xff\1\4#HY000full", "full'"),
    "etcd": (["kv", "watch", "lease"], HTTP_REFUSAL, "full"),
    "http": (["kv"], HTTP_REFUSAL, "with status 500: full"),
}

CRASHES = r"""#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
void give_up(void) { puts("the disk is gone"); fflush(stdout); abort(); }
int main(int count, char** words) {
  fputs("note: no huge pages", stderr);
  int file = open("/srv/journal", O_WRONLY | O_CREAT, 0644);
  do usleep(100000); while (count == 1 && write(file, "x", 1) == 1 && fsync(file) == 0);
  give_up();
}
"""
CRASHING = f"""[[machine]]\nname = "n1"\nprogram = "./server"\n{IDLE_CLIENT}
[storm]\nfaults = ["sync_error", "pause", "slow_disk", "bad_clocks", "bad_disk"]\n"""
UNTIL_FAILURE = ("--seeds", "40", "--until-failure", "--jobs", "1")


def without_words(report):
    """Returns the JSON without the messages of failures, and without real times."""
    def kept(members):
        return {key: value for key, value in members.items() if key not in ("message", "repeat", "wall_seconds")}
    return json.loads(report, object_hook=kept)


def broken(sim, promise, *run):
    """Returns the text of a run and the facts of its failure. Other words must change nothing else."""
    text = sim("run", *run, expect=1).stdout
    assert f"broke '{promise}'" in text and text.count("\n") <= LINES_OF_SCREEN, text
    quick = ["run", "--json", "--explain", "0", *run]
    garbled = commands.run(sim.program.parent / "../test-bin/reworded-sim", *quick, cwd=sim.folder, expect=1).stdout
    report = without_words(sim(*quick, expect=1).stdout)
    assert "GARBLED" in garbled and without_words(garbled) == report
    return text, report["failures"][0]["facts"]


def test_the_manual_and_these_tests_have_every_promise(sim):
    table = sim("keys", "--promises").stdout
    assert table in next(Path(ROOT, "docs").rglob("verdicts.md")).read_text()
    assert set(re.findall(r"^\| `(.*?)`", table, re.M)) == {*NEED_THE_KILL, *NEED_NO_FAULT, *NEED_THE_KILL_IN_CPP}


@pytest.mark.parametrize("promise", NEED_THE_KILL)
def test_a_report_names_the_needed_fault_and_no_other(sim, promise):
    for name, script in ("parallel_driver_wait", "sleep 1"), ("eventually_first", IS_FIRST_LIFE):
        path = sim.folder / "image/opt/antithesis/test/v1/main" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)
    sim.save(NEED_THE_KILL[promise] + PROMISES + STORM)
    text, facts = broken(sim, promise, "my.toml")
    assert re.search(r"seed (1 )?needs kill on n1\.?\n", text) and not re.search("pause|slow_disk", text), text
    assert facts["needs"]["proof"] == "struck" and {"name": "pause", "machine": "n1"} in facts["needs"]["faults"]
    assert "n1" in facts["machines"] or promise in ("workload", "command", "revisions", "lease")
    assert ("the replies came from n1" in text) == (promise in ("linearizable", "history"))


@pytest.mark.parametrize("promise", NEED_THE_KILL_IN_CPP)
def test_shrink_names_the_fault_that_a_scenario_in_cpp_needs(sim, promise):
    sim.program = sim.program.parent / "../test-bin/broken-promises"
    run = [promise, "--seed", SEED_WITH_PAUSES, "--jobs", "1", *(["--limit", "1s"] if promise == "stuck" else [])]
    text = sim("run", *run, expect=1).stdout
    assert f"broke '{promise}'" in text and text.count("\n") <= LINES_OF_SCREEN, text
    if promise == "process":
        assert "its choices are unknown" in sim("shrink", *run, expect=2).stderr
    elif promise != "stuck":  # Each trial of a stuck run takes seconds.
        shrunk = json.loads(sim("shrink", *run, "--json").stdout)
        assert shrunk["faults_before"] > shrunk["faults"] == 1
        assert "kill" in str(shrunk["needs"]) and "pause" not in str(shrunk["needs"])


@pytest.mark.parametrize("protocol, model", [(name, model) for name, row in REFUSALS.items() for model in row[0]])
def test_a_refusal_is_the_reason_of_a_failure(sim, protocol, model):
    _, refusal, reason = REFUSALS[protocol]
    server = ("socket(L, PF_INET, SOCK_STREAM, 0); bind(L, sockaddr_in(80, INADDR_ANY)); listen(L, 50);"
              f'while (accept(my $c, L)) {{ syswrite($c, "{refusal}"); 1 while sysread($c, $_, 999) and '
              f'syswrite($c, "{refusal}") }}')
    client = f'[[client]]\nname = "c"\nto = "n1:80"\nprotocol = "{protocol}"\nmodel = "{model}"\nsessions = 1\n'
    failure = sim.failure(store(at_start=server) + client + 'every = "1s"\n' + PROMISES)
    assert reason in failure["facts"]["reason"] and "full" in failure["fingerprint"], failure


@pytest.mark.parametrize("promise", NEED_NO_FAULT)
def test_a_report_does_not_blame_the_storm_for_what_fails_anyway(sim, promise):
    sim.save(NEED_NO_FAULT[promise] + PROMISES + STORM)
    text, _ = broken(sim, promise, "my.toml")
    assert re.search("fails without (faults|any fault)", text) and not re.search("kill|pause|slow_disk", text), text


@pytest.mark.parametrize("promise, fault, flags, script", [
    ("command", "bad_clocks", [], '[ "$(date +%H)" = 00 ]'),
    ("command", "preemption", [], "(sleep 0.001; echo >done) & sleep 0.003; [ -e done ]"),
    ("check", "crash", ["--check", '[ "$KEELSON_FINISHED" = 0 ] || [ -s saved ]'], "echo 1 >saved"),
    ("sanitizer", "bad_clocks", [], '[ "$(date +%H)" = 00 ] || echo a.c:1:2: runtime error: overflow')])
def test_a_command_names_the_needed_fault(sim, promise, fault, flags, script):
    text, _ = broken(sim, promise, *UNTIL_FAILURE, *flags, "--", "sh", "-c", script)
    assert re.search(rf"seed (\d+ )?needs {fault}\.?\n", text), text


@pytest.fixture(name="server")
def crashing_server(sim):
    (sim.folder / "server.c").write_text(CRASHES)
    commands.run("cc", "-g", "server.c", "-o", "server", cwd=sim.folder)
    sim.save(CRASHING)


@pytest.mark.parametrize("promise, run", [("program", ["my.toml"]), ("command", ["--", "./server", "now"])])
def test_a_crash_has_its_stack_and_its_last_words(sim, server, promise, run):
    text, facts = broken(sim, promise, *UNTIL_FAILURE, *run)
    assert "give_up at server.c:5\n    main at server.c:10\n" in text
    assert (facts["signal"], facts["place"], Path(facts["program"]).name) == ("SIGABRT", "server.c:5", "server")
    assert facts["reason"].endswith("the disk is gone")
    assert promise == "command" or ("printed last: the disk is gone" in text and "needs sync_error on n1\n" in text)


def test_a_gate_says_it_too_and_keeps_it_for_merge(sim, server):
    gate = sim("gate", "--scenario", "my.toml", "--seeds", "3", "--shrink", "0", "--out", "found", expect=1)
    for text in gate.stdout, sim("merge", "found", expect=1).stdout:
        assert "needs sync_error on n1\n" in text and "give_up at server.c:5" in text


def test_a_failure_is_accepted_by_its_facts(sim, server):
    right = {"machine": "n1", "program": "server", "signal": "sigabrt", "place": "server.c"}
    for wrong in {}, {"machine": "c"}, {"program": "ver"}, {"signal": "SIGSEGV"}, {"place": "server.c:50"}:
        keys = "".join(f'{key} = "{value}"\n' for key, value in (right | wrong).items())
        report = sim.report(f'{CRASHING}[[accept]]\npromise = "Program"\nreason = "a bug"\n{keys}', "--seeds", "3")
        assert bool(report["failures"]) == bool(wrong), wrong


def test_names_from_a_list_are_read_in_any_case(sim):
    text = store() + CLIENT + 'model = "kv"\n' + STORM + 'with = ["bad_disk"]\nfile_system = "posix"\n'
    loud = re.sub(r'"(http|kv|bad_disk|posix)"|at 1|kill', lambda word: word[0].upper(), text)
    assert sim.passes(loud, "--with", "Bad_Clocks")["digest"] == sim.passes(text, "--with", "bad_clocks")["digest"]


def test_a_missing_loader_or_interpreter_is_named(sim, server):
    commands.run("cc", "server.c", "-Wl,--dynamic-linker=/lib/ld-gone.so", "-o", "server", cwd=sim.folder)
    assert "without its loader /lib/ld-gone.so" in sim("run", "--", "./server", expect=1).stdout
    (sim.folder / "server").write_text("#!/bin/gone\n")
    assert "without its interpreter /bin/gone" in sim("run", "my.toml", expect=1).stdout


def test_a_stopped_shrink_writes_its_best_result(sim, server):
    sim("run", "my.toml", *UNTIL_FAILURE, "--out", "found", "--explain", "0", expect=1)
    [whole] = sim.folder.glob("found/*.repro")
    with subprocess.Popen([sim.program, "shrink", whole, "--verbose", "--out", "least.repro"], cwd=sim.folder,
                          stdout=subprocess.PIPE, text=True) as shrinker:
        assert any(re.search(r"faults? after \d+ run", line) for line in shrinker.stdout or [])
        shrinker.send_signal(signal.SIGTERM)
        shrinker.communicate()
    assert (sim.folder / "least.repro").read_text().count("\nplan/") < whole.read_text().count("\nplan/")
    assert "the same failure as recorded" in sim("replay", "least.repro", expect=1).stdout
