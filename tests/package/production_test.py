#!/usr/bin/env -S PYTHONPATH=. python3
"""Checks the packages that tools/production has made. It is a step of a release, because CI has no such build.

    tests/package/production_test.py build-production
"""

import pathlib
import sys
import unittest

from tests.support import ROOT
from tests.support.cluster import Cluster, loopback_nodes
from tests.support.commands import run
from tests.support.processes import Children, require_programs

PROGRAMS = ["keelson", "keelsonctl", "keelson-bench", "keelson-check", "keelson-sim"]
# What readelf shows of each protection.
PROTECTIONS = [r"Flags: NOW PIE", r"GNU_RELRO", r"GNU_STACK.* RW ", r"__stack_chk_fail", r"__\w+_chk@GLIBC",
               r"glibcxx_assert_fail"]


class Production(unittest.TestCase):
    build = pathlib.Path()

    @classmethod
    def setUpClass(cls):
        cls.children = cls.enterClassContext(Children())
        cls.root = pathlib.Path(cls.children.folder, "root")
        cls.programs = cls.root / "usr/bin"
        for package in cls.build.glob("keelson*deb"):
            run("dpkg-deb", "--extract", package, cls.root)

    def test_each_program_is_hardened_and_stripped(self):
        for name in PROGRAMS:
            with self.subTest(name):
                shown = run("readelf", "-WdlS", "--dyn-syms", self.programs / name).stdout
                for protection in PROTECTIONS:
                    self.assertRegex(shown, protection)
                self.assertNotIn(".symtab", shown)

    def test_killed_fibers_can_unwind_each_function(self):
        run(f"{ROOT}/tests/hermetic/unwinding.py", self.programs / "keelson", self.programs / "keelson-sim")

    def test_no_file_names_the_folder_of_the_build(self):
        for path in filter(pathlib.Path.is_file, self.root.rglob("*")):
            self.assertFalse(bytes(self.build) in path.read_bytes(), path)

    def test_a_core_and_a_recording_of_the_stripped_node_can_be_read(self):
        recordings, core = self.root.parent / "recordings", self.root.parent / "core"
        cluster = Cluster(self.children, str(self.programs / "keelson"), loopback_nodes(1),
                          arguments=["--record", str(recordings)])
        cluster.start()
        cluster.create_bucket("photos")
        process = cluster.nodes[0].process
        run("gcore", "-o", core, str(process.pid))
        process.terminate()
        self.assertEqual(process.wait(60), 0)

        debugger = ["gdb", "--batch", "-iex", f"set debug-file-directory {self.root}/usr/lib/debug"]
        stacks = run(*debugger, "-ex", "thread apply all bt", self.programs / "keelson", f"{core}.{process.pid}")
        self.assertRegex(stacks.stdout, r"keelson::.* at (net|core)/\S+:\d+")
        [recording] = recordings.iterdir()
        replay = [self.programs / "keelson-sim", "replay", recording]
        run(*replay)
        stopped = run(*debugger, "-ex", "break keelson::raft::RaftNode::propose", "-ex", "run", "--args", *replay)
        self.assertRegex(stopped.stdout, r"Breakpoint 1\S*, .* at core/raft/\S+:\d+")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(f"usage: {sys.argv[0]} BUILD-FOLDER [unittest's arguments]")
    require_programs("dpkg-deb", "gdb")
    Production.build = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main(verbosity=2)
