// Crashes of what is under test: a failed assert() of C, a fault of memory or of arithmetic, a call
// of abort(). Whoever began the run is told of one while everything that is known of the run is
// still there.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::simulate {

struct Crash {
  std::string oracle;   // "assert", "crash", or "tripwire" for a call that no run may make.
  std::string kind;     // The same for crashes of one sort, whatever memory looks like.
  std::string message;  // One sentence, with the place.
  std::vector<std::string> causes = {};  // They tell the crashes of one kind apart.
  std::string slow_test = {};            // It is set if that test has taken RunTimes::test_ms.
};

// Describes a failed CHECK, from within its handler. If the library was misused, the message names
// the function that called it.
Crash crash_of_check(std::string_view expression, std::string_view file, int line);

// Describes the exception that has led to std::terminate(). REQUIRES: there is one.
Crash crash_of_exception();

// Reports it as one of this process, which ends. REQUIRES: CrashReports are there.
[[noreturn]] void end_run_by(const Crash& crash);

// As long as it lives, a crash of this process is given to `report`, and then the process ends with
// status 1. What `report` cannot say within seconds, as the memory that it needs is what was
// damaged, is not said. AddressSanitizer prints its own report first.
class CrashReports {
 public:
  explicit CrashReports(std::function<void(const Crash&)> report);
  ~CrashReports();
  CrashReports(const CrashReports&) = delete;
  CrashReports& operator=(const CrashReports&) = delete;
};

// A child of a run's process, such as that of a death test, must die without answering for the run.
// In any other process, this returns.
void abort_in_child_of_run(const std::string& message);

}  // namespace keelson::simulate
