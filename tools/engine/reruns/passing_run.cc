// Tested by tests/tools/test_lasting_failures.py.
#include "tools/engine/reruns/passing_run.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/base/faults/fault_choices.h"
#include "sim/stream_table.h"

namespace keelson::simulate {

namespace {

constexpr std::size_t kTriesToPass = 10;

sim::ChoicesByStream with_changes(sim::ChoicesByStream choices,
                                  const sim::ChoicesByStream& changes) {
  for (const auto& [stream, changed] : changes) {
    std::vector<sim::Choice>& own = choices[stream];
    for (const sim::Choice& change : changed) {
      std::erase_if(own, [&](const sim::Choice& each) { return each.nth == change.nth; });
      if (change.value != 0) own.push_back(change);
    }
    std::ranges::sort(own, {}, &sim::Choice::nth);
  }
  return choices;
}

// A run without a fault explains more than one in which a client does not look.
std::vector<sim::ChoicesByStream> changes_to_try(const Outcome& failing) {
  std::vector<sim::ChoicesByStream> of_faults;
  std::vector<sim::ChoicesByStream> changes;
  std::string last_fault;
  for (const sim::DrawnChoice& each : failing.choices) {
    // The first choice of a fault decides whether it strikes.
    const std::optional<sim::PartOfFault> part = scenarios::part_of_fault(each);
    if (part && std::exchange(last_fault, part->fault) == part->fault) continue;
    (scenarios::causes_fault(each) ? of_faults : changes)
        .push_back({{each.stream, {{each.choice.nth, 0}}}});
  }
  if (last_fault.empty() && !failing.script.drafts.empty())
    changes.push_back({{stream_name(sim::StreamKind::script_cut), {{0, 1}}}});
  changes.insert(changes.end(), of_faults.begin(), of_faults.end());
  std::ranges::reverse(changes);
  changes.resize(std::min(changes.size(), kTriesToPass));
  return changes;
}

// Other tests of a command may fail with and without any fault.
bool has_passed(const Outcome& outcome) {
  if (has_met_limit(outcome) || !outcome.discarded.empty() || !outcome.skipped.empty())
    return false;
  return !outcome.failure || fails_anyway(outcome);
}

std::string say_change(const sim::ChoicesByStream& changes) {
  const auto& [stream, changed] = *changes.begin();
  if (stream == stream_name(sim::StreamKind::script_cut))
    return "lacks the last line of the script";
  if (scenarios::causes_fault({stream, changed.front(), {}})) return "lacks one fault";
  return fmt::format("lacks the choice {} {}", stream, changed.front().nth);
}

}  // namespace

sim::ChoicesByStream find_passing_run(OrderedRuns& runs, const Outcome& failing) {
  if (has_passed(failing)) return {};
  const std::vector<sim::ChoicesByStream> changes = changes_to_try(failing);
  const auto job = [&](std::size_t number) -> std::optional<Job> {
    if (number == changes.size()) return std::nullopt;
    Job changed = job_like(failing, with_changes(sim::by_stream(failing.choices), changes[number]));
    changed.times = times_beyond(failing, 20'000);
    return changed;
  };
  sim::ChoicesByStream found;
  runs.run(job, [&](std::size_t number, const Outcome& outcome) {
    if (has_passed(outcome)) found = changes[number];
    return found.empty();
  });
  return found;
}

std::optional<show::Comparison> compare_with_passing_run(WorkerPool& pool,
                                                         const sim::Repro& repro) {
  if (repro.passes_with.empty()) return std::nullopt;
  Job job = job_of_repro(repro);
  job.wants_lines = true;
  const Outcome failing = run_one(pool, job);
  if (!failing.failure || has_passed(failing)) return std::nullopt;
  job.fixed = with_changes(repro.choices, repro.passes_with);
  const Outcome passing = run_one(pool, job);
  if (!has_passed(passing)) return std::nullopt;
  return show::compare_runs(failing.lines, passing.lines, say_change(repro.passes_with));
}

}  // namespace keelson::simulate
