"""Where the shipped balancer files send requests if the leader cannot serve them."""

import pytest

from tests.real.balancers.stand_ins import PATIENCE_S, balancer
from tests.real.balancers.test_healthy_clients import Row, send_at_once
from tests.real.balancers.test_silence import ALL, READS
from tests.support.http_client import request
from tests.support.processes import wait_until

pytestmark = pytest.mark.parametrize("program", ["haproxy", "caddy"])


def rows_at(node):
    return sorted(headers["X-Row"] for headers, _ in node.requests if headers["X-Row"])


def test_a_follower_serves_if_only_the_balancer_has_lost_the_leader(program):
    with balancer(program) as (addresses, leader, follower, _):
        follower.knows_leader = True
        leader.is_awake.clear()
        wait_until("the follower serves", lambda: request(addresses[0], "GET", "/bucket").status == 200, PATIENCE_S)
        assert send_at_once(addresses[0], ALL) == dict.fromkeys(ALL, 200)
        assert rows_at(follower) == sorted(ALL)
        assert sum(size for _, size in follower.requests) == sum(sum(row.pieces) for row in ALL.values())


def test_of_the_requests_that_get_503_only_a_read_is_sent_again(program):
    reads = READS | {"an admin read": Row(line="GET /admin/api/v1/overview")}
    with balancer(program) as (addresses, leader, follower, _):
        def step_down():
            leader.leads, follower.leads = False, True
            return wait_until("the balancer has noticed", lambda: all(
                request(addresses[0], "POST", "/healthz/leader").status == 200 for _ in range(20)), PATIENCE_S)
        leader.status = 503
        writes = {name: row for name, row in ALL.items() if name not in reads}
        assert send_at_once(addresses[0], writes) == dict.fromkeys(writes, 503)
        assert rows_at(leader) == sorted(writes)
        leader.on_request = step_down
        assert send_at_once(addresses[0], reads) == dict.fromkeys(reads, 200)
        assert rows_at(follower) == sorted(reads)


def test_a_write_that_fails_at_a_follower_does_not_look_unsent(program):
    with balancer(program) as (addresses, leader, follower, _):
        follower.knows_leader = True
        leader.is_awake.clear()
        wait_until("the follower serves", lambda: request(addresses[0], "GET", "/bucket").status == 200, PATIENCE_S)
        follower.on_request = lambda: False
        writes = {name: row for name, row in ALL.items() if name not in READS and "/admin/" not in row.line}
        assert send_at_once(addresses[0], writes) == dict.fromkeys(writes, 502)
        assert rows_at(follower) == sorted(writes)


def test_a_follower_gets_the_same_headers_as_the_leader(program):
    with balancer(program) as (addresses, leader, follower, _):
        def headers_at(node):
            node.requests = []
            for path in ("/bucket", "/admin/api/"):
                request(addresses[0], "GET", path, headers={"X-Forwarded-For": "192.0.2.1"}, timeout=PATIENCE_S)
            return [[headers.get_all(name) for name in ("Host", "X-Forwarded-For", "X-Forwarded-Proto")]
                    for headers, _ in node.requests]
        expected = headers_at(leader)
        follower.knows_leader = True
        leader.close()
        assert len(expected) == 2 and headers_at(follower) == expected
