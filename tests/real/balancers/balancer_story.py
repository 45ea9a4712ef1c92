"""A balancer in front of three nodes, whose leader is killed, stopped and drained under writes.

haproxy_test.py and caddy_test.py run it with the configurations that ship. In each chapter the
balancer must find the new leader, no node may break the probe's promise, and what was acknowledged
through the balancer must be readable afterwards.
"""

import concurrent.futures
import contextlib
import gzip
import http.client
import http.server
import signal
import threading
import time

from tests.support.cluster import DRAIN_GRACE_MS, DRAIN_TIMEOUT_MS, Cluster
from tests.support.http_client import request
from tests.support.objects import Writer, missing_or_changed
from tests.support.probing import Prober, judge
from tests.support.processes import RealTest, free_ports, own_loopback_host, wait_until

BUCKET = "story"
# Nothing is claimed about speed on a busy machine; only that it happens at all.
PATIENCE_S = 30
PROBES_AT_WAKING = 8
# A busy machine's leader may fall by itself just before it is to be disturbed.
ATTEMPTS = 3


class BalancerStory(RealTest):
    balancer_name = None

    def start_balancer(self, listen, environment):
        """Starts the balancer so that it takes requests at `listen`."""
        raise NotImplementedError

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster = Cluster(cls.children, cls.binary)
        cls.cluster.start()
        cls.cluster.wait_settled()
        cls.cluster.create_bucket(BUCKET)
        host = own_loopback_host()
        cls.balancer = f"{host}:{free_ports(host, 1)[0]}"
        environment = {f"KEELSON_S3_{node.name.upper()}": node.addresses["s3"] for node in cls.cluster.nodes}
        cls().start_balancer(cls.balancer, environment)
        wait_until("the balancer leads to the leader", lambda: request(
            cls.balancer, "PUT", f"/{BUCKET}/first", b"x").status == 200, PATIENCE_S)

    def test_0_a_put_is_stored_whatever_the_client_calls_the_balancer(self):
        for number, host in enumerate(["localhost", "localhost:1", "s3.example.com", "[::1]:9090", self.balancer]):
            path = f"/{BUCKET}/host-{number}"
            self.assertEqual(request(self.balancer, "PUT", path, b"precious", {"Host": host}, PATIENCE_S).status, 200)
            stored = request(self.cluster.nodes[0].addresses["s3"], "GET", path, timeout=PATIENCE_S)
            self.assertEqual(stored.body, b"precious", host)

    def runTest(self):
        """Nothing; lets setUpClass make an instance."""

    def tell(self, what, disturb, settle):
        """One chapter: disturb(leader, prober) while objects are written and probes asked.

        settle(leader, prober) ends the disturbance once the balancer has found another leader.
        """
        for attempt in range(ATTEMPTS):
            if self.tell_once(f"{what}{attempt + 1}", disturb, settle):
                return
        self.fail(f"the leader changed by itself before it was {what}, {ATTEMPTS} times")

    def tell_once(self, what, disturb, settle):
        """False if the node that was disturbed was no longer the leader; then nothing was shown."""
        leader = self.cluster.wait_settled()
        with Prober(self.cluster.nodes) as prober, Writer(self.balancer, BUCKET, what) as writer:
            wait_until("writes flow and probes are answered before the disturbance",
                       lambda: len(writer.acknowledged) >= 10
                       and len(prober.yeses(leader.name)) >= 5, PATIENCE_S)
            moment = time.monotonic()
            disturb(leader, prober)
            disturbed = time.monotonic()
            successor = wait_until("another node is leader", lambda: next(
                (a for a in prober.yeses(since=moment) if a.node != leader.name), None), PATIENCE_S)
            # Counted from the new leader's first yes, so that a write of before is none of them.
            resumed = wait_until("the balancer leads to the new leader",
                                 lambda: writer.first_since(successor.end), PATIENCE_S)
            settle(leader, prober)
            settled = time.monotonic()
            wait_until("writes go on", lambda: len([w for w in list(writer.acknowledged)
                                                    if w.start > settled]) >= 10, PATIENCE_S)
        breaches, leaders = judge(prober.answers, prober.terms)
        self.assertEqual(breaches, [], what)
        self.cluster.wait_settled()
        for i, node in enumerate(self.cluster.nodes):
            some = writer.acknowledged[i::len(self.cluster.nodes)]
            wrong = missing_or_changed(some, node.addresses["s3"], BUCKET)
            self.assertEqual(wrong, [], f"{what}: acknowledged, but not readable at {node}")
        wrong = missing_or_changed(writer.acknowledged, self.balancer, BUCKET)
        self.assertEqual(wrong, [], f"{what}: acknowledged, but not readable through the balancer")
        print(f"\n  {self.balancer_name}, leader {what}: new leader's first 200 after "
              f"{1000 * (successor.end - moment):.0f} ms, then first write through the balancer after "
              f"{1000 * (resumed.end - successor.end):.0f} ms; longest gap between writes "
              f"{1000 * writer.longest_gap():.0f} ms; {len(writer.acknowledged)} writes acknowledged and read "
              f"back, {writer.refused} refused, {writer.unanswered} unanswered; "
              f"{len(prober.answers)} probes ({1000 * (disturbed - moment):.0f} ms to disturb)", flush=True)
        return len(set(leaders.values())) >= 2 and leader.name in leaders.values()

    def test_0_what_was_stored_comes_back_as_it_was(self):
        packed = gzip.compress(b"a page " * 1000)
        stored = {"Content-Encoding": "gzip", "Content-Type": "text/html", "Cache-Control": "no-transform"}
        self.assertEqual(request(self.balancer, "PUT", f"/{BUCKET}/packed", packed, stored).status, 200)
        # Without Accept-Encoding: a balancer may then ask for gzip by itself.
        answer = request(self.balancer, "GET", f"/{BUCKET}/packed", None, {"Accept-Encoding": None}, PATIENCE_S)
        self.assertEqual((answer.body, answer.headers.get("Content-Length")), (packed, str(len(packed))))
        self.assertEqual({name: answer.headers.get(name) for name in stored}, stored)

    def test_1_the_leader_is_killed(self):
        def restart(leader, _):
            self.cluster.start_node(leader)
            self.cluster.wait_served(leader)

        self.tell("killed", lambda leader, _: self.cluster.kill(leader), restart)

    def test_2_the_leader_is_stopped_and_woken(self):
        def wake(leader, prober):
            # These wait in the sleeper's listen queue and are the first thing it sees: nothing that it
            # remembers of its leadership may answer them.
            with concurrent.futures.ThreadPoolExecutor(PROBES_AT_WAKING) as pool:
                asked = [pool.submit(leader.probe_leader, "s3", 10.0) for _ in range(PROBES_AT_WAKING)]
                wait_until("probes wait for the sleeper", lambda: all(f.running() for f in asked), PATIENCE_S)
                time.sleep(0.2)  # Lets them connect and send; whoever is late is only a weaker probe.
                leader.process.send_signal(signal.SIGCONT)
                answers = [each.result() for each in asked]
            for answer in answers:
                prober.record(answer)
            self.assertEqual({answer.status for answer in answers}, {503}, "of a leader that overslept")

        self.tell("stopped", lambda leader, _: leader.process.send_signal(signal.SIGSTOP), wake)

    def test_3_the_leader_is_drained(self):
        def drain(leader, prober):
            since = time.monotonic()
            leader.process.send_signal(signal.SIGTERM)
            wait_until("a draining node's leader probe is red while it still serves", lambda: (
                leader.probe_leader().status == 503
                and leader.request("s3", "GET", "/healthz").status == 200
                and leader.request("s3", "GET", "/healthz/ready").status == 503
                and leader.process.poll() is None), DRAIN_TIMEOUT_MS / 1000)
            code = leader.process.wait(DRAIN_TIMEOUT_MS / 1000 + 2)
            self.assertEqual(code, 0, "a drained node's exit status")
            self.assertGreater(prober.count(leader.name, 503, since), 0)
            print(f"\n  drained and gone after {1000 * (time.monotonic() - since):.0f} ms", flush=True)

        def restart(leader, _):
            self.cluster.start_node(leader)
            self.cluster.wait_served(leader)

        self.tell("drained", drain, restart)

    def test_3_a_paused_upload_outlasts_the_drain_of_its_node(self):
        leader = self.cluster.wait_settled()
        # With an action, a balancer does not repeat a request that gets 503.
        wait_until("only the leader gets requests", lambda: all(
            request(self.balancer, "GET", "/healthz/leader?Action=x").status == 200 for _ in range(6)), PATIENCE_S)
        half = bytes(200_000)
        with contextlib.closing(http.client.HTTPConnection(self.balancer, timeout=PATIENCE_S)) as upload:
            upload.request("PUT", f"/{BUCKET}/paused", half, {"Content-Length": str(2 * len(half))})
            time.sleep(0.2)  # Lets the upload reach the node.
            leader.process.send_signal(signal.SIGTERM)
            time.sleep(DRAIN_GRACE_MS / 1000 + 2.6)  # Three refused probes would have cut it by now.
            upload.send(half)
            self.assertEqual(upload.getresponse().status, 200)
        self.assertEqual(leader.process.wait(PATIENCE_S), 0)
        self.cluster.start_node(leader)
        self.cluster.wait_served(leader)

    def test_4_requests_go_to_all_nodes_if_that_is_wanted(self):
        host = own_loopback_host()
        balancer, *backends = [f"{host}:{port}" for port in free_ports(host, 4)]
        asked = set()
        servers = [ready_backend(backend, asked) for backend in backends]
        try:
            self.start_balancer(balancer, {
                "KEELSON_PROBE": "/healthz/ready",
                **{f"KEELSON_S3_N{number}": backend for number, backend in enumerate(backends, 1)}})
            wait_until("every node has had a request", lambda: (
                request(balancer, "GET", "/bucket/key").status == 200 and asked == set(backends)), PATIENCE_S)
        finally:
            for server in servers:
                server.shutdown()
                server.server_close()


def ready_backend(address, asked):
    """A server that is ready and leads nothing. Adds its address to `asked` when it gets a request of a client."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            if not self.path.startswith("/healthz"):
                asked.add(address)
            self.send_response(503 if self.path == "/healthz/leader" else 200)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_):
            pass

    host, _, port = address.rpartition(":")
    server = http.server.ThreadingHTTPServer((host, int(port)), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server
