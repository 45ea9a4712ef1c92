"""The report of a suite has a line for each failed test, and tells races from delays and from plain failures."""

import json
import re
from xml.etree import ElementTree

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, CommandLine
from tests.support import commands

pytestmark = NEEDS_X86
# It runs the tests that its arguments name, and prints as GoogleTest does.
SUITE = r"""
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
static volatile int n;
static const char* test;
static int is(const char* name) { return strcmp(test, name) == 0; }
static void* work(void* is_racy) {
  for (int i = 0; i < 5; ++i) {
    usleep(100);
    if (is_racy) n = n + 1; else __atomic_fetch_add(&n, 1, __ATOMIC_SEQ_CST);
  }
  return 0;
}
static int passes(void) {
  pthread_t threads[2];
  n = 0;
  for (int i = 0; i < 2; ++i) pthread_create(&threads[i], 0, work, is("race") || is("hang") ? "" : 0);
  const int is_late = is("hasty") && (usleep(50000), n != 10);
  for (int i = 0; i < 2; ++i) pthread_join(threads[i], 0);
  if (is("hang") && n != 10) pause();
  return n == 10 && !is_late && !is("broken");
}
int main(int argc, char** argv) {
  int failed = 0;
  while ((test = *++argv)) {
    printf("[ RUN      ] S.%s\nthis is <%s>\n", test, test);
    const int has_passed = passes();
    printf("[%s] S.%s (1 ms)\n", has_passed ? "       OK " : "  FAILED  ", test);
    failed |= !has_passed;
  }
  printf("[==========] %d tests from 1 test suite ran.\n", argc - 1);
  return failed;
}
"""


@pytest.fixture(name="sim")
def command_line(programs, tmp_path):
    commands.run("cc", "-O1", "-pthread", "-x", "c", "-", "-o", "suite", cwd=tmp_path, stdin=SUITE)
    return CommandLine(programs, tmp_path)


def run(sim, *arguments, seeds=40, expect=1):
    return sim("run", "--jobs", "1", "--seeds", str(seeds), *arguments, expect=expect).stdout


def failed_tests(text):
    return {test["name"]: test for test in json.loads(text)["command"]["failures"].values()}


def test_failures_are_sorted_by_what_they_need(sim):
    text = run(sim, "--timeout", "5s", "--explain", "1m", "--verbose",
               "--", "./suite", "broken", "hasty", "fine", "race", "hang")
    table = re.search(r"""  baseline: 5 tests in 1 process.*
  failed under faults:
    S.hang \(did not finish\): \d+ of 40 seeds, .*(?:\n      .*)*
    S.race: \d+ of 40 seeds, .*(?:\n      .*)*
  only need a long delay:
    S.hasty: .*
      This test assumes that \S+ takes under (\d+) ms.*(?:\n      .*)*
  fail without any fault:
    S.broken: 40 of 40 seeds""", text)
    assert table and 45 <= int(table[1]) <= 60, text
    assert "output of the test:\n    this is <race>\n  repeat:" in text


def test_the_search_goes_on_to_the_last_test_behind_a_launcher(sim):
    (sim.folder / "Makefile").write_text(f"check:\n\t./suite broken {'fine ' * 30} race\n")
    tests = failed_tests(run(sim, "--json", "--until-failure", "--", "make", "check", seeds=100))
    assert {name: test["fails_anyway"] for name, test in tests.items()} == {"S.broken": True, "S.race": False}
    seed = tests["S.race"]["seed"]
    assert "the test 'S.race' failed" in run(sim, "--seed", str(seed), "--out", ".", "--", "make", "check", seeds=1)
    assert "preempt/make" not in (sim.folder / f"keelson-seed-{seed}.repro").read_text()
    assert "the same failure as recorded" in sim("replay", f"keelson-seed-{seed}.repro", expect=1).stdout


def test_an_accepted_test_hides_no_other(sim):
    suite = ("--", "./suite", "broken", "race")
    text = run(sim, "--json", "--until-failure", "--accept", "S.broken", "--accept", "S.ra", *suite)
    assert list(failed_tests(text)) == ["S.race"]
    assert "apart from accepted failures" in run(sim, "--accept", "S.broken", "--accept", "race", *suite, seeds=8,
                                                 expect=0)


@pytest.mark.parametrize("subcommand", [["run"], ["gate", "--base", "a", "--shrink", "0s"]])
def test_each_failed_test_has_an_entry_in_the_junit_file(sim, subcommand):
    sim(*subcommand, "--seeds", "16", "--junit", "out.xml", "--", "./suite", "broken", "race", expect=1)
    suite = ElementTree.parse(sim.folder / "out.xml").getroot()
    assert int(suite.get("tests")) == len(suite.findall("testcase"))
    for name in ("broken", "race"):
        assert f"this is <{name}>" in suite.find(f"testcase[@name='S.{name}']/failure").text


def test_a_junit_file_counts_only_if_the_command_wrote_it(sim):
    (sim.folder / "old.xml").write_text('<testsuite><testcase name="old"><failure/></testcase></testsuite>')
    script = "sed s/old/new/ old.xml >part; mv part new.xml; exit 1"
    assert list(failed_tests(run(sim, "--json", "--", "sh", "-c", script, seeds=1))) == ["new"]


@pytest.mark.parametrize("arguments, reason", [(["--", "./suite"], "no test ran"),
                                               (["--", "make", "suite"], "no test ran, only launchers"),
                                               (["--", "sh", "-c", "ls; ls"], "nothing could be preempted"),
                                               (["--aws", "--", "./suite", "fine"], "AWS got no request")])
def test_a_command_that_tests_nothing_is_vacuous(sim, arguments, reason):
    text = run(sim, *arguments, seeds=3, expect=4 if reason.startswith("no test ran") else 0)
    assert f"vacuous: {reason}" in text and "Held" not in text
