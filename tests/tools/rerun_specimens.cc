// Scenarios whose changed runs are hard to judge. test_reruns.py shrinks them and copies their
// files.
#include <fmt/format.h>

#include <string>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/runtime/env.h"
#include "scenarios/base/test_events.h"
#include "sim/machine.h"
#include "tools/simulate/program.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

bool draws(RunContext& context, std::string_view stream) {
  return context.choices.stream(stream).chance(500'000);
}

void start_ticks(RunContext& context, Duration interval) {
  context.world.add_machine("n1").start([interval](Env& env) {
    while (true) env.scheduler.sleep_for(interval);
  });
}

// Only "cause" is needed. Without "shortcut", the same failure comes after far more events.
void busy(RunContext& context) {
  start_ticks(context, draws(context, "shortcut") ? 100ms : 20us);
  if (context.run_for(1s) && draws(context, "cause")) context.fail("promise", "it broke");
}

// The same, but the failure comes far later.
void late(RunContext& context) {
  start_ticks(context, 1s);
  if (context.run_for(draws(context, "shortcut") ? 1s : 100s) && draws(context, "cause"))
    context.fail("promise", "it broke");
}

// Each run that ends fails. Nobody can know whether the failure needs "shortcut".
void endless(RunContext& context) {
  start_ticks(context, 1ms);
  context.limits.events = 1000;
  if (context.run_for(draws(context, "shortcut") ? 10ms : 1000h))
    context.fail("promise", "it broke");
}

// The failure needs the parts 2 and 5, and one timing in four. Each choice changes the timing.
void fragile(RunContext& context) {
  std::string parts;
  for (int part = 0; part < 8; ++part) {
    if (context.choices.stream(fmt::format("{}{}", kPartStreams, part)).chance(900'000))
      parts += std::to_string(part);
  }
  std::string timing = parts;
  for (int node = 0; node < 64; ++node)
    timing += draws(context, fmt::format("schedule/n{}", node)) ? 'a' : 'b';
  const bool has_both =
      parts.find('2') != std::string::npos && parts.find('5') != std::string::npos;
  if (has_both && hash64(timing) % 4 == 0) context.fail("promise", "it broke");
}

// Each second, the file "count" gets the number of that second. A check may fail at the third.
void counter(RunContext& context) {
  const bool crashes = draws(context, "crash");
  context.world.add_machine("n1").start([crashes](Env& env) {
    const auto file = env.disk.open("count", OpenMode::create, Deadline::never());
    CHECK(file.has_value());
    for (int second = 1;; ++second) {
      env.scheduler.sleep_for(1s);
      CHECK(second < 3 || !crashes);
      CHECK((*file)->pwrite(std::to_string(second), 0, Deadline::never()).has_value());
    }
  });
  context.run_for(4500ms);
}

Scenario specimen(const char* name, void (*run)(RunContext& context)) {
  return {.name = name, .promise = "It holds.", .must_reach = {}, .run = run};
}

}  // namespace
}  // namespace keelson::scenarios

int main(int argc, char** argv) {
  using namespace keelson::scenarios;
  return keelson::simulate::run_program(
      argc, argv,
      {specimen("busy", busy), specimen("late", late), specimen("endless", endless),
       specimen("fragile", fragile), specimen("counter", counter)});
}
