"""Bugs planted in an ordinary server (ordinary/counter.cc): a storm finds each, and it is shrunk, replayed and told.

usage: planted_bugs_test.py FOLDER-OF-PROGRAMS
"""
import json
import os
import sys
import tempfile
import unittest
from typing import NamedTuple

from tests.support import commands

PROGRAMS = os.path.abspath(sys.argv.pop(1))
SEEDS = 20
MACHINE = """
[[machine]]
name = "n1"
program = "{programs}/../test-bin/counter"
arguments = [7000, "count", "{bug}"]
working_directory = "/srv"
files = {{ "/srv/readme" = "" }}
"""
CLIENT = """
[[client]]
name = "{name}"
to = "n1:7000"
send = "next\\n"
must_grow = true
every = "10ms"
"""
STORM = """
[storm]
length = "{length}"
faults = {faults}
"""


class Bug(NamedTuple):
    clients: str
    faults: list[str]
    length: str
    promise: str  # That it breaks.
    choices: int  # So many are left at most.
    told: str     # By the story of what is left.


BUGS = {
    "early-answer": Bug("a", ["crash", "slow_disk", "bad_disk"], "5s", "must grow", 12, "power loss"),
    "race": Bug("ab", ["preemption"], "3s", "must grow", 12, "preemption: thread"),
    "fragile-lock": Bug("ab", ["pause", "stuck_disk"], "8s", "answer within", 12, "n1 > a"),
}


def run(folder, *arguments):
    return commands.run(os.path.join(PROGRAMS, "keelson-sim"), *arguments, expect=None, cwd=folder)


class PlantedBugs(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def run_storms(self, name, bug, seeds, *flags):
        """The server with this bug and the faults that it needs, or without any."""
        with open(os.path.join(self.folder, "system.toml"), "w", encoding="utf-8") as file:
            file.write(MACHINE.format(programs=PROGRAMS, bug=name))
            file.writelines(CLIENT.format(name=client) for client in bug.clients)
            file.write(STORM.format(length=bug.length, faults=json.dumps(bug.faults)))
        done = run(self.folder, "run", "system.toml", "--seeds", str(seeds), "--explain", "0", *flags)
        if done.returncode == 2 and "packaged program" in done.stderr:
            self.skipTest(done.stderr.strip())  # ptrace is forbidden here.
        return done

    def find(self, name):
        bug = BUGS[name]
        found = self.run_storms(name, bug, SEEDS, "--until-failure", "--out", "found", "--json")
        self.assertEqual(found.returncode, 1, found.stdout + found.stderr)
        failure = json.loads(found.stdout)["failures"][0]
        self.assertEqual(failure["oracle"], bug.promise, found.stdout)
        repro = os.path.join("found", os.listdir(os.path.join(self.folder, "found"))[0])
        shrunk = run(self.folder, "shrink", repro, "--budget", "10s", "--out", "least.repro", "--json")
        self.assertEqual(shrunk.returncode, 0, shrunk.stdout + shrunk.stderr)
        self.assertLessEqual(json.loads(shrunk.stdout)["choices"], bug.choices)
        replayed = run(self.folder, "replay", "least.repro")
        self.assertIn("the same failure as recorded", replayed.stdout)
        story = run(self.folder, "show", "least.repro", "--format", "text")
        self.assertIn(bug.told, story.stdout)
        self.assertIn(f"BROKEN: {bug.promise}", story.stdout)
        held = self.run_storms("none", bug, failure["seed"], "--twice")
        self.assertEqual(held.returncode, 0, held.stdout + held.stderr)

    def test_two_runs_that_differ_are_told_by_their_first_call(self):
        with open("/proc/cpuinfo", encoding="utf-8") as file:
            if "rdrand" not in file.read():
                self.skipTest("this host has no rdrand")
        with open(os.path.join(self.folder, "system.toml"), "w", encoding="utf-8") as file:
            file.write(MACHINE.format(programs=PROGRAMS, bug="none"))
            file.write(f'[[client]]\nname = "c"\nprogram = "{PROGRAMS}/../test-bin/ordinary"\narguments = ["chance"]\n')
            file.write('[storm]\nlength = "100ms"\n')
        done = run(self.folder, "run", "system.toml", "--twice")
        if done.returncode == 2 and "packaged program" in done.stderr:
            self.skipTest(done.stderr.strip())
        self.assertEqual(done.returncode, 3, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"one run .*c call: .*/ordinary thread 100 #\d+ close\(.*\) = -1 EBADF ")
        self.assertRegex(done.stdout, r"the other .*c call: .*/ordinary thread 100 #\d+ close\(.*\) = -1 EBADF ")

    def test_an_answer_before_the_sync(self):
        self.find("early-answer")

    def test_a_race(self):
        self.find("race")

    def test_a_lock_whose_owner_has_ended(self):
        self.find("fragile-lock")


if __name__ == "__main__":
    unittest.main(verbosity=2)
