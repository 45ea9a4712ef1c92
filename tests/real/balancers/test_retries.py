"""Which requests the shipped balancer configurations send again, in front of stand-ins that record what they get."""

import http.server
import os
import threading

import pytest

from tests.support import ROOT
from tests.support.http_client import request
from tests.support.processes import Children, free_ports, own_loopback_host, require_programs, wait_until

BALANCERS = os.path.join(ROOT, "tools", "balancers")
PATIENCE_S = 40
TIMEOUT_S = 2


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        node = self.server
        if self.path.startswith("/healthz"):
            return self.answer(200 if node.leads or self.path == "/healthz" else 503)
        node.bodies.append(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        if node.on_request():
            self.answer(200)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def answer(self, status):
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class StandIn(http.server.ThreadingHTTPServer):
    """`on_request` returns whether the request is answered."""
    request_queue_size = 128

    def __init__(self, leads):
        super().__init__((own_loopback_host(), 0), Handler)
        self.leads, self.bodies, self.on_request = leads, [], lambda: True
        self.address = f"{own_loopback_host()}:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """HAProxy resets the connections of its probes."""


@pytest.fixture(params=["haproxy", "caddy"])
def balanced(request):
    """The address of a balancer, its leader and its follower."""
    program = request.param
    require_programs(program)
    leader, follower = StandIn(True), StandIn(False)
    host = own_loopback_host()
    port = free_ports(host, 1)[0]
    with Children() as children:
        if program == "haproxy":
            arguments, own = ["-db", "-f", f"{BALANCERS}/haproxy.cfg"], {"KEELSON_LISTEN": f"{host}:{port}"}
        else:
            arguments = ["run", "--adapter", "caddyfile", "--config", f"{BALANCERS}/Caddyfile"]
            own = {"KEELSON_BIND": host, "KEELSON_LISTEN_PORT": str(port),
                   **dict.fromkeys(("HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"), children.folder)}
        children.start(program, [program, *arguments], {
            **own, "KEELSON_S3_N1": leader.address, "KEELSON_S3_N2": follower.address,
            "KEELSON_TIMEOUT": f"{TIMEOUT_S}s"})
        wait_until("only the leader gets requests", lambda: goes_to(f"{host}:{port}", leader), PATIENCE_S)
        leader.bodies, follower.bodies = [], []
        yield f"{host}:{port}", leader, follower
        children.print_logs()
    leader.close()
    follower.close()


def goes_to(address, node):
    node.bodies = []
    for path in ("/bucket", "/admin/api/") * 3:
        request(address, "GET", path)
    return len(node.bodies) == 6


@pytest.mark.parametrize("size, pause", [(5, 0), (1 << 20, 0), (5, 0.5)])
def test_a_write_that_no_node_has_seen_is_sent_again(balanced, size, pause):
    address, leader, follower = balanced
    leader.close()
    threading.Event().wait(pause)  # With a pause, the balancer already knows that no node leads.
    threading.Timer(1, setattr, (follower, "leads", True)).start()
    assert request(address, "PUT", "/bucket/key", b"x" * size, timeout=PATIENCE_S).status == 200
    assert follower.bodies == [b"x" * size]


@pytest.mark.parametrize("method, path, freezes, status", [
    ("GET", "/bucket/key", False, 200), ("HEAD", "/bucket/key", False, 200), ("GET", "/bucket/key", True, 200),
    ("PUT", "/bucket/key", False, 502), ("DELETE", "/bucket/key", False, 502), ("POST", "/", True, 504),
    ("GET", "/?Action=SendMessage", False, 502)])
def test_of_the_requests_under_way_only_a_read_is_sent_again(balanced, method, path, freezes, status):
    address, leader, follower = balanced
    answered = threading.Event()

    def fail():
        leader.close()
        follower.leads = True
        answered.wait(PATIENCE_S if freezes else 0)
    leader.on_request = fail
    assert request(address, method, path, timeout=PATIENCE_S).status == status
    answered.set()
    assert (len(leader.bodies), len(follower.bodies)) == (1, 1 if status == 200 else 0)


@pytest.mark.parametrize("headers", [{"X-Amz-Target": "AmazonSQS.ReceiveMessage"},
                                     {"Content-Type": "application/x-www-form-urlencoded; charset=utf-8"}])
def test_a_long_poll_outlasts_the_time_limit_and_a_handover(balanced, headers):
    address, leader, follower = balanced

    def hand_over():
        leader.leads, follower.leads = False, True
        return not threading.Event().wait(TIMEOUT_S + 0.5)
    leader.on_request = hand_over
    assert request(address, "POST", "/", b"{}", headers, PATIENCE_S).status == 200
    assert follower.bodies == []


@pytest.mark.parametrize("half", [5, 6 << 20])
def test_a_client_may_pause_in_its_upload(balanced, half):
    def body():
        yield b"x" * half
        threading.Event().wait(TIMEOUT_S + 0.5)
        yield b"x" * half
    headers = {"Content-Length": str(2 * half)}
    assert request(balanced[0], "PUT", "/bucket/key", body(), headers, PATIENCE_S).status == 200


@pytest.mark.parametrize("balanced", ["haproxy"], indirect=True)
@pytest.mark.parametrize("action, status", [("GetItem", 200), ("UpdateItem", 502)])
def test_haproxy_tells_the_reads_of_dynamodb_from_its_writes(balanced, action, status):
    address, leader, _ = balanced
    leader.on_request = leader.close
    headers = {"X-Amz-Target": f"DynamoDB_20120810.{action}"}
    assert request(address, "POST", "/", b"{}", headers, PATIENCE_S).status == status
