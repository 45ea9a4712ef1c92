"""A shipped balancer file in front of stand-ins for nodes, which record what they get."""

import contextlib
import http.server
import os
import threading

from tests.support import ROOT
from tests.support.http_client import request
from tests.support.processes import Children, free_ports, own_loopback_host, require_programs, wait_until

BALANCERS = os.path.join(ROOT, "tools", "balancers")
PATIENCE_S = 40
TIMEOUT_S = 2


def outlast_the_limit():
    threading.Event().wait(TIMEOUT_S + 0.5)


class Handler(http.server.BaseHTTPRequestHandler):
    """A request's header X-Node makes the node "slow" or "hang up", and X-Size asks for a body."""

    def serve(self):
        node = self.server
        node.is_awake.wait(PATIENCE_S)
        if self.path.startswith("/healthz"):
            return self.answer(200 if node.leads or self.path == "/healthz" else 503)
        node.requests.append((self.headers, self.read_body()))
        if self.headers["X-Node"] == "slow":
            outlast_the_limit()
        if node.on_request() and self.headers["X-Node"] != "hang up":
            self.answer(node.status, bytes(int(self.headers.get("X-Size", 0))))
        else:
            self.close_connection = True

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def read_body(self):
        """Returns the size of what has come."""
        if "Transfer-Encoding" not in self.headers:
            return len(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        size = int(self.rfile.readline(), 16)
        self.rfile.read(size + 2)
        return size and size + self.read_body()

    def answer(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        if status == 503 and self.server.knows_leader:
            self.send_header("X-Keelson-Leader-Hint", "n1")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class KeepAliveHandler(Handler):
    protocol_version = "HTTP/1.1"


class StandIn(http.server.ThreadingHTTPServer):
    """`on_request` returns whether the request is answered. While `is_awake` is clear, nothing new is answered."""
    request_queue_size = 128

    def __init__(self, leads, handler):
        super().__init__((own_loopback_host(), 0), handler)
        self.leads, self.requests, self.on_request = leads, [], lambda: True
        self.status, self.knows_leader = 200, False
        self.is_awake = threading.Event()
        self.is_awake.set()
        self.address = f"{own_loopback_host()}:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def close(self):
        self.is_awake.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """HAProxy resets the connections of its probes."""


def goes_to(address, node):
    node.requests = []
    for path in ("/bucket", "/admin/api/", "/?Action=ListQueues") * 4:
        request(address, "GET", path)
    return len(node.requests) == 12


@contextlib.contextmanager
def balancer(program, address_count=1, handler=Handler, **variables):
    """Yields the balancer's addresses, its leader, its follower and its process."""
    require_programs(program)
    leader, follower = StandIn(True, handler), StandIn(False, handler)
    first = own_loopback_host()
    _, network, rest = first.split(".", 2)
    hosts = [first, f"127.{int(network) + 128}.{rest}"][:address_count]  # No other process has the second either.
    port = free_ports(first, 1)[0]
    addresses = [f"{host}:{port}" for host in hosts]
    with Children() as children, contextlib.closing(leader), contextlib.closing(follower):
        if program == "haproxy":
            arguments, own = ["-db", "-f", f"{BALANCERS}/haproxy.cfg"], {"KEELSON_LISTEN": ",".join(addresses)}
        else:
            arguments = ["run", "--adapter", "caddyfile", "--config", f"{BALANCERS}/Caddyfile"]
            own = {"KEELSON_BIND": " ".join(hosts), "KEELSON_LISTEN_PORT": str(port),
                   **dict.fromkeys(("HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"), children.folder)}
        process = children.start(program, [program, *arguments], {
            **own, "KEELSON_S3_N1": leader.address, "KEELSON_S3_N2": follower.address,
            "KEELSON_TIMEOUT": f"{TIMEOUT_S}s", **variables})
        wait_until("only the leader gets requests", lambda: goes_to(addresses[0], leader), PATIENCE_S)
        leader.requests, follower.requests = [], []
        yield addresses, leader, follower, process
        children.print_logs()
