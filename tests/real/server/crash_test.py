#!/usr/bin/env -S PYTHONPATH=. python3
"""A node that crashes prints a backtrace, which the commands of docs/node/packages.md turn into functions and lines."""

import re
import signal

from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import RealTest, main, require_programs


class Crash(RealTest):
    def start(self, name):
        node, = nodes = loopback_nodes(1)
        node.prefix = ["prlimit", "--core=0"]
        cluster = Cluster(self.children, self.binary, nodes, name=name)
        cluster.start_node(node, name)
        cluster.wait_served(node)
        return node.process

    def calls_in(self, name):
        offsets = re.findall(r"keelson\(\+(0x\w+)\)", self.children.log_of(name))
        self.assertTrue(offsets, self.children.log_of(name))
        return run("addr2line", "-Cfip", "-e", self.binary, *offsets).stdout

    def test_the_node_ends_by_its_signal_and_names_its_calls(self):
        for number in (signal.SIGABRT, signal.SIGILL):  # A sanitizer leaves these two to the program.
            process = self.start(number.name)
            process.send_signal(number)
            self.assertEqual(process.wait(20), -number)
            self.assertIn(f"has crashed with {number.name}", self.children.log_of(number.name))
            self.assertRegex(self.calls_in(number.name), r"keelson::Reactor::run.* at \S*net/reactor.cc:\d+")


if __name__ == "__main__":
    require_programs("addr2line", "prlimit")
    main()
