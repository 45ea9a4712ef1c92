#!/usr/bin/env -S PYTHONPATH=. python3
"""Five nodes that keep three copies of everything: any node serves any key, and a node that left a
group gives back its disk space.

    three_copies_test.py KEELSON [unittest's arguments]        (keelsonctl lies beside it)
"""

import json
import os
import time

from tests.support.cluster import Cluster, keelsonctl, loopback_nodes
from tests.support.processes import RealTest, Threads, main, wait_until

GROUPS = 5
BUCKETS = 10  # Each lies in one group or another.
OBJECTS = 60
OBJECT_BYTES = 200_000
SMALL = ["--groups", str(GROUPS), "--wal-segment-bytes", str(1 << 20), "--wal-preallocate-bytes", str(64 << 10),
         "--wal-bytes-max", str(4 << 20), "--disk-reserve-bytes", str(16 << 20)]


def path_of(number):
    return f"/kept{number % BUCKETS}/{number}"


def body_of(number):
    return (f"object {number} ".encode() * (OBJECT_BYTES // 8))[:OBJECT_BYTES]


def bytes_on_disk(folder):
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            try:
                total += os.stat(os.path.join(parent, name)).st_blocks * 512
            except FileNotFoundError:
                pass  # Removed meanwhile.
    return total


class ThreeCopies(RealTest):
    def test_any_node_serves_any_key(self):
        nodes = loopback_nodes(5)
        cluster = Cluster(self.children, self.binary, nodes, arguments=SMALL)
        cluster.start()
        for number in range(BUCKETS):
            cluster.create_bucket(f"kept{number}")
        cluster.wait_settled()
        for number in range(OBJECTS):
            node = nodes[number % len(nodes)]
            answer = node.request("s3", "PUT", path_of(number), body=body_of(number), timeout=20.0)
            self.assertEqual(answer.status, 200, answer.body)
        # All groups share the segments of a log. Until it is cut, a segment that one group needs keeps all its bytes.
        for node in nodes:
            for group in range(GROUPS):
                self.ctl(node, "snapshot", "--group", f"g{group}")
        before = sum(bytes_on_disk(cluster.data_directory(node)) for node in nodes)

        refused = []
        with Threads([lambda stop, node=node: self.write_and_read(node, refused, stop) for node in nodes]):
            for group in range(GROUPS):
                for away in (group, group + 1):
                    self.ctl(nodes[0], "remove", nodes[(away + 3) % 5].name, "--group", f"g{group}")
            self.assertEqual({len(members) for members in self.members(nodes[0])}, {3})
            # Two of five copies are gone. The rest of each disk is reserved, or what the load writes.
            wait_until("the disks shrink", lambda: sum(
                bytes_on_disk(cluster.data_directory(node)) for node in nodes) < 0.85 * before, 60)
            time.sleep(2)
        self.assertEqual(refused, [])

        # A node that belongs neither to the default group nor to that of a key finds it after a restart, too.
        cluster.kill(nodes[3])
        cluster.start_node(nodes[3])
        cluster.wait_settled()
        for node in nodes:
            for number in range(OBJECTS):
                answer = node.request("s3", "GET", path_of(number), timeout=20.0)
                self.assertEqual((answer.status, answer.body == body_of(number)), (200, True), f"{node} {number}")

        # And comes back as a learner.
        self.ctl(nodes[0], "add-learner", nodes[3].name, "--group", "g0")
        self.ctl(nodes[0], "--timeout", "60", "promote", nodes[3].name, "--group", "g0")
        cluster.wait_settled()

    def write_and_read(self, node, refused, stop):
        number = 0
        while not stop.wait(0.02):
            number += 1
            path = f"/kept{number % BUCKETS}/{node.name}/{number}"
            written = node.request("s3", "PUT", path, body=path.encode(), timeout=20.0)
            read = node.request("s3", "GET", path, timeout=20.0)
            if (written.status, read.status, read.body) != (200, 200, path.encode()):
                refused.append((path, written.status, read.status, written.body[:300]))

    def members(self, asked):
        groups = json.loads(self.ctl(asked, "--json", "members"))
        return [[member["id"] for member in group["members"]] for group in groups]

    def ctl(self, node, *arguments):
        return keelsonctl(self.binary, node, *arguments).stdout


if __name__ == "__main__":
    main()
