// Tested by tests/tools/show/failure_steps_test.cc.
#include "tools/show/failure_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <tuple>

#include "tools/show/unannounced_faults.h"

namespace keelson::show {

namespace {

using Kind = FailureStep::Kind;

// The steps have to fit across a screen.
constexpr std::size_t kMaxOperations = 5;
constexpr std::size_t kMaxFaults = 3;
constexpr std::size_t kMaxDetails = 2;

// Returns 0, which is the world, for an unknown name.
std::uint32_t machine_named(const Timeline& timeline, const std::string& name) {
  const auto found = std::ranges::find(timeline.machines, name, &Timeline::Machine::name);
  return found == timeline.machines.end() ? 0 : found - timeline.machines.begin();
}

// A long list keeps only its first and last operations.
std::vector<FailureStep> contradicting_operations(const Timeline& timeline) {
  std::vector<FailureStep> steps;
  for (std::size_t i = 0; i < timeline.operations.size(); ++i) {
    const Operation& operation = timeline.operations[i];
    if (operation.label == 0) continue;
    steps.push_back({.kind = Kind::operation,
                     .at = operation.returned == kNever ? operation.called : operation.returned,
                     .machine = operation.node,
                     .title = timeline.texts.all()[operation.label],
                     .operation = i});
  }
  std::ranges::stable_sort(steps, {}, &FailureStep::at);
  if (steps.size() > kMaxOperations) {
    steps.erase(steps.begin() + 1, steps.end() - (kMaxOperations - 1));
  }
  return steps;
}

FailureStep step_of(const Timeline& timeline, const Violation& violation) {
  const std::string first_line = violation.message.substr(0, violation.message.find('\n'));
  return {.kind = Kind::failure,
          .at = violation.at,
          .machine = machine_named(timeline, violation.machine),
          .title = fmt::format("the promise '{}' is broken", violation.oracle),
          .details = {first_line}};
}

FailureStep step_of(const ExplainedFault& fault) {
  std::vector<std::string> details =
      fault.effects_on_files.empty() ? fault.effects : fault.effects_on_files;
  details.resize(std::min(details.size(), kMaxDetails));
  return {.kind = Kind::fault,
          .at = fault.at,
          .machine = fault.machines.empty() ? 0 : fault.machines.front(),
          .title = fault.what,
          .details = std::move(details)};
}

// Adds at most `room` of the faults that no storm has announced. The scenario's own go before
// delays, and late ones before early ones. Returns how many are left out.
std::size_t add_unannounced(std::vector<FailureStep>& steps, std::vector<ExplainedFault> faults,
                            std::size_t room) {
  std::erase_if(faults, [&](const ExplainedFault& fault) { return fault.at > steps.back().at; });
  std::ranges::stable_sort(faults, {}, &ExplainedFault::source);
  const std::size_t left_out = faults.size() - std::min(faults.size(), room);
  for (std::size_t i = left_out; i < faults.size(); ++i) {
    steps.insert(steps.end() - 1, step_of(faults[i]));
  }
  return left_out;
}

FailureStep step_of(const scenarios::Race& race) {
  FailureStep step{.kind = Kind::fault,
                   .at = race.stood.at.ns,
                   .machine = race.machine,
                   .title = race.sentence()};
  for (const auto& line : {std::optional(race.stood), race.ran}) {
    if (line && !line->text.empty()) step.details.push_back(line->place + ": " + line->text);
  }
  return step;
}

// A shrunk run needs all of its few faults. Among many, the likeliest are those that were at work
// between the operations, struck a machine that the steps name, and changed a file.
void keep_likeliest(std::vector<const ExplainedFault*>& faults, const Timeline& timeline,
                    const std::vector<FailureStep>& steps) {
  if (faults.size() <= kMaxFaults) return;
  const auto first = steps.front().operation;
  const std::int64_t since = first ? timeline.operations[*first].called : 0;
  const auto is_between = [&](const ExplainedFault* fault) {
    return std::max(fault->until, fault->at + fault->length) >= since;
  };
  if (std::ranges::any_of(faults, is_between)) std::erase_if(faults, std::not_fn(is_between));
  const auto rank = [&](const ExplainedFault* fault) {
    const std::vector<std::uint32_t>& struck = fault->machines;
    const auto is_struck = [&](const FailureStep& step) {
      return std::ranges::count(struck, step.machine) > 0;
    };
    return std::tuple(struck.empty() || std::ranges::any_of(steps, is_struck),
                      !fault->effects_on_files.empty(), fault->at);
  };
  std::ranges::stable_sort(faults, std::greater(), rank);
  faults.resize(std::min(faults.size(), kMaxFaults));
}

}  // namespace

FailureSteps steps_to_failure(const Timeline& timeline, const std::vector<ExplainedFault>& faults) {
  if (!timeline.violation) return {};
  std::vector<FailureStep> steps = contradicting_operations(timeline);
  if (steps.empty()) steps.push_back(step_of(timeline, *timeline.violation));
  std::vector<const ExplainedFault*> earlier;
  for (const ExplainedFault& fault : faults) {
    if (fault.at <= steps.back().at) earlier.push_back(&fault);
  }
  const std::size_t all = earlier.size();
  keep_likeliest(earlier, timeline, steps);
  // A fault of the last step's moment comes before that step.
  for (const ExplainedFault* const fault : earlier) {
    steps.insert(steps.end() - 1, step_of(*fault));
  }
  for (const scenarios::Race& race : timeline.races) steps.insert(steps.end() - 1, step_of(race));
  std::size_t left_out = all - earlier.size();
  // Beside the faults of a whole storm, a delay is seldom the cause. A race names its own delay.
  if ((all == 0 || timeline.is_shrunk) && timeline.races.empty()) {
    left_out +=
        add_unannounced(steps, unannounced_faults(timeline, faults), kMaxFaults - earlier.size());
  }
  std::ranges::stable_sort(steps, {}, &FailureStep::at);
  return {.steps = std::move(steps), .faults_left_out = left_out};
}

std::string to_text(const FailureSteps& steps) {
  if (steps.steps.empty() || steps.steps.back().kind != Kind::operation) return "";
  std::string text = "  the contradiction:\n";
  for (const FailureStep& step : steps.steps) {
    text += fmt::format("  {} {}\n", time_stamp(step.at), step.title);
  }
  return text;
}

std::string summary_of(const Timeline& timeline, std::vector<ExplainedFault> faults) {
  // A wrong reply says more than what the servers have printed.
  const bool has_wrong_reply = !contradicting_operations(timeline).empty();
  for (ExplainedFault& fault : faults) {
    fault.effects = step_of(fault).details;
    const bool keeps_output = !has_wrong_reply && &fault == &faults.back();
    fault.output.resize(keeps_output ? std::min(fault.output.size(), kMaxDetails) : 0);
  }
  std::string text = to_text(faults);
  for (const std::string& line : lines_beside_faults(timeline.needs)) text += "  " + line + "\n";
  return text;
}

}  // namespace keelson::show
