#!/usr/bin/env -S PYTHONPATH=. python3
"""Three nodes behind HAProxy are restarted one after the other, under writes: no request fails but with a 503
that may be sent again, and nothing that was acknowledged is lost.

    rolling_test.py KEELSON [--released OLDER-KEELSON] [unittest's arguments]

With the program of an earlier release (or its path in KEELSON_RELEASED) the nodes are also upgraded from it, and each
version leads the other on the way. Build that program in a git worktree of its release.
"""

import argparse
import os
import shutil
import signal
import sys

from tests.real.balancers.balancer_story import PATIENCE_S
from tests.real.balancers.haproxy_test import CONFIGURATION
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.processes import RealTest, free_ports, main, own_loopback_host, require_programs, wait_until
from tests.support.rolling_load import (ItemClient, Load, MessageClient, ObjectClient, PinnedObjectClient,
                                        SlowObjectClient)

# So small that a node which was away for a second is sent a snapshot, by whichever version leads.
LIMITS = ["--log-bytes-max", str(64 << 10), "--snapshot-chunk-bytes", str(64 << 10)]

# A balancer of connections, as clouds have them: it knows which nodes are ready, and nothing of requests.
OF_CONNECTIONS = """
defaults
  mode tcp
  timeout connect 1s
  timeout client 60s
  timeout server 60s
  timeout check 1s
  retries 3
  option redispatch 1
listen s3
  bind "${KEELSON_LISTEN}"
  option httpchk GET /healthz/ready
  http-check expect status 200
  default-server check inter 100ms fall 1 rise 1
  server n1 "${KEELSON_S3_N1}"
  server n2 "${KEELSON_S3_N2}"
  server n3 "${KEELSON_S3_N3}"
"""

options = argparse.Namespace(released=None)


class Rolling(RealTest):
    def start_cluster(self, name, binary, kinds):
        """Nodes of `binary`, a balancer for each protocol, and a client that waits to be started."""
        self.cluster = Cluster(self.children, binary, loopback_nodes(3), arguments=LIMITS, name=name, cluster_id=name)
        self.cluster.start()
        self.addCleanup(lambda: self.cluster.kill(*self.cluster.nodes))
        self.cluster.wait_settled()
        host = own_loopback_host()
        clients = []
        of_connections = self.children.write("of-connections.cfg", OF_CONNECTIONS)
        for kind, port in zip(kinds, free_ports(host, len(kinds))):
            address = f"{host}:{port}"
            nodes = {f"KEELSON_S3_{node.name.upper()}": node.addresses[kind.listener] for node in self.cluster.nodes}
            configuration = of_connections if kind is PinnedObjectClient else os.path.abspath(CONFIGURATION)
            self.children.start(f"{name}-haproxy-{kind.listener}", ["haproxy", "-db", "-f", configuration],
                                {**nodes, "KEELSON_LISTEN": address})
            wait_until(f"{kind.listener} is ready behind the balancer",
                       lambda: kind.prepare(address).status in (200, 409), PATIENCE_S)
            clients.append(kind(address))
        return Load(clients)

    def wait_for_writes(self, load):
        before = load.counts()
        wait_until("every client writes", lambda: load.failures() or all(
            now - then >= client.enough for client, now, then in zip(load.clients, load.counts(), before)), PATIENCE_S)

    def restart_all(self, load, then=lambda node: None):
        """Each node once, the leader of the moment first: that is the harder way."""
        left = list(self.cluster.nodes)
        while left:
            leader = self.cluster.wait_settled()
            node = leader if leader in left else left[0]
            left.remove(node)
            self.wait_for_writes(load)
            node.process.send_signal(signal.SIGTERM)
            self.assertEqual(node.process.wait(20), 0, f"{node} ended in good order")
            self.wait_for_writes(load)
            self.cluster.start_node(node)
            self.cluster.wait_served(node)
            self.cluster.wait_settled()
            self.wait_for_writes(load)
            then(node)

    def transfer_to(self, node):
        """Whoever lacks a snapshot at that moment cannot take over yet: then it is asked again."""
        def transferred():
            done = self.cluster.ctl("transfer-leader", "--to", node.name, node=node, expect=None)
            self.assertIn(done.returncode, (0, 4), done.output)
            return done.returncode == 0
        wait_until(f"{node} leads", transferred, PATIENCE_S, pause=0.2)

    def expect_equal_states(self):
        """REQUIRES: no load."""
        def settled():
            groups = [node.group() for node in self.cluster.nodes]
            return groups if all(groups) and len({g["applied_index"] for g in groups}) == 1 else None
        groups = wait_until("all nodes have applied the same", settled, PATIENCE_S, pause=0.1)
        self.assertEqual(len({group["state_digest"] for group in groups}), 1, groups)

    def judge(self, what, load):
        self.assertEqual(load.failures(), [], load.told())
        for client in load.clients:
            for node in self.cluster.nodes[:1] if isinstance(client, MessageClient) else self.cluster.nodes:
                self.assertEqual(client.missing_at(node), [], f"acknowledged, and not at {node}")
        print(f"\n  {what}: {load.told()}", flush=True)

    def test_1_nodes_are_restarted_one_after_the_other(self):
        load = self.start_cluster("restart", self.binary, [
            ObjectClient, PinnedObjectClient, SlowObjectClient, ItemClient, MessageClient])
        with load:
            self.restart_all(load)
        self.expect_equal_states()
        self.judge("restarted", load)

    def test_2_nodes_are_upgraded_one_after_the_other(self):
        if not options.released:
            self.skipTest("this host has no program of an earlier release: --released, KEELSON_RELEASED")
        load = self.start_cluster("upgrade", options.released, [ObjectClient, SlowObjectClient])
        old = list(self.cluster.nodes)
        self.cluster.binary = self.binary

        def mix(upgraded):
            """Each leads the others; then an old node comes back as it was, and needs a snapshot of the new one."""
            old.remove(upgraded)
            for node in [*old, upgraded]:
                self.transfer_to(node)
                self.wait_for_writes(load)
            if old:
                self.cluster.kill(old[0])
                self.wait_for_writes(load)
                self.start_as_released(old[0])
                wait_until(f"{old[0]} has the snapshot of {upgraded}", lambda: (
                    f"state replaced by the snapshot of {upgraded}" in self.children.log_of(old[0].name)), PATIENCE_S)
        with load:
            self.restart_all(load, then=mix)
        self.expect_equal_states()
        self.judge("upgraded", load)
        # The way back: the old program takes an empty directory, and is given everything.
        back = self.cluster.nodes[0]
        self.cluster.kill(back)
        shutil.rmtree(self.cluster.data_directory(back))
        self.start_as_released(back)
        self.cluster.wait_settled()
        self.expect_equal_states()
        self.judge("and one taken back", load)

    def start_as_released(self, node):
        self.cluster.binary = options.released
        self.cluster.start_node(node)
        self.cluster.binary = self.binary
        self.cluster.wait_served(node)


if __name__ == "__main__":
    require_programs("haproxy", "setpriv")
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--released", default=os.environ.get("KEELSON_RELEASED"))
    options, rest = parser.parse_known_args()
    sys.argv[1:] = rest
    main(failfast=False)
