"""Programs for Linux in the simulator: what their page promises and finds, and one digest a seed.

usage: linux_guests_test.py PATH_TO_LINUX_SIM
"""
import functools
import json
import os
import re
import sys
import tempfile
import unittest

from tests.support import commands
from tests.support.campaign import sized

PROGRAM = os.path.abspath(sys.argv.pop(1))
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
run = functools.partial(commands.run, PROGRAM, expect=None)


class LinuxGuests(unittest.TestCase):
    def test_the_commands_of_the_page_find_the_known_bugs_and_no_others(self):
        with open(os.path.join(ROOT, "docs", "testing", "shared-objects.md"), encoding="utf-8") as page:
            lines = re.findall(r"^    \$ build/bin/linux-sim (.*)$", page.read(), re.MULTILINE)
        self.assertGreater(len(lines), 3)
        oracles = set()
        with tempfile.TemporaryDirectory() as folder:
            for command in lines:
                with self.subTest(command):
                    finds_bugs = command.startswith("run raft_uv")
                    done = run(*command.split(), *(["--json"] if finds_bugs else []), cwd=folder)
                    self.assertEqual(done.returncode, 1 if finds_bugs else 0, done.stderr)
                    if finds_bugs:
                        oracles |= {failure["oracle"] for failure in json.loads(done.stdout)["failures"]}
        self.assertEqual(oracles, {"crash", "agreement"})

    def test_a_seed_has_one_digest_in_two_processes(self):
        for scenario, seeds in (("raft_uv", sized("40", "300")), ("dqlite", sized("3", "10"))):
            with self.subTest(scenario):
                report = json.loads(run("run", scenario, "--seeds", seeds, "--twice", "--json").stdout)
                self.assertEqual(report["divergences"], [])


if __name__ == "__main__":
    unittest.main()
