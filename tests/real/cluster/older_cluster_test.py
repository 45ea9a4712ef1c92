#!/usr/bin/env -S PYTHONPATH=. python3
"""The two ways of a cluster whose release is too old to run beside this one.

Each archive of a cluster in tests/golden has the directories of three nodes that were killed.

    older_cluster_test.py RELEASED-PROGRAM --make FILE            makes one
    older_cluster_test.py RELEASED-PROGRAM --make FILE OLDER      begins with OLDER, rolls, and leaves a move unfinished

The roll with running nodes needs two programs: the previous release in KEELSON_RELEASED, and an older one in
KEELSON_REFUSED.
"""

import json
import os
import signal
import sys
import tarfile

from tests.support import ROOT
from tests.support.cluster import Cluster
from tests.support.processes import Children, RealTest, main, wait_until

FLAGS = ["--groups", "2", "--wal-segment-bytes", "1048576", "--wal-preallocate-bytes", "0"]
# Each needs a command of its own in a move.
OBJECTS = {f"object-{number:02}": f"body {number:02} ".encode() * 40_000 for number in range(12)}


def put(node, name, body):
    wait_until(f"{node} takes {name}",
               lambda: node.request("s3", "PUT", f"/stored/{name}", body=body).status == 200, 30)


def start_filled(children, binary):
    cluster = Cluster(children, binary, arguments=FLAGS)
    cluster.start()
    leader = cluster.wait_settled()
    cluster.create_bucket("stored")
    for name in OBJECTS:
        put(leader, name, OBJECTS[name])
    return cluster


def restart(cluster, node, binary):
    node.process.terminate()
    node.process.wait()
    cluster.binary = binary
    cluster.start_node(node)
    cluster.wait_served(node)


def roll(cluster, binary):
    """Each node must take a write as soon as it is back."""
    for node in cluster.nodes:
        restart(cluster, node, binary)
        cluster.wait_settled()
        put(node, "rolled", node.name.encode())


def shards_of(node):
    return json.loads(node.request("admin", "GET", "/admin/api/v1/cluster/shards").body)


class OlderCluster(RealTest):
    def setUp(self):
        super().setUp()
        self.children = self.enterContext(Children())  # The archives have folders of the same names.

    def start_stored(self, release):
        with tarfile.open(os.path.join(ROOT, "tests", "golden", f"cluster_{release}.tar.xz")) as archive:
            archive.extractall(self.children.folder)
        cluster = Cluster(self.children, self.binary, arguments=FLAGS)
        cluster.start()
        cluster.wait_settled()
        return cluster

    def expect_whole(self, cluster):
        cluster.ctl("overview", "--wait")
        for number, name in enumerate(OBJECTS):
            answer = cluster.nodes[number % 3].request("s3", "GET", f"/stored/{name}")
            self.assertTrue(answer.body == OBJECTS[name], f"{name}: {answer.status}")
        put(cluster.nodes[0], "new", b"new")

    def test_a_stopped_cluster_of_0_9_starts_whole(self):
        self.expect_whole(self.start_stored("0.9.0"))

    def test_a_stopped_cluster_of_0_11_starts_whole(self):
        self.expect_whole(self.start_stored("0.11.0"))

    def test_a_move_that_0_12_began_while_a_member_was_down_is_finished(self):
        cluster = self.start_stored("0.12.0")
        wait_until("the move ends", lambda: not any(shards_of(node)["move"] for node in cluster.nodes), 30)
        self.assertEqual({shard["group"] for shard in shards_of(cluster.nodes[0])["shards"]}, {"g0"})
        self.expect_whole(cluster)

    def test_a_running_cluster_refuses_this_release_and_rolls_through_the_previous_one(self):
        released, refused = os.environ.get("KEELSON_RELEASED"), os.environ.get("KEELSON_REFUSED")
        if not released or not refused:
            self.skipTest("this host has no programs of earlier releases: KEELSON_RELEASED, KEELSON_REFUSED")
        cluster = start_filled(self.children, refused)
        early = cluster.nodes[0]
        restart(cluster, early, self.binary)

        def reasons():
            return json.loads(early.request("admin", "GET", "/admin/api/v1/overview").body)["reasons"]
        wait_until("both peers are named", lambda: [each["code"] for each in reasons()].count("release") == 2, 20)
        self.assertIn("too old", cluster.ctl("recover", node=early, expect=1).stderr)
        put(cluster.nodes[1], "beside", b"the old majority serves")
        roll(cluster, released)
        roll(cluster, self.binary)
        self.expect_whole(cluster)


def leave_move(cluster):
    """Moves the bucket's shard from g1 to g0, and stops the nodes while its rows are on their way."""
    cluster.kill(cluster.nodes[2])
    running = cluster.nodes[:2]
    for node in running:
        put(node, "rolled", b"without n3")
    begun = index_of_g0(running[0])
    cluster.ctl("move", shards_of(running[0])["shards"][-1]["from"], "g0")
    wait_until("g0 has some rows", lambda: index_of_g0(running[0]) >= begun + 5, 30, pause=0)
    for node in running:
        node.process.send_signal(signal.SIGSTOP)


def index_of_g0(node):
    return json.loads(node.request("admin", "GET", "/admin/api/v1/cluster").body)["groups"][0]["commit_index"]


def make(binary, path, older=None):
    with Children() as children:
        cluster = start_filled(children, older or binary)
        if older:
            roll(cluster, binary)
            leave_move(cluster)
        cluster.kill(*cluster.nodes)
        with tarfile.open(path, "w:xz") as archive:
            for node in cluster.nodes:
                archive.add(cluster.data_directory(node), os.path.basename(cluster.data_directory(node)))


if __name__ == "__main__":
    if len(sys.argv) >= 4 and sys.argv[2] == "--make":
        make(os.path.abspath(sys.argv[1]), sys.argv[3], *map(os.path.abspath, sys.argv[4:]))
    else:
        main()
