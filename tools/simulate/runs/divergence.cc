// Tested by tests/tools/simulate/event_trace_test.cc and tests/sim/kernel/planted_bugs_test.py.
#include "tools/simulate/runs/divergence.h"

#include <fmt/format.h>

#include <sstream>

#include <algorithm>
#include <vector>

#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/time_limit.h"

namespace keelson::simulate {

namespace {

using Events = std::vector<EventTrace::Event>;

// The first system call after the runs have parted; else whatever came first.
std::string first_call(const Events& events) {
  const auto is_call = [](const EventTrace::Event& event) {
    return event.text.find(" call: ") != std::string::npos;
  };
  const auto found = std::find_if(events.begin(), events.end(), is_call);
  const auto shown = found != events.end() ? found : events.begin();
  if (shown == events.end()) return "ended";
  return fmt::format("[{:>3}.{:06}s] {}", shown->at_ns / 1'000'000'000,
                     shown->at_ns / 1'000 % 1'000'000, shown->text);
}

}  // namespace

std::string describe_divergence(const EventTrace& one, const EventTrace& other) {
  constexpr std::size_t kLookedAt = 50;
  const auto parting = where_they_part(one, other, kLookedAt);
  if (!parting) return "";
  return fmt::format("\n    they differ at event {}\n      one run   {}\n      the other {}",
                     parting->event, first_call(parting->after_in_a),
                     first_call(parting->after_in_b));
}

std::string event_lines_of(Job job) {
  job.wants_choices = false;
  job.wants_events = true;
  WorkerPool pool(1);
  return run_one(pool, std::move(job)).event_lines;
}

std::string describe_host(const std::string& scenario) {
  if (this_program().host_limits == nullptr || !is_scenario_file(scenario)) return "";
  std::istringstream limits(this_program().host_limits());
  std::string text;
  for (std::string line; std::getline(limits, line);) text += "\n    " + line;
  return text;
}

std::string describe_divergence(const std::string& scenario, std::uint64_t seed) {
  constexpr int kPairs = 3;
  const auto run = [&] {
    return parse_event_trace(event_lines_of({.scenario = scenario, .seed = seed}));
  };
  for (int i = 0; i < kPairs; ++i) {
    std::string lines = describe_divergence(run(), run());
    if (is_time_up()) return describe_host(scenario);
    if (!lines.empty()) return lines + describe_host(scenario);
  }
  return fmt::format("\n    {} more pairs of runs were alike", kPairs) + describe_host(scenario);
}

}  // namespace keelson::simulate
