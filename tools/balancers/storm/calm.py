"""Checks that requests go to the leader: those for port 80 of this machine, and those for the admin API at port 81."""

import contextlib
import re
import socket
import sys
import time

NODES = ("n1", "n2", "n3")
COUNT = 6


def get(host: str, port: int, path: str) -> str:
    with socket.create_connection((host, port), 5) as link:
        link.sendall(f"GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n".encode())
        return link.makefile().read()


def is_ok(answer: str) -> bool:
    return answer.split()[1:2] == ["200"]


def served_by(node: str) -> int:
    pattern = r'keelson_http_requests_total{listener="shared"} (\d+)'
    return sum(map(int, re.findall(pattern, get(node, 9100, "/metrics"))))


def leader_gets_all() -> bool:
    leader = next((node for node in NODES if is_ok(get(node, 4566, "/healthz/leader"))), None)
    if leader is None:
        return False
    before = served_by(leader)
    for _ in range(COUNT):
        has_read = is_ok(get("127.0.0.1", 80, "/data/note"))
        if not has_read or f'"node_id":"{leader}"' not in get("127.0.0.1", 81, "/admin/api/v1/cluster"):
            return False
        time.sleep(0.02)
    return served_by(leader) - before == COUNT


def main() -> None:
    for _ in range(20):
        time.sleep(0.3)
        with contextlib.suppress(OSError):
            if leader_gets_all():
                return
    sys.exit("not all requests go to the leader")


if __name__ == "__main__":
    main()
