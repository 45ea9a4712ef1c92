#!/usr/bin/env -S PYTHONPATH=. python3
"""What a program of data format 2 has left behind, opened by this one.

tests/golden/data_format_2.tar.xz is the data directory of a single node, made by `--make FILE` with such a program.
"""

import os
import sys
import tarfile

from tests.support import ROOT
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.processes import Children, RealTest, main

STORED = os.path.join(ROOT, "tests", "golden", "data_format_2.tar.xz")
# Values below and above the size from which they are no longer in the rows, and one in several chunks.
OBJECTS = {f"object-{size}": f"{size:08} ".encode() * (size // 9 + 1) for size in (1, 5000, 200_000, 1_500_000)}


def read_identity(cluster):
    with open(os.path.join(cluster.data_directory(cluster.nodes[0]), "IDENTITY"), encoding="ascii") as file:
        return file.read()


def put(node, name, body):
    return node.request("s3", "PUT", f"/stored/{name}", body=body).status


class StoredData(RealTest):
    def expect_objects(self, node, names):
        for name in names:
            answer = node.request("s3", "GET", f"/stored/{name}")
            self.assertEqual(answer.status, 200, name)
            self.assertTrue(answer.body == OBJECTS[name], name)

    def test_an_older_directory_opens_whole_and_goes_on(self):
        cluster = Cluster(self.children, self.binary, nodes=loopback_nodes(1))
        with tarfile.open(STORED) as archive:
            archive.extractall(self.children.folder)
        self.assertIn("\nformat 2\n", read_identity(cluster))
        node = cluster.nodes[0]
        cluster.start()
        cluster.wait_settled()
        self.assertIn("\nformat 3\n", read_identity(cluster))
        self.expect_objects(node, OBJECTS)
        # Overwritten and new ones are where this program has them; both sorts outlive the next start.
        self.assertEqual(put(node, "object-200000", OBJECTS["object-200000"]), 200)
        for _ in range(2):
            cluster.kill(node)
            cluster.start()
            cluster.wait_settled()
            self.expect_objects(node, OBJECTS)


def make(binary, path):
    with Children() as children:
        cluster = Cluster(children, binary, nodes=loopback_nodes(1),
                          arguments=["--wal-segment-bytes", "1048576", "--wal-preallocate-bytes", "0",
                                     "--wal-bytes-max", "2097152", "--log-bytes-max", "1048576"])
        cluster.start()
        node = cluster.wait_settled()
        cluster.create_bucket("stored")
        for name, body in OBJECTS.items():
            assert put(node, name, body) == 200
        node.process.terminate()
        node.process.wait()
        with tarfile.open(path, "w:xz") as archive:
            archive.add(cluster.data_directory(node), os.path.basename(cluster.data_directory(node)))


if __name__ == "__main__":
    if len(sys.argv) == 4 and sys.argv[2] == "--make":
        make(os.path.abspath(sys.argv[1]), sys.argv[3])
    else:
        main()
