#!/usr/bin/env -S PYTHONPATH=. python3
"""The ARM64 build under qemu-user, beside the x86-64 build of the same tree: digests, packages and the image.

    tests/package/arm64_test.py BUILD-FOLDER ARM64-BUILD-FOLDER
"""

import glob
import json
import os
import sys
import tarfile
import unittest

from tests.package.image_test import TOOL, UNPACKED_BYTES_MAX
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import Children

QEMU = "qemu-aarch64-static"
SCENARIOS = ["leader_probe", "swarm", "s3_full", "dynamodb_bank", "sqs_fifo"]


class Arm64(unittest.TestCase):
    native = ""
    arm64 = ""

    def test_a_seed_has_one_digest_on_both(self):
        script = os.path.join(self.enterContext(Children()).folder, "keelson-sim")
        with open(script, "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\nexec {QEMU} -L "{self.arm64}/sysroot" "{self.arm64}/bin/keelson-sim" "$@"\n')
        os.chmod(script, 0o755)
        emulated = ["env", f"KEELSON_SIM_WORKER={script}", script]
        for scenario in SCENARIOS:
            with self.subTest(scenario):
                arguments = ["run", scenario, "--seeds", "10", "--json"]
                digests = [json.loads(run(*program, *arguments).stdout)["digest"]
                           for program in ([f"{self.native}/bin/keelson-sim"], emulated)]
                print(scenario, *digests, flush=True)
                self.assertEqual(*digests)

    def unpack_image(self, folder):
        run("cpack", "-D", "CPACK_COMPONENTS_ALL=keelson;keelson-sim", "-B", folder, cwd=self.arm64)
        self.assertEqual(len(glob.glob(f"{folder}/*_arm64.deb")), 2)
        package = glob.glob(f"{folder}/keelson_*_arm64.deb")[0]
        self.assertIn("libsqlite3-0", run("dpkg-deb", "--field", package, "Depends").stdout)
        run(TOOL, package, "--sysroot", f"{self.arm64}/sysroot", "--out", f"{folder}/image.tar")
        with tarfile.open(f"{folder}/image.tar") as archive:
            archive.extractall(f"{folder}/layout")
        run("umoci", "unpack", "--rootless", "--image", f"{folder}/layout:latest", f"{folder}/bundle")
        return f"{folder}/bundle/rootfs"

    def test_the_image_serves_what_an_x86_node_wrote(self):
        with Children() as children:
            root = self.unpack_image(children.folder)
            size = int(run("du", "--summarize", "--bytes", root).stdout.split()[0])
            print(f"the image has {size / 1e6:.0f} MB", flush=True)
            self.assertLess(size, UNPACKED_BYTES_MAX)
            cluster = Cluster(children, f"{self.native}/bin/keelson", loopback_nodes(1, shares_address=True))
            node = cluster.nodes[0]
            cluster.start()
            cluster.create_bucket("photos")
            body = bytes(range(256)) * 1000
            self.assertEqual(node.request("s3", "PUT", "/photos/cat", body=body).status, 200)
            cluster.kill(node)

            cluster.binary, node.prefix = f"{root}/usr/bin/keelson", [QEMU, "-L", root]
            cluster.start()
            cluster.wait_settled()
            self.assertEqual(node.request("s3", "GET", "/photos/cat").body, body)
            self.assertEqual(node.request("s3", "PUT", "/photos/dog", body=body).status, 200)
            node.process.terminate()
            self.assertEqual(node.process.wait(60), 0)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(f"usage: {sys.argv[0]} BUILD-FOLDER ARM64-BUILD-FOLDER [unittest's arguments]")
    Arm64.native, Arm64.arm64 = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
