"""An excuse covers only the failures that it names, or for which it has evidence."""

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.tools.gate_support import GATE, build, report_of

pytestmark = NEEDS_X86
ASSERTION = r"""echo "Assertion \`is_ready' failed." """
# Each row has a suite, and its exit code under `--accept ready`.
SUITES = {
    "the test": ("echo 'not ok 1 - ready'; exit 1", 0),
    "the end of its name": ("echo 'not ok 1 - shop.ready'; exit 1", 0),
    "the start of a name": ("echo 'not ok 1 - ready now'; exit 1", 1),
    "the middle of a name": ("""echo "not ok 1 - 'ready' failed once"; exit 1""", 1),
    "another test's output": (f"echo 'not ok 1 - pays'; {ASSERTION}; exit 1", 1),
    "a command without tests": (f"{ASSERTION}; exit 1", 1),
    "an abort after the test": (f"echo 'not ok 1 - ready'; {ASSERTION}; kill -ABRT $$", 1),
    "an abort in the test": (f"echo '[ RUN      ] S.ready'; {ASSERTION}; kill -ABRT $$", 1),
    "a hang": (f"{ASSERTION}; sleep 1000", 1),
}
# One test gives its workers 15 ms, and then checks their sum.
TWO_CAUSES = r"""
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>
static _Atomic int sum, work, done;
#define TEN(step) step, step, step, step, step, step, step, step, step, step
static void* add(void* unused) {
  ADD;
  TEN(++work), TEN(++work);
  ++done;
  return unused;
}
int main(void) {
  pthread_t threads[2];
  for (int i = 0; i < 2; ++i) pthread_create(&threads[i], 0, add, 0);
  usleep(15000);
  const int is_late = done < 2;
  for (int i = 0; i < 2; ++i) pthread_join(threads[i], 0);
  if (!is_late && sum == 2) return puts("ok 1 - adds"), 0;
  return printf("not ok 1 - adds\n# %s\n", is_late ? "too late" : "WORDS"), 1;
}
"""


@pytest.mark.parametrize("script, code", SUITES.values(), ids=SUITES)
def test_the_flag_accepts_a_test_by_its_name_alone(sim, script, code):
    (sim.folder / "suite.sh").write_text(script)
    sim("run", "--accept", "ready", "--", "sh", "suite.sh", expect=code)
    sim("init", "--accept", "ready", "--", "sh", "suite.sh")
    sim("run", "scenario.toml", expect=code)


def prepare(sim, addition, words):
    build(sim.folder, TWO_CAUSES.replace("ADD", addition).replace("WORDS", words))
    (sim.folder / "keelson-known.txt").write_text("timing assumption\n")


def gate(sim, base, expect):
    flags = ("--jobs", "1", "--seeds", "60", "--twice", "0", "--base", base)
    return report_of(sim, *GATE, *flags, "--", "./suite", expect=expect)


@pytest.mark.parametrize("words", ["a wrong sum", "too late"])
def test_a_timeout_excuses_no_race_in_the_same_test(sim, words):
    prepare(sim, "sum = sum + 1", words)
    for base in "ab":
        report = gate(sim, base, expect=1)
        [test] = report["scenarios"][0]["command"]["failures"].values()
        assert not test["is_timing_assumption"]
        sim("replay", report["artifacts"][0], expect=1)


@pytest.mark.parametrize("base", "abc")
def test_timeouts_alone_are_all_excused(sim, base):
    prepare(sim, "++sum", "")
    assert gate(sim, base, expect=0)["known"]["timing assumption"] > 1


def test_merge_excuses_no_race_beside_a_timeout(sim):
    prepare(sim, "sum = sum + 1", "too late")
    sim(*GATE, "--known", "none", "--seeds", "60", "--twice", "0", "--", "./suite", expect=1)
    assert "A race: " in sim("merge", "out", expect=1).stdout
