"""What the shipped balancer files do with requests when their node falls silent: one table for each moment."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.real.balancers.stand_ins import PATIENCE_S, balancer
from tests.real.balancers.test_healthy_clients import CHUNKED, EXPECT, Row, send_at_once
from tests.support.processes import wait_until

READS = {"a read": Row(line="GET /bucket/key")}
SMALL = {"a small upload": Row((100,)), "an upload of boto3": Row((100,), EXPECT)}
LONG = {
    "a large upload": Row((200_000,), EXPECT),
    "chunks": Row((5,), CHUNKED),
    "a long poll": Row((2,), {"X-Amz-Target": "AmazonSQS.ReceiveMessage"}, "POST /"),
    "an action": Row(line="GET /?Action=ReceiveMessage"),
    "a form": Row((5,), {"Content-Type": "application/x-www-form-urlencoded"}, "POST /"),
    "DeleteObjects": Row((5,), line="POST /bucket?delete"),
}
ALL = READS | SMALL | LONG


def send_and_hold(pool, address, leader, rows):
    """Returns the future statuses and the event that lets the leader answer, once it has all requests."""
    may_answer = threading.Event()
    leader.on_request = lambda: may_answer.wait(PATIENCE_S)
    statuses = pool.submit(send_at_once, address, rows)
    wait_until("the leader has all requests", lambda: len(leader.requests) == len(rows), PATIENCE_S)
    return statuses, may_answer


@pytest.mark.parametrize("program, writes, status", [("haproxy", SMALL | LONG, 502), ("caddy", SMALL, 504)])
def test_requests_under_way_end_when_their_node_freezes(program, writes, status):
    with balancer(program, KEELSON_TIMEOUT="1s") as (addresses, leader, follower, _), ThreadPoolExecutor() as pool:
        statuses, may_answer = send_and_hold(pool, addresses[0], leader, READS | writes)
        leader.is_awake.clear()
        follower.leads = True
        got = statuses.result()
        if program == "haproxy":  # 3.0 closes the connection instead.
            got |= {name: status for name in writes if str(got[name]).startswith("RemoteDisconnected")}
        assert got == dict.fromkeys(READS, 200) | dict.fromkeys(writes, status)
        assert [headers["X-Row"] for headers, _ in follower.requests] == list(READS)
        may_answer.set()


@pytest.mark.parametrize("variables", [{}, {"HAPROXY_READ_PASSES": "2"}], ids=["by default", "with two passes"])
def test_haproxy_repeats_reads_at_a_freeze(variables):
    rows = READS | {"an item": Row((5, 5), {"X-Amz-Target": "DynamoDB_20120810.GetItem"}, "POST /")}
    variables = {**variables, "KEELSON_TIMEOUT": "100ms"}  # After 9 s, the follower would see the closed retries too.
    with balancer("haproxy", **variables) as (addresses, leader, follower, _), ThreadPoolExecutor() as pool:
        statuses, may_answer = send_and_hold(pool, addresses[0], leader, rows)
        leader.is_awake.clear()
        assert statuses.result() == dict.fromkeys(rows, 200)
        assert sorted(size for _, size in follower.requests) == [0, 10]
        may_answer.set()


def test_caddy_begins_no_long_wait_at_a_frozen_node():
    rows = LONG | {"an upload that fills the socket": Row((32 << 20,), EXPECT)}
    with balancer("caddy") as (addresses, leader, follower, _):
        leader.is_awake.clear()
        follower.leads = True
        assert send_at_once(addresses[0], rows) == dict.fromkeys(rows, 200)
        assert sorted(size for _, size in follower.requests) == sorted(sum(row.pieces) for row in rows.values())


@pytest.mark.parametrize("program", ["haproxy", "caddy"])
def test_requests_wait_out_a_stall_that_is_shorter_than_the_timeout(program):
    with balancer(program, KEELSON_TIMEOUT="60s") as (addresses, leader, _, _), ThreadPoolExecutor() as pool:
        statuses, may_answer = send_and_hold(pool, addresses[0], leader, ALL)
        leader.is_awake.clear()
        threading.Event().wait(5)  # This is longer than the default allows.
        leader.is_awake.set()
        may_answer.set()
        assert statuses.result() == dict.fromkeys(ALL, 200)
