#!/usr/bin/env python3
"""Tests tools/mutants on a project of a few lines, whose simulator finds what its one rule allows."""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

PROGRAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools", "mutants")

CMAKE = """cmake_minimum_required(VERSION 3.25)
project(small LANGUAGES CXX)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
add_executable(keelson-sim sim.cc)
add_executable(keelson-gate gate.cc)
add_executable(small_test test.cc)
"""

# Prints like a test program of GoogleTest whose only test fails once last_word() is not 0, and which 6 aborts.
TEST = r"""#include <cstdio>
#include <cstdlib>
#include <cstring>
#include "rule.inc"
int main(int argc, char** argv) {
  for (int i = 1; i < argc; ++i) {
    if (!std::strncmp(argv[i], "--gtest_filter=", 15) && !std::strstr(argv[i], "RuleTest.LastWord")) {
      std::printf("[==========] Running 0 tests from 0 test suites.\n");
      return 0;
    }
  }
  if (last_word() == 0) return 0;
  std::printf("[  FAILED  ] RuleTest.LastWord (0 ms)\n");
  std::fflush(stdout);
  if (last_word() == 6) std::fputs("CHECK failed: the last word", stderr);
  if (last_word() == 6) std::abort();
  return 1;
}
"""

# Runs seeds 1, 2, ... like keelson-sim run; breaks where broken() says so. Shrinks and replays, and
# has a gate: what seed 13 shrinks to holds, and seed 11 to what never held.
SIM = r"""#include <cstdio>
#include <cstdlib>
#include <cstring>
#include "rule.inc"
int main(int argc, char** argv) {
  int first = 1, count = 1;
  bool twice = false;
  const char* out = "";
  if (!std::strcmp(argv[1], "gate")) {
    std::printf("{\"scenarios\": [{\"scenario\": \"storm\", \"seeds\": 8}]}\n");
    return 0;
  }
  if (!std::strcmp(argv[1], "replay")) {
    FILE* const file = std::fopen(argv[2], "r");
    if (std::fscanf(file, "%d", &first) == 1 && !broken(first)) return 0;
    std::printf("the same failure as recorded\n");
    return 1;
  }
  for (int i = 3; i < argc; ++i) {
    if (!std::strcmp(argv[i], "--seed")) first = std::atoi(argv[i + 1]);
    if (!std::strcmp(argv[i], "--twice")) twice = true;
    if (!std::strcmp(argv[i], "--seeds")) count = std::atoi(argv[i + 1]);
    if (!std::strcmp(argv[i], "--out")) out = argv[i + 1];
  }
  if (!std::strcmp(argv[1], "shrink")) {
    FILE* const file = std::fopen(out, "w");
    std::fprintf(file, "%d", first == 13 ? 1 : first == 11 ? 50 : first);
    std::fclose(file);
    std::printf("{\"oracle\": \"claim\", \"choices_before\": 900, \"choices\": %d, \"seconds\": 1.5}\n", first);
    return 0;
  }
  for (int seed = first; seed < first + count; ++seed) {
    if (broken(seed)) {
      std::printf("{\"seeds\": %d, \"virtual_seconds\": 30, \"failures\": [{\"seed\": %d, \"oracle\": \"claim\"}]}\n",
                  seed - first + 1, seed);
      return 1;
    }
  }
  std::printf("{\"seeds\": %d, \"virtual_seconds\": 30, \"failures\": []}\n", count);
  return last_word() == 3 && !twice ? 0 : last_word();
}
"""

# Replays a file that ends with its seed. Seed 4 misses its mark.
GATE = r"""#include <cstdio>
#include "rule.inc"
int main(int, char** argv) {
  int seed = 0;
  if (std::fscanf(std::fopen(argv[2], "r"), "scenario: storm oracle: claim seed: %d", &seed) != 1) return 2;
  if (!broken(seed)) return seed == 4 ? 4 : 0;
  std::printf("seed %d broke 'claim' at 1.5 s: two hold it\nstorm: 1 seed, 1.500 virtual seconds\n", seed);
  return 1;
}
"""

RULE = """#pragma once
inline bool broken(int seed) {
  return seed == 50;
}
inline int last_word() {
  return 0;
}
"""
PROJECT = {"CMakeLists.txt": CMAKE, "sim.cc": SIM, "gate.cc": GATE, "test.cc": TEST, "rule.inc": RULE,
           ".gitignore": "/build/\n"}


def patch(identity, old, new, seeds=40, oracle="claim"):
    lines = RULE.splitlines()
    at = lines.index(old) + 1
    return (f"# A rule is bent.\n# id: {identity}\n# scenario: storm\n# seeds: {seeds}\n# oracle: {oracle}\n"
            f"--- a/rule.inc\n+++ b/rule.inc\n@@ -{at - 1},3 +{at - 1},3 @@\n {lines[at - 2]}\n-{old}\n+{new}\n {lines[at]}\n")


HOLDS = "  return seed == 50;"
ENDS = "  return 0;"
PATCHES = {
    "K1": (patch("K1", HOLDS, "  return seed >= 7;"), "killed"),
    "K2": (patch("K2", HOLDS, "  return seed >= 9;", oracle="other, claim"), "killed"),
    "K3": (patch("K3", HOLDS, "  return seed >= 9;", oracle=""), "killed"),
    "K4": (patch("K4", ENDS, "  return 4;", oracle="vacuity"), "killed"),
    "K5": (patch("K5", ENDS, "  return 3;", oracle="determinism\n# options: --twice"), "killed"),
    "S1": (patch("S1", HOLDS, "  return seed == 41;"), "survived"),
    "S2": (patch("S2", ENDS, "  return 4;"), "survived"),
    "S3": (patch("S3", ENDS, "  return 3;", oracle="determinism"), "survived"),
    "O1": (patch("O1", HOLDS, "  return seed >= 7;", oracle="other"), "unexpected oracle"),
    "F1": (patch("F1", HOLDS, "  return seed == 50 || seed == 51;", seeds=60), "original fails too"),
    "F2": (patch("F2", HOLDS, "  return seed == 11 || seed == 50;"), "original fails too"),
    "H1": (patch("H1", HOLDS, "  return seed >= 13;"), "shrunk to another failure"),
    "B1": (patch("B1", HOLDS, "  return seed >= no_such_name;"), "does not build"),
    "A1": (patch("A1", HOLDS, "  return true;").replace("seed == 50", "seed == 49"), "does not apply"),
    "X1": (patch("X1", ENDS, "  return 9;"), "failed to run"),
    "T1": (patch("T1", ENDS, "  return 1;", oracle="RuleTest.LastWord").replace("scenario: storm", "test: small_test"),
           "killed"),
    "T2": (patch("T2", HOLDS, "  return true;", oracle="RuleTest.LastWord").replace("scenario: storm", "test: small_test"),
           "survived"),
    "T3": (patch("T3", ENDS, "  return 1;", oracle="RuleTest.Other").replace("scenario: storm", "test: small_test"),
           "failed to run"),
    "T4": (patch("T4", ENDS, "  return 6;", oracle="RuleTest.LastWord").replace("scenario: storm", "test: small_test"),
           "unexpected oracle"),
}


class Mutants(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(cls.folder.cleanup)
        root = cls.folder.name
        os.makedirs(os.path.join(root, "tests", "mutants"))
        files = {**PROJECT, "tests/mutants/results.csv": "old\n"}
        files.update({f"tests/mutants/{i}.patch": text for i, (text, _) in PATCHES.items()})
        for path, text in files.items():
            with open(os.path.join(root, path), "w", encoding="utf-8") as file:
                file.write(text)
        subprocess.run(["git", "init", "-q", root], check=True)
        subprocess.run(["git", "-C", root, "add", "."], check=True)
        cls.all = cls.run_mutants("--all", "--table", "--shrink", "--measure-gate")
        cls.results = {i: cls.result(i) for i in PATCHES}

    @classmethod
    def result(cls, identity):
        path = os.path.join(cls.folder.name, "build", "mutants", "results", f"{identity}.json")
        with open(path, encoding="utf-8") as file:
            return json.load(file)

    @classmethod
    def stored(cls):
        with open(os.path.join(cls.folder.name, "tests", "mutants", "results.csv"), encoding="utf-8") as file:
            return file.read()

    @classmethod
    def run_mutants(cls, *arguments):
        return subprocess.run([sys.executable, "-B", PROGRAM, "--source", cls.folder.name, "--jobs", "1", *arguments],
                              capture_output=True, text=True, check=False)

    def test_each_patch_comes_to_the_end_it_deserves(self):
        self.assertEqual({i: r["status"] for i, r in self.results.items()}, {i: s for i, (_, s) in PATCHES.items()},
                         self.all.stdout + self.all.stderr)

    def test_a_kill_tells_seeds_time_and_oracle(self):
        self.assertEqual(self.results["K1"]["seeds"], 7)
        self.assertEqual(self.results["K1"]["virtual_seconds"], 30)
        self.assertEqual(self.results["K2"]["oracle"], "claim")
        self.assertEqual(self.results["K4"]["oracle"], "vacuity")

    def test_a_kill_is_shrunk_if_it_has_choices(self):
        self.assertEqual(self.results["K1"]["shrunk"], {"choices_before": 900, "choices": 7, "seconds": 1.5})
        self.assertEqual(self.results["K4"]["shrunk"], {})
        self.assertEqual(self.results["T1"]["shrunk"], {})

    def test_one_failure_fails_the_whole(self):
        self.assertEqual(self.all.returncode, 1)
        self.assertIn("6 of 19 killed", self.all.stdout)

    def test_the_table_is_replaced_by_a_row_for_each_mutant(self):
        text = self.stored()
        self.assertTrue(text.startswith("id,scenario,"))
        self.assertEqual(len(text.splitlines()), 1 + len(PATCHES))
        self.assertRegex(text, r"\nK1,storm,7,30,[\d.]+,[\d.]+,claim,900,7,1.5,yes\n")
        self.assertIn("\nS1,storm,survived,", text)

    def test_the_sums_count_what_a_gate_finds_and_what_shrinking_leaves(self):
        # Of K1, K2 and K3, which need 7, 9 and 9 seeds, the gate of 8 seeds finds the first.
        self.assertIn(",9,1.5,no\n", self.stored())
        text = self.all.stdout
        self.assertIn("6 of 19 are killed.", text)
        self.assertIn("3 failures were shrunk, from a median of 900 choices to 9 (wanted: at most 25; 3 are)", text)
        self.assertIn("finds 2 of 19: 10 %", text)

    def test_the_tree_itself_is_never_changed(self):
        with open(os.path.join(self.folder.name, "rule.inc"), encoding="utf-8") as file:
            self.assertEqual(file.read(), RULE)

    def test_a_kill_alone_succeeds_after_others_were_tried(self):
        result = self.run_mutants("K1", "--shrink")
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        self.assertIn("1 of 1 killed", result.stdout)

    def test_all_goes_on_where_it_was_and_begins_anew_when_the_tree_has_changed(self):
        times = {i: self.changed(i) for i in PATCHES}
        self.run_mutants("--all", "--shrink")
        done_again = {i for i in PATCHES if self.changed(i) != times[i]}
        self.assertEqual(done_again, {i for i, (_, status) in PATCHES.items() if status != "killed"})
        with open(os.path.join(self.folder.name, "notes.txt"), "w", encoding="utf-8") as file:
            file.write("The tree is another one now.")
        self.addCleanup(os.remove, file.name)
        self.run_mutants("--all", "--shrink")
        self.assertEqual({i for i in PATCHES if self.changed(i) == times[i]}, set())

    def changed(self, identity):
        return os.stat(os.path.join(self.folder.name, "build", "mutants", "results", f"{identity}.json")).st_mtime_ns

    def test_the_quick_ones_are_taken_from_the_table_and_none_that_failed_is_among_them(self):
        result = self.run_mutants("--quick")
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        self.assertIn("6 of 6 killed", result.stdout)

    def test_a_check_names_the_patches_that_do_not_apply(self):
        result = self.run_mutants("--check")
        self.assertEqual(result.returncode, 1, result.stdout + result.stderr)
        self.assertIn("A1 does not apply", result.stdout)
        self.assertIn("18 of 19 patches apply", result.stdout)

    def test_unknown_mutants_and_no_mutants_are_bad_usage(self):
        self.assertEqual(self.run_mutants("NONE").returncode, 2)
        self.assertEqual(self.run_mutants().returncode, 2)

    def test_a_patch_without_expectations_is_refused(self):
        path = os.path.join(self.folder.name, "tests", "mutants", "Z1.patch")
        with open(path, "w", encoding="utf-8") as file:
            file.write("# A story.\n# id: Z2\n")
        self.addCleanup(os.remove, path)
        result = self.run_mutants("--list")
        self.assertEqual(result.returncode, 1)
        self.assertIn("Z1.patch", result.stdout)


class StoredRuns(unittest.TestCase):
    # Each name has the seed of its stored run, the further fields of its patch, and its result.
    PAIRS = {"found": (7, "", "killed"), "lost": (6, "", "survived"), "off_its_path": (4, "", "stale"),
             "not_fixed": (50, "", "original fails too"), "other": (7, "# oracle: lease\n", "unexpected oracle"),
             "unreadable": ("x", "", "failed to run"), "scripted": (None, "# scenario: storm\n# seeds: 9\n", "killed")}
    ABORTS = {"aborted": ("last word", "killed"), "aborted_otherwise": ("first word", "unexpected oracle")}

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        planted = PATCHES["K1"][0]
        files = {**PROJECT, "tests/mutants/K1.patch": planted}
        for name, (seed, fields, _) in self.PAIRS.items():
            files[f"tests/regressions/{name}.patch"] = f"# A bug is back.\n{fields}{planted[planted.index('--- '):]}"
            if seed is not None:
                files[f"tests/regressions/{name}.repro"] = f"scenario: storm\noracle: claim\nseed: {seed}\n"
        for name, (words, _) in self.ABORTS.items():
            files[f"tests/regressions/{name}.patch"] = PATCHES["T4"][0].replace("id: T4", f"aborts with: {words}")
        for path, text in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text)
        subprocess.run(["git", "init", "-q", self.root], check=True)

    def run_mutants(self, *arguments):
        return subprocess.run([sys.executable, "-B", PROGRAM, "--source", self.root, "--jobs", "1", *arguments],
                              capture_output=True, text=True, check=False)

    def statuses(self):
        results = (self.root / "build/mutants/results").iterdir()
        return {each.stem: json.loads(each.read_text())["status"] for each in results}

    def test_each_run_must_hold_as_it_is_and_fail_with_its_bug(self):
        result = self.run_mutants("--stored")
        self.assertEqual(self.statuses(), {name: row[-1] for name, row in (self.PAIRS | self.ABORTS).items()}, result.stdout)
        self.assertEqual(result.returncode, 1)
        # A kill of the earlier run says nothing about the one that has replaced it.
        (self.root / "tests/regressions/found.repro").write_text("scenario: storm\noracle: claim\nseed: 5\n")
        self.run_mutants("--stored")
        self.assertEqual(self.statuses()["found"], "survived")

    def test_a_check_includes_the_reversed_fixes_and_wants_their_runs(self):
        self.assertIn("10 of 10 patches apply", self.run_mutants("--check").stdout)
        (self.root / "tests/regressions/found.repro").unlink()
        result = self.run_mutants("--check")
        self.assertEqual(result.returncode, 1)
        self.assertIn("found.repro is missing", result.stdout)


if __name__ == "__main__":
    unittest.main()
