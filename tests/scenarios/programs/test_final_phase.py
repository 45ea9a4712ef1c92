"""After the storm, old keys are read, writes must succeed, and the final reads must finish."""

import pytest

from tests.scenarios.programs.harness_support import IDLE, command_line  # noqa: F401
from tests.scenarios.programs.scenario_runs import shell
from tests.scenarios.programs.small_store import CLIENT, ONE_KILL, store, workload

READ_ONLY = 'return (500, "read only") if $verb ne "GET"'
# It passes each request on to n1.
PROXY = """socket(P, PF_INET, SOCK_STREAM, 0); connect(P, sockaddr_in(80, inet_aton("10.0.0.1"))); syswrite(P, $_);
return sysread(P, $_, 999) ? / (\\d+) .*?\\r\\n\\r\\n(.*)/s : 502"""


@pytest.mark.parametrize("flaw, words", [
    ({"at_start": "unlink grep { (stat)[9] < time - 1 && !/-\\d/ } <k*>"}, "not linearizable"),
    ({"at_request": f"{READ_ONLY} && $again"}, "no write succeeds: n1:80 answered with status 500: read only"),
    ({"at_request": "return 404"}, "no write succeeds"),
    ({"at_request": 'return 200 if $verb eq "PUT" && $again'}, "not linearizable"),
], ids=["drops old keys", "read-only", "wrong path", "drops new keys"])
def test_the_built_in_client_sees_a_flaw(sim, flaw, words):
    assert words in sim.failure(store(**flaw) + CLIENT + ONE_KILL)["message"]


def test_each_server_must_take_writes_again_only_if_each_did_before(sim):
    rest = CLIENT.replace('"n1:80"', '["n1:80", "n2:80"]') + ONE_KILL.replace("kill n1", "kill n2")
    sim.passes(store() + store("n2", at_request=f"{READ_ONLY}; {PROXY}") + rest)
    message = sim.failure(store() + store("n2", at_request=f"{READ_ONLY} && $again; {PROXY}") + rest)["message"]
    assert "no write succeeds: n2:80" in message


def test_a_slow_server_has_time_for_all_cold_keys(sim):
    slow = store(at_request="select undef, undef, undef, 0.25")
    sim.passes(slow + CLIENT + "sessions = 1\n" + ONE_KILL.replace('"4s"', '"30s"'))


def test_a_client_that_only_reads_proves_nothing(sim):
    [missing] = sim.passes(store() + CLIENT + "reads = 100\n" + ONE_KILL)["missing_evidence"]
    assert "no acknowledged write was read again" in missing


def recording(storm, final):
    """`did RESULT OP KEY VALUE` records an operation."""
    did = """note() { printf '{"event": "%s", "op": "%s", "key": "%s", "value": %s}\\n' $@ >$KEELSON_HISTORY; }
    did() { if [ $2 = get ]; then note invoke $2 $3 null; else note invoke $2 $3 $4; fi; note $@; }
    """
    script = f"{did}if [ $KEELSON_PHASE = storm ]; then {storm}; exec sleep 99; fi; {final}"
    return IDLE + '[[workload]]\nname = "w"\nmodel = "kv"\nevery = "5s"\n' + shell(script) + ONE_KILL


@pytest.mark.parametrize("storm, final, is_evidence", [
    ("did ok put a 1", "did ok get a 1", True),
    ("did ok put a 1", "did ok get b null", False),
    ("did unknown put a 1; did ok delete a null", "did ok get a null", False),
    ("did ok get a null", "did ok put a 1", False)])
def test_a_history_needs_a_write_that_was_read_again(sim, storm, final, is_evidence):
    assert (sim.passes(recording(storm, final))["missing_evidence"] == []) == is_evidence


@pytest.mark.parametrize("rest", ["exit 75", "note invoke get a null; sleep 999",
                                  "while sleep 5; do bash -c ': </dev/tcp/n1/80'; done",
                                  "while sleep 5; do did ok get a 1; did fail get a null; done"])
def test_final_reads_must_finish(sim, rest):
    failure = sim.failure(recording("did ok put a 1", f"did ok get a 1; {rest}"))
    assert "did not finish its final phase" in failure["message"]


@pytest.mark.parametrize("rest, warnings", [("sleep 30", 0), ("sleep 999", 1),
                                            ("while sleep 0.3; do did ok put a 1; done", 1)])
def test_a_workload_may_wait_for_a_replica_or_ignore_its_phase(sim, rest, warnings):
    assert len(sim.passes(recording("did ok put a 1", f"did ok get a 1; {rest}"))["warnings"]) == warnings


GET = 'get = "http://n1/"\n'
SEND = 'to = "n1:80"\nsend = "GET / HTTP/1.1\\r\\n\\r\\n"\nuntil = "."\n'
WITHOUT_LENGTH = r'(syswrite(C, "HTTP/1.0 200 -\r\n\r\n%s") && shutdown(C, 1))'


@pytest.mark.parametrize("keys, reply, result", [
    (GET, '(200, "empty.")', "broken"),
    (GET, '(200, "")', "broken"),
    (GET, '(503, "empty.")', ""),
    (GET + "strict = false\n", '(200, "empty.")', "without 'full': empty"),
    (GET + 'only_one = "leader"\n', '(200, "empty.")', ""),
    (GET, WITHOUT_LENGTH % "empty.", "broken"),
    (GET, WITHOUT_LENGTH % "fu", "may have been cut short"),
    (SEND, '(200, "empty.")', "without 'full'"),
    (SEND + "strict = true\n", '(200, "empty.")', "broken"),
], ids=["200", "no body", "503", "not strict", "follower", "no length", "cut short", "TCP", "strict TCP"])
def test_a_wrong_reply_in_the_storm_is_a_warning_or_a_failure(sim, keys, reply, result):
    text = store(at_request=f'return $again && !$asked++ ? {reply} : (200, "full.")')
    report = sim.report(f'{text}[[client]]\nname = "c"\nexpect = "full"\n{keys}{ONE_KILL}')
    assert [each["oracle"] for each in report["failures"]] == ["expect"] * (result == "broken")
    warnings = [result in each for each in report["warnings"] if "got a reply" in each]
    assert warnings == [True] * (result not in ("", "broken"))


def test_a_short_reply_without_a_length_that_is_repeated_is_a_wrong_answer(sim):
    text = store(at_request=f'return $again && $asked++ < 2 ? {WITHOUT_LENGTH % "fu"} : (200, "full.")')
    assert sim.failure(f'{text}[[client]]\nname = "c"\nexpect = "full"\n{GET}{ONE_KILL}')["oracle"] == "expect"


def test_a_reply_without_a_length_that_a_stop_has_cut_is_no_wrong_answer(sim):
    slow = r'syswrite(C, "HTTP/1.0 200 -\r\n\r\n" . ++$count); sleep 1; syswrite(C, " full"); return shutdown(C, 1)'
    text = f'{store(at_request=slow)}[[client]]\nname = "c"\nexpect = "full"\nevery = "1ms"\n{GET}'
    storm = ONE_KILL.replace('"2s"', '"5s"').replace("kill", "stop")
    assert "may have been cut short" in sim.passes(text + storm)["warnings"][0]


@pytest.mark.parametrize("goodbye", ["", "shutting down\\n"])
@pytest.mark.parametrize("user", ["ready = 80\n", CLIENT, workload("ask n1 PUT a b || exit 75")],
                         ids=["check", "client", "workload"])
def test_a_dead_server_is_quoted_and_each_cause_is_a_failure_of_its_own(sim, user, goodbye):
    def fingerprint(cause):
        server = store(at_start=f'print("error: {cause}\\n{goodbye}"), exit 1 if $again').replace("ready = 80\n", "")
        failure = sim.failure(server + user + ONE_KILL)
        assert cause in failure["message"]
        return failure["fingerprint"]
    assert fingerprint("bad index at 12") == fingerprint("bad index at 34") != fingerprint("bad journal")


def test_a_server_that_hangs_at_its_start_is_known_by_its_last_line(sim):
    server = store(at_start='warn("opening the index\\n"), sleep 999 if $again')
    assert sim.failure(server + ONE_KILL)["fingerprint"] == "ready/n1 after the storm: opening the index"
