// Tested by tests/tools/gtest/test_fixtures.py.
#include "tools/gtest/watched_fork.h"

#include <fmt/format.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>
#include <utility>

#include "tools/engine/subprocess.h"

namespace keelson::gtest {

namespace {

constexpr std::chrono::microseconds kBetweenLooks(500);
// Looks are counted, and not time, so that a stopped machine makes no fork seem stuck.
constexpr int kLooksAtLoneWait = 100;
constexpr int kLooksAtAnyWork = 10'000;

std::ptrdiff_t threads_of(pid_t process) {
  std::error_code ignored;
  return std::distance(
      std::filesystem::directory_iterator(fmt::format("/proc/{}/task", process), ignored), {});
}

// Every wait for a thread is a futex, and one with a timeout ends by itself. A host that hides the
// call leaves only the longer limit.
bool waits_for_lost_thread(pid_t process) {
  long call = -1;
  unsigned long skipped = 0;
  unsigned long timeout = 0;
  std::ifstream about(fmt::format("/proc/{}/syscall", process));
  about >> call >> std::hex >> skipped >> skipped >> skipped >> timeout;
  return call == SYS_futex && timeout == 0 && threads_of(process) == 1;
}

}  // namespace

ForkEnding try_in_fork(const std::function<void()>& work, const std::function<bool()>& is_watched) {
  const pid_t child = simulate::fork_child(/*may_print=*/false);
  if (child == 0) {
    work();
    std::_Exit(0);
  }
  ForkEnding ending;
  int status = 0;
  for (int looks = 0, lone_waits = 0; waitpid(child, &status, WNOHANG) == 0;) {
    std::this_thread::sleep_for(kBetweenLooks);
    looks = ending.was_stuck || is_watched() ? looks + 1 : 0;
    lone_waits = looks > 0 && waits_for_lost_thread(child) ? lone_waits + 1 : 0;
    if (lone_waits < kLooksAtLoneWait && looks < kLooksAtAnyWork) continue;
    kill(child, std::exchange(ending.was_stuck, true) ? SIGKILL : kGiveUpSignal);
    looks = lone_waits = 0;
  }
  if (WIFSIGNALED(status)) ending.signal = WTERMSIG(status);
  return ending;
}

bool is_under_debugger() {
  std::ifstream status("/proc/self/status");
  pid_t tracer = 0;
  for (std::string word; status >> word;) {
    if (word == "TracerPid:") status >> tracer;
  }
  return tracer != 0;
}

bool has_other_threads() {
  return threads_of(getpid()) > 1;
}

}  // namespace keelson::gtest
