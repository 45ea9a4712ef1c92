// Tested by tests/tools/test_command.py.
#include "scenarios/programs/command/baseline.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/printed_text.h"
#include "scenarios/base/unchecked.h"
#include "scenarios/programs/command/environment.h"
#include "scenarios/programs/command/test_filter.h"

namespace keelson::programs {

namespace {

// A baseline that needs another date or variable is given up at once, but only this often. Then it
// runs to its end, so that a folder with a file of each day does not take a try for each.
constexpr int kHastyBaselines = 5;
constexpr int kMaxBaselines = 8;

// Returns an empty text if the baseline has shown something worth testing.
std::string why_vacuous(const RunRecord& record, const scenarios::Chances& chances,
                        bool has_check) {
  using scenarios::ChanceKind;
  if (record.tests.is_count_known && record.tests.count == 0) return scenarios::kNoTestRan;
  if (!record.is_alone) return "";
  if (has_check) {
    return record.has_changed_files ? ""
                                    : "the command changed no file, so a power loss tests nothing";
  }
  if (record.has_aws) {
    return chances.count(ChanceKind::request) > 0 ? ""
                                                  : "AWS got no request that a fault could strike";
  }
  if (record.processes == record.tool_processes && !record.tests.is_count_known)
    return fmt::format("{}, only launchers and compilers", scenarios::kNoTestRan);
  if (chances.count(ChanceKind::thread) + chances.count(ChanceKind::process) > 0) return "";
  return "nothing could be preempted, so only the clock and the random numbers varied; for a "
         "command with one thread, try --check or --aws";
}

scenarios::Baseline summarize(const RunRecord& record, const scenarios::Chances& chances,
                              const TestedCommand& test) {
  const TestResults& tests = record.tests;
  scenarios::Baseline baseline{
      .tests = tests.is_count_known ? tests.count : 0,
      .may_have_passing_tests =
          !tests.failed.empty() && (!tests.is_count_known || tests.count > tests.failed.size()),
      .processes = record.processes,
      .tool_processes = record.tool_processes};
  if (!record.has_ended) return baseline;
  const std::string vacuity = why_vacuous(record, chances, test.check.has_value());
  if (!vacuity.empty()) baseline.vacuities.push_back(vacuity);
  if (!tests.cached_line.empty()) {
    baseline.warnings.push_back("a result came from a cache, so switch that off: " +
                                tests.cached_line);
  }
  if (record.seems_to_buffer) {
    baseline.warnings.emplace_back(
        "the command printed all its lines at once; if it buffers them, the check misses what it "
        "has promised, so flush each line");
  }
  const bool may_lack_variable =
      !record.failures.empty() || (tests.is_count_known && tests.count == 0);
  if (may_lack_variable && !test.left_out_variables.empty()) {
    baseline.hint_at_variables =
        scenarios::printable_text(fmt::format("if it works in your shell, pass on what it lacks "
                                              "with --env NAME; these variables were left out: {}",
                                              fmt::join(test.left_out_variables, " ")));
    baseline.warnings.push_back(baseline.hint_at_variables);
  }
  return baseline;
}

void add_warnings_about_code(const RunOrders& orders, scenarios::Baseline& baseline) {
  std::vector<std::string> warnings = orders.timed_sites.warnings();
  for (const std::string& path : orders.threads.known.unreadable_files) {
    warnings.push_back(say_unreadable(path));
  }
  for (const auto& [path, error] : orders.threads.known.errors_of_dwarf) {
    if (error.empty()) continue;
    warnings.push_back(
        fmt::format("the debug information of {} cannot be read ({}), so reports lack its lines; "
                    "if it is compressed, use zlib",
                    path, error));
  }
  if (!orders.threads.uses_places) {
    warnings.emplace_back(
        "the command fails when its code is watched, so races are found only near system calls");
  }
  for (const std::string& each : warnings)
    baseline.warnings.push_back(scenarios::printable_text(each));
}

// A test may print such an error too. pytest counts a file that it cannot load as a failed test.
bool does_not_compile(const RunRecord& record, const scenarios::Chances& chances) {
  const TestResults& tests = record.tests;
  const bool has_loaded_none = tests.formats.contains("pytest") && tests.count == 0;
  // `go test` runs the other packages all the same.
  const bool may_be_race =
      chances.count(scenarios::ChanceKind::thread) > 0 && !tests.formats.contains("Go");
  return tests.has_error_of_compiler && !may_be_race && tests.unfinished.empty() &&
         (tests.failed.empty() || has_loaded_none);
}

class BaselineRuns {
 public:
  BaselineRuns(CommandState& state, CommandDate* date, const scenarios::Search::Run& run)
      : state_(state), date_(date), run_(run) {}

  void run() {
    state_.chances.begin_baseline();
    for (int tries = 1; tries <= kMaxBaselines; ++tries) {
      if (date_ != nullptr) {
        date_->advance();
        state_.epoch_ms = date_->epoch_ms();
      }
      if (try_baseline(tries <= kHastyBaselines)) break;
    }
    const KnownPlaces& known = orders_.threads.known;
    if (known.count > 0 || known.has_agent || record_.survey.has_added_arguments) try_unwatched();
    orders_.survey.reset();
    state_.chances.end_baseline();
    complete_survey();
  }

 private:
  // Threads that are not joined may not have run yet. A long suite has little of its code there.
  void complete_survey() {
    constexpr std::uint64_t kCallsOfShortRun = 2000;
    RaceOrders& orders = orders_.threads;
    orders.known.calls = record_.threads.calls;
    if (!orders.known.exits_early || orders.known.calls > kCallsOfShortRun) return;
    const RunRecord baseline = record_;
    sim::Choices no_faults{sim::ChoicesByStream()};
    orders.surveys_again = true;
    (void)run_(no_faults);
    orders.surveys_again = false;
    record_ = baseline;
  }

  // A program may notice breakpoints, an agent or an added argument, and must not get the blame.
  void try_unwatched() {
    const std::size_t failures = record_.failures.size();
    if (failures == 0 || fails_alike_without_other_tests()) return;
    const RaceOrders with_places = orders_.threads;
    const Survey survey = record_.survey;
    const auto watched = record_.failures;
    if (orders_.survey) orders_.survey->lists_tests = false;
    orders_.threads = {.uses_places = false};
    (void)try_baseline(false);
    if (record_.failures.size() >= failures) {
      orders_.threads = with_places;
      record_.survey = survey;
    } else if (survey.has_added_arguments) {  // Those alone may have been the cause.
      orders_.threads = {};
      (void)try_baseline(false);
      try_unwatched();
    }
    for (const auto& [fingerprint, each] : watched) {
      if (!record_.failures.contains(fingerprint))
        record_.found.emplace_back(each).note(scenarios::Sign::trial);
    }
  }

  // A few failed tests must not make a long suite run twice.
  bool fails_alike_without_other_tests() {
    std::vector<std::string> names;
    for (const TestResults::Test& each : record_.tests.failed) names.push_back(each.short_name);
    const auto filtered =
        with_only_tests(state_.test.program, format_to_list(record_.tests.formats), names);
    if (!filtered || names.empty() || record_.tests.count < 4 * names.size()) return false;
    const CommandState whole = state_;
    state_.test.program = *filtered;
    orders_.threads = {.uses_places = false};
    orders_.survey.reset();
    (void)try_baseline(false);
    const bool is_alike = std::ranges::all_of(whole.record.failures, [&](const auto& each) {
      return record_.failures.contains(each.first) &&
             record_.failures.at(each.first).facts.causes == each.second.facts.causes;
    });
    state_ = whole;
    return is_alike;
  }

  // Returns false if the baseline must be repeated.
  bool try_baseline(bool is_hasty) {
    packaged::Program adapted = state_.test.program;
    bool is_adapted = false;
    orders_.is_void = [&](const CommandProcesses& processes) {
      is_adapted |= adapt_to_tools(processes, adapted);
      return is_hasty && (is_adapted || is_baseline_outdated());
    };
    do {
      sim::Choices no_faults{sim::ChoicesByStream()};
      (void)run_(no_faults);
    } while (orders_.timed_sites.end_try(!record_.failures.empty()));
    orders_.is_void = {};
    record_.found = orders_.earlier.recorder->found();
    state_.test.program = adapted;
    return !is_adapted && !is_baseline_outdated();
  }

  bool is_baseline_outdated() const {
    return (date_ != nullptr && date_->has_met_future_file()) ||
           record_.requests.needs_another_baseline;
  }

  CommandState& state_;
  CommandDate* const date_;
  const scenarios::Search::Run& run_;
  RunOrders& orders_ = state_.orders;
  RunRecord& record_ = state_.record;
};

// SkipTrial: compares a baseline with its repeat, which was told to skip the accepted `tests`.
struct SkipTrial {
  const std::vector<SkippedTest>& tests;
  const RunRecord& before;
  RunRecord& after;

  bool is_of_tests(const scenarios::Finding& finding) const {
    return std::ranges::count(tests, finding.facts.test, &SkippedTest::name) > 0;
  }

  bool has_skipped() const {
    const auto is_new = [&](const auto& each) {
      return !each.second.facts.test.empty() && !before.failures.contains(each.first);
    };
    // No further test has run, so one that fails only now needs what a skipped test leaves behind.
    if (after.tests.count < before.tests.count && std::ranges::any_of(after.failures, is_new))
      return false;
    return after.has_ended &&
           std::ranges::none_of(after.found, std::bind_front(&SkipTrial::is_of_tests, this));
  }

  // A filter may remove other tests of a similar name too.
  bool lacks_only_them() const {
    const bool are_counted = before.tests.is_count_known || after.tests.is_count_known;
    return after.tests.left_out <= before.tests.left_out + tests.size() &&
           (!are_counted ||
            (after.tests.count > 0 && after.tests.count + tests.size() >= before.tests.count));
  }

  // The tests may have hidden this failure. But skipping them may as well cause it, for example by
  // lowering the coverage.
  scenarios::Finding* doubtful_failure() const {
    const auto found = std::ranges::find_if(after.found, [](const scenarios::Finding& each) {
      return each.has(scenarios::Sign::tested_command) && each.facts.test.empty() &&
             !each.is_unfinished;
    });
    return found == after.found.end() || after.tests.has_error_of_compiler ? nullptr : &*found;
  }

  // Some runners fail if no test is left. Only a script or a launcher then has further steps.
  bool shows_nothing_behind_them() const {
    const std::uint64_t removed =
        std::max<std::uint64_t>(tests.size(), after.tests.left_out - before.tests.left_out);
    return before.tests.is_count_known && after.tests.count + removed <= before.tests.count &&
           after.processes <= before.processes && (after.has_run_tests() || !after.has_launcher);
  }
};

// An accepted test that fails would explain the exit code, whatever else is wrong. So the baseline
// is repeated without it. Returns the failures of the skipped tests.
std::vector<scenarios::Finding> skip_accepted_tests(const CommandState& fresh, CommandState& state,
                                                    const std::function<void()>& repeat) {
  constexpr int kMostRounds = 20;  // A runner that stops early shows one test in each.
  const scenarios::Policy policy = state.orders.earlier.recorder->policy();
  std::vector<scenarios::Finding> failures;
  for (int round = 0; round < kMostRounds && state.record.all_failures.may_hide_others; ++round) {
    std::vector<SkippedTest> more;
    for (const scenarios::Finding& each : state.record.found) {
      if (may_be_skipped(each, policy)) more.push_back(name_for_filter(each));
    }
    // A test of ctest may be a whole program, whose other tests must stay.
    if (std::ranges::count(more, "ctest", &SkippedTest::format) < std::ssize(more))
      std::erase_if(more, [](const SkippedTest& each) { return each.format == "ctest"; });
    if (more.empty()) break;
    CommandState before = std::exchange(state, fresh);
    state.test = before.test;
    state.test.skipped.insert(state.test.skipped.end(), more.begin(), more.end());
    skip_by_variables(state.test.program, more);
    repeat();
    const SkipTrial trial{more, before.record, state.record};
    scenarios::Finding* const doubtful = trial.doubtful_failure();
    if (!trial.has_skipped() || !trial.lacks_only_them()) {
      if (trial.has_skipped() && trial.shows_nothing_behind_them() &&
          (doubtful != nullptr ? !state.record.has_run_tests()
                               : state.record.all_failures.fingerprints.empty()))
        before.record.all_failures.may_hide_others = false;
      state = std::move(before);
      break;
    }
    if (doubtful != nullptr) {
      note_beside_skipped(*doubtful);
      state.record.all_failures.may_hide_others = state.record.has_launcher;
    }
    std::ranges::copy_if(before.record.found, std::back_inserter(failures),
                         std::bind_front(&SkipTrial::is_of_tests, &trial));
  }
  return failures;
}

}  // namespace

CommandBaseline make_baseline(CommandState& state, CommandDate* date,
                              const scenarios::Search::Run& run) {
  const CommandState fresh = state;
  const auto run_baseline = [&] { BaselineRuns(state, date, run).run(); };
  run_baseline();
  std::vector<scenarios::Finding> of_skipped;
  if (date != nullptr) of_skipped = skip_accepted_tests(fresh, state, run_baseline);
  const RunRecord& record = state.record;
  CommandBaseline baseline{.summary = summarize(record, state.chances, state.test),
                           .epoch_ms = state.epoch_ms,
                           .may_skip_to_new_year = state.orders.may_skip_to_new_year,
                           .chances = state.chances.lists(),
                           .places = state.orders.threads.known,
                           .uses_places = state.orders.threads.uses_places,
                           .timed_sites = state.orders.timed_sites,
                           .ports = state.ports,
                           .all_failures = record.all_failures,
                           .has_run_tests = record.has_run_tests(),
                           .calls = record.system_calls,
                           .format = format_to_list(record.tests.formats),
                           .survey = record.survey,
                           .skipped = state.test.skipped,
                           .length_ns = record.length.count()};
  add_warnings_about_code(state.orders, baseline.summary);
  // A test program of Go prints only "PASS".
  if (baseline.format.empty() && state.test.program.path.ends_with(".test")) baseline.format = "Go";
  std::ranges::set_difference(
      state.test.program.environment, fresh.test.program.environment,
      std::inserter(baseline.added_variables, baseline.added_variables.end()));
  for (const auto& [fingerprint, test] : record.failures)
    baseline.failing_anyway.insert(fingerprint);
  baseline.failures = record.found;
  // Only a whole seed that passes can show what an accepted failure has stopped or hidden.
  for (const scenarios::Finding& each : record.found)
    baseline.all_failures.have_ended_run |=
        record.all_failures.may_hide_others && accepts_bug(each.decision.rule);
  for (const scenarios::Finding& each : of_skipped) {
    baseline.failures.push_back(each);
    baseline.all_failures.fingerprints.insert(each.fingerprint);
    baseline.summary.warnings.push_back(fmt::format(
        "the accepted test '{}' is skipped in most seeds, since it fails without faults",
        each.facts.test));
  }
  for (scenarios::Finding& each : baseline.failures) {
    each.fails_anyway = each.has(scenarios::Sign::tested_command);
    each.note(scenarios::Sign::does_not_compile,
              each.fails_anyway && does_not_compile(record, state.chances));
  }
  if (date == nullptr) return baseline;
  baseline.summary.date = date->text();
  baseline.may_skip_to_new_year = !date->has_met_certificate();
  baseline.files = date->files();
  return baseline;
}

void CommandState::adopt(const CommandBaseline& baseline) {
  for (const auto& [name, value] : baseline.added_variables) test.program.environment[name] = value;
  orders.earlier.of_baseline = baseline.failing_anyway;
  for (const scenarios::Finding& each : baseline.failures) {
    if (each.has(scenarios::Sign::beside_skipped)) orders.earlier.of_skipping = each.fingerprint;
  }
  // A power loss would get the blame, or would hide the failure.
  orders.keeps_power = !baseline.failing_anyway.empty();
  orders.may_skip_to_new_year = baseline.may_skip_to_new_year;
  orders.threads = {.known = baseline.places, .uses_places = baseline.uses_places};
  orders.timed_sites = baseline.timed_sites;
  orders.usual_calls = baseline.calls;
  orders.usual_length = Duration(baseline.length_ns);
  test.skipped = baseline.skipped;
  orders.survey.reset();
  chances = scenarios::Chances::of_lists(baseline.chances);
  ports = baseline.ports;
  epoch_ms = baseline.epoch_ms;
}

}  // namespace keelson::programs
