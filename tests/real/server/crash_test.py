#!/usr/bin/env -S PYTHONPATH=. python3
"""A node that crashes prints a backtrace, which the commands of docs/node/packages.md turn into functions and lines."""

import ctypes
import os
import platform
import re
import signal
from pathlib import Path

from tests.support import sanitizers
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import RealTest, main, require_programs


class Crash(RealTest):
    def start(self, name, *arguments):
        node, = nodes = loopback_nodes(1)
        # A sanitizer must leave these signals to the node, because the tests send them.
        options = [f"{name}={value}:handle_abort=0:handle_sigill=0" for name, value in sanitizers.OPTIONS.items()]
        node.prefix = ["env", *options, "prlimit", "--core=0"]
        cluster = Cluster(self.children, self.binary, nodes, name=name)
        cluster.arguments = [*cluster.arguments, *arguments]
        cluster.start_node(node, name)
        cluster.wait_served(node)
        return node.process

    def calls_in(self, name):
        offsets = re.findall(r"keelson\(\+(0x\w+)\)", self.children.log_of(name))
        self.assertTrue(offsets, self.children.log_of(name))
        return run("addr2line", "-Cfip", "-e", self.binary, *offsets).stdout

    def test_the_node_ends_by_its_signal_and_names_its_calls(self):
        for number in (signal.SIGABRT, signal.SIGILL):
            process = self.start(number.name)
            process.send_signal(number)
            self.assertEqual(process.wait(20), -number)
            self.assertIn(f"has crashed with {number.name}", self.children.log_of(number.name))
            # The signal may meet the reactor, or a fiber that is still serving the last probe.
            calls = self.calls_in(number.name)
            self.assertRegex(calls, r"keelson::(Reactor|Fiber)::run.* at \S*/(reactor|fiber).cc:\d+")

    def test_a_fault_of_another_thread_has_its_backtrace_too(self):
        process = self.start("cores", "--cores", "2")
        thread = max(int(each) for each in os.listdir(f"/proc/{process.pid}/task")
                     if not Path(f"/proc/{process.pid}/task/{each}/comm").read_text().startswith("iou-"))
        tgkill = {"x86_64": 234, "aarch64": 131}[platform.machine()]
        self.assertEqual(ctypes.CDLL(None).syscall(tgkill, process.pid, thread, int(signal.SIGILL)), 0)
        self.assertEqual(process.wait(20), -signal.SIGILL)
        self.assertIn("has crashed with SIGILL", self.children.log_of("cores"))


if __name__ == "__main__":
    require_programs("addr2line", "prlimit")
    main()
