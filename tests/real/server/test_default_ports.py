"""With --listen, a default port that is in use is skipped. An address that was given is waited for."""

import socket

import pytest

from tests.support.http_client import request
from tests.support.processes import free_ports, own_loopback_host, wait_until

DEFAULT_PORTS = {"s3": 9000, "dynamodb": 9001, "sqs": 9002, "admin": 8080}


@pytest.fixture(scope="module", autouse=True)
def default_ports_in_use():
    held = []
    for port in DEFAULT_PORTS.values():
        try:
            held.append(socket.create_server(("127.0.0.1", port)))
        except OSError:
            pytest.skip(f"this host has another program on port {port}, which may release it")
    yield
    for each in held:
        each.close()


def start(children, programs, name, *flags):
    host = own_loopback_host()
    raft, shared = (f"{host}:{port}" for port in free_ports(host, 2))
    children.start(name, [str(programs / "keelson"), "serve", "--node-id=n1", "--cluster-id=ports", "--bootstrap",
                          f"--data-dir={children.folder}/{name}", f"--peers=n1={raft}", f"--listen={shared}",
                          "--drain-grace-ms=0", *flags])
    return shared


@pytest.mark.parametrize("cores", [1, 2])
def test_default_ports_are_skipped(children, programs, cores):
    name = f"cores-{cores}"
    address = start(children, programs, name, f"--cores={cores}")
    wait_until("the node serves", lambda: "serves s3 none" in children.log_of(name), 30)
    for listener, port in DEFAULT_PORTS.items():
        assert f"{listener}-listen: cannot listen on 127.0.0.1:{port}" in children.log_of(name)
    wait_until("a bucket is created", lambda: request(address, "PUT", "/photos").status == 200, 30)


def test_an_address_that_was_given_is_waited_for(children, programs):
    start(children, programs, "given", "--s3-listen=127.0.0.1:9000")
    wait_until("the node waits", lambda: "waits: s3-listen" in children.log_of("given"), 30)
