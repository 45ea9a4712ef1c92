// Tested by tests/tools/test_needed_faults.py.
#include "scenarios/base/faults/needed_faults.h"

#include <algorithm>
#include <set>
#include <utility>

#include "scenarios/base/faults/fault_choices.h"
#include "scenarios/base/faults/fault_script.h"
#include "scenarios/base/faults/fault_table.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

using sim::StreamKind;

// This is enough for two or three needed faults among some dozens. `shrink` does the rest.
constexpr std::size_t kMaxRunsForNeeds = 40;

// A good disk also loses unsynced data, so that loss is part of the crash.
std::string_view family_of_choice(const sim::DrawnChoice& choice) {
  const sim::StreamRow& row = sim::row_of_stream(choice.stream);
  return row.kind == StreamKind::disk && choice.stream.ends_with("/power_loss") ? "" : row.family;
}

// The shrinker can only remove choices. So it gets one for each line of a script, and a run is told
// to skip the lines whose choices are gone.
class NeedTrials final : public sim::Trials {
 public:
  NeedTrials(FailingRun failing, const Rerun& rerun, const std::function<bool()>& is_over)
      : lines_(failing.struck.script_lines),
        smallest_(std::move(failing)),
        rerun_(rerun),
        is_over_(is_over) {}

  std::optional<Found> first_failing(const Candidates& candidate) override {
    for (std::size_t number = 0; const auto choices = candidate(number); ++number) {
      is_cut_short_ = is_cut_short_ || ++runs_ > kMaxRunsForNeeds || is_over_();
      if (is_cut_short_) break;
      const sim::ChoicesByStream fixed = with_skipped_lines(*choices);
      if (std::optional<FailingRun> run = rerun_(fixed)) {
        smallest_ = *std::move(run);
        return Found{number, choices_with_lines(fixed)};
      }
      is_cut_short_ = is_over_();  // The run may have been cut off.
    }
    return std::nullopt;
  }

  bool is_over() const override { return is_cut_short_; }
  const FailingRun& smallest() const { return smallest_; }

  // Returns the choices of the smallest run, which was made from `fixed`.
  std::vector<sim::DrawnChoice> choices_with_lines(const sim::ChoicesByStream& fixed) const {
    std::vector<sim::DrawnChoice> choices = smallest_.choices;
    for (std::uint64_t line = 1; line <= lines_; ++line) {
      if (fixed.contains(stream_name(StreamKind::skipped_line, line))) continue;
      choices.push_back({stream_name(StreamKind::played_line, line), {0, 1}, sim::TrueTime::end()});
    }
    return choices;
  }

 private:
  sim::ChoicesByStream with_skipped_lines(sim::ChoicesByStream choices) const {
    for (std::uint64_t line = 1; line <= lines_; ++line) {
      if (choices.erase(stream_name(StreamKind::played_line, line)) > 0) continue;
      choices[stream_name(StreamKind::skipped_line, line)] = {{0, 1}};
    }
    return choices;
  }

  const std::uint64_t lines_;
  FailingRun smallest_;
  const Rerun& rerun_;
  const std::function<bool()>& is_over_;
  std::size_t runs_ = 0;
  bool is_cut_short_ = false;
};

}  // namespace

sim::FindFamily families_of(const NeededFaults& struck) {
  std::set<std::string_view> families;
  for (const sim::StreamRow& row : sim::stream_table()) {
    const bool has_struck =
        programs::is_condition(row.family)
            ? std::ranges::count(struck.faults, row.family, &NeededFault::name) > 0
            : !struck.faults.empty();
    if (has_struck) families.insert(row.family);
  }
  return [families](const sim::DrawnChoice& choice) {
    const std::string_view family = family_of_choice(choice);
    return families.contains(family) ? family : std::string_view();
  };
}

std::vector<NeededFault> faults_left_in(const FailingRun& run) {
  std::set<std::string_view> drawn;
  for (const sim::DrawnChoice& each : run.choices) drawn.insert(family_of_choice(each));
  std::vector<NeededFault> faults = run.struck.faults;
  std::erase_if(faults, [&](const NeededFault& each) {
    return programs::is_condition(each.name) && !drawn.contains(each.name);
  });
  return faults;
}

NeededFaults find_needed_faults(FailingRun failing, const Rerun& rerun,
                                const std::function<bool()>& is_over) {
  using enum NeededFaults::Proof;
  if (failing.struck.faults.empty()) return {.proof = needed};
  const sim::FindFamily families = families_of(failing.struck);
  NeedTrials trials(std::move(failing), rerun, is_over);
  (void)sim::shrink(trials.choices_with_lines({}), trials, part_of_fault, families,
                    sim::Passes::first);
  std::vector<NeededFault> faults = faults_left_in(trials.smallest());
  return {.proof = trials.is_over() && !faults.empty() ? partial : needed,
          .faults = std::move(faults)};
}

}  // namespace keelson::scenarios
