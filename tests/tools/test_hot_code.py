"""A race is found at any visit of its code, and counting the visits does not disturb the program."""

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86
from tests.tools.race_support import failed_seed, project_with_bugs  # noqa: F401

pytestmark = NEEDS_X86
# Only the last of 20,000 seats can be sold twice.
SEATS = r"""
#include <pthread.h>
static _Atomic int seats = 20000;
static void* sell(void* unused) {
  while (seats > 0)
    --seats;
  return unused;
}
static void* sell_last(void* unused) {
  for (int tries = 0; tries < 3; ++tries) {
    int one = 1;
    __atomic_compare_exchange_n(&seats, &one, 0, 0, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
  }
  return unused;
}
int main(void) {
  pthread_t one, other;
  pthread_create(&one, 0, sell, 0);
  pthread_create(&other, 0, sell_last, 0);
  pthread_join(one, 0);
  pthread_join(other, 0);
  return seats != 0;
}
"""
SEATS_IN_PYTHON = """
import threading
seats = 3000
def sell():
    global seats
    while seats > 0:
        seats -= 1
seller = threading.Thread(target=sell)
seller.start()
seats -= seats == 1
seller.join()
assert seats == 0
"""
# Counted instructions keep their flags, throw, fault, spin and are copied by fork().
DELICATE = r"""
#include <atomic>
#include <csetjmp>
#include <csignal>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
extern "C" char faulty[];
static std::atomic<int> is_over;
static int cells[1024], right;
static sigjmp_buf back;
[[gnu::noinline]] static void thrower(int i) { if (i % 100 == 99) throw i; }
static void on_fault(int, siginfo_t*, void* context) {
  right += static_cast<ucontext_t*>(context)->uc_mcontext.gregs[REG_RIP] == reinterpret_cast<long>(faulty);
  siglongjmp(back, 1);
}
[[gnu::noinline]] static void load(int* from) { asm volatile("faulty: movl 1000(%0), %%ecx" : : "r"(from) : "rcx"); }
int main() {
  std::thread spinner([] { while (!is_over) continue; });
  struct sigaction action = {};
  action.sa_sigaction = on_fault;
  action.sa_flags = SA_SIGINFO;
  sigaction(SIGSEGV, &action, nullptr);
  int child = 1, status = 0;
  for (int i = 0; i < 1000; ++i) {
    asm volatile("stc; adcl $0, %0" : "+m"(right));
    try { thrower(i); } catch (int) { ++right; }
    if (i == 500) child = fork();
    load(cells);
  }
  if (sigsetjmp(back, 1) == 0) load(nullptr);
  if (child == 0) _exit(right != 1011);
  wait(&status);
  is_over = 1;
  spinner.join();
  return status != 0 || right != 1011;
}
"""


@pytest.mark.parametrize("build, command", [
    ("go test -vet=off -c -o bugs bugs_test.go", "./bugs -test.run double_close"),
    ("javac Bugs.java", "java -XX:+UseSerialGC Bugs lost_update")])
def test_a_race_is_found_after_harmless_calls(project, build, command):
    project.build(build)
    project.search(command, "--env", "WARM_UP=1000", "--explain", "0", seeds=60)


@pytest.mark.parametrize("command", ["./seats", "/usr/bin/python3 -S seats.py"])
def test_the_last_visit_of_a_loop_can_be_the_slow_one(project, command):
    project.write("seats.c", SEATS)
    project.write("seats.py", SEATS_IN_PYTHON)
    project.build("cc -g -O1 -pthread seats.c -o seats")
    seed = failed_seed(project.search(command, "--out", "."))
    assert "the same failure as recorded" in project("replay", f"keelson-seed-{seed}.repro", expect=1).stdout


def test_counting_does_not_change_what_instructions_do(project):
    project.write("delicate.cc", DELICATE)
    project.build("c++ -O1 -pthread delicate.cc -o delicate")
    report = project("run", "--twice", "--seeds", "9", "--", "./delicate").stdout
    assert "runs often" in report and "is watched" not in report, report
