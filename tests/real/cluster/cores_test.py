#!/usr/bin/env -S PYTHONPATH=. python3
"""Machines that run a node on each of two cores, behind one set of ports.

    cores_test.py KEELSON [unittest's arguments]        (keelsonctl lies beside it)
"""

import json
import re
import shutil
import signal

from tests.support.cluster import Cluster, keelsonctl, loopback_nodes, peer_tls
from tests.support.http_client import Connection, request
from tests.support.processes import RealTest, Threads, free_ports, main, wait_until

BUCKETS = [f"kept{number}" for number in range(12)]


class Cores(RealTest):
    def start(self, machines, cores, *arguments):
        self.cluster = Cluster(self.children, self.binary, loopback_nodes(machines), name=self.id().split(".")[-1])
        self.addCleanup(self.cluster.kill, *self.cluster.nodes)
        self.flags = ["--wal-preallocate-bytes", str(64 << 10), *arguments]
        self.use_cores(cores)
        self.cluster.start()
        for bucket in BUCKETS:
            self.cluster.create_bucket(bucket)
        self.asked = self.cluster.nodes[0]
        self.written = []
        self.refused = []

    def use_cores(self, cores):
        self.cluster.arguments = [*self.flags, "--cores", str(cores)]

    def test_three_machines_get_a_second_core_under_load(self):
        self.start(3, 1, *peer_tls(self.children.folder))
        first, *others = self.cluster.nodes
        with Threads([self.write]):
            self.use_cores(2)
            for node in others:
                self.restart(node)
            self.ctl("growth", "on", "--lost-after-ms", "5000", "--groups-per-machine", "1")
            self.wait_until_all_vote({"n1", "n2", "n3", "n2.1", "n3.1"})
            self.ctl("overview", "--wait")
        self.assertEqual(self.refused, [])
        for group in self.status()["groups"]:
            self.assertEqual(sorted(voter[:2] for voter in group["voters"]), ["n1", "n2", "n3"], group)
        self.assertIn("shares a machine", self.ctl("promote", "n2.1", "--group", "g0", code=1))

        others[0].process.send_signal(signal.SIGHUP)
        wait_until("both siblings read their files again", lambda: all(
            f"{name} node: access keys and certificates were read again" in self.children.log_of("n2")
            for name in ("n2", "n2.1")), 20)

        # Connections that are open together go to both siblings, and all answer for their machine.
        def leads():
            self.ctl("transfer-leader", "--to", "n2", code=None)
            return others[0].probe_leader().status == 200
        wait_until("n2 leads", leads, 30)
        connections = [self.connect(node, 6) for node in others]
        wait_until("only n2 is green", lambda: [self.probe(each) for each in connections] == [{200}, {503}], 20)
        for node in (first, others[1]):
            node.process.send_signal(signal.SIGSTOP)
        self.assertEqual(self.probe(connections[0]), {503})
        self.cluster.kill(*self.cluster.nodes)
        # n2 has only some of the groups, so it cannot go on alone.
        self.assertIn("backup", self.ctl("recover", "--node", "n2=" + self.cluster.data_directory(others[0]),
                                         "--cluster-id", "alone", code=1))
        self.cluster.start()
        self.cluster.wait_settled()
        self.check_all_written(others[1])

    def test_one_machine_uses_two_cores_and_then_one(self):
        host = loopback_nodes(1)[0].host()
        metrics = f"{host}:{free_ports(host, 1)[0]}"
        self.start(1, 2, "--metrics-listen", metrics)
        self.assertIn("until `keelsonctl growth on`", wait_until("the sibling waits", lambda: re.search(
            "n1.1 node: gets no clients.*", self.children.log_of("n1")), 20)[0])
        with Threads([self.write]):
            self.ctl("growth", "on", "--replicas", "1", "--lost-after-ms", "5000", "--groups-per-machine", "1")
            self.wait_until_all_vote({"n1", "n1.1"})
        self.assertEqual(self.refused, [])

        def are_spread():
            connections = self.connect(self.asked, 6)
            shown = [request(metrics, "GET", f"/metrics?core={core}").body.decode() for core in (0, 1)]
            for connection in connections:
                connection.close()
            return all('keelson_http_connections{listener="s3"} 3\n' in text for text in shown)
        wait_until("each sibling gets three of six connections", are_spread, 20, pause=0.2)
        self.assertEqual(request(metrics, "GET", "/metrics?core=2").status, 404)
        self.ctl("drain", "--force")
        self.assertEqual(self.asked.process.wait(20), 0)

        self.use_cores(1)
        self.cluster.start_node(self.asked)
        self.assertEqual(self.asked.process.wait(20), 2)
        self.assertIn("--cores: must be at least 2", self.children.log_of("n1"))
        self.use_cores(2)
        self.cluster.start()
        self.check_all_written(self.asked)
        self.ctl("growth", "leave", "n1.1")
        wait_until("n1.1 has left", lambda: len(self.status()["machines"]) == 1, 60)
        self.stop(self.asked)
        shutil.rmtree(self.cluster.data_directory(self.asked) + "/core-1")
        self.use_cores(1)
        self.cluster.start()
        self.check_all_written(self.asked)

    def stop(self, node):
        node.process.terminate()
        self.assertEqual(node.process.wait(20), 0)

    def restart(self, node):
        self.stop(node)
        self.cluster.start_node(node)
        self.cluster.wait_served(node)
        self.cluster.wait_settled()

    def connect(self, node, count):
        connections = [Connection(node.addresses["s3"], timeout=10) for _ in range(count)]
        for connection in connections:
            self.addCleanup(connection.close)
        self.probe(connections)
        return connections

    def probe(self, connections):
        for connection in connections:
            connection.send("GET", "/healthz/leader")
        return {connection.receive().status for connection in connections}

    def write(self, stop):
        while not stop.wait(0.02):
            path = f"/{BUCKETS[len(self.written) % len(BUCKETS)]}/{len(self.written)}"
            answer = self.asked.request("s3", "PUT", path, body=path.encode(), timeout=30.0)
            if answer.status == 200:
                self.written.append(path)
            elif answer.status != 503:
                self.refused.append((path, answer.status))

    def check_all_written(self, node):
        self.assertGreaterEqual(len(self.written), len(BUCKETS))
        for path in self.written:
            self.assertEqual(node.request("s3", "GET", path, timeout=20.0).body, path.encode())

    def wait_until_all_vote(self, names):
        def is_done():
            status = self.status()
            voters = {voter for group in status["groups"][1:] for voter in group["voters"]}
            return voters == names and len(status["groups"]) > len(names) and all(
                task["state"] != "open" for task in status["tasks"])
        wait_until(f"{names} have groups", is_done, 120, pause=0.2)

    def status(self):
        def answered():
            answer = self.asked.request("admin", "GET", "/admin/api/v1/growth", timeout=20.0)
            return answer.status == 200 and json.loads(answer.body)
        return wait_until("the planner answers", answered, 40)

    def ctl(self, *arguments, code=0):
        return keelsonctl(self.binary, self.asked, *arguments, expect=code).output


if __name__ == "__main__":
    main()
