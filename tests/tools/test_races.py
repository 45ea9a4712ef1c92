"""The search for races finds the ordinary kinds, and does not blame their correct twins."""

import json

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, CommandLine
from tests.support import commands

pytestmark = NEEDS_X86
# Two threads run WORK, and VERDICT must then be true. If the program has an argument, a lock protects WORK.
PROGRAM = r"""
#include <pthread.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>
static pthread_mutex_t outer = PTHREAD_MUTEX_INITIALIZER, inner = PTHREAD_MUTEX_INITIALIZER;
static volatile int n;
static long wide[4];
static int get(void) { pthread_mutex_lock(&inner); int value = n; pthread_mutex_unlock(&inner); return value; }
static void add(void) { pthread_mutex_lock(&inner); ++n; pthread_mutex_unlock(&inner); }
static void ignore(int signal) {}
static void block_signals(void) {
  sigset_t all, old;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &old);
  pthread_sigmask(SIG_SETMASK, &old, 0);
}
static long micros(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}
static void* work(void* is_locked) {
  if (is_locked) pthread_mutex_lock(&outer);
  WORK;
  if (is_locked) pthread_mutex_unlock(&outer);
  return 0;
}
int main(int argc, char** argv) {
  pthread_t threads[2];
  for (int i = 0; i < 2; ++i) pthread_create(&threads[i], 0, work, argv[1]);
  for (int i = 0; i < 2; ++i) pthread_join(threads[i], 0);
  return !(VERDICT);
}
"""
REPEAT = "for (long i = 0; i < 20; ++i) "
RACES = {
    "load and store": (REPEAT + "n = n + 1", "n == 40"),
    "one instruction": (REPEAT + 'asm volatile("addl $1000, %0" : "+m"(n))', "n == 40000"),
    "one indexed instruction": (REPEAT + 'asm volatile("incq 8(%0,%1,8)" : : "r"(wide), "r"(i % 2) : "memory")',
                                "wide[1] + wide[2] == 40"),
    "check, then act": ("if (get() == 0) add()", "n == 1"),
}
CORRECT = {
    "signals": ("signal(SIGURG, ignore); " + REPEAT + "{ block_signals(); kill(getpid(), SIGURG); }", "1"),
    "atomic": (REPEAT + "__atomic_fetch_add(&n, 1, __ATOMIC_RELAXED)", "n == 40"),
    "a sleep takes its time": (REPEAT + "{ long began = micros(); usleep(5000); if (micros() < began + 5000) add(); }",
                               "n == 0"),
}
PYTHON = """
import threading
class Counter:
    value = 0
    def set(self, value): self.value = value
counter = Counter()
def work():
    for _ in range(100): counter.set(counter.value + 1)
threads = [threading.Thread(target=work) for _ in range(4)]
for thread in threads: thread.start()
for thread in threads: thread.join()
assert counter.value == 400, "an update was lost"
"""


@pytest.fixture(name="sim")
def command_line(programs, tmp_path):
    return CommandLine(programs, tmp_path)


def compile_test(sim, work, verdict):
    commands.run("cc", "-O1", "-pthread", "-x", "c", "-", "-o", "test", cwd=sim.folder,
                 stdin=PROGRAM.replace("WORK", work).replace("VERDICT", verdict))


def search(sim, seeds, *command, expect):
    flags = ("--json", "--jobs", "1", "--until-failure", "--seeds", str(seeds))
    return json.loads(sim("run", *flags, "--", *command, expect=expect).stdout)


@pytest.mark.parametrize("name", RACES)
def test_a_race_is_found_and_a_lock_fixes_it(sim, name):
    compile_test(sim, *RACES[name])
    [failure] = search(sim, 1000, "./test", expect=1)["failures"]
    assert failure["message"].startswith("the command exited with code 1")
    twice = sim("run", "--twice", "--seed", str(failure["seed"]), "--", "./test", expect=1).stdout
    assert "not deterministic" not in twice
    assert search(sim, 16, "./test", "locked", expect=0)["evidence"]["faults"]["preemption"] > 0


@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_program_without_a_lock_holds(sim, name):
    compile_test(sim, *CORRECT[name])
    assert search(sim, 16, "./test", expect=0)["evidence"]["faults"]["preemption"] > 0


def test_a_race_is_found_under_the_lock_of_an_interpreter(sim):
    [failure] = search(sim, 500, "/usr/bin/python3", "-S", "-c", PYTHON, expect=1)["failures"]
    assert "an update was lost" in failure["message"]


def test_a_stored_race_of_an_earlier_release_still_fails(sim):
    compile_test(sim, *RACES["load and store"])
    walks = [f"preemption/test/101 {call} 1\n" for call in range(6)]
    stops = [f"preemption/test/101/{call + 1} {stop} 4\n" for call in range(6) for stop in range(4)]
    (sim.folder / "old.repro").write_text("keelson-repro 1\nscenario: command -- ./test\n\n" + "".join(walks + stops))
    sim("replay", "old.repro", expect=1)


def test_the_page_names_the_preempted_function(sim):
    compile_test(sim, *RACES["load and store"])
    [failure] = search(sim, 1000, "./test", expect=1)["failures"]
    sim("shrink", "--seed", str(failure["seed"]), "--out", "least.repro", "--", "./test")
    assert ": in work" in sim("show", "least.repro", "--format", "text").stdout
