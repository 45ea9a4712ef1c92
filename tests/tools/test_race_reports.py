"""The diagnosis tells races from timing assumptions, names only lines that decide, and looks beyond the baseline."""

import json
import re

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.tools.race_support import project_with_bugs  # noqa: F401

pytestmark = NEEDS_X86
# Line 2 is a worker, line 3 its rival, and line 4 a bystander that shares a lock with the worker.
PROGRAM = """volatile int low, high, beats, wrong; pthread_mutex_t lock; sem_t done;
void* work(void* none) {{ {work}; return none; }}
void* rival(void* none) {{ {rival}; return none; }}
void* beat(void*) {{ while (beats < 9) usleep(40), pthread_mutex_lock(&lock), ++beats, pthread_mutex_unlock(&lock); }}
int main() {{
  pthread_t threads[3];
  for (int i = 0; i < 3; ++i) pthread_create(&threads[i], 0, i == 0 ? work : i == 1 ? rival : beat, 0);
  for (int i = 0; i < {joined}; ++i) pthread_join(threads[i], 0);
  return wrong;
}}
"""
TWO_STEPS = "low = 1; pthread_mutex_lock(&lock); pthread_mutex_unlock(&lock); high = 1"
TIMED_WAIT = ("struct timespec at; clock_gettime(0, &at); long ns = at.tv_nsec + 20000000; "
              "at.tv_sec += ns / 1000000000; at.tv_nsec = ns % 1000000000; wrong = sem_timedwait(&done, &at) != 0")
RACE = r"A race: it {} if thread \d+ is delayed at t.c:2{} until thread \d+ has run t.c:3\."
CAUSES = {
    "a bystander": (TWO_STEPS, "usleep(200); wrong = low > high", RACE.format("fails", "")),
    "a race with a timer": (TWO_STEPS, "usleep(15000); wrong = low > high", RACE.format("fails", " for 15 ms")),
    "a sleep": ("high = 1", "usleep(15000); wrong = !high", "This test assumes that t.c:2 takes under 15 ms"),
    "a short sleep": ("high = 1", "usleep(3000); wrong = !high", "This test assumes that t.c:2 takes under 3 ms"),
    "a timeout": ("for (int i = 0; i < 9; ++i) ++low; sem_post(&done)", TIMED_WAIT,
                  "This test assumes that t.c:2 takes under 20 ms"),
    "work, not a sleep": ("high = 1", "for (int i = 0; i < 2500; ++i) close(-1); wrong = !high",
                          RACE.format("fails", r" for \d ms")),
    "a lost baseline": ("high = 1", "usleep(50); wrong = high", RACE.format("passes", "")),
}
POOL = """
import concurrent.futures
with concurrent.futures.ThreadPoolExecutor() as pool:
    assert not pool.submit(int).cancel()
"""


def build(project, work, rival, joined=3):
    project.write("t.c", PROGRAM.format(work=work, rival=rival, joined=joined))
    project.build("cc -g -pthread -include pthread.h -include semaphore.h -include unistd.h t.c -o t")


@pytest.mark.parametrize("cause", CAUSES)
def test_the_cause_is_named(project, cause):
    work, rival, words = CAUSES[cause]
    build(project, work, rival)
    report = project.search("./t", "--json")
    [test] = json.loads(report)["command"]["failures"].values()
    assert re.match(words, test["diagnosis"]["text"]), test
    assert test["is_timing_assumption"] == ("assumes" in words)
    assert "--env NAME" not in report


def test_the_boundary_is_where_the_test_passes_and_not_where_it_hangs_instead(project):
    build(project, "high = 1", 'write(1, "=== RUN   TestA\\n", 16); usleep(3000); wrong = !high; usleep(3000); '
          'if (wrong && high) pause(); write(1, wrong ? "--- FAIL: TestA (0s)\\n" : "--- PASS: TestA (0s)\\n", 21)')
    report = project("run", "--json", "--seeds", "200", "--explain", "1m", "--", "./t", expect=1).stdout
    diagnosis = json.loads(report)["command"]["failures"]["command/test TestA"]["diagnosis"]
    assert "t.c:2 takes under 3 ms" in diagnosis["text"]


def test_threads_that_are_not_joined_are_searched(project):
    build(project, TWO_STEPS, "if (low > high) _exit(1)", joined=0)
    assert re.search(RACE.format("fails", ""), project.search("./t", seeds=50))


def test_the_standard_library_of_python_has_places(project):
    project.write("pool.py", POOL)
    assert re.search(r"is delayed at (thread|threading|_base).py:\d+", project.search("/usr/bin/python3 -S pool.py"))


@pytest.mark.parametrize("meanwhile", ["ls; " * 9, ":;"])
def test_a_script_that_forgets_to_wait_is_found(project, meanwhile):
    project.write("job.sh", f"ls >first; sort bugs.c -o sorted & sleep 0.002; {meanwhile} $1; test -s sorted\n")
    project.search("sh job.sh", seeds=60)
    project.search("sh job.sh wait", seeds=6, expect=0)
