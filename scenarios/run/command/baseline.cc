// Tested by tests/tools/test_command.py.
#include "scenarios/run/command/baseline.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "scenarios/run/command/environment.h"
#include "scenarios/stage/printed_text.h"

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
  if (record.tests.is_count_known && record.tests.count == 0) return "no test ran";
  if (!record.is_alone) return "";
  if (has_check) {
    return record.has_changed_files ? ""
                                    : "the command changed no file, so a power loss tests nothing";
  }
  if (record.has_aws) {
    return chances.count(ChanceKind::request) > 0 ? ""
                                                  : "AWS got no request that a fault could strike";
  }
  if (record.processes == record.tool_processes) return "no test ran, only launchers and compilers";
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
  if (plain_file_name(test.program.path) == "cargo" && !tests.failed.empty() &&
      std::ranges::count(test.program.arguments, "--no-fail-fast") == 0) {
    baseline.warnings.emplace_back(
        "cargo stops at the first program with a failed test, so later ones have no turn; add "
        "--no-fail-fast");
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
    if (orders_.threads.known.count > 0 || orders_.threads.known.has_agent) try_without_places();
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

  // A program may notice breakpoints or an agent, and must not get the blame for that.
  void try_without_places() {
    const std::size_t failures = record_.failures.size();
    if (failures == 0) return;
    const RaceOrders with_places = std::exchange(orders_.threads, {.uses_places = false});
    const auto watched = record_.failures;
    (void)try_baseline(false);
    if (record_.failures.size() >= failures) orders_.threads = with_places;
    for (const auto& [fingerprint, each] : watched) {
      if (!record_.failures.contains(fingerprint))
        record_.found.emplace_back(each).note(scenarios::Sign::trial);
    }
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

}  // namespace

CommandBaseline make_baseline(CommandState& state, CommandDate* date,
                              const scenarios::Search::Run& run) {
  const VariableValues given = state.test.program.environment;
  BaselineRuns(state, date, run).run();
  const RunRecord& record = state.record;
  CommandBaseline baseline{
      .summary = summarize(record, state.chances, state.test),
      .epoch_ms = state.epoch_ms,
      .may_skip_to_new_year = state.orders.may_skip_to_new_year,
      .chances = state.chances.lists(),
      .places = state.orders.threads.known,
      .uses_places = state.orders.threads.uses_places,
      .timed_sites = state.orders.timed_sites,
      .ports = state.ports,
      .all_failures = record.all_failures,
      .has_run_tests = record.has_ended && (record.tests.count > 0 || !record.tests.is_count_known),
      .calls = record.system_calls,
      .format = format_to_list(record.tests.formats),
      .programs = record.programs};
  add_warnings_about_code(state.orders, baseline.summary);
  // A test program of Go prints only "PASS".
  if (baseline.format.empty() && state.test.program.path.ends_with(".test")) baseline.format = "Go";
  std::ranges::set_difference(
      state.test.program.environment, given,
      std::inserter(baseline.added_variables, baseline.added_variables.end()));
  for (const auto& [fingerprint, test] : record.failures)
    baseline.failing_anyway.insert(fingerprint);
  baseline.failures = record.found;
  for (scenarios::Finding& each : baseline.failures)
    each.fails_anyway = each.has(scenarios::Sign::tested_command);
  if (date == nullptr) return baseline;
  baseline.summary.date = date->text();
  baseline.may_skip_to_new_year = !date->has_met_certificate();
  baseline.files = date->files();
  return baseline;
}

void CommandState::adopt(const CommandBaseline& baseline) {
  for (const auto& [name, value] : baseline.added_variables) test.program.environment[name] = value;
  orders.earlier.of_baseline = baseline.failing_anyway;
  // A power loss would get the blame, or would hide the failure.
  orders.keeps_power = !baseline.failing_anyway.empty();
  orders.may_skip_to_new_year = baseline.may_skip_to_new_year;
  orders.threads = {.known = baseline.places, .uses_places = baseline.uses_places};
  orders.timed_sites = baseline.timed_sites;
  orders.store_of_programs = nullptr;
  chances = scenarios::Chances::of_lists(baseline.chances);
  ports = baseline.ports;
  epoch_ms = baseline.epoch_ms;
}

}  // namespace keelson::programs
