// The front of the engine for tests. docs/internals/tester.md has its steps.
// Tested by tests/tools/gtest/test_macros.py and tests/tools/test_fronts.py.
#include "tools/gtest/simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "core/base/number.h"
#include "core/base/result.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/test_events.h"
#include "scenarios/base/time_grammar.h"
#include "tools/common/files.h"
#include "tools/common/shell_word.h"
#include "tools/gtest/test_scenario.h"
#include "tools/simulate/command.h"
#include "tools/simulate/failures/explaining.h"
#include "tools/simulate/failures/regressions.h"
#include "tools/simulate/failures/shrinking.h"
#include "tools/simulate/reports/evidence_report.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/runs/campaign.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/runs/test_program.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/specs/repro_location.h"
#include "tools/simulate/workers/processors.h"
#include "tools/simulate/workers/test_worker.h"
#include "tools/simulate/workers/time_limit.h"
#include "tools/simulate/workers/world_evidence.h"

namespace keelson::gtest {

namespace {

using simulate::Outcome;

// The environment variables of simulated tests. docs/testing/library-reference.md lists them.

struct Settings {
  std::uint64_t first_seed = 0;
  std::uint64_t seeds = 0;
  std::int64_t shrink_ms = 0;
  std::int64_t search_ms = 0;
  std::string replay;  // A .repro file to run in place of seeds, or empty.
  std::string out;     // The folder for the files of failures.
  std::string trace;   // The file for the trace of one run, or empty.
  std::size_t jobs = 1;
};

constexpr std::size_t kJobsMax = 256;  // Each job takes a file descriptor.

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string trimmed_variable(const char* name) {
  constexpr const char* kBlanks = " \t\r\n";
  std::string text = variable(name);
  text.erase(text.find_last_not_of(kBlanks) + 1);
  text.erase(0, text.find_first_not_of(kBlanks));
  return text;
}

Result<std::int64_t> milliseconds_in(const char* name, const char* otherwise) {
  const std::string text = trimmed_variable(name);
  const auto time = scenarios::parse_time_or_seconds(text.empty() ? otherwise : text);
  if (time) return std::chrono::ceil<std::chrono::milliseconds>(*time).count();
  return Error{ErrorCode::invalid_argument, fmt::format("{}: {}", name, time.error().message)};
}

// Returns nothing if the variable is unset or blank.
Result<std::optional<std::uint64_t>> number_in(const char* name, std::uint64_t least) {
  const std::string text = trimmed_variable(name);
  const auto number = parse_number(text);
  if (text.empty() || (number && *number >= least)) return number;
  return Error{ErrorCode::invalid_argument,
               fmt::format("{} must be a whole number from {} to 2^64-1, but it is '{}'", name,
                           least, text)};
}

// Errors: invalid_argument, with the name of the variable.
Result<Settings> read_settings() {
  TRY(const auto seed, number_in("KEELSON_SEED", 0));
  TRY(const auto seeds, number_in("KEELSON_SEEDS", 1));
  TRY(const auto jobs, number_in("KEELSON_JOBS", 1));
  TRY(const auto shrink_ms, milliseconds_in("KEELSON_SHRINK_SECONDS", "1m"));
  TRY(const auto search_ms, milliseconds_in("KEELSON_SEARCH", "2m"));
  const std::string out = variable("KEELSON_OUT");
  return Settings{
      .first_seed = seed.value_or(1),
      .seeds = seeds.value_or(seed ? 1 : 100),
      .shrink_ms = shrink_ms,
      .search_ms = search_ms,
      .replay = variable("KEELSON_REPLAY"),
      .out = out.empty() ? "keelson-failures" : out,
      .trace = variable("KEELSON_TRACE"),
      .jobs = std::clamp<std::size_t>(jobs.value_or(simulate::default_workers()), 1, kJobsMax)};
}

constexpr std::uint64_t kDiscardsInARowMax = 1000;
constexpr std::uint64_t kSeedsRunTwice = 100;
constexpr const char* kNotDeterministic =
    "not deterministic: the test depends on something outside its world";

std::string say_failure(std::uint64_t seed, const scenarios::Failure& failure) {
  return fmt::format("seed {} failed at {}: {}\n", seed, scenarios::say(failure.at),
                     failure.message);
}

simulate::RunTimes times_to_repeat(const scenarios::Failure& failure) {
  return failure.oracle == scenarios::promise::kStuck ? simulate::kTimesIfStuck
                                                      : simulate::RunTimes();
}

bool has_faults_or_calls(const simulate::Summary& summary) {
  return std::ranges::any_of(summary.counts, [](const auto& count) {
    return count.first == simulate::kBegunFaults ||
           count.first.starts_with(scenarios::kCountOfCalls);
  });
}

class TestFront {
 public:
  TestFront(const SimulatedTest& test, Settings settings)
      : test_(test), settings_(std::move(settings)) {
    // ctest starts a program by its full path, and in another folder than the reader's. The printed
    // paths must then be full too.
    std::error_code ignored;
    if (simulate::this_program().called_as.starts_with('/')) {
      settings_.out = std::filesystem::absolute(settings_.out, ignored);
    }
  }

  TestVerdict run_seeds() {
    std::optional<TestVerdict> early;
    std::uint64_t seed = settings_.first_seed;
    std::uint64_t counting = 0;  // These seeds have begun, and were not discarded.
    bool has_failed = false;
    std::uint64_t discarded = 0;
    const auto next_job = [&]() -> std::optional<simulate::Job> {
      if (early || counting == settings_.seeds) return std::nullopt;
      ++counting;
      return simulate::Job{
          .scenario = simulate::built_in(test_.name), .seed = seed++, .may_print = true};
    };
    const auto take = [&](const Outcome& outcome) {
      discarded = outcome.discarded.empty() ? 0 : discarded + 1;
      if (discarded > 0) --counting;
      has_failed = has_failed || outcome.failure;
      if (!outcome.skipped.empty()) early = {Ending::skipped, outcome.skipped};
      if (discarded < kDiscardsInARowMax) return;
      early = {Ending::failed, fmt::format("{} seeds in a row were discarded, the last by {}",
                                           kDiscardsInARowMax, outcome.discarded)};
    };
    simulate::CampaignOptions options{.workers = settings_.jobs,
                                      .runs = simulate::CampaignOptions::Runs::twice_in_one_process,
                                      .until_failure = true,
                                      .jobs_run_twice = kSeedsRunTwice};
    // A seed may be discarded after the last one has begun.
    while (!early && !has_failed && counting < settings_.seeds) {
      options.earlier = run_campaign(options, next_job, settings_.seeds - counting, take);
    }
    return early ? *early : judge(options.earlier.at(0));
  }

  Result<TestVerdict> replay() {
    TRY(const std::string text, files::read(settings_.replay));
    const auto stored = sim::parse_repro(text);
    const std::string name = stored ? simulate::scenario_of(*stored).source : test_.name;
    if (name != test_.name) {
      const std::string whose = "KEELSON_REPLAY names a failure of " + name;
      if (!test_.has_test || test_.has_test(name)) return TestVerdict{Ending::skipped, whose};
      return TestVerdict{
          Ending::failed,
          whose +
              ", but this program has no such test; if it was renamed, edit the file's 'scenario'"};
    }
    const simulate::SearchSettings search{.budget_ms = settings_.search_ms,
                                          .workers = settings_.jobs,
                                          .out_directory = settings_.out + "/found"};
    TRY(const simulate::Regression found, run_regression(settings_.replay, search));
    const std::string& file = found.new_file.empty() ? settings_.replay : found.new_file;
    TRY(const sim::Repro repro, simulate::read_repro(file));
    if (found.failure)
      return TestVerdict{Ending::failed,
                         found.answer + "\n" + explain(repro, file, *found.failure)};
    write_trace(simulate::job_of_repro(repro));
    if (!is_well(found)) return TestVerdict{Ending::failed, verdict(found)};
    if (!found.answer.empty()) fmt::print("{}: {}\n", file, found.answer);
    return TestVerdict();
  }

 private:
  TestVerdict judge(const simulate::Summary& summary) {
    std::string text;
    if (!summary.has_failed()) {
      write_trace({.scenario = simulate::built_in(test_.name), .seed = settings_.first_seed});
    } else {
      // The report must not depend on which worker was faster.
      const Outcome first = summary.failures().front();
      if (first.failure) text = shrink_and_explain(first.seed, *first.failure);
    }
    if (!summary.divergences.empty())
      text += fmt::format("{}\n  {}\n", kNotDeterministic, summary.divergences[0]);
    for (const std::string& each : missing_evidence(summary)) text += "vacuous: " + each + "\n";
    if (text.empty() && has_faults_or_calls(summary)) {
      fmt::print("{}held in {}, with {}\n", caveats_as_text(summary),
                 simulate::counted(settings_.seeds, "seed"), say_evidence(summary));
    }
    return {text.empty() ? Ending::passed : Ending::failed, text};
  }

  std::string shrink_and_explain(std::uint64_t seed, const scenarios::Failure& failure) {
    std::string plain = fmt::format("{}  repeat: {}\n", say_failure(seed, failure),
                                    command_with("KEELSON_SEED", std::to_string(seed)));
    if (failure.oracle == scenarios::promise::kProcess) return plain;  // Its choices are unknown.
    if (const auto usable = files::prepare_directory(settings_.out); !usable) {
      return plain + "  KEELSON_OUT: " + usable.error().message + "\n";
    }
    const std::string file = stem_of(seed) + ".repro";
    int signal = 0;
    const auto shrunk = shrink(seed, failure, file, signal);
    std::string report =
        shrunk ? explain(shrunk->repro, file, failure)
               : plain + "  a later run was not shrunk: " + shrunk.error().message + "\n";
    if (signal == 0) return report;
    fmt::print("stopped; this is the best result so far:\n{}", report);
    simulate::die_of(signal);
  }

  // It tells the failure first, since a time limit of CI may kill the process without warning.
  Result<simulate::Shrunk> shrink(std::uint64_t seed, const scenarios::Failure& failure,
                                  const std::string& file, int& signal) {
    const simulate::CaughtStopSignals caught(signal);
    if (settings_.shrink_ms > 0) {
      fmt::print("found with KEELSON_SEED={}: {}\nshrinking; Ctrl-C shows the best result so far\n",
                 seed, failure.message);
      std::fflush(stdout);
    }
    const simulate::Job job{.scenario = simulate::built_in(test_.name),
                            .seed = seed,
                            .times = times_to_repeat(failure)};
    return shrink_job(pool_, job, {.budget_ms = settings_.shrink_ms, .measures_rates = false},
                      file);
  }

  std::string explain(const sim::Repro& repro, const std::string& file,
                      const scenarios::Failure& failure) {
    const simulate::TellingOrder order{.repeat = command_with("KEELSON_REPLAY", file),
                                       .page = stem_of(repro.seed) + ".html",
                                       .trace = settings_.trace,
                                       .is_brief = true};
    (void)files::prepare_directory(settings_.out);  // The telling has the error.
    const Outcome told = simulate::explain(pool_, repro, order, times_to_repeat(failure));
    if (!told.failure) return say_failure(repro.seed, failure) + kNotDeterministic + "\n";
    return fmt::format("{}{}  repeat: {}\n  page: {}\n", say_failure(repro.seed, *told.failure),
                       told.telling.text, order.repeat,
                       told.telling.error.empty() ? order.page : told.telling.error);
  }

  void write_trace(simulate::Job job) {
    if (settings_.trace.empty()) return;
    job.telling = {.trace = settings_.trace};
    (void)run_one(pool_, job);
  }

  std::string stem_of(std::uint64_t seed) const {
    return settings_.out + "/" + simulate::file_stem(simulate::built_in(test_.name), seed);
  }

  std::string command_with(const char* variable, const std::string& value) const {
    return fmt::format("{}={} {} --gtest_filter={}", variable, shell_word(value),
                       shell_word(simulate::this_program().called_as), shell_word(test_.name));
  }

  const SimulatedTest& test_;
  Settings settings_;
  simulate::WorkerPool pool_{settings_.jobs};
};

// Returns the exit code of a command such as `keelson-sim show`, with this test as its scenario.
int run_command([[maybe_unused]] const SimulatedTest& test, std::vector<std::string> words) {
#ifdef KEELSON_TEST_COMMANDS
  std::vector<char*> arguments;
  arguments.reserve(words.size());
  for (std::string& word : words) arguments.push_back(word.data());
  const simulate::ThisProgram program = program_of(test);
  return simulate::run_program(static_cast<int>(arguments.size()), arguments.data(),
                               {.about = "Runs " + test.name,
                                .version = {},
                                .scenarios = program.scenarios,
                                .forks = program.forks});
#else
  fmt::print(stderr, "{}: build the test with -DKEELSON_TEST_COMMANDS=ON to open its files\n",
             words.front());
  return 2;
#endif
}

}  // namespace

TestVerdict run_seeds(const SimulatedTest& test) {
  if (auto words = simulate::take_handed_command(); !words.empty())
    std::exit(run_command(test, std::move(words)));
  simulate::set_this_program(program_of(test));
  if (simulate::serve_as_test_worker(test.has_fixture_failed)) return {};
  const auto settings = read_settings();
  if (!settings) return {Ending::failed, settings.error().message};
  if (const auto usable = files::check_writable(settings->trace); !usable) {
    return {Ending::failed, "KEELSON_TRACE: " + usable.error().message};
  }
  TestFront front(test, *settings);
  if (settings->replay.empty()) return front.run_seeds();
  const Result<TestVerdict> verdict = front.replay();
  return verdict ? *verdict
                 : TestVerdict{Ending::failed, "KEELSON_REPLAY: " + verdict.error().message};
}

}  // namespace keelson::gtest
