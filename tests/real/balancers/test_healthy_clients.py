"""The shipped balancer files hurt no healthy client: one table of slow, paused, large and repeated requests."""

import contextlib
import http.client
import pathlib
import re
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import pytest

from tests.real.balancers.stand_ins import PATIENCE_S, TIMEOUT_S, KeepAliveHandler, balancer, outlast_the_limit

FORGED = "192.0.2.7"
SLOW = {"X-Node": "slow"}
CHUNKED = {"Transfer-Encoding": "chunked"}
EXPECT = {"Expect": "100-continue"}


class Row(NamedTuple):
    pieces: tuple = ()  # The sizes of the body's pieces. The pauses between them add up to more than the limit.
    headers: dict = {}
    line: str = "PUT /bucket/key"


SERVED = {
    **{f"a pause between {pieces}": Row(pieces)
       for pieces in [(0, 5), (5, 5), (16_000, 300), (20_000, 5), (100_000, 400_000), (2 << 20, 2 << 20)]},
    "a pause behind a long head": Row((9000, 100), {"X-Amz-Meta-Long": "x" * 7000}),
    "a pause with Expect": Row((5, 5), EXPECT),
    "a pause between chunks": Row((5, 5), CHUNKED),
    "a pause in a read of DynamoDB": Row((20_000, 5), {"X-Amz-Target": "DynamoDB_20120810.BatchGetItem"}, "POST /"),
    "a slow small upload": Row((10,) * 10),
    "a slow large upload": Row((50_000,) * 10),
    "a pause in a download": Row((), {"X-Size": str(16 << 20)}, "GET /bucket/key"),
    "a large upload to a slow node": Row((8 << 20,), SLOW),
    "chunks to a slow node": Row((5,), SLOW | CHUNKED),
    "a slow DeleteObjects": Row((5,), SLOW, "POST /bucket?delete"),
    "a long poll": Row((), SLOW, "GET /?Action=ReceiveMessage"),
    "a slow admin request": Row((), SLOW, "GET /admin/api/v1/overview"),
}
SERVED_BY_HAPROXY = {
    "a small upload to a slow node": Row((5,), SLOW),
    "a slow read": Row((), SLOW, "GET /bucket/key"),
}
WRITES = ["GET /?Action=SendMessage", "GET /?%41ction=SendMessage", "GET /?MessageBody=a;b&Action=SendMessage",
          "GET /?Action=SendMessage&MessageBody=100%", "POST /?Action=Publish", "PUT /bucket/key", "DELETE /bucket/key"]


def body_of(pieces):
    for number, size in enumerate(pieces):
        threading.Event().wait(number and (TIMEOUT_S + 0.5) / (len(pieces) - 1))
        yield bytes(size)


def status_of(address, name, row):
    is_chunked = "Transfer-Encoding" in row.headers
    length = {"Content-Length": str(sum(row.pieces))} if row.pieces and not is_chunked else {}
    headers = {**row.headers, **length, "X-Row": name, "X-Forwarded-For": FORGED}
    with contextlib.closing(http.client.HTTPConnection(address, timeout=PATIENCE_S)) as link:
        try:
            link.request(*row.line.split(), body_of(row.pieces) if row.pieces else None, headers,
                         encode_chunked=is_chunked)
            response = link.getresponse()
            if "X-Size" in headers:
                outlast_the_limit()
            response.read()
            return response.status
        except (OSError, http.client.HTTPException) as error:
            return repr(error)


def send_at_once(address, rows):
    with ThreadPoolExecutor(len(rows)) as pool:
        return dict(zip(rows, pool.map(lambda name: status_of(address, name, rows[name]), rows)))


@pytest.mark.parametrize("address_count", [1, 2])
@pytest.mark.parametrize("program", ["haproxy", "caddy"])
def test_each_request_reaches_the_leader_whole_and_once(program, address_count):
    rows = SERVED | (SERVED_BY_HAPROXY if program == "haproxy" else {})
    with balancer(program, address_count, KeepAliveHandler) as (addresses, leader, follower, _):
        assert send_at_once(addresses[-1], rows) == dict.fromkeys(rows, 200)
        assert sorted((headers["X-Row"], size) for headers, size in leader.requests) == sorted(
            (name, sum(row.pieces)) for name, row in rows.items())
        assert not any(FORGED in headers["X-Forwarded-For"] for headers, _ in leader.requests)
        for line in WRITES:
            # The first request leaves a used connection, on which a balancer is most ready to repeat.
            assert status_of(addresses[-1], "first", Row(line=line)) == 200
            assert status_of(addresses[-1], line, Row((), {"X-Node": "hang up"}, line)) != 200
        assert [headers["X-Row"] for headers, _ in leader.requests if headers["X-Row"] in WRITES] == WRITES
        assert follower.requests == []


@pytest.mark.parametrize("program", ["haproxy", "caddy"])
def test_large_uploads_are_not_held_in_memory(program):
    rows = {str(number): Row((8 << 20,)) for number in range(30)}
    with balancer(program) as (addresses, _, _, process):
        assert send_at_once(addresses[0], rows) == dict.fromkeys(rows, 200)
        peak_kib = int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())[1])
    print(f"{program} took {peak_kib * 1024 / 1e6:.0f} MB")
    assert peak_kib * 1024 < 120e6
