// Tested by tests/tools/test_command.py.
#include "scenarios/run/command/tested_command.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "scenarios/run/command/command_date.h"
#include "scenarios/run/command/command_run.h"
#include "scenarios/run/command/diagnosis.h"
#include "scenarios/run/command/environment.h"
#include "scenarios/run/command/needed_delays.h"
#include "scenarios/run/command/slowness.h"
#include "scenarios/run/command/stored_preemptions.h"
#include "scenarios/run/command/test_filter.h"
#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/search.h"

namespace keelson::programs {

namespace {

// A baseline that needs another date or variable is given up at once, but only this often. Then it
// runs to its end, so that a folder with a file of each day does not take a try for each.
constexpr int kHastyBaselines = 5;
constexpr int kMaxBaselines = 8;
// Running a test alone pays if the suite has this many system calls, and the test far fewer.
constexpr std::uint64_t kCallsOfLongSuite = 2000;
constexpr std::uint64_t kSuitesToFailAlone = 6;  // The search for its seed may cost so many.
constexpr std::uint64_t kSeedsToFailAlone = 64;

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
  if (record.seems_to_buffer) {
    baseline.warnings.emplace_back(
        "the command printed all its lines at once; if it buffers them, the check misses what it "
        "has promised, so flush each line");
  }
  const bool may_lack_variable =
      !record.findings.failures.empty() || (tests.is_count_known && tests.count == 0);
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

// Returns nothing if the command has failed as a whole.
std::optional<TestResults::Test> failed_test_in(const RunRecord& record,
                                                const std::string& fingerprint) {
  const auto failure = record.findings.failures.find(fingerprint);
  if (failure == record.findings.failures.end() || failure->second.name.empty())
    return std::nullopt;
  const std::string& name = failure->second.name;
  const auto& tests = failure->second.is_unfinished ? record.tests.unfinished : record.tests.failed;
  const auto test = std::ranges::find(tests, name, &TestResults::Test::name);
  if (test != tests.end()) return *test;
  // The only other source of a name is the stack of a goroutine.
  return TestResults::Test{.name = name, .short_name = name, .format = "Go"};
}

// Searches the seeds for the failure. Hundreds of delays tend to depend on each other, so that few
// can be dropped. A seed that has fewer is cheaper to find.
std::optional<ExperimentResult> simple_failure(const std::string& fingerprint,
                                               const RunExperiment& run,
                                               std::uint64_t calls_of_suite,
                                               const std::function<bool()>& is_over) {
  constexpr std::size_t kFewDelays = 150;
  std::optional<ExperimentResult> simplest;
  std::size_t fewest = SIZE_MAX;
  std::uint64_t calls = 0;
  for (std::uint64_t seed = 1; seed <= kSeedsToFailAlone && fewest > kFewDelays; ++seed) {
    if (calls >= kSuitesToFailAlone * calls_of_suite || is_over()) break;
    ExperimentResult result = run({.seed = seed, .most_calls = 2 * calls_of_suite});
    const RunRecord& record = result.record;
    calls += record.has_ended ? record.system_calls : calls_of_suite;
    std::size_t delays = record.threads.place_delays.size();
    if (delays == 0 && record.threads.has_places) delays = SIZE_MAX - 1;  // It leads to no lines.
    if (!record.findings.failures.contains(fingerprint) || delays >= fewest) continue;
    fewest = delays;
    simplest = std::move(result);
  }
  return simplest;
}

class CommandSearch final : public scenarios::Search {
 public:
  CommandSearch(TestedCommand test, std::shared_ptr<CommandDate> date)
      : test_(std::move(test)), date_(std::move(date)) {}

  void look_first(const Run& run) override {
    if (baseline_) return;
    chances_.begin_baseline();
    for (int tries = 1; !try_baseline(run, tries <= kHastyBaselines) && tries < kMaxBaselines;
         ++tries) {
      date_->advance();
    }
    if (orders_.threads.known.count > 0 || orders_.threads.known.has_agent) try_without_places(run);
    chances_.end_baseline();
    complete_survey(run);
    baseline_ = summarize(record_, chances_, test_);
    add_warnings_about_code(orders_, *baseline_);
    baseline_->date = date_->text();
    for (const auto& [fingerprint, test] : record_.findings.failures)
      orders_.failing_anyway.insert(fingerprint);
    // A power loss would get the blame, or would hide the failure.
    orders_.keeps_power = !orders_.failing_anyway.empty();
    orders_.may_skip_to_new_year = !date_->has_met_certificate();
    files_of_baseline_ = date_->files();
  }

  void prepare(std::uint64_t seed, const sim::ChoicesByStream* replayed) override {
    seed_ = orders_.threads.seed = seed;
    orders_.threads.trial = {};
    chances_.share_for(replayed == nullptr ? std::optional(seed) : std::nullopt);
    orders_.preempts_by_rate =
        replayed != nullptr && has_preemptions_by_rate(*replayed, test_.machine);
    orders_.syncs = {};
    longest_request_delay_.reset();
  }

  scenarios::Findings findings() const override {
    scenarios::Findings all = record_.findings;
    all.baseline = baseline_.value_or(scenarios::Baseline());
    all.coverage = coverage();
    for (auto& [fingerprint, test] : all.failures) {
      test.seed = seed_;
      if (!test.fails_anyway) test.diagnosis.suspects = record_.requests.suspects;
    }
    return all;
  }

  void excuse_slowness(const sim::Choices& choices, scenarios::RunResult& result,
                       const Run& run) override {
    if (!result.failure || !record_.findings.failures.contains(result.failure->fingerprint)) return;
    if (record_.timed_out.themselves.empty() || record_.requests.suspects.empty()) return;
    const CommandSearch before = *this;
    const scenarios::Findings left =
        without_slow_tests({true, record_, choices.recorded()}, experiments_with(run));
    *this = before;
    record_.findings = left;
    if (!left.failures.contains(result.failure->fingerprint)) take_next_failure(result.failure);
  }

  // Two seeds are alike if the test says the same in both, and both need their long delays.
  void group_failures(const sim::Choices& choices, const Run& run) override {
    if (record_.findings.failures.empty()) return;
    const CommandSearch before = *this;
    const std::set<std::string> by_long_delays =
        failures_by_long_delays({true, record_, choices.recorded()}, experiments_with(run));
    *this = before;
    for (auto& [fingerprint, test] : record_.findings.failures) {
      if (test.is_unfinished || test.fails_anyway) continue;
      if (!by_long_delays.contains(fingerprint)) test.symptom = fmt::format("seed {}", seed_);
      test.groups[test.symptom] = {.seed = seed_, .message = test.message};
    }
  }

  Diagnoses diagnose(std::uint64_t seed, const std::string& fingerprint, const Run& run,
                     const std::function<bool()>& is_over) override {
    const RunExperiment experiment = experiments_with(run);
    const ExperimentResult failed = experiment({.seed = seed});
    const CommandSearch whole = *this;
    Diagnoses found;
    const auto alone = fail_alone(failed.record, fingerprint, run, is_over);
    if (alone) found = diagnose_failure(*alone, fingerprint, experiment, is_over);
    *this = whole;
    // A timeout of the test alone does not excuse a race in the suite.
    const auto symptom_of = [&](const ExperimentResult& each) {
      return each.record.findings.failures.at(fingerprint).symptom;
    };
    const bool is_other_cause = alone && found[fingerprint].delay_ns > 0 &&
                                (symptom_of(*alone) != symptom_of(failed) ||
                                 fails_with_short_delays(failed, fingerprint, experiment));
    if (found[fingerprint].text.empty() || is_other_cause)
      return diagnose_failure(failed, fingerprint, experiment, is_over);
    found[fingerprint].text += "\n      This was found by running the test alone.";
    return found;
  }

  std::map<std::string, std::string> files_of_baseline() const override {
    const std::string prefix = test_.program.working_directory + "/";
    std::map<std::string, std::string> files;
    for (const std::string& path : files_of_baseline_) {
      if (path.starts_with(prefix)) files[path.substr(prefix.size())] = path;
    }
    return files;
  }

  std::int64_t begin_run() override {
    record_ = {};
    chances_.begin_run();
    return date_->epoch_ms();
  }
  scenarios::Chances& chances() override { return chances_; }
  std::optional<Duration> longest_request_delay() const override { return longest_request_delay_; }
  scenarios::RequestRecord& requests() override { return record_.requests; }

  std::unique_ptr<Extension> join(Deployment& deployment) {
    return make_command_run(deployment, test_, orders_, record_);
  }

 private:
  // `run` outlives the result.
  RunExperiment experiments_with(const Run& run) {
    return [this, &run](const Experiment& experiment) {
      prepare(experiment.seed, experiment.choices ? &*experiment.choices : nullptr);
      orders_.syncs = experiment.syncs;
      orders_.threads.trial = experiment.race_trial;
      longest_request_delay_ = experiment.longest_request_delay;
      sim::Choices choices = experiment.choices
                                 ? sim::Choices(*experiment.choices)
                                 : sim::Choices(experiment.seed, sim::Choices::Recording::on);
      std::uint64_t calls = 0;
      orders_.is_void = [&](const CommandProcesses&) { return ++calls > experiment.most_calls; };
      const std::optional<scenarios::Failure> failure = run(choices).failure;
      orders_.is_void = {};
      return ExperimentResult{failure.has_value(), record_, choices.recorded(),
                              failure ? failure->facts.needs : scenarios::NeededFaults()};
    };
  }

  // The run's own failure was excused, so another of its failures takes that place, if it has one.
  void take_next_failure(std::optional<scenarios::Failure>& failure) {
    auto& failures = record_.findings.failures;
    const auto next = std::ranges::min_element(
        failures, {}, [](const auto& each) { return each.second.fails_anyway; });
    if (next == failures.end() || !failure) return failure.reset();
    next->second.is_first = true;
    record_.findings.seeds_failing_anyway = next->second.fails_anyway ? 1 : 0;
    failure->fingerprint = next->first;
    failure->message = next->second.message;
    const scenarios::NeededFaults struck = failure->facts.needs;
    failure->facts = next->second.facts;
    if (next->second.fails_anyway) return;
    failure->facts.needs = struck;
    for (const std::string& line : record_.requests.suspects) {
      failure->message += scenarios::RequestRecord::kLineStart + line;
    }
  }

  // Becomes the search of a command that runs only the failed test, and returns a run in which it
  // fails. The choices of the whole suite mean nothing there, so it takes new seeds. Under AWS, the
  // runs of the whole suite explain many tests at once.
  std::optional<ExperimentResult> fail_alone(const RunRecord& whole, const std::string& fingerprint,
                                             const Run& run, const std::function<bool()>& is_over) {
    const std::optional<TestResults::Test> test = failed_test_in(whole, fingerprint);
    if (!test || whole.has_aws || whole.system_calls < kCallsOfLongSuite) return std::nullopt;
    const std::optional<packaged::Program> filtered = with_only_test(test_.program, *test);
    if (!filtered) return std::nullopt;
    // The copy keeps this baseline from moving the date of later seeds.
    *this = CommandSearch(test_, std::make_shared<CommandDate>(*date_));
    test_.program = *filtered;
    look_first(run);
    if (!orders_.failing_anyway.empty() || 2 * record_.system_calls > whole.system_calls)
      return std::nullopt;
    return simple_failure(fingerprint, experiments_with(run), whole.system_calls, is_over);
  }

  // Only some seeds take their share of the stretches, so the number for all would be wrong.
  std::map<std::string, scenarios::Coverage> coverage() const {
    std::map<std::string, scenarios::Coverage> all = chances_.coverage();
    for (const char* const kind : {"thread", "process"}) {
      if (all.contains(kind)) all[kind].seeds_for_all = 0;
      if (orders_.threads.known.count > 0 && all[kind].struck.empty()) all.erase(kind);
    }
    if (const std::uint64_t places = orders_.threads.known.count) {
      all["place"] = {.wording = "threads were delayed at {} places in the code",
                      .chances = places,
                      .struck = record_.threads.struck};
    }
    const std::vector<FreshStart>& starts = orders_.threads.known.starts;
    if (std::ranges::any_of(starts, [](const auto& each) { return each.visit > 1; })) {
      all["repetition"] = {.wording = "code that runs often was tried in {} parts of the run",
                           .chances = starts.size(),
                           .struck = record_.threads.starts};
    }
    return all;
  }

  // Threads that are not joined may not have run yet. A long suite has little of its code there.
  void complete_survey(const Run& run) {
    constexpr std::uint64_t kCallsOfShortRun = 2000;
    RaceOrders& orders = orders_.threads;
    orders.known.calls = record_.threads.calls;
    if (!orders.known.exits_early || orders.known.calls > kCallsOfShortRun) return;
    const RunRecord baseline = record_;
    sim::Choices no_faults{sim::ChoicesByStream()};
    orders.surveys_again = true;
    (void)run(no_faults);
    orders.surveys_again = false;
    record_ = baseline;
  }

  // A program may notice breakpoints or an agent, and must not get the blame for that.
  void try_without_places(const Run& run) {
    const std::size_t failures = record_.findings.failures.size();
    if (failures == 0) return;
    const RaceOrders with_places = std::exchange(orders_.threads, {.uses_places = false});
    (void)try_baseline(run, false);
    if (record_.findings.failures.size() >= failures) orders_.threads = with_places;
  }

  // Returns false if the baseline must be repeated.
  bool try_baseline(const Run& run, bool is_hasty) {
    packaged::Program adapted = test_.program;
    bool is_adapted = false;
    orders_.is_void = [&](const CommandProcesses& processes) {
      is_adapted |= adapt_to_tools(processes, adapted);
      return is_hasty && (is_adapted || is_baseline_outdated());
    };
    do {
      sim::Choices no_faults{sim::ChoicesByStream()};
      (void)run(no_faults);
    } while (orders_.timed_sites.end_try(!record_.findings.failures.empty()));
    orders_.is_void = {};
    test_.program = adapted;
    return !is_adapted && !is_baseline_outdated();
  }

  bool is_baseline_outdated() const {
    return date_->has_met_future_file() || record_.requests.needs_another_baseline;
  }

  TestedCommand test_;
  std::shared_ptr<CommandDate> date_;
  std::set<std::string> files_of_baseline_;
  scenarios::Chances chances_;
  std::optional<scenarios::Baseline> baseline_;

  // These belong to the present or the last run.
  std::uint64_t seed_ = 0;
  RunOrders orders_;
  std::optional<Duration> longest_request_delay_;
  RunRecord record_;
};

}  // namespace

void add_tested_command(TestedCommand test, Host host, System& system) {
  if (test.check) stop_buffering(test.program, host.program);
  const auto date = std::make_shared<CommandDate>();
  host.program.observer = date;
  const auto search = std::make_shared<CommandSearch>(std::move(test), date);
  system.machines.push_back(std::move(host));
  system.search = search;
  system.extensions.emplace_back(
      [search](Deployment& deployment) { return search->join(deployment); });
}

}  // namespace keelson::programs
