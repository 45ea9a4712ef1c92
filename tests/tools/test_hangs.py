"""A hang is reported when it forms, with what each thread waits for. A long wait is no hang."""

import re

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.tools.race_support import project_with_bugs  # noqa: F401

pytestmark = NEEDS_X86
PROGRAM = r"""
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <sys/timerfd.h>
#include <unistd.h>
pthread_mutex_t door = PTHREAD_MUTEX_INITIALIZER, key = PTHREAD_MUTEX_INITIALIZER;
pthread_cond_t news = PTHREAD_COND_INITIALIZER;
namespace house {
void* enter(void*) { pthread_mutex_lock(&door); sleep(1); pthread_mutex_lock(&key); return 0; }
void* leave(void*) { pthread_mutex_lock(&key); sleep(1); pthread_mutex_lock(&door); return 0; }
}
using namespace house;
void start(void* (*job)(void*)) { pthread_t thread; pthread_create(&thread, 0, job, 0); }
int main() { int ends[2]; long word; BODY; }
"""
HANGS = {
    "circle": ("start(enter); leave(0)",
               ["deadlocked since 1.0", "waits for the next: thread 100 -> thread 101 -> thread 100",
                "waits for the mutex door, which thread 101 holds", "house::enter at hang.cc:10: void* enter"]),
    "circle beside a ticker": ("start(enter); start(leave); while (true) sleep(1)",
                               ["deadlocked since 1.0", "thread 101 -> thread 102 -> thread 101"]),
    "taken twice": ("enter(0); enter(0)", ["the mutex door, which thread 100 itself holds"]),
    "owner has ended": ("start(enter); sleep(2); enter(0)", ["which thread 101 held when it ended"]),
    "condition": ("enter(0); pthread_cond_wait(&news, &key)", ["deadlocked", "the condition variable at news"]),
    "pipe": ("pipe(ends); read(ends[0], &word, 1)", ["deadlocked", "waits in read() on pipe:"]),
    "polling": ("while (true) sleep(5)", ["did not finish within 900", "thread 100 sleeps", "main at hang.cc"]),
}
LONG_WAITS = {
    "alarm": "signal(SIGALRM, [](int) {}); alarm(600); pause()",
    "timer": "itimerspec in = {{}, {600}}; int timer = timerfd_create(1, 0); timerfd_settime(timer, 0, &in, 0); "
             "read(timer, &word, 8)",
    "expected deadlock": "start(enter); start(leave); sleep(30)",
}
GO = """package shop
import ("testing"; "time")
func deliver(orders chan int) { orders <- 1 }
func TestFine(t *testing.T) {}
func TestTicks(t *testing.T) { go func() { for { time.Sleep(time.Second) } }(); deliver(make(chan int)) }
func TestGivesUp(t *testing.T) { time.AfterFunc(time.Second, func() { panic("late") }); deliver(make(chan int)) }
"""
JAVA = """public class Hang {
  static void pass(Object outer, Object inner) {
    synchronized (outer) {
      java.util.concurrent.locks.LockSupport.parkNanos(900_000_000);
      synchronized (inner) {}
    }
  }
  public static void main(String[] unused) { new Thread(() -> pass("a", "b"), "clerk").start(); pass("b", "a"); }
}
"""
PYTHON = """import asyncio, queue, threading
def consume():
    queue.Queue().get()
async def starve():
    await asyncio.Event().wait()
threading.Thread(target=consume, name="clerk").start()
asyncio.run(starve())
"""
SERVE = """int server = socket(AF_INET, SOCK_STREAM, 0); sockaddr_in at = {AF_INET, htons(7000)};
bind(server, (sockaddr*)&at, sizeof at); listen(server, 9);
for (int served = 0, client; (client = accept(server, 0, 0)) >= 0; close(client)) {
  while (read(client, &word, 8) > 0) { if (++served > 20) enter(0); write(client, "ok\\n", 3); }
}"""


def build(project, body):
    project.write("hang.cc", PROGRAM.replace("BODY", body))
    project.build("c++ -g -pthread hang.cc -o hang")


def assert_says(report, *parts):
    assert not [part for part in parts if part not in report], report


@pytest.mark.parametrize("name", HANGS)
def test_a_hang_is_explained(project, name):
    build(project, HANGS[name][0])
    report = project.search("./hang", "--faults", "none", seeds=1)
    assert_says(report, *HANGS[name][1])
    assert name == "polling" or float(re.search(r"broke 'command' at ([\d.]+)", report)[1]) < 130


@pytest.mark.parametrize("name", LONG_WAITS)
def test_a_long_wait_is_no_deadlock(project, name):
    build(project, LONG_WAITS[name])
    assert "broke '" not in project.search("./hang", seeds=2, expect=None)


@pytest.mark.parametrize("moment", ["1.2s", "100s", "failure"])
def test_a_replay_stops_inside_a_hang(project, moment):
    build(project, HANGS["circle"][0])
    said = project("replay", "--seed", "1", "--stop-at", moment, "--", "./hang").stdout
    assert re.search(r"thread 101 is in futex\(\) at \S+ in house::enter \(hang.cc:10\)", said), said


def test_go_names_the_test_and_the_blocked_send(project):
    project.write("shop_test.go", GO)
    project.build("go test -vet=off -c -ldflags=-s -o shop shop_test.go")
    for test in ["TestTicks", "TestGivesUp"]:
        assert_says(project.search(f"./shop -test.run Fine|{test}", "--timeout", "5s", seeds=1),
                    f"in the test '{test}'", "'chan send'", "deliver at shop_test.go:3: func deliver")


def test_java_names_its_circle(project):
    project.write("Hang.java", JAVA)
    project.build("javac Hang.java")
    assert_says(project.search("java Hang", "--timeout", "5s", "--faults", "none", seeds=1),
                "waits for the next", 'which thread "clerk" holds', "Hang.pass at Hang.java:5")


def test_python_names_its_threads_and_tasks(project):
    project.write("hang.py", PYTHON)
    assert_says(project.search("/usr/bin/python3 -S hang.py", seeds=1),
                "deadlocked", "(clerk)", "consume at hang.py:3: queue.Queue().get()", "starve at hang.py:5")


def test_a_server_that_stops_answering_is_explained(project):
    build(project, SERVE)
    project.save('[[machine]]\nname = "n1"\nprogram = "./hang"\n'
                 '[[client]]\nname = "c"\nto = "n1:7000"\nsend = "hi\\n"\nevery = "100ms"\n'
                 '[storm]\nlength = "10s"\nfaults = ["bad_clocks"]\n')
    assert_says(project("run", "my.toml", expect=1).stdout, "the threads of n1", "the mutex door", "house::enter")
