"""The fault `aimed_reset` loses one request or one reply, and names the request."""

import json
import pathlib

import pytest

from tests.scenarios.programs.harness_support import command_line  # noqa: F401
from tests.scenarios.programs.small_store import bash, store, workload
from tests.support import ROOT

COUNTER = store(at_request='return (200, "count " . ($count += $verb eq "POST"))')
RETRIES = 'until ask n1 POST pay/17; do :; done; echo ${reply##*count}; [[ $reply = *"count 1" ]]'


def with_test(script):
    return f"{COUNTER}[test]\ncommand = ['/bin/bash', {bash('sleep 0.1; ' + script)}]\n"


def losing(site):
    return f'[storm]\nlength = "1s"\nfaults = []\nscript = ["at 0s: aimed_reset n1 {site}"]\n'


def test_a_retry_repeats_a_request_only_if_the_reply_was_lost(sim):
    assert sim.passes(with_test(RETRIES) + losing("before POST *"))["evidence"]["faults"]["aimed_reset"] == 1
    message = sim.failure(with_test(RETRIES) + losing("after post *"))["message"]
    assert "n1 got POST /pay/# from test, but its reply was lost" in message


def test_a_short_test_meets_it_in_the_default_storm_and_shrinks_to_it(sim):
    text = with_test(RETRIES) + '[storm]\nwithout = ["bad_network", "preemption"]\n'
    seed = sim.failure(text, "--seeds", "12", "--until-failure", "--jobs", "1")["seed"]
    [line] = json.loads(sim("shrink", "my.toml", "--seed", str(seed), "--json", "--jobs", "1").stdout)["script"]
    assert line.endswith("aimed_reset n1 after POST /pay/#")
    sim.failure(f'{text}script = ["{line}"]\n')


@pytest.mark.parametrize("user", [
    with_test("ask n1 POST pay"), COUNTER + workload("ask n1 POST pay"),
    with_test("ask n1 POST pay || { ask n1 GET status; echo ConnectionError: gone; exit 1; }"),
], ids=["test", "workload", "cleans up"])
def test_an_error_that_is_passed_on_is_no_failure(sim, user):
    assert "gave up when 'aimed_reset' broke its connection" in sim.passes(user + losing("after POST *"))["warnings"][0]


@pytest.mark.parametrize("sent, name", [
    ("PUT /v2/users/7f/cart?key=secret HTTP/1.1\r\n\r\n", "PUT /v2/users/#"),
    ("*2\r\n$4\r\nincr\r\n$1\r\nk\r\n", "INCR"),
    ("Q\0\0\0\x0bcommit\0", "COMMIT"),
    ("P\0\0\0Aname\0 UPDATE t\0", "UPDATE"),
    ("\x07\0\0\0\x03COMMIT", "COMMIT"),
    ("\x09\0\0\0\x03\0\x01COMMIT", "COMMIT"),
    ("auth secret\n", "AUTH"),
    ("\x16\x03\x01hello", "a request"),
    ("*", "a request"),
], ids=range(9))
def test_a_request_is_named_where_its_bytes_are_plain(sim, sent, name):
    server = COUNTER.replace("close C", 'syswrite(C, "\\n"); close C')
    client = f'[[client]]\nname = "c"\nto = "n1:80"\nsend = {json.dumps(sent)}\n'
    assert sim.trace(server + client + losing("before *")).matching(f": {name} from c never reached n1")


@pytest.mark.skipif(not pathlib.Path("/usr/lib/postgresql").exists(), reason="PostgreSQL is not installed")
def test_the_example_pays_twice_unless_the_order_is_unique(sim):
    def example(name):
        text = pathlib.Path(ROOT, "scenarios", "examples", name).read_text()
        return text.replace("[storm]", '[storm]\nfaults = []\nscript = ["at 0s: aimed_reset db after COMMIT"]')
    message = sim.failure(example("postgres-pays-twice.toml"))["message"]
    assert "was paid twice" in message and "db got COMMIT from shop, but its reply was lost" in message
    assert sim.passes(example("postgres-pays-once.toml"))["evidence"]["faults"]["aimed_reset"] == 1
