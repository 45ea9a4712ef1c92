"""Which requests the shipped balancer configurations send again, in front of stand-ins that record what they get."""

import signal
import threading

import pytest

from tests.real.balancers.stand_ins import PATIENCE_S, TIMEOUT_S, KeepAliveHandler, balancer
from tests.support.http_client import Connection, request
from tests.support.processes import wait_until


@pytest.fixture(params=["haproxy", "caddy"])
def balanced(request):
    """The address of a balancer, its leader and its follower."""
    with balancer(request.param) as (addresses, leader, follower, _):
        yield addresses[0], leader, follower


@pytest.mark.parametrize("size, pause", [(5, 0), (99_999, 0), (1 << 20, 0.5)])
def test_a_write_that_no_node_has_seen_is_sent_again(balanced, size, pause):
    address, leader, follower = balanced
    leader.close()
    threading.Event().wait(pause)  # With a pause, the balancer already knows that no node leads.
    threading.Timer(1, setattr, (follower, "leads", True)).start()
    assert request(address, "PUT", "/bucket/key", b"x" * size, timeout=PATIENCE_S).status == 200
    assert [got for _, got in follower.requests] == [size]


@pytest.mark.parametrize("method, path, status", [
    ("GET", "/bucket/key", 200), ("HEAD", "/bucket/key", 200), ("GET", "/admin/api/v1/overview", 200),
    ("PUT", "/bucket/key", 502), ("DELETE", "/bucket/key", 502), ("GET", "/?Action=SendMessage", 502)])
def test_of_the_requests_under_way_only_a_read_is_sent_again(balanced, method, path, status):
    address, leader, follower = balanced

    def fail():
        leader.close()
        follower.leads = True
    leader.on_request = fail
    assert request(address, method, path, timeout=PATIENCE_S).status == status
    assert (len(leader.requests), len(follower.requests)) == (1, 1 if status == 200 else 0)


@pytest.mark.parametrize("headers", [{"X-Amz-Target": "AmazonSQS.ReceiveMessage"},
                                     {"Content-Type": "application/x-www-form-urlencoded; charset=utf-8"}])
def test_a_long_poll_outlasts_the_time_limit_and_a_handover(balanced, headers):
    address, leader, follower = balanced

    def hand_over():
        leader.leads, follower.leads = False, True
        return not threading.Event().wait(TIMEOUT_S + 0.5)
    leader.on_request = hand_over
    assert request(address, "POST", "/", b"{}", headers, PATIENCE_S).status == 200
    assert follower.requests == []


@pytest.mark.parametrize("balanced", ["haproxy"], indirect=True)
@pytest.mark.parametrize("action, status", [("GetItem", 200), ("UpdateItem", 502)])
def test_haproxy_tells_the_reads_of_dynamodb_from_its_writes(balanced, action, status):
    address, leader, _ = balanced
    leader.on_request = leader.close
    headers = {"X-Amz-Target": f"DynamoDB_20120810.{action}"}
    assert request(address, "POST", "/", b"{}", headers, PATIENCE_S).status == status


@pytest.mark.parametrize("balanced", ["haproxy"], indirect=True)
def test_a_read_waits_for_two_deadlines_at_most(balanced):
    address, leader, follower = balanced
    deadlines_before_try = []

    def wait_for_the_deadline():
        passed = max(deadlines_before_try, default=-1) + 1
        threading.Event().wait(9.5 if passed == 0 else 2)
        deadlines_before_try.append(passed)
        return True
    for node in (leader, follower):
        node.status, node.on_request = 503, wait_for_the_deadline
    assert request(address, "GET", "/bucket/key", timeout=PATIENCE_S).status == 503
    assert max(deadlines_before_try) == 1


def test_the_errors_of_a_balancer_have_no_body_that_a_client_could_fail_to_parse(balanced):
    address, leader, _ = balanced
    leader.on_request = lambda: False
    answer = request(address, "POST", "/", b"{}", {"X-Amz-Target": "DynamoDB_20120810.PutItem"}, PATIENCE_S)
    assert (answer.status, answer.body) == (502, b"")


@pytest.mark.parametrize("balanced", ["haproxy"], indirect=True)
@pytest.mark.parametrize("method", ["GET", "PUT"])
def test_the_503_of_haproxy_has_no_body_either(balanced, method):
    address, leader, follower = balanced
    leader.close()
    follower.close()
    answer = request(address, method, "/bucket/key", timeout=PATIENCE_S)
    assert (answer.status, answer.body) == (503, b"")


def test_haproxy_serves_a_read_on_an_open_connection_while_it_stops():
    with balancer("haproxy", handler=KeepAliveHandler, HAPROXY_READ_PASSES="2") as (addresses, _, _, process):
        with Connection(addresses[0], PATIENCE_S) as kept:
            kept.open()  # HAProxy closes a used connection at once, but waits for the first request of a new one.
            assert request(addresses[0], "PUT", "/").status == 200
            process.send_signal(signal.SIGUSR1)
            wait_until("it no longer listens", lambda: request(addresses[0], "PUT", "/").status != 200, PATIENCE_S)
            assert kept.request("GET", "/bucket/key").status == 200
