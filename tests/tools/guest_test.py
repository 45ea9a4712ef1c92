"""C-Raft in the simulator: its known bugs are found, each by its own promise, and repeat.

usage: guest_test.py PATH_TO_C_RAFT_SIM
"""
import json
import os
import sys
import tempfile
import unittest

from tests.support import commands

PROGRAM = os.path.abspath(sys.argv.pop(1))
SEEDS = "1000"


def run(*arguments, expect):
    return commands.run(PROGRAM, *arguments, expect=expect).stdout


class Guest(unittest.TestCase):
    def find(self, scenario, oracle, words):
        failures = json.loads(run("run", scenario, "--seeds", SEEDS, "--json", expect=1))["failures"]
        found = [failure for failure in failures if failure["oracle"] == oracle and words in failure["message"]]
        self.assertTrue(found, f"{scenario}: {failures}")
        return found[0]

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
        failures = json.loads(run("run", "adapter", "--seeds", SEEDS, "--json", expect=None))["failures"]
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
        report = run("run", "adapter", "--seeds", "2000", "--twice", "--json", expect=None)
        self.assertEqual(json.loads(report)["divergences"], [])


if __name__ == "__main__":
    unittest.main()
