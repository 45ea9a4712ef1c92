// Tested by tests/scenarios/programs/test_known_failures.py.
#include "scenarios/run/deployment/crash.h"

#include <fmt/format.h>

#include "scenarios/run/deployment/threads/hang_report.h"
#include "scenarios/stage/printed_text.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

std::string base_name(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

}  // namespace

std::string reason_for(const packaged::ProcessCrash& crash, const Printed& printed) {
  std::string reason = scenarios::stated_reason(printed.within(1s));
  // A program that calls abort() has just said why, or says nothing. An older line is unrelated.
  if (reason.empty() && crash.signal == "SIGABRT") {
    return scenarios::last_line_of(printed.within(10ms));
  }
  return reason;
}

std::string kind_of(const packaged::ProcessCrash& crash, const std::string& reason) {
  std::string kind = fmt::format("ended by {}: {}", crash.signal, base_name(crash.executable));
  for (const std::string& part : {crash.instruction, scenarios::gist_of(reason)}) {
    if (!part.empty()) kind += ": " + part;
  }
  return kind;
}

void add_facts_of(const packaged::ProcessCrash& crash, scenarios::FailureFacts& facts) {
  facts.program = crash.executable;
  facts.signal = crash.signal;
  if (crash.unwind) {
    for (const packaged::SourceLine& frame : telling_frames(crash.unwind())) {
      facts.stack.push_back(frame_as_text(frame));
      const bool is_own_line = frame.author == packaged::Author::user && frame.number > 0;
      if (is_own_line && facts.place.empty()) facts.place = frame.brief();
    }
  }
  if (facts.place.empty()) facts.place = crash.instruction;
}

}  // namespace keelson::programs
