"""A command that works until enough time has passed ends. Other work keeps its clock."""

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.tools.race_support import project_with_bugs  # noqa: F401

pytestmark = NEEDS_X86
PROGRAM = r"""
#include <time.h>
static long millis(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}
static long timed(long rounds) {
  const long began = millis();
  for (volatile unsigned long hash = 1; rounds > 0; --rounds) hash = hash * hash % 1000003 + 7;
  return millis() - began;
}
int main(void) { BODY; }
"""


def run(project, body):
    project.write("tune.c", PROGRAM.replace("BODY", body))
    project.build("cc -g tune.c -o tune")
    report = project.search("./tune", seeds=1, expect=None)
    assert "broke '" not in report and "baseline: 1 process" in report, report
    return report


@pytest.mark.parametrize("body", ["for (long rounds = 100000; timed(rounds) < 500;) rounds *= 2",
                                  "for (long spent = 0; spent < 2000;) spent += timed(2000000)",
                                  "timed(2000000L * 2000 / (timed(2000000) + 1))"])
def test_work_that_times_itself_ends(project, body):
    assert "tune at tune.c:5 times its own work" in run(project, body)


def test_a_fixed_amount_of_work_keeps_its_clock(project):
    assert "times its own work" not in run(project, "for (int i = 0; i < 20; ++i) if (timed(15000000) > 100) return 1")


def test_a_goroutine_that_times_itself_ends(project):
    project.write("tune.go", """package main
import "time"
var hash = 1
func main() {
    for rounds, took := 100000, time.Duration(0); took < time.Second / 5; rounds *= 2 {
        began := time.Now()
        for i := 0; i < rounds; i++ { hash = hash * hash % 1000003 + 7 }
        took = time.Since(began)
    }
}""")
    project.build("go build -o tune tune.go")
    assert "tune.go:8 times its own work" in project.search("./tune", "--limit", "30", seeds=1, expect=0)
