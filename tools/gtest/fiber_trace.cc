// Tested by tests/tools/gtest/test_macros.py.
#include "tools/gtest/fiber_trace.h"

#include <fmt/format.h>

#include <string_view>
#include <vector>

#include "core/runtime/fiber.h"
#include "tools/gtest/test_scenario.h"

namespace keelson::gtest {

namespace {

struct OpenTrace {
  const FiberTrace* owner;
  const Fiber* fiber;
  std::string line;
};

// It has copies of the lines, since the stack of a dead fiber may be dropped without unwinding.
std::vector<OpenTrace>& open_traces() {
  thread_local std::vector<OpenTrace> traces;
  return traces;
}

}  // namespace

bool FiberTrace::is_needed() {
  return Fiber::current() != nullptr && is_in_run();
}

std::string FiberTrace::added_to(std::string message) {
  constexpr std::string_view kHeading = "\nGoogle Test trace:";
  for (const OpenTrace& each : open_traces()) {
    if (each.fiber != Fiber::current()) continue;
    if (!message.contains(kHeading)) message += kHeading;
    message.insert(message.find(kHeading) + kHeading.size(), each.line);  // The innermost is first.
  }
  return message;
}

FiberTrace::FiberTrace(const char* file, int line, const std::string& message) {
  open_traces().push_back(
      {this, Fiber::current(), fmt::format("\n{}:{}: {}", file, line, message)});
}

FiberTrace::~FiberTrace() {
  std::erase_if(open_traces(), [this](const OpenTrace& each) { return each.owner == this; });
}

}  // namespace keelson::gtest
