#include "tools/engine/crashes/crashes.h"

#include <assert.h>
#include <cxxabi.h>
#include <fmt/format.h>
#include <ucontext.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <string_view>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/fiber.h"
#include "sim/tripwire/real_ids.h"
#include "sim/tripwire/tripwire.h"
#include "tools/engine/crashes/places.h"

// These are null in a program without AddressSanitizer.
extern "C" {
[[gnu::weak]] void __asan_set_death_callback(void (*callback)());
[[gnu::weak]] int __asan_report_present();
[[gnu::weak]] const char* __asan_get_report_description();
}

namespace keelson::simulate {

namespace {

constexpr std::array kFatalSignals = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
// A fiber's stack may be what has run out.
constexpr std::size_t kStackBytes = 512 << 10;
constexpr unsigned kSecondsToReport = 5;

std::function<void(const Crash&)>& reporter() {
  static std::function<void(const Crash&)> report;
  return report;
}

pid_t& reporting_process() {
  static pid_t process = 0;
  return process;
}

bool is_child_of_run() {
  return reporter() != nullptr && sim::real_process_id() != reporting_process();
}

std::string_view name_of_signal(int number) {
  switch (number) {
    case SIGABRT:
      return "SIGABRT";
    case SIGSEGV:
      return "SIGSEGV";
    case SIGBUS:
      return "SIGBUS";
    case SIGFPE:
      return "SIGFPE";
    case SIGILL:
      return "SIGILL";
    default:
      return "a signal";
  }
}

[[noreturn]] void report_and_end(const Crash& crash) {
  const sim::TripwireLifted lifted;
  abort_in_child_of_run(crash.message);
  for (const int number : kFatalSignals) std::signal(number, SIG_DFL);
  std::signal(SIGALRM, SIG_DFL);
  alarm(kSecondsToReport);
  reporter()(crash);
  std::fflush(stdout);
  std::_Exit(1);
}

// A stack ends with a guard page, so a fault near the stack pointer is an overflow.
bool is_out_of_stack(int number, const siginfo_t& about, const void* context) {
  constexpr std::uintptr_t kLocalsMost = std::uintptr_t{64} << 20;
  constexpr std::uintptr_t kRedZone = 4096;
  const auto& registers = static_cast<const ucontext_t*>(context)->uc_mcontext;
#if defined(__aarch64__)
  const auto stack = static_cast<std::uintptr_t>(registers.sp);
#else
  const auto stack = static_cast<std::uintptr_t>(registers.gregs[REG_RSP]);
#endif
  const auto touched = reinterpret_cast<std::uintptr_t>(about.si_addr);
  // The kernel reports a protected page and an installed guard with different codes.
  const bool is_guard = about.si_code == SEGV_ACCERR || about.si_code == SEGV_MAPERR;
  return number == SIGSEGV && is_guard && touched + kRedZone >= stack &&
         touched < stack + kLocalsMost;
}

std::string in_callers() {
  const std::string callers = callers_of_library();
  return callers.empty() ? "" : ", in " + callers;
}

// A call of abort() in a catch block has a current exception, too.
bool has_uncaught_exception() {
  return std::current_exception() != nullptr && is_terminating();
}

std::string text_of_exception() {
  try {
    throw;
  } catch (const std::exception& error) {
    return fmt::format(" '{}'", error.what());
  } catch (...) {  // Other types have no text.
    return "";
  }
}

void on_signal(int number, siginfo_t* about, void* context) {
  const sim::TripwireLifted lifted;
  if (is_child_of_run()) return static_cast<void>(std::raise(number));  // The handler is reset.
  if (const char* const call = sim::tripped_by()) {
    report_and_end({.oracle = "tripwire",
                    .kind = call,
                    .message = fmt::format("{} was called while a simulated world was running{}",
                                           call, in_callers())});
  }
  if (number == SIGABRT && has_uncaught_exception()) report_and_end(crash_of_exception());
  const std::string place = number == SIGABRT ? "abort()" : place_of(interrupted_at(context));
  if (is_out_of_stack(number, *about, context)) {
    const Fiber* const fiber = Fiber::current();
    report_and_end({.oracle = "crash",
                    .kind = fmt::format("out of stack in {}", place),
                    .message = fmt::format("fiber '{}' went beyond its stack in {}",
                                           fiber == nullptr ? "" : fiber->name(),
                                           function_at(interrupted_at(context)))});
  }
  const std::string function =
      number == SIGABRT ? place + in_callers() : functions_interrupted(context);
  report_and_end({.oracle = "crash",
                  .kind = fmt::format("{} in {}", name_of_signal(number), place),
                  .message = fmt::format("{} in {}", name_of_signal(number), function),
                  .causes = std::vector(number == SIGABRT ? 1 : 0, function)});
}

void after_sanitizer_report() {
  const sim::TripwireLifted lifted;
  const char* const kind =
      __asan_report_present() != 0 ? __asan_get_report_description() : "an error";
  report_and_end({.oracle = "sanitizer",
                  .kind = kind,
                  .message = fmt::format("the sanitizer has reported {}{}", kind, in_callers())});
}

void set_handlers(bool on) {
  const bool has_sanitizer = __asan_set_death_callback != nullptr;
  if (has_sanitizer) __asan_set_death_callback(on ? after_sanitizer_report : nullptr);
  static std::array<char, kStackBytes> stack;
  stack_t own = {};
  own.ss_sp = stack.data();
  own.ss_size = stack.size();
  CHECK(sigaltstack(&own, nullptr) == 0);
  struct sigaction action = {};
  action.sa_sigaction = on_signal;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESETHAND;
  for (const int number : kFatalSignals) {
    if (has_sanitizer && number != SIGABRT && number != SIGILL) continue;  // It says more.
    if (on) {
      CHECK(sigaction(number, &action, nullptr) == 0);
    } else {
      std::signal(number, SIG_DFL);
    }
  }
}

}  // namespace

Crash crash_of_check(std::string_view expression, std::string_view file, int line) {
  const sim::TripwireLifted lifted;
  Crash crash{.oracle = "check",
              .kind = fmt::format("{}: {}", file, expression),
              .message = fmt::format("{}:{}: CHECK failed: {}", file, line, expression)};
  if (file.ends_with("core/base/result.cc")) {
    // Stored failures have this kind. It leaves out the error, whose text varies between runs.
    crash.kind = "core/base/result.h: has_value()";
    crash.message = fmt::format("CHECK failed: {}{}", expression, in_callers());
  } else if (line == 0 || file.ends_with("core/runtime/unwinding.cc")) {
    crash.message = fmt::format("{}{}", expression, in_callers());
  }
  return crash;
}

Crash crash_of_exception() {
  const sim::TripwireLifted lifted;
  const std::string type = demangled(abi::__cxa_current_exception_type()->name());
  return {.oracle = "crash",
          .kind = "SIGABRT in abort()",  // Stored failures have this kind.
          .message = fmt::format("uncaught {}{}{}", type, text_of_exception(), in_callers())};
}

void abort_in_child_of_run(const std::string& message) {
  if (!is_child_of_run()) return;
  std::fprintf(stderr, "%s\n", message.c_str());
  std::signal(SIGABRT, SIG_DFL);
  std::abort();
}

void end_run_by(const Crash& crash) {
  CHECK(reporter() != nullptr);
  report_and_end(crash);
}

CrashReports::CrashReports(std::function<void(const Crash&)> report) {
  reporter() = std::move(report);
  reporting_process() = getpid();
  set_handlers(true);
}

CrashReports::~CrashReports() {
  set_handlers(false);
  reporter() = nullptr;
}

}  // namespace keelson::simulate

// In place of the C library's: what was asserted, and where, is the best that can be said of a
// crash.
extern "C" void __assert_fail(const char* assertion, const char* file, unsigned int line,
                              const char* function) noexcept {
  using keelson::simulate::reporter;
  const std::string what =
      fmt::format("{}:{}: {}: Assertion `{}' failed.", file, line, function, assertion);
  if (reporter()) {
    keelson::simulate::report_and_end(
        {.oracle = "assert", .kind = fmt::format("{}: {}", file, assertion), .message = what});
  }
  std::fprintf(stderr, "%s\n", what.c_str());
  std::abort();
}
