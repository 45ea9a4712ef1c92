// Tested by tests/tools/test_suite_parts.py.
#include "scenarios/programs/command/suite/suite.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "scenarios/programs/command/suite/division.h"
#include "scenarios/programs/command/test_filter.h"
#include "scenarios/programs/run/deployment/file_name.h"

namespace keelson::programs {

using scenarios::PartKey;
using scenarios::SuitePart;

namespace {

// A seed spreads its delays over all known places, of which a part runs only a share.
void expect_share_of_places(KnownPlaces& known, std::uint64_t own, std::uint64_t all) {
  for (std::uint64_t* const count :
       {&known.count, &known.of_user, &known.of_libraries, &known.calls})
    *count = (*count * own + all - 1) / all;
}

// Tests have much code in common, so their places grow with the root of their number. A guess that
// is too low finds more races than one that is too high, so it takes a third of that.
void narrow_places(KnownPlaces& known, const std::vector<ListedTest>& tests, const TestList& list) {
  const std::size_t active = std::max<std::size_t>(
      std::ranges::count_if(list.tests, &ListedTest::is_active), tests.size());
  std::size_t root = 3 * tests.size();
  while (root * root < tests.size() * active) ++root;
  expect_share_of_places(known, root, 3 * active);
  // A seed would wait in vain for the start of another test, or for a visit that counts theirs too.
  std::set<std::string> of_others;
  const std::vector<FreshStart> all = std::exchange(known.starts, {});
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto has_it = [&](const ListedTest& each) {
      return each.first_start <= i && i < each.end_of_starts;
    };
    if (std::ranges::none_of(tests, has_it)) {
      of_others.insert(all[i].place);
    } else if (!of_others.contains(all[i].place)) {
      known.starts.push_back(all[i]);
    }
  }
}

}  // namespace

Suite::Suite(TestedCommand test, std::shared_ptr<KeptResults> kept)
    : kept_(std::move(kept)),
      whole_(std::make_shared<Part>(Part{{std::move(test)}})),
      present_(whole_) {
  whole_->state.epoch_ms = kept_->date.epoch_ms();
}

void Suite::make_first_baseline(const scenarios::ChangedLines& changes, const Run& run) {
  CommandState& state = whole_->state;
  if (given_) return;
  given_ = state.test;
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

bool Suite::skips_accepted_tests() const {
  return whole_->baseline.skipped.size() > given_->skipped.size();
}

void Suite::turn_to_seed(std::uint64_t seed, bool is_hasty, const Run& run) {
  make_first_baseline({}, run);
  const PartKey accepted = key_of_accepted_tests();
  if (scenarios::seed_in_part_of(seed, 0) == accepted.first_seed() && skips_accepted_tests()) {
    PartPtr& part = parts_[accepted.first_seed()];
    if (!part) part = part_of_accepted_tests(run);
    if (enter(part)) return;
  } else if (scenarios::names_part(seed) && can_divide()) {
    const PartKey key = PartKey::of_seed(seed);
    for (const PartKey each : {key, PartKey{key.file, 0}}) {
      const PartPtr part = part_for(each, run);
      if (part && (is_hasty || works_alone(*part, run)) && enter(part)) return;
    }
  }
  if (!enter(whole_)) present_ = whole_;
}

// Even a part that is known not to work runs first, or a seed would differ between two workers.
bool Suite::gives_way(const Run& run) {
  const PartPtr part = present_;
  const RunRecord& record = part->state.record;
  if (part == whole_ || (record.has_run_tests() && fails_only_as_whole(record.all_failures)))
    return false;
  return !works_alone(*part, run) || !enter(part);
}

bool Suite::turn_to_tests(const std::string& format, const std::vector<std::string>& names,
                          const Run& run) {
  const PartPtr wider = present_;
  const PartPtr part = unfiltered(present_->program);
  if (!wider->state.test.exit_code_counts) part->state.test = *given_;
  const auto filtered = with_only_tests(part->state.test.program, format, names);
  if (!filtered || (whole_->state.test.may_be_divided && !can_divide())) return false;
  part->state.test.program = *filtered;
  part->tests.clear();
  if (with_baseline(part, run)) return true;
  if (!part->baseline.has_run_tests) (void)enter(wider);
  return false;
}

// The other parts skip these tests, which may still crash or hang.
Suite::PartPtr Suite::part_of_accepted_tests(const Run& run) {
  const auto tests = std::span(whole_->baseline.skipped).subspan(given_->skipped.size());
  std::vector<std::string> names;
  for (const SkippedTest& each : tests) {
    if (each.format == tests.front().format) names.push_back(each.short_name);
  }
  const auto part_with = [&](const packaged::Program& command) {
    PartPtr part = unfiltered(nullptr);
    part->state.test = *given_;
    part->state.test.program = command;
    part->state.test.exit_code_counts = false;
    part->tests.clear();
    part->works_alone = true;
    return part;
  };
  const auto filtered = with_only_tests(given_->program, tests.front().format, names);
  if (filtered && names.size() == tests.size() && can_divide()) {
    if (PartPtr alone = with_baseline(part_with(*filtered), run)) return alone;
  }
  PartPtr among_others = part_with(given_->program);
  (void)with_baseline(among_others, run);
  return among_others;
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

// The trial has a state of its own, so that later seeds of the part stay as they are.
bool Suite::works_alone(Part& part, const Run& run) {
  if (part.works_alone) return *part.works_alone;
  const PartPtr trial = unfiltered(part.program);
  trial->state.test = part.state.test;
  trial->state.orders.threads.uses_places = false;
  // If programs work alone and fail together, that is their bug, and seeds must show it.
  const auto works_too = [&](const auto& each) {
    if (each.second == part.program || each.second->list.tests.empty()) return true;
    const PartPtr other = part_for({each.first, 0}, run);
    return other && works_alone(*other, run);
  };
  const bool is_all_at_once = all_at_once_ && part.program == &*all_at_once_;
  return part.works_alone.emplace(with_baseline(trial, run) ||
                                  (is_all_at_once && std::ranges::all_of(programs_, works_too)));
}

Suite::PartPtr Suite::heir(const TestProgram* program) const {
  auto part = std::make_shared<Part>(Part{.state = whole_->state, .program = program});
  part->state.record = {};
  if (program == nullptr) return part;
  part->state.test = program->in_place_of(whole_->state.test);
  std::size_t tests = 0;
  for (const TestProgram& each : whole_->baseline.survey.programs.all)
    tests += each.list.tests.size();
  if (!program->list.tests.empty())
    expect_share_of_places(part->state.orders.threads.known, program->list.tests.size(), tests);
  return part;
}

Suite::PartPtr Suite::part_for(PartKey key, const Run& run) {
  constexpr std::size_t kMaxLoadedParts = 64;
  if (parts_.contains(key.first_seed())) return parts_.at(key.first_seed());
  if (parts_.size() == kMaxLoadedParts) parts_.clear();
  return parts_[key.first_seed()] = make_part(key, run);
}

Suite::PartPtr Suite::make_part(PartKey key, const Run& run) {
  const TestProgram* const program =
      programs_.contains(key.file) ? programs_.at(key.file) : nullptr;
  if (program == nullptr && !programs_.empty()) return nullptr;
  PartPtr part = heir(program);
  KnownPlaces& known = part->state.orders.threads.known;
  const TestList list = key.names != 0       ? list_of(program, {}, run)
                        : program != nullptr ? program->list
                                             : list_of_files();
  const TestSelection selected = select_tests(list, program, key);
  part->tests = selected.whole_names;
  if (key.names == 0 && program != nullptr) {
    const bool has_neighbours = programs_.size() > 1 && !program->format.empty();
    std::erase_if(known.starts, [&](const FreshStart& each) {
      return has_neighbours && !each.place.starts_with(plain_file_name(program->path) + "+");
    });
    return part;
  }
  const packaged::Program& command = part->state.test.program;
  const auto filtered =
      list.is_of_files
          ? with_only_files(command, list.format, selected.names, selected.other_files)
          : with_only_tests(command, list.format, selected.names, selected.other_files);
  if (!filtered || selected.names.empty()) return nullptr;
  part->state.test.program = *filtered;
  part->is_filtered = true;
  narrow_places(known, selected.tests, list);
  part->state.orders.usual_calls = list.calls_of_start;
  for (const ListedTest& each : selected.tests) part->state.orders.usual_calls += each.calls;
  return part;
}

bool Suite::is_worth_listing() const {
  constexpr std::uint64_t kTestsOfLongSuite = 8;
  const CommandBaseline& baseline = whole_->baseline;
  const std::uint64_t tests = baseline.summary.tests;
  return baseline.has_run_tests && tests != 1 &&
         (tests == 0 || tests >= kTestsOfLongSuite || baseline.calls >= kCallsOfLongSuite) &&
         with_only_tests(whole_->state.test.program, baseline.format, {"any"});
}

// Parts gain nothing if all tests need seeds, and the runner's start is most of each run.
bool Suite::does_division_pay(const std::vector<SuitePart>& parts) const {
  const std::uint64_t tests = whole_->baseline.summary.tests;
  std::uint64_t in_parts = 0;
  for (const SuitePart& each : parts) {
    in_parts += each.tests.size();
    if (each.changed_tests > 0 || 2 * (each.cost - kCallsOfAnyRun) < whole_->baseline.calls)
      return true;
  }
  return tests == 0 || in_parts < tests;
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
  std::vector<SuitePart> parts = divide(uses_filters, changed, run);
  if (skips_accepted_tests()) add_accepted_tests(parts, whole_->baseline.calls);
  return parts;
}

std::vector<SuitePart> Suite::divide(bool uses_filters, const scenarios::ChangedLines& changed,
                                     const Run& run) {
  // The tests behind a failure that ends the baseline are not known.
  if (!can_divide() || whole_->baseline.all_failures.have_ended_run) return {};
  if (!programs_.empty()) return plan_programs(uses_filters, changed, run);
  if (!uses_filters || !is_worth_listing()) return {};
  const TestList list =
      list_of_files().is_usable ? list_of_files() : list_of(nullptr, changed, run);
  std::vector<SuitePart> parts = divide_tests(list, !changed.empty(), nullptr, 0);
  if (!does_division_pay(parts)) return {};
  return with_weights(std::move(parts), std::nullopt, whole_->baseline.calls, {});
}

}  // namespace keelson::programs
