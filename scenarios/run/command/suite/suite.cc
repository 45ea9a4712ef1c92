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

void Suite::make_first_baseline(const scenarios::ChangedLines& changes, const Run& run) {
  CommandState& state = whole_->state;
  if (std::exchange(has_baseline_, true)) return;
  if (state.test.may_be_divided)
    state.orders.survey = {.changes = changes, .store = kept_->store.get()};
  whole_->baseline =
      kept_->baseline(state, [&] { return make_baseline(state, &kept_->date, run); });
  state.adopt(whole_->baseline);
  state.orders.earlier.recorder->keep(whole_->baseline.failures, scenarios::Origin::baseline);
  const auto add = [this](const TestProgram& program) {
    std::string name = program.name();
    while (!programs_.emplace(key_of_file(name), &program).second) name += '+';
  };
  std::ranges::for_each(whole_->baseline.survey.programs.all, add);
  all_at_once_ = whole_->baseline.survey.programs.all_at_once();
  if (all_at_once_) add(*all_at_once_);
}

// If a test has replaced code in the folder, a part without that test would run the old code.
bool Suite::can_divide() const {
  const CommandBaseline& baseline = whole_->baseline;
  return whole_->state.test.may_be_divided && !baseline.survey.has_mixed_file &&
         std::ranges::none_of(baseline.survey.code_from_tests, [&](const std::string& each) {
           return baseline.files.contains(each);
         });
}

void Suite::turn_to_seed(std::uint64_t seed, const Run& run) {
  make_first_baseline({}, run);
  PartPtr part;
  if (scenarios::names_part(seed) && can_divide()) {
    const PartKey key = PartKey::of_seed(seed);
    part = part_for(key, run);
    if (!part) part = part_for({key.file, 0}, run);
  }
  if ((!part || !enter(part)) && !enter(whole_)) present_ = whole_;
}

bool Suite::turn_to_test(const TestResults::Test& test, const Run& run) {
  const PartPtr part = unfiltered(present_->program);
  const auto filtered = with_only_tests(part->state.test.program, test.format, {test.short_name});
  if (!filtered || (whole_->state.test.may_be_divided && !can_divide())) return false;
  part->state.test.program = *filtered;
  return with_baseline(part, run) != nullptr;
}

// The command itself builds again, since its build may be what is tested. It gets only the caches.
const sim::DiskContent* Suite::built_files(bool with_caches) const {
  const bool is_wanted = with_caches || present_->program != nullptr;
  return is_wanted && loaded_for_ == present_->program && !disk_.attributes.empty() ? &disk_
                                                                                    : nullptr;
}

// Returns false if its files have been removed from the store.
bool Suite::enter(const PartPtr& part) {
  if (kept_->store && loaded_for_ != part->program) {
    BuiltFiles files = whole_->baseline.survey.caches;
    if (part->program != nullptr)
      files.insert(part->program->files.begin(), part->program->files.end());
    std::optional<sim::DiskContent> disk = disk_with(files, *kept_->store);
    if (!disk) return false;
    disk_ = *std::move(disk);
    loaded_for_ = part->program;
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

TestList Suite::list_of_files() const {
  return whole_->baseline.survey.list_of(whole_->baseline.format, true);
}

// It takes a run of its own only if the baseline could not make the runner name each test.
TestList Suite::list_of(const TestProgram* program, const scenarios::ChangedLines& changes,
                        const Run& run) {
  const std::string& format = program != nullptr ? program->format : whole_->baseline.format;
  TestList known =
      program != nullptr ? program->list : whole_->baseline.survey.list_of(format, false);
  if (known.is_usable) return known;
  const PartPtr part = unfiltered(program);
  if (format.empty() || !enter(part)) return {};
  CommandState& state = part->state;
  state.test.program = with_each_test_named(state.test.program, format);
  state.orders.survey = {.changes = changes, .format = format};
  state.orders.timed_sites = whole_->baseline.timed_sites;
  const Survey survey = kept_->survey(state, [&] {
    sim::Choices no_faults{sim::ChoicesByStream()};
    (void)run(no_faults);
    scenarios::Recorder& recorder = *state.orders.earlier.recorder;
    if (!fails_only_as_whole(state.record.all_failures))
      recorder.keep(recorder.found(), scenarios::Origin::baseline, {scenarios::Sign::trial});
    return state.record.all_failures.have_ended_run ? Survey() : state.record.survey;
  });
  return survey.list_of(format, false);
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
  if (program == nullptr && !programs_.empty()) return nullptr;
  const PartPtr part = unfiltered(program);
  const TestList list = key.names != 0       ? list_of(program, {}, run)
                        : program != nullptr ? program->list
                                             : list_of_files();
  const TestSelection selected = select_tests(list, program, key);
  part->tests = selected.whole_names;
  if (key.names == 0 && program != nullptr) {
    // If programs work alone and fail together, that is their bug, and seeds must show it.
    const auto works_alone = [&](const auto& each) {
      return each.second == program || each.second->list.tests.empty() ||
             part_for({each.first, 0}, run);
    };
    const bool works = with_baseline(part, run) || (all_at_once_ && program == &*all_at_once_ &&
                                                    std::ranges::all_of(programs_, works_alone));
    return works ? part : nullptr;
  }
  const packaged::Program& command = part->state.test.program;
  const auto filtered =
      list.is_of_files
          ? with_only_files(command, list.format, selected.names, selected.other_files)
          : with_only_tests(command, list.format, selected.names, selected.other_files);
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

std::vector<SuitePart> Suite::plan_programs(bool uses_filters,
                                            const scenarios::ChangedLines& changes,
                                            const Run& run) {
  std::vector<SuitePart> parts;
  std::optional<SuitePart> together;
  for (const auto& [file, program] : programs_) {
    if (all_at_once_ && program == &*all_at_once_) {
      together = part_of_program(*program, file);
      continue;
    }
    // A program with a main() of its own may name no test.
    if (program->list.tests.empty() && program->list.calls < kCallsOfEmptyProgram) continue;
    if (uses_filters) {
      std::ranges::move(
          divide_tests(list_of(program, changes, run), !changes.empty(), program, file),
          std::back_inserter(parts));
    }
    parts.push_back(part_of_program(*program, file));
  }
  return with_weights(std::move(parts), together, whole_->baseline.calls,
                      whole_->baseline.survey.programs);
}

std::vector<SuitePart> Suite::plan(const std::function<scenarios::ChangedLines()>& changes,
                                   const Run& run) {
  const TestedCommand& test = whole_->state.test;
  // Each seed would boot the other machines for one test, and a list does not show who uses them.
  const bool uses_filters = changes && test.may_be_divided && !test.has_other_machines;
  const scenarios::ChangedLines changed = uses_filters ? changes() : scenarios::ChangedLines();
  make_first_baseline(changed, run);
  // The tests behind a failure that ends the baseline are not known.
  if (!can_divide() || whole_->baseline.all_failures.have_ended_run) return {};
  if (!programs_.empty()) return plan_programs(uses_filters, changed, run);
  if (!uses_filters || !is_worth_listing()) return {};
  const TestList list =
      list_of_files().is_usable ? list_of_files() : list_of(nullptr, changed, run);
  std::vector<SuitePart> parts = divide_tests(list, !changed.empty(), nullptr, 0);
  if (!does_filter_work(parts, run)) return {};
  return with_weights(std::move(parts), std::nullopt, whole_->baseline.calls, {});
}

}  // namespace keelson::programs
