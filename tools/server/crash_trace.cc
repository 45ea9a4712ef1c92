// Tested by tests/real/server/crash_test.py.
#include "tools/server/crash_trace.h"

#include <execinfo.h>
#include <signal.h>
#include <unistd.h>
#include <unwind.h>

#include <array>
#include <cstdint>
#include <string_view>

#include "core/base/check.h"
#include "core/base/version.h"

namespace keelson::server {

namespace {

struct FatalSignal {
  int number;
  std::string_view name;
};
constexpr std::array<FatalSignal, 5> kFatalSignals = {{{SIGABRT, "SIGABRT"},
                                                       {SIGBUS, "SIGBUS"},
                                                       {SIGFPE, "SIGFPE"},
                                                       {SIGILL, "SIGILL"},
                                                       {SIGSEGV, "SIGSEGV"}}};
constexpr std::size_t kCrashStackBytes = 128 << 10;
constexpr unsigned kSecondsForTrace = 2;
constexpr int kTracedCallsMax = 64;

void write_at_crash(std::string_view text) {
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
}

// Each call is printed at once, because a damaged stack may end the walk with another fault.
_Unwind_Reason_Code print_call(_Unwind_Context* frame, void* count) {
  int is_interrupted = 0;
  const std::uintptr_t address = _Unwind_GetIPInfo(frame, &is_interrupted);
  if (address == 0 || ++*static_cast<int*>(count) > kTracedCallsMax) return _URC_END_OF_STACK;
  // A return address may belong to the next line, or even to the next function.
  void* const call = reinterpret_cast<void*>(is_interrupted != 0 ? address : address - 1);
  backtrace_symbols_fd(&call, 1, STDERR_FILENO);
  return _URC_NO_REASON;
}

// The heap may be damaged, so nothing here allocates.
void on_fatal_signal(int number) {
  // A node must not hang here if its standard error is not being read. SIGALRM ends it then.
  alarm(kSecondsForTrace);
  write_at_crash("keelson " KEELSON_VERSION " has crashed with ");
  for (const FatalSignal& each : kFatalSignals) {
    if (each.number == number) write_at_crash(each.name);
  }
  write_at_crash(". Backtrace:\n");
  int count = 0;
  _Unwind_Backtrace(print_call, &count);
  alarm(0);
  raise(number);  // It arrives after the return, so a core shows the place of the crash.
}

}  // namespace

void trace_crashes() {
  for (const FatalSignal& each : kFatalSignals) {
    struct sigaction action = {};
    CHECK(sigaction(each.number, nullptr, &action) == 0);
    if (action.sa_handler != SIG_DFL) continue;  // A sanitizer has the better report.
    action.sa_handler = on_fatal_signal;
    action.sa_flags = SA_ONSTACK | SA_RESETHAND;
    CHECK(sigaction(each.number, &action, nullptr) == 0);
  }
}

CrashStack::CrashStack() {
  stack_t stack = {};
  if (sigaltstack(nullptr, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) return;
  memory_.resize(kCrashStackBytes);
  stack = {.ss_sp = memory_.data(), .ss_flags = 0, .ss_size = memory_.size()};
  if (sigaltstack(&stack, nullptr) != 0) memory_.clear();
}

CrashStack::~CrashStack() {
  const stack_t none = {.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
  if (!memory_.empty()) CHECK(sigaltstack(&none, nullptr) == 0);
}

}  // namespace keelson::server
