"""A wait on a condition variable sometimes ends without a signal."""

import shutil

import pytest

from tests.scenarios.programs.harness_support import NEEDS_X86, command_line  # noqa: F401
from tests.support import commands

pytestmark = NEEDS_X86
# With an argument, each program checks its condition only once.
C = """#define _GNU_SOURCE
#include <pthread.h>
#include <unistd.h>
pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
pthread_cond_t filled = PTHREAD_COND_INITIALIZER;
struct timespec never = {1L << 32};
int is_full;
void* fill(void* unused) {
  sleep(1);
  pthread_mutex_lock(&lock), is_full = 1, pthread_cond_signal(&filled), pthread_mutex_unlock(&lock);
  return unused;
}
int main(int count, char** words) {
  pthread_t thread;
  pthread_mutex_lock(&lock);
  pthread_create(&thread, 0, fill, 0);
  do %s; while (count == 1 && !is_full);
  return !is_full;
}
"""
RUST = """use std::sync::{Condvar, Mutex};
static FULL: Mutex<bool> = Mutex::new(false);
static FILLED: Condvar = Condvar::new();
fn main() {
    let mut full = FULL.lock().unwrap();
    std::thread::spawn(|| {
        std::thread::sleep(std::time::Duration::from_secs(1));
        *FULL.lock().unwrap() = true;
        FILLED.notify_one();
    });
    while { full = FILLED.wait(full).unwrap(); std::env::args().len() == 1 && !*full } {}
    assert!(*full);
}
"""
WAITS = {"plain": ("cc", "box.c", C % "pthread_cond_wait(&filled, &lock)"),
         "timed": ("cc", "box.c", C % "pthread_cond_timedwait(&filled, &lock, &never)"),
         "by a clock": ("cc", "box.c", C % "pthread_cond_clockwait(&filled, &lock, CLOCK_REALTIME, &never)"),
         "rust": ("rustc", "box.rs", RUST)}


@pytest.mark.parametrize("compiler, file, source", WAITS.values(), ids=WAITS)
def test_a_waiter_must_check_in_a_loop(sim, compiler, file, source):
    if not shutil.which(compiler):
        pytest.skip(f"{compiler} is not installed")
    (sim.folder / file).write_text(source)
    commands.run(compiler, "-g", file, "-o", "box", cwd=sim.folder)
    search = ("run", "--seeds", "24", "--until-failure", "--jobs", "1")
    said = sim(*search, "--", "./box", "once", expect=1).stdout
    assert f"at {file}:" in said.partition("wakes without a signal")[2]
    sim(*search, "--", "./box")
