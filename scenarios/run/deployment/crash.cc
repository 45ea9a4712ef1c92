// Tested by tests/scenarios/programs/test_known_failures.py.
#include "scenarios/run/deployment/crash.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>

#include "scenarios/stage/printed_text.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

std::string base_name(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

std::string signal_of(const Crash& crash) {
  const std::string before_place = crash.how.substr(0, crash.how.find(" at "));
  return before_place.substr(before_place.rfind(' ') + 1);
}

// Returns "deposit+0x1f", which edits of other functions do not change, or else "server+0x1139". A
// bare address, as in generated code, may differ in each run.
std::string instruction_of(const Crash& crash) {
  const std::size_t function = crash.how.find(" in ", crash.how.find('+'));
  if (function != std::string::npos) return crash.how.substr(function + 4);
  const std::size_t at = crash.how.find(" at ");
  const bool is_in_file = at != std::string::npos && crash.how.find('+', at) != std::string::npos;
  return is_in_file ? crash.how.substr(at + 4) : "";
}

}  // namespace

bool is_allowed(const Crash& crash, const System& system) {
  const auto covers = [&](const AllowedCrash& allowed) {
    const bool is_path = allowed.program.starts_with('/');
    const std::string name = is_path ? crash.executable : base_name(crash.executable);
    return fnmatch(allowed.program.c_str(), name.c_str(), 0) == 0 &&
           (allowed.signal.empty() || allowed.signal == signal_of(crash));
  };
  return system.may_crash || std::ranges::any_of(system.allowed_crashes, covers);
}

std::string reason_for(const Crash& crash, const Printed& printed) {
  std::string reason = scenarios::stated_reason(printed.within(1s));
  // A program that calls abort() has just said why, or says nothing. An older line is unrelated.
  if (reason.empty() && signal_of(crash) == "SIGABRT") {
    return scenarios::last_line_of(printed.within(10ms));
  }
  return reason;
}

std::string kind_of(const Crash& crash, const std::string& reason) {
  std::string kind = fmt::format("ended by {}: {}", signal_of(crash), base_name(crash.executable));
  for (const std::string& part : {instruction_of(crash), scenarios::gist_of(reason)}) {
    if (!part.empty()) kind += ": " + part;
  }
  return kind;
}

}  // namespace keelson::programs
