"""keelson-check reads Jepsen's histories as they are saved, and takes the options of its models."""

import gzip
import json

import pytest

from tests.support.commands import run

WRITE_SKEW = """\
{:process 0, :type :invoke, :f :txn, :value [[:r :x nil] [:append :y 1]]}
{:process 1, :type :invoke, :f :txn, :value [[:r :y nil] [:append :x 1]]}
{:process :nemesis, :type :info, :f :start, :value #{"n1" "n2"}}
{:process 0, :type :ok, :f :txn, :value [[:r :x []] [:append :y 1]]}
{:process 1, :type :ok, :f :txn, :value [[:r :y []] [:append :x 1]]}
"""


def in_sequence(*operations):
    """A JSON array in which one process performs each operation, given as its name and its value."""
    return json.dumps([{"process": 0, "type": kind, "f": name, "value": value}
                       for name, value in operations for kind in ("invoke", "ok")])


@pytest.fixture
def check(programs, tmp_path):
    def check(history, arguments, expect):
        (tmp_path / "history").write_bytes(history if isinstance(history, bytes) else history.encode())
        return run(programs / "keelson-check", "history", *arguments.split(), expect=expect, cwd=tmp_path).output
    return check


@pytest.mark.parametrize("saved", [
    WRITE_SKEW.encode(),
    WRITE_SKEW.replace("\n", "\r\n").encode("utf-8-sig"),
    gzip.compress(WRITE_SKEW.encode()),
], ids=["plain", "BOM and CRLF", "gzip"])
def test_the_verdict_depends_on_the_level_and_not_on_how_the_file_was_saved(check, saved):
    assert "T4 -rw-> T5" in check(saved, "--model list-append", expect=1)
    assert "history: valid" in check(saved, "--model list-append --isolation snapshot-isolation", expect=0)


@pytest.mark.parametrize("model, operation", [
    ("register", '"op":"write","value":1'), ("kv", '"op":"put","key":"k","value":1'),
    ("queue", '"op":"enqueue","value":1'), ("queue", '"op":"send","key":"q","value":1'),
    ("counter", '"op":"add","value":1'), ("list-append", '"op":"txn","value":[["append",1,1]]')])
def test_a_history_without_a_success_is_not_valid(check, model, operation):
    history = f'{{"event":"invoke","process":1,{operation}}}\n{{"event":"unknown","process":1}}\n'
    assert "no operation succeeded" in check(history, f"--model {model}", expect=3)


def test_a_register_of_jepsen_gets_the_usual_report(check, tmp_path):
    stale = in_sequence(("write", 1), ("cas", [1, 2]), ("read", 1))
    assert "=> process 0 read 1 (lines 5 and 6)" in check(stale, "--model cas-register --html v.html", expect=1)
    assert "<svg" in (tmp_path / "v.html").read_text()
    assert "1 reads of nil" in check(in_sequence(("write", 1), ("read", None)), "--model cas-register", expect=0)


def test_the_options_of_a_model_apply_to_it_alone(check):
    overdrawn = in_sequence(("read", {"a": 11, "b": -1}))
    assert "negative balance" in check(overdrawn, "--model bank", expect=1)
    check(overdrawn, "--model bank --negative-balances --total 10", expect=0)
    assert "wrong total" in check(overdrawn, "--model bank --negative-balances --total 9", expect=1)
    for arguments in ("--model set --total 1", "--model bank --isolation serializable", "--model bank --order"):
        assert "only for" in check(overdrawn, arguments, expect=2)
    assert "never read" in check(in_sequence(("add", [1, 2])), "--model set --independent no", expect=3)


@pytest.mark.parametrize("model, kind, name, write, read", [
    ("register", "event", "op", "write", "read"),
    ("cas-register", "type", "f", "write", "read"),
    ("counter", "event", "op", "add", "read"),
    ("queue", "event", "op", "enqueue", "dequeue"),
])
def test_times_that_contradict_the_lines_get_a_warning(check, model, kind, name, write, read):
    def history(*times):
        records = [{kind: "invoke", name: read}, {kind: "ok", "value": None},
                   {kind: "invoke", name: write, "value": 1}, {kind: "ok"}]
        return "\n".join(json.dumps({"process": 0, "time": time, **each}) for each, time in zip(records, times))
    assert "warning" not in check(history(1, 2, 2, 3), f"--model {model}", expect=0)
    assert "line 3 has the time 1, but line 2 has 8" in check(history(7, 8, 1, 2), f"--model {model}", expect=0)


def test_a_history_that_lacks_only_some_invocations_gets_a_warning(check):
    lines = WRITE_SKEW.splitlines(keepends=True)
    assert "warning" not in check("".join(lines[2:]), "--model list-append", expect=1)
    assert "line 3 has no invocation" in check("".join(lines[1:]), "--model list-append", expect=1)


def test_a_cut_or_oversized_file_is_refused(check, programs, tmp_path):
    assert "history:5: not EDN" in check(WRITE_SKEW[:-9], "--model list-append", expect=4)
    assert "incomplete" in check(gzip.compress(WRITE_SKEW.encode())[:-9], "--model list-append", expect=4)
    with open(tmp_path / "sparse", "wb") as file:
        file.truncate(2**31 + 1)
    assert "limit of 2 GiB" in run(programs / "keelson-check", tmp_path / "sparse", "--model", "set", expect=4).stderr
