// Tested by tests/tools/test_suite_parts.py.
#include "scenarios/run/command/suite/suite.h"

#include <algorithm>
#include <utility>

#include "scenarios/run/command/suite/division.h"
#include "scenarios/run/command/test_filter.h"

namespace keelson::programs {

using scenarios::PartKey;
using scenarios::SuitePart;

Suite::Suite(TestedCommand test, std::shared_ptr<KeptResults> kept)
    : kept_(std::move(kept)),
      whole_(std::make_shared<Part>(Part{{std::move(test)}})),
      present_(whole_) {
  whole_->state.epoch_ms = kept_->date.epoch_ms();
}

void Suite::make_first_baseline(const Run& run) {
  CommandState& state = whole_->state;
  // A check expects the work of the whole command.
  if (!state.test.check) state.orders.store_of_programs = kept_->store.get();
  whole_->baseline =
      kept_->baseline(state, [&] { return make_baseline(state, &kept_->date, run); });
  state.adopt(whole_->baseline);
  state.orders.earlier.recorder->keep(whole_->baseline.failures, scenarios::Origin::baseline);
  for (const TestProgram& program : whole_->baseline.programs.all) {
    std::string name = program.package.empty() ? program.path : program.package;
    while (!programs_.emplace(key_of_file(name), &program).second) name += '+';
  }
}

void Suite::turn_to_seed(std::uint64_t seed, const Run& run) {
  if (!std::exchange(has_baseline_, true)) make_first_baseline(run);
  PartPtr part;
  if (scenarios::names_part(seed) && !whole_->state.test.check) {
    const PartKey key = PartKey::of_seed(seed);
    part = part_for(key, run);
    if (!part) part = part_for({key.file, 0}, run);
  }
  if (!part || !enter(part)) present_ = whole_;
}

bool Suite::turn_to_test(const TestResults::Test& test, const Run& run) {
  const PartPtr part = unfiltered(present_->program);
  const auto filtered = with_only_tests(part->state.test.program, test.format, {test.short_name});
  if (!filtered) return false;
  part->state.test.program = *filtered;
  return with_baseline(part, run) != nullptr;
}

// Returns false if its program has been removed from the store.
bool Suite::enter(const PartPtr& part) {
  const std::string name = part->program != nullptr ? part->program->stored_as : "";
  if (!name.empty() && name != compiled_name_) {
    std::optional<std::string> content = kept_->store->file(name);
    if (!content) return false;
    compiled_ = *std::move(content);
    compiled_name_ = name;
  }
  present_ = part;
  return true;
}

Suite::PartPtr Suite::unfiltered(const TestProgram* program) const {
  const CommandState& all = whole_->state;
  return std::make_shared<Part>(
      Part{.state = {.test = program != nullptr ? program->in_place_of(all.test) : all.test,
                     .orders = {.earlier = {.recorder = all.orders.earlier.recorder,
                                            .reader = all.orders.earlier.reader},
                                .may_skip_to_new_year = all.orders.may_skip_to_new_year},
                     .ports = all.ports,
                     .epoch_ms = all.epoch_ms},
           .program = program});
}

bool Suite::fails_only_as_whole(const AllFailures& failures) const {
  return std::ranges::includes(whole_->baseline.all_failures.fingerprints, failures.fingerprints);
}

// Returns null if the part does not work by itself. Faults must not get the blame for that.
Suite::PartPtr Suite::with_baseline(const PartPtr& part, const Run& run) {
  if (!enter(part)) return nullptr;
  CommandState& state = part->state;
  part->baseline = kept_->baseline(state, [&] { return make_baseline(state, nullptr, run); });
  state.adopt(part->baseline);
  if (!fails_only_as_whole(part->baseline.all_failures))
    state.orders.earlier.recorder->keep(part->baseline.failures, scenarios::Origin::baseline,
                                        {scenarios::Sign::trial});
  return part->baseline.has_run_tests && fails_only_as_whole(part->baseline.all_failures) ? part
                                                                                          : nullptr;
}

TestList Suite::list_of(const TestProgram* program, const scenarios::ChangedLines& changes,
                        const Run& run) {
  const std::string& format = program != nullptr ? program->format : whole_->baseline.format;
  const PartPtr part = unfiltered(program);
  if (format.empty() || !enter(part)) return {};
  CommandState& state = part->state;
  state.test.program = with_each_test_named(state.test.program, format);
  state.orders.survey = {format, changes};
  state.orders.timed_sites = whole_->baseline.timed_sites;
  return kept_->list(state, [&] {
    sim::Choices no_faults{sim::ChoicesByStream()};
    (void)run(no_faults);
    scenarios::Recorder& recorder = *state.orders.earlier.recorder;
    if (!fails_only_as_whole(state.record.all_failures))
      recorder.keep(recorder.found(), scenarios::Origin::baseline, {scenarios::Sign::trial});
    TestList list = state.record.list;
    list.is_usable = state.record.has_ended && !state.record.all_failures.have_ended_run;
    return list;
  });
}

Suite::PartPtr Suite::part_for(PartKey key, const Run& run) {
  constexpr std::size_t kMaxLoadedParts = 200;
  if (parts_.contains(key.first_seed())) return parts_.at(key.first_seed());
  if (parts_.size() == kMaxLoadedParts) parts_.clear();
  return parts_[key.first_seed()] = make_part(key, run);
}

Suite::PartPtr Suite::make_part(PartKey key, const Run& run) {
  const TestProgram* const program =
      programs_.contains(key.file) ? programs_.at(key.file) : nullptr;
  if (program == nullptr && (key.names == 0 || !programs_.empty())) return nullptr;
  const PartPtr part = unfiltered(program);
  const TestSelection selected = select_tests(list_of(program, {}, run), program, key);
  part->tests = selected.whole_names;
  if (key.names == 0) return with_baseline(part, run);
  const auto filtered = with_only_tests(
      part->state.test.program, program != nullptr ? program->format : whole_->baseline.format,
      selected.names, selected.other_files);
  if (!filtered || selected.names.empty()) return nullptr;
  part->state.test.program = *filtered;
  part->is_filtered = true;
  return with_baseline(part, run);
}

bool Suite::is_worth_listing() const {
  constexpr std::uint64_t kTestsOfLongSuite = 8;
  const CommandBaseline& baseline = whole_->baseline;
  const std::uint64_t tests = baseline.summary.tests;
  return baseline.has_run_tests && tests != 1 &&
         (tests == 0 || tests >= kTestsOfLongSuite || baseline.calls >= kCallsOfLongSuite) &&
         with_only_tests(whole_->state.test.program, baseline.format, {"any"});
}

// A script may ignore the filter, and each part would then repeat the whole baseline. Parts also
// gain nothing if all tests need seeds, and the runner's start is most of each run.
bool Suite::does_filter_work(const std::vector<SuitePart>& parts, const Run& run) {
  if (parts.empty()) return false;
  const SuitePart& cheapest = *std::ranges::min_element(parts, {}, &SuitePart::cost);
  const PartPtr part = part_for(PartKey::of_seed(cheapest.first_seed), run);
  const std::uint64_t tests = whole_->baseline.summary.tests;
  if (!part || tests == 0) return true;
  std::uint64_t in_parts = 0;
  bool has_change = false;
  for (const SuitePart& each : parts) {
    in_parts += each.tests.size();
    has_change |= each.changed_tests > 0;
  }
  const bool pays =
      has_change || in_parts < tests || 2 * part->baseline.calls < whole_->baseline.calls;
  return pays && part->baseline.summary.tests < tests;
}

std::vector<SuitePart> Suite::plan(const std::function<scenarios::ChangedLines()>& changes,
                                   const Run& run) {
  turn_to_seed(0, run);
  const CommandBaseline& baseline = whole_->baseline;
  // The tests behind a failure that ends the baseline are not known.
  if (whole_->state.test.check || baseline.all_failures.have_ended_run) return {};
  // Each seed would boot the other machines for one test, and a list does not show who uses them.
  const bool uses_filters = changes && !whole_->state.test.has_other_machines;
  if (programs_.empty() && (!uses_filters || !is_worth_listing())) return {};
  const scenarios::ChangedLines changed = uses_filters ? changes() : scenarios::ChangedLines();
  const auto divide = [&](const TestProgram* program, std::uint64_t file) {
    const TestList list = list_of(program, {}, run);
    if (!uses_filters || !list.is_usable) return std::vector<SuitePart>();
    return divide_tests(list, list_of(program, changed, run), program, file);
  };
  std::vector<SuitePart> parts;
  TestPrograms rest = baseline.programs;
  for (const auto& [file, program] : programs_) {
    const TestList list = list_of(program, {}, run);
    rest.has_other_programs |= !list.is_usable;
    // A program with a main() of its own may name no test.
    if (!list.is_usable || (list.tests.empty() && list.calls < kCallsOfEmptyProgram)) continue;
    parts.push_back(part_of_program(list, *program, file));
    std::ranges::move(divide(program, file), std::back_inserter(parts));
  }
  if (programs_.empty()) parts = divide(nullptr, 0);
  if (programs_.empty() && !does_filter_work(parts, run)) parts.clear();
  present_ = whole_;
  return with_weights(std::move(parts), baseline.calls, rest);
}

}  // namespace keelson::programs
