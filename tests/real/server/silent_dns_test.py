#!/usr/bin/env -S PYTHONPATH=. python3
"""Nodes that know each other by name, while their name server is silent, and when it answers again."""

import subprocess
import threading

from tests.support.cluster import LISTENERS, Cluster, Node
from tests.support.commands import run
from tests.support.name_server import NameServer
from tests.support.namespaces import reenter_in_namespace
from tests.support.processes import RealTest, main, require_programs, wait_until

RAFT_PORT = 7000
# With the first, a lookup outlasts each attempt to connect. With the second, it fails within one.
PATIENT, IMPATIENT = "timeout:30", "timeout:1 attempts:1"


def cut_connections():
    """Resets all connections between the nodes, and refuses new ones for longer than an election takes."""
    rules = f"table inet cut {{ chain out {{ type filter hook output priority 0; tcp dport {RAFT_PORT} " \
            "reject with tcp reset; }; }"
    subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)
    threading.Event().wait(4)
    run("nft", "delete", "table", "inet", "cut")


class SilentDns(RealTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run("ip", "link", "set", "lo", "up")
        cls.names = NameServer()

    def start(self, name, options):
        self.names.is_silent = False
        nodes = []
        for number in (1, 2, 3):
            self.names.addresses[f"n{number}.example"] = [f"127.0.1.{number}"]
            addresses = {listener: f"127.0.1.{number}:{9000 + index}" for index, listener in enumerate(LISTENERS)}
            nodes.append(Node(f"n{number}", {**addresses, "raft": f"n{number}.example:{RAFT_PORT}"},
                              NameServer.prefix(self.children, options)))
        cluster = Cluster(self.children, self.binary, nodes, name=name)
        cluster.start()
        self.addCleanup(cluster.kill, *nodes)
        cluster.wait_settled()
        return cluster

    def expect_to_meet_again(self, cluster):
        self.names.is_silent = True
        cut_connections()
        cluster.wait_settled(15)
        cluster.create_bucket("afterwards")

    def test_nodes_meet_again_while_a_lookup_hangs(self):
        self.expect_to_meet_again(self.start("hanging", PATIENT))

    def test_nodes_meet_again_while_lookups_fail(self):
        self.expect_to_meet_again(self.start("failing", IMPATIENT))

    def test_a_name_that_is_gone_loses_its_address(self):
        cluster = self.start("gone", IMPATIENT)
        known, self.names.addresses = self.names.addresses, {}
        cut_connections()
        with self.assertRaises(TimeoutError):
            wait_until("a node leads", lambda: any(node.probe_leader().status == 200 for node in cluster.nodes), 4, 0.2)
        self.names.addresses = known
        cluster.wait_settled()


if __name__ == "__main__":
    require_programs("unshare", "ip", "nft")
    reenter_in_namespace()
    main()
