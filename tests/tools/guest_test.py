"""C-Raft in the simulator: its known bugs are found, each by its own promise, and repeat.

usage: guest_test.py PATH_TO_C_RAFT_SIM
"""
import functools
import json
import os
import sys
import tempfile
import unittest

from tests.support import commands
from tests.support.campaign import sized

PROGRAM = os.path.abspath(sys.argv.pop(1))
SEEDS = "1000"
FIRST_SEEDS = "100"  # Most bugs show in these.


def run(*arguments, expect):
    return commands.run(PROGRAM, *arguments, expect=expect).stdout


@functools.cache
def adapter_report():
    return json.loads(run("run", "adapter", "--seeds", sized("200", "2000"), "--twice", "--json", expect=None))


class Guest(unittest.TestCase):
    def find(self, scenario, oracle, words):
        for seeds in (FIRST_SEEDS, SEEDS):
            failures = json.loads(run("run", scenario, "--seeds", seeds, "--json", expect=None))["failures"]
            for failure in failures:
                if failure["oracle"] == oracle and words in failure["message"]:
                    return failure
        self.fail(f"{scenario}: {failures}")

    def test_each_known_bug_is_found_and_repeats(self):
        known = [("acknowledged_writes", "acknowledged writes", "was replaced by another"),
                 ("commitment", "commitment", "of an old term"),
                 ("addressees", "addressees", "that there is not"),
                 ("installation", "installation", "while it stores a snapshot"),
                 ("wrong_adapter", "adapter", "before it is durable")]
        for scenario, oracle, words in known:
            with self.subTest(scenario):
                failure = self.find(scenario, oracle, words)
                program, *arguments = failure["repeat"].split()
                self.assertEqual(program, PROGRAM)
                self.assertIn(failure["message"], run(*arguments, expect=1))

    def test_the_adapter_keeps_its_own_promise(self):
        failures = adapter_report()["failures"]
        self.assertEqual([failure for failure in failures if failure["oracle"] == "adapter"], [])

    def test_a_crash_is_shrunk_like_any_failure(self):
        failure = self.find("one_leader", "crash", "libraft")
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "crash.repro")
            arguments = failure["repeat"].split()[2:]
            shrunk = json.loads(run("shrink", *arguments, "--budget", "5s", "--out", path, "--json", expect=0))
            self.assertEqual(shrunk["oracle"], "crash")
            self.assertLess(shrunk["choices"], shrunk["choices_before"])

    def test_a_seed_has_one_digest_in_two_processes(self):
        self.assertEqual(adapter_report()["divergences"], [])


if __name__ == "__main__":
    unittest.main()
