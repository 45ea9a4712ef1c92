#!/usr/bin/env -S PYTHONPATH=. python3
"""The shipped balancer configurations in front of stand-ins for nodes: many nodes, late names, and proxy headers."""

import contextlib
import http.client
import http.server
import itertools
import json
import os
import threading

from tests.support import ROOT
from tests.support.commands import run
from tests.support.http_client import request
from tests.support.name_server import NameServer
from tests.support.namespaces import reenter_in_namespace
from tests.support.processes import RealTest, find_program, main, require_programs, wait_until

BALANCERS = os.path.join(ROOT, "tools", "balancers")
HOSTS = [f"127.0.1.{number}" for number in range(1, 13)]
NODE_PORT = 4566
PATIENCE_S = 30
PORTS = itertools.count(9100)
CHOSEN = set()  # These hosts pass the probe /chosen.


class StandIn(http.server.BaseHTTPRequestHandler):
    """Answers every request with its own address and the proxy headers that it got."""
    protocol_version = "HTTP/1.1"  # A thread for each probe would be too slow on a busy machine.
    disable_nagle_algorithm = True

    def do_PUT(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.do_GET()

    def do_GET(self):
        body = json.dumps({"host": self.connection.getsockname()[0],
                           "for": self.headers.get_all("X-Forwarded-For"),
                           "proto": self.headers.get_all("X-Forwarded-Proto")}).encode()
        is_refused = self.path == "/chosen" and self.connection.getsockname()[0] not in CHOSEN
        self.send_response(503 if is_refused or self.path == "/refused" else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class QuietServer(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, *_):
        """HAProxy resets the connections of its probes."""


def numbered(hosts):
    return {f"KEELSON_S3_N{number}": f"{host}:{NODE_PORT}" for number, host in enumerate(hosts, 1)}


class Configurations(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run("ip", "link", "set", "lo", "up")
        cls.names = NameServer()
        threading.Thread(target=QuietServer(("", NODE_PORT), StandIn).serve_forever, daemon=True).start()

    def start(self, program, variables):
        port = next(PORTS)
        self.address = f"127.0.0.1:{port}"
        if program == "haproxy":
            arguments, own = ["-db", "-f", f"{BALANCERS}/haproxy.cfg"], {"KEELSON_LISTEN": self.address}
        else:
            arguments = ["run", "--adapter", "caddyfile", "--config", f"{BALANCERS}/Caddyfile"]
            own = {"KEELSON_LISTEN_PORT": str(port),
                   **dict.fromkeys(("HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"), self.children.folder)}
        command = [*NameServer.prefix(self.children), find_program(program), *arguments]
        return self.children.start(f"{program}-{port}", command, {**variables, **own})

    def ask(self, headers=None):
        answer = request(self.address, "GET", "/bucket/key", None, headers or {})
        return json.loads(answer.body) if answer.status == 200 else {}

    def expect_requests_at(self, hosts):
        wait_until(f"requests go to {hosts}",
                   lambda: {self.ask().get("host") for _ in range(5 * len(hosts))} == set(hosts), PATIENCE_S, 0.2)

    def test_any_number_of_nodes(self):
        self.names.addresses["all.example"] = HOSTS
        one_list = {"KEELSON_S3_N1": " ".join(numbered(HOSTS).values())}
        for program, variables, hosts in [
                ("haproxy", numbered(HOSTS[:1]), HOSTS[:1]), ("haproxy", numbered(HOSTS[:9]), HOSTS[:9]),
                ("haproxy", {"KEELSON_S3_NAME": f"all.example:{NODE_PORT}"}, HOSTS),
                ("haproxy", {"KEELSON_S3_NAME": f"all.example:{NODE_PORT}", "KEELSON_PROBE": "/refused"}, HOSTS),
                ("caddy", numbered(HOSTS[:9]), HOSTS[:9]), ("caddy", one_list, HOSTS)]:
            balancer = self.start(program, variables)
            self.expect_requests_at(hosts)
            balancer.kill()

    def test_requests_go_to_the_nodes_that_pass_while_their_name_changes(self):
        self.names.addresses["pods.example"] = HOSTS[:3]
        balancer = self.start("haproxy", {"KEELSON_S3_NAME": f"pods.example:{NODE_PORT}", "KEELSON_PROBE": "/chosen"})
        for named, chosen in [(HOSTS[:3], HOSTS[1:2]), (HOSTS[:3], HOSTS[0:3:2]), (HOSTS[5:0:-1], HOSTS[4:5]),
                              (HOSTS, HOSTS[2:]), (HOSTS, HOSTS[9:10])]:
            self.names.addresses["pods.example"] = named
            CHOSEN.clear()
            CHOSEN.update(chosen)
            self.expect_requests_at(chosen)
        balancer.kill()

    def test_a_name_that_resolves_only_later(self):
        for program in ("haproxy", "caddy"):
            balancer = self.start(program, numbered([HOSTS[0], f"late-{program}.example"]))
            self.expect_requests_at(HOSTS[:1])
            self.names.addresses[f"late-{program}.example"] = [HOSTS[1]]
            self.expect_requests_at(HOSTS[:2])
            balancer.kill()

    def test_a_node_that_leaves_its_name_finishes_its_requests(self):
        self.names.addresses["some.example"] = HOSTS[:1]
        balancer = self.start("haproxy", {"KEELSON_S3_NAME": f"some.example:{NODE_PORT}"})
        self.expect_requests_at(HOSTS[:1])
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=PATIENCE_S)) as upload:
            upload.request("PUT", "/bucket/key", b"a", {"Content-Length": "2"})
            for hosts in (HOSTS[:2], HOSTS[1:2]):
                self.names.addresses["some.example"] = hosts
                threading.Event().wait(2.5)  # HAProxy looks the name up again each second.
            upload.send(b"b")
            self.assertEqual(json.load(upload.getresponse())["host"], HOSTS[0])
        balancer.kill()

    def test_a_client_cannot_choose_the_proxy_headers(self):
        forged = {"X-Forwarded-For": "10.1.2.3", "X-Forwarded-Proto": "https"}
        for program, more, expected in [
                ("haproxy", {}, (["127.0.0.1"], ["http"])), ("caddy", {}, (["127.0.0.1"], ["http"])),
                ("haproxy", {"HAPROXY_TRUSTED_PROXY": "127.0.0.0/8"}, (["10.1.2.3"], ["https"]))]:
            balancer = self.start(program, {**numbered(HOSTS[:1]), **more})
            seen = wait_until("a request gets through", lambda: self.ask(forged), PATIENCE_S)
            self.assertEqual((seen["for"], seen["proto"]), expected, program)
            balancer.kill()


if __name__ == "__main__":
    require_programs("haproxy", "caddy", "unshare", "ip")
    reenter_in_namespace()
    main()
