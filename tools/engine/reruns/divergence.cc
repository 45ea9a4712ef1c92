// Tested by tests/tools/simulate/event_trace_test.cc and tests/sim/kernel/planted_bugs_test.py.
#include "tools/engine/reruns/divergence.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <vector>

#include "tools/engine/reruns/ordered_runs.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/time_limit.h"

namespace keelson::simulate {

namespace {

using Events = std::vector<EventTrace::Event>;

// The first system call after the runs have parted; else whatever came first.
std::string first_call(const Events& events) {
  const auto found =
      std::ranges::find(events, EventTrace::Role::system_call, &EventTrace::Event::role);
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

Outcome run_with_events(Job job) {
  job.wants_choices = job.wants_events = true;
  WorkerPool pool(1);
  return run_one(pool, job);
}

EventTrace trace_of(Outcome outcome) {
  EventTrace trace;
  if (outcome.all_events.empty()) return trace;
  trace.events = std::move(outcome.all_events);
  for (const auto& [stream, choice, at] : outcome.choices) {
    const std::string name = secrets_of(outcome.scenario).masked(stream);
    trace.choices.push_back({at.ns, fmt::format("{} {} {}", name, choice.nth, choice.value)});
  }
  if (outcome.failure) trace.failure = outcome.failure->fingerprint;
  return trace;
}

std::string describe_host(const ScenarioSpec& scenario) {
  if (this_program().host_limits == nullptr || !scenario.is_described()) return "";
  std::istringstream limits(this_program().host_limits());
  std::string text;
  for (std::string line; std::getline(limits, line);) text += "\n    " + line;
  return text;
}

std::string describe_divergence(const ScenarioSpec& scenario, std::uint64_t seed,
                                const Policy& policy) {
  constexpr int kPairs = 3;
  const Job job{.scenario = scenario, .seed = seed, .policy = policy};
  const auto run = [&] { return trace_of(run_with_events(job)); };
  for (int i = 0; i < kPairs; ++i) {
    const auto first = run();
    std::string lines = describe_divergence(first, run());
    if (is_time_up()) return describe_host(scenario);
    if (!lines.empty()) return lines + describe_host(scenario);
  }
  return fmt::format("\n    {} more pairs of runs were alike", kPairs) + describe_host(scenario);
}

}  // namespace keelson::simulate
