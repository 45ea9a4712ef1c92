#!/usr/bin/env -S PYTHONPATH=. python3
"""tools/dev --haproxy: one address leads to whoever leads, and nothing is left when the cluster ends.

The script runs in a tree of its own, which has the program that was built already, so it installs and builds nothing.
"""

import os
import shutil
import socket

from tests.support import ROOT
from tests.support.http_client import request
from tests.support.processes import RealTest, free_ports, main, require_programs, wait_until

TOOLS = os.path.join(ROOT, "tools")
HOST = "127.0.0.1"


def free_block():
    """A first port from which on all are free that the cluster and its balancers take."""
    for port in (port - port % 100 for port in free_ports(HOST, 50) if port < 64_900):
        try:
            for offset in (*range(4), *range(10, 14), *range(20, 24), *range(90, 93)):
                socket.create_server((HOST, port + offset)).close()
            return port
        except OSError:
            pass
    raise AssertionError("no free ports")


def make_tree(folder, binary):
    """A tree for tools/dev that has the program already. With the tree in PATH nothing is installed or built."""
    tree = os.path.join(folder, "tree")
    os.makedirs(os.path.join(tree, "build", "bin"))
    os.mkdir(os.path.join(tree, "tools"))
    os.symlink(binary, os.path.join(tree, "build", "bin", "keelson"))
    shutil.copy(os.path.join(TOOLS, "dev"), os.path.join(tree, "tools"))
    shutil.copytree(os.path.join(TOOLS, "balancers"), os.path.join(tree, "tools", "balancers"))
    for program in ("tools/setup", "tools/build"):
        path = os.path.join(tree, program)
        with open(path, "w", encoding="ascii") as file:
            file.write(f'#!/bin/sh\necho "asked for {os.path.basename(program)} $*"\n')
        os.chmod(path, 0o755)
    return tree


class Dev(RealTest):
    def test_the_balancers_lead_to_the_leader_and_end_with_the_cluster(self):
        tree = make_tree(self.children.folder, self.binary)
        first = free_block()
        command = [os.path.join(tree, "tools", "dev"), "--haproxy", "--first-port", str(first)]
        process = self.children.start("dev", command, {"PATH": f"{tree}:{os.environ['PATH']}"})
        s3 = f"{HOST}:{first + 90}"
        # HAProxy takes every node for healthy until its first check, and may answer 503 while it finds out.
        wait_until("the balancer has found the leader", lambda: all(
            request(s3, "GET", "/healthz/leader").status == 200 for _ in range(3)), 30)
        for path, body in (("/tried", None), ("/tried/out", b"x")):
            answer = request(s3, "PUT", path, body, timeout=20.0)
            self.assertEqual(answer.status, 200, answer.body)
        for number in (1, 2):  # DynamoDB and SQS.
            wait_until("the others lead there, too", lambda: request(
                f"{HOST}:{first + 90 + number}", "GET", "/healthz/leader").status == 200, 30)
        self.assertIn("asked for setup --console --haproxy", self.children.log_of("dev"))
        self.assertTrue(os.path.exists(os.path.join(tree, "keelson-dev", "n3", "IDENTITY")))
        process.terminate()
        self.assertEqual(process.wait(30), 0)
        wait_until("the balancers have gone", lambda: request(s3, "GET", "/").status is None, 20)


if __name__ == "__main__":
    require_programs("haproxy", "setpriv")
    main()
