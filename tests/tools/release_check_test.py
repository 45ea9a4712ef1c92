"""Tests tools/release_check on reports that are written here and on gates that it runs.

usage: release_check_test.py PATH_TO_KEELSON_SIM
"""
import glob
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

PROGRAM = os.path.abspath(sys.argv.pop(1))
CHECK = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools", "release_check")


def report(base, shard, shards, **scenarios):
    return {"seeds_of": {"base": base, "shard": shard, "shards": shards},
            "scenarios": [{"scenario": name, "seeds": seeds, "divergences": []} for name, seeds in scenarios.items()],
            "regressions": []}


# Each start of this gate has one failure, and has lost the earlier ones.
FORGETFUL_GATE = """
import json, sys
flag = lambda name: sys.argv[sys.argv.index(name) + 1]
seeds = int(flag("--seeds"))
failures = [{"oracle": "lease", "repeat": f"--seed {seeds}"}]
json.dump({"seeds_of": {"base": flag("--base"), "shard": 0, "shards": 1, "unfinished": False},
           "scenarios": [{"scenario": "pause", "seeds": seeds, "divergences": [], "failures": failures}],
           "regressions": [], "vacuities": [], "checkpoint": {"seeds": [{"given": seeds}]}},
          open(flag("--out") + "/keelson-seed-report-0.json", "w"))
"""


class ReleaseCheck(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.store = folder.name

    def keep(self, name, content):
        with open(os.path.join(self.store, name + ".json"), "w", encoding="utf-8") as file:
            json.dump(content, file)

    def check(self, *options):
        done = subprocess.run([CHECK, self.store, *options], capture_output=True, text=True, check=False,
                              stdin=subprocess.DEVNULL)
        return done.returncode, done.stdout + done.stderr

    def test_seeds_of_all_commits_shards_and_scenarios_add_up(self):
        self.keep("a0", report("a", 0, 2, pause=10, leader_probe=5))
        self.keep("a1", report("a", 1, 2, pause=10))
        self.keep("b", report("b", 0, 1, pause=7))
        code, text = self.check("--least", "32")
        self.assertEqual(code, 0, text)
        self.assertIn("32 seeds of 2 bases", text)
        self.assertEqual(self.check("--least", "33")[0], 1)
        self.assertIn("\n7 seeds of 1 base ", self.check("--base", "b")[1])

    def test_a_seed_counts_once_however_many_reports_have_it(self):
        self.keep("whole", report("a", 0, 1, pause=10))
        self.keep("again", report("a", 0, 1, pause=8))
        self.keep("odd", report("a", 1, 2, pause=6))  # Places 1, 3, ... 11: the last is new.
        code, text = self.check("--least", "11")
        self.assertEqual(code, 0, text)
        self.assertIn("11 seeds of 1 base ", text)
        self.assertRegex(text, r"were counted before")

    def test_a_divergence_is_a_failure_whatever_the_count(self):
        parted = report("a", 0, 1, pause=10)
        parted["scenarios"][0]["divergences"] = ["pause --seed 3 gave 1 and 2"]
        self.keep("parted", parted)
        code, text = self.check("--least", "1")
        self.assertEqual(code, 1, text)
        self.assertIn("DIVERGED", text)
        self.assertIn("seed 3", text)

    def test_a_stored_failure_that_diverged_counts_too(self):
        parted = report("a", 0, 1, pause=10)
        parted["regressions"] = [{"file": "P01.repro", "deterministic": False}]
        self.keep("parted", parted)
        self.assertEqual(self.check("--least", "1")[0], 1)

    def test_a_broken_seed_or_stored_run_fails_the_check(self):
        seed, stored = report("a", 0, 1, pause=10), report("b", 0, 1, pause=10)
        seed["scenarios"][0]["failures"] = [{"oracle": "lease", "repeat": "run pause --seed 3"}]
        stored["regressions"] = [{"file": "old.repro", "deterministic": True, "failure": {}}]
        for base, broken, words in (("a", seed, "run pause --seed 3"), ("b", stored, "old.repro")):
            self.keep(base, broken)
            code, text = self.check("--least", "1", "--base", base)
            self.assertEqual(code, 1, text)
            self.assertRegex(text, "BROKEN: .*" + words)

    def test_all_seeds_must_be_of_one_build(self):
        for base in "ab":
            each = report(base, 0, 1, pause=10)
            each["seeds_of"]["build"] = base * 12
            self.keep(base, each)
        code, text = self.check("--least", "1")
        self.assertEqual(code, 1, text)
        self.assertIn("DIFFERENT PROGRAMS", text)
        self.assertEqual(self.check("--least", "10", "--base", "b")[0], 0)

    def run_flags(self, *options, program=PROGRAM):
        return ["--run", "--program", program, "--twice", "10", *options,
                "--", "pause", "raft_walk", "--jobs", "1", "--regressions", os.path.dirname(CHECK) + "/ci"]

    def saved_seeds(self):
        seeds = 0
        for path in glob.glob(self.store + "/*/keelson-seed-report-*.json"):
            with open(path, encoding="utf-8") as file:
                seeds += sum(each["seeds"] for each in json.load(file)["scenarios"] if each["scenario"] == "pause")
        return seeds

    def test_a_stopped_check_goes_on_where_it_was(self):
        for stop in (signal.SIGKILL, signal.SIGTERM):
            before = self.saved_seeds()
            with subprocess.Popen([CHECK, self.store, *self.run_flags()], stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True) as check:
                while self.saved_seeds() <= before and check.poll() is None:
                    time.sleep(0.05)
                second = self.check(*self.run_flags())
                check.send_signal(stop)
                # The pipe ends only when the gate has ended too.
                self.assertIn(f"\n{before} of 100000 whole-node seeds", check.communicate(timeout=60)[0])
                self.assertIn("another check is running", second[1])
        code, text = self.check(*self.run_flags("--least", str(self.saved_seeds() + 1)))
        self.assertEqual(code, 0, text)
        self.assertIn("going on after", text)
        self.assertIn(f"\n{self.saved_seeds()} seeds of 1 base ran, about 10 % of them twice", text)
        self.assertRegex(text, r"raft_walk +[1-9]\d* seeds of a small world, not counted")

    def test_shards_add_up_and_a_changed_program_begins_again(self):
        for shard, code_of_count in (("0/2", 1), ("1/2", 0)):
            self.assertEqual(self.check(*self.run_flags("--least", "8", "--shard", shard))[0], 0)
            self.assertEqual(self.check("--least", "8", "--twice", "10")[0], code_of_count)
        self.assertIn("ran only once do not count", self.check("--least", "8")[1])
        changed = shutil.copy(PROGRAM, self.store)
        with open(changed, "ab") as file:
            file.write(b"changed")
        _, text = self.check(*self.run_flags("--least", "2", "--shard", "0/2", program=changed))
        self.assertIn("\n0 of 1 whole-node", text)
        self.assertIn("DIFFERENT PROGRAMS", self.check("--least", "1", "--twice", "10")[1])

    def test_a_release_needs_its_share_of_storms(self):
        self.keep("a", report("a", 0, 1, storm=3, pause=7))
        self.assertEqual(self.check("--least", "10", "--storms", "3")[0], 0)
        self.assertEqual(self.check("--least", "10", "--storms", "4")[0], 1)

    def test_a_release_needs_one_seed_of_upheavals_for_four_storms(self):
        for upheavals, code in ((1, 1), (2, 0)):
            self.keep("a", report("a", 0, 1, storm=8, upheavals=upheavals))
            self.assertEqual(self.check("--least", "9", "--storms", "8")[0], code)

    def test_a_count_with_storms_must_have_tested_the_claim(self):
        for stale_probes, code in ((0, 1), (1, 0)):
            content = report("a", 0, 1, storm=3)
            content["scenarios"][0]["counts"] = {"entries applied": 9,
                                                 "probes that reached a stale leader": stale_probes}
            self.keep("a", content)
            self.assertEqual(self.check("--least", "3", "--storms", "3")[0], code)

    def test_a_count_runs_to_its_end_and_forgets_no_failure(self):
        gate = os.path.join(self.store, "gate")
        with open(gate, "w", encoding="utf-8") as file:
            file.write(f"#!{sys.executable}\n{FORGETFUL_GATE}")
        code, text = self.check("--run", "--program", gate, "--least", "5000")
        self.assertEqual(code, 1, text)
        self.assertRegex(text, r"\n5\d\d\d seeds of 1 base")
        for words in (text, self.check("--least", "5000")[1]):
            self.assertIn("BROKEN: 'lease': --seed 2000", words)
            self.assertIn("BROKEN: 'lease': --seed 4000", words)

    def test_what_is_no_report_is_refused(self):
        self.keep("merged", {"scenarios": [], "regressions": []})
        code, text = self.check("--least", "0")
        self.assertEqual(code, 2, text)
        self.assertIn("merge", text)

    def test_a_gate_prints_what_is_counted(self):
        printed = subprocess.run([PROGRAM, "gate", "--seeds", "6", "--scenario", "pause", "--shard", "1/3", "--json",
                                  "--twice", "100", "--base", "c0ffee", "--regressions", self.store, "--out", self.store],
                                 capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL, timeout=500)
        self.keep("gate", json.loads(printed.stdout))
        code, text = self.check("--least", "6")
        self.assertEqual(code, 0, text)
        self.assertIn("6 seeds of 1 base ran twice, 0 diverged", text)

    def test_a_seed_runs_twice_in_one_process_with_one_digest(self):
        digests = set()
        for options in ([], ["--twice-in-process"], ["--twice"]):
            printed = subprocess.run([PROGRAM, "run", "pause", "--seeds", "6", "--json", *options], check=True,
                                     capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=500)
            report_of_run = json.loads(printed.stdout)
            self.assertEqual((report_of_run["seeds"], report_of_run["divergences"]), (6, []))
            digests.add(report_of_run["digest"])
        self.assertEqual(len(digests), 1)


if __name__ == "__main__":
    unittest.main()
