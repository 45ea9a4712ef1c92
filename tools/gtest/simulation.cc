// The front of the engine for tests. docs/internals/tester.md has its steps.
// Tested by tests/tools/gtest/test_macros.py and tests/tools/test_fronts.py.
#include "tools/gtest/simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <string>

#include "core/base/result.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/test_events.h"
#include "tools/common/files.h"
#include "tools/common/shell_word.h"
#include "tools/engine/failures/explaining.h"
#include "tools/engine/failures/regressions.h"
#include "tools/engine/failures/shrinking.h"
#include "tools/engine/reports/evidence_report.h"
#include "tools/engine/reports/test_report.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/runs/test_program.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/repro_location.h"
#include "tools/engine/workers/failure_text.h"
#include "tools/engine/workers/test_worker.h"
#include "tools/engine/workers/time_limit.h"
#include "tools/engine/workers/world_evidence.h"
#include "tools/gtest/fixture_plan.h"
#include "tools/gtest/last_failure.h"
#include "tools/gtest/placement_search.h"
#include "tools/gtest/seed_search.h"
#include "tools/gtest/settings.h"
#include "tools/gtest/test_scenario.h"
#include "tools/simulate/command.h"

namespace keelson::gtest {

namespace {

using simulate::Outcome;

constexpr const char* kNotDeterministic =
    "not deterministic: the test depends on something outside its world";

// REQUIRES: the run has failed.
TestVerdict verdict_on(const Outcome& run, const std::string& more) {
  const scenarios::Failure& failure = run.failure.value();
  return {Ending::failed,
          fmt::format("{}seed {} failed at {}: {}\n{}", say_blame(run), run.seed,
                      scenarios::say(failure.at), failure.message, more),
          run.blame == simulate::Blame::keelson};
}

simulate::RunTimes times_to_repeat(const scenarios::Failure& failure) {
  return failure.oracle == scenarios::promise::kStuck ? simulate::kTimesIfStuck
                                                      : simulate::RunTimes();
}

bool has_evidence(const simulate::Summary& summary) {
  return !summary.reached.empty() || std::ranges::any_of(summary.counts, [](const auto& count) {
    return count.first == simulate::kBegunFaults || count.first == scenarios::kCountOfStaleProbes ||
           count.first.starts_with(scenarios::kCountOfCalls);
  });
}

// Only a test with a ClusterStorm has this count.
std::string say_stale_probes(const simulate::Summary& summary) {
  const auto count = summary.counts.find(scenarios::kCountOfStaleProbes);
  if (count == summary.counts.end()) return "";
  return fmt::format("  {} met a stale leader\n", simulate::counted(count->second, "probe"));
}

class TestFront {
 public:
  TestFront(const SimulatedTest& test, Settings settings, FixturePlan& fixture)
      : test_(test), settings_(std::move(settings)), fixture_(fixture) {
    // ctest starts a program by its full path, and in another folder than the reader's. The printed
    // paths must then be full too.
    std::error_code ignored;
    if (simulate::this_program().called_as.starts_with('/')) {
      settings_.out = std::filesystem::absolute(settings_.out, ignored);
    }
  }

  TestVerdict run_seeds() {
    if (std::optional<TestVerdict> verdict = run_last_failure()) return *verdict;
    // --gtest_repeat calls a test again in the same process.
    static std::map<std::string, std::uint64_t> seeds_used;
    std::uint64_t& used = seeds_used[test_.name];
    if (used > 0 && !settings_.is_seed_named) {
      settings_.first_seed += used;
      fmt::print("this repeat begins with seed {}\n", settings_.first_seed);
    }
    const SeedRange range{job_of_seed(settings_.first_seed), settings_.seeds, settings_.time};
    if (test_.settings.explore.faults > 0) {
      used += settings_.seeds;
      return explore(range);
    }
    const Searched searched = search(range);
    used += std::max<std::uint64_t>(searched.summary.seeds, settings_.time ? 0 : settings_.seeds);
    return searched.early ? *searched.early : judge(searched);
  }

  Result<TestVerdict> replay() {
    TRY(const std::string text, files::read_after_signature(settings_.replay));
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
    fixture_.give_up_overlap();
    TRY(simulate::Regression found, run_stored_failure());
    if (!found.is_deterministic && fixture_.share_randomness()) {
      TRY(found, run_stored_failure());
    }
    const std::string& file = found.new_file.empty() ? settings_.replay : found.new_file;
    TRY(const sim::Repro repro, simulate::read_repro(file));
    if (found.failure) {
      TestVerdict told = explain(repro, file, {.scenario = {}, .failure = found.failure});
      told.text.insert(0, found.answer + "\n");
      return told;
    }
    write_trace(simulate::job_of_repro(repro));
    if (!is_well(found)) return TestVerdict{Ending::failed, verdict(found)};
    if (found.has_warning()) fmt::print("{}: {}\n", file, verdict(found));
    if (!found.answer.empty()) fmt::print("{}: {}\n", file, found.answer);
    return TestVerdict();
  }

 private:
  Searched search(const SeedRange& range) { return search_seeds(range, fixture_, settings_.jobs); }

  TestVerdict explore(const SeedRange& range) {
    const PlacementsSearched found =
        search_placements(range, test_.settings.explore, fixture_, settings_.jobs);
    const simulate::Summary& summary = found.searched.summary;
    if (found.searched.early) return *found.searched.early;
    if (found.searched.failed || !summary.divergences.empty()) return judge(found.searched);
    if (!found.is_exhausted) return {Ending::failed, "vacuous: " + found.account};
    if (!missing_evidence(summary).empty()) return judge(found.searched);
    for (const auto& [warning, runs] : summary.evidence.warnings)
      fmt::print("warning: {}\n", warning);
    fmt::print("{}{}", found.account, marks_as_text(summary));
    return {};
  }

  Result<simulate::Regression> run_stored_failure() {
    return simulate::run_regression(settings_.replay, {.budget_ms = settings_.search_ms,
                                                       .workers = fixture_.jobs(settings_.jobs),
                                                       .out_directory = settings_.out + "/found"});
  }

  // After an edit, the shrunk run may pass while its seed still fails, so both are run.
  std::optional<TestVerdict> run_last_failure() {
    const std::optional<std::uint64_t> seed = last_failure().seed();
    if (!seed || settings_.is_seed_named) return std::nullopt;
    fmt::print("the last failure runs first: seed {}\n", *seed);
    const std::string file = stem_of(*seed) + ".repro";
    const Result<sim::Repro> stored = simulate::read_repro(file);
    if (stored) {
      const Searched again = search({simulate::job_of_repro(*stored)});
      const bool is_shrunk = again.failed && stored->shrunk == sim::kFullyShrunk &&
                             again.failed->failure->fingerprint == stored->fingerprint;
      if (is_shrunk && again.summary.divergences.empty())
        return explain(*stored, file, *again.failed);
      if (again.failed) return judge(again);
    }
    const Searched again = search({job_of_seed(*seed)});
    if (again.failed) return judge(again);
    last_failure().forget();
    return std::nullopt;
  }

  TestVerdict judge(const Searched& searched) {
    const simulate::Summary& summary = searched.summary;
    TestVerdict verdict;
    if (searched.failed) {
      verdict = shrink_and_explain(searched.job_of_failed, *searched.failed);
    } else {
      write_trace(job_of_seed(settings_.first_seed));
    }
    std::string& text = verdict.text;
    if (!summary.divergences.empty())
      text += fmt::format("{}\n  {}\n", kNotDeterministic, summary.divergences[0]);
    for (const std::string& each : missing_evidence(summary)) text += "vacuous: " + each + "\n";
    if (text.empty() && (has_evidence(summary) || settings_.time)) {
      fmt::print("{}held in {}, with {}\n{}{}", caveats_as_text(summary),
                 simulate::counted(summary.seeds, "seed"), say_evidence(summary),
                 say_stale_probes(summary), marks_as_text(summary));
    }
    if (!text.empty()) verdict.ending = Ending::failed;
    return verdict;
  }

  TestVerdict shrink_and_explain(const simulate::Job& job, const Outcome& failed) {
    const auto unshrunk = [&](const std::string& why) {
      return verdict_on(failed,
                        fmt::format("  repeat: {}\n{}",
                                    command_with("KEELSON_SEED", std::to_string(job.seed)), why));
    };
    const Result<void> usable = files::prepare_directory(settings_.out);
    if (!usable) return unshrunk("  KEELSON_OUT: " + usable.error().message + "\n");
    last_failure().remember(job.seed);
    // The choices of a run that has ended its process are unknown.
    if (failed.failure->oracle == scenarios::promise::kProcess) return unshrunk("");
    const std::string file = stem_of(job.seed) + ".repro";
    int signal = 0;
    const auto shrunk = shrink(job, failed.failure.value(), file, signal);
    TestVerdict verdict =
        shrunk ? explain(shrunk->repro, file, failed)
               : unshrunk("  a later run was not shrunk: " + shrunk.error().message + "\n");
    if (signal == 0) return verdict;
    fmt::print("stopped; this is the best result so far:\n{}", verdict.text);
    fixture_.finish();
    simulate::die_of(signal);
  }

  // It tells the failure first, since a time limit of CI may kill the process without warning.
  Result<simulate::Shrunk> shrink(simulate::Job job, const scenarios::Failure& failure,
                                  const std::string& file, int& signal) {
    const simulate::CaughtStopSignals caught(signal);
    if (settings_.shrink_ms > 0) {
      fmt::print("found with KEELSON_SEED={}: {}\nshrinking; Ctrl-C shows the best result so far\n",
                 job.seed, failure.message);
      std::fflush(stdout);
    }
    job.times = times_to_repeat(failure);
    simulate::WorkerPool pool(fixture_.jobs(settings_.jobs));
    return shrink_job(pool, job, {.budget_ms = settings_.shrink_ms, .measures_rates = false}, file);
  }

  TestVerdict explain(const sim::Repro& repro, const std::string& file, Outcome failed) {
    const simulate::TellingOrder order{.repeat = command_with("KEELSON_REPLAY", file),
                                       .page = stem_of(repro.seed) + ".html",
                                       .trace = settings_.trace,
                                       .is_brief = true};
    (void)files::prepare_directory(settings_.out);  // The telling has the error.
    simulate::WorkerPool pool(fixture_.jobs(settings_.jobs));
    const Outcome told =
        simulate::explain(pool, repro, order, times_to_repeat(failed.failure.value()));
    failed.seed = repro.seed;
    if (!told.failure) return verdict_on(failed, std::string(kNotDeterministic) + "\n");
    return verdict_on(told,
                      fmt::format("{}  repeat: {}\n  page: {}\n", told.telling.text, order.repeat,
                                  told.telling.error.empty() ? order.page : told.telling.error));
  }

  void write_trace(simulate::Job job) {
    if (settings_.trace.empty()) return;
    job.telling = {.trace = settings_.trace};
    simulate::WorkerPool pool(1);
    (void)run_one(pool, job);
  }

  simulate::Job job_of_seed(std::uint64_t seed) const {
    return {.scenario = simulate::built_in(test_.name), .seed = seed};
  }

  LastFailure last_failure() const { return {settings_.out, simulate::as_file_name(test_.name)}; }

  std::string stem_of(std::uint64_t seed) const {
    return settings_.out + "/" + simulate::file_stem(simulate::built_in(test_.name), seed);
  }

  std::string command_with(const char* variable, const std::string& value) const {
    return fmt::format("{}={} {} --gtest_filter={}", variable, shell_word(value),
                       shell_word(simulate::this_program().called_as), shell_word(test_.name));
  }

  const SimulatedTest& test_;
  Settings settings_;
  FixturePlan& fixture_;
};

// Returns the exit code of a command such as `keelson-sim show`, with this test as its scenario.
int run_command([[maybe_unused]] const SimulatedTest& test, std::vector<std::string> words) {
#ifdef KEELSON_TEST_COMMANDS
  std::vector<char*> arguments;
  arguments.reserve(words.size());
  for (std::string& word : words) arguments.push_back(word.data());
  const simulate::ThisProgram program = simulate::this_program();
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

// The tester has several processes, and each sets the fixture up for itself. Returns false if that
// has ended the test.
bool prepare_for_tester(const SimulatedTest& test, FixturePlan& fixture) {
  const Result<Settings> settings = read_settings(test.settings, testing_variables());
  const bool may_overlap = settings && settings->jobs > 1U;
  fixture.order().takes_lock = !may_overlap;
  const NamedTexts variables = fixture.examine(/*seed=*/1);
  for (std::string& warning : warnings_under_tester(test.settings, variables))
    fixture.order().warnings.push_back(std::move(warning));
  return !test.has_fixture_failed && !fixture.has_ended_test();
}

Result<TestVerdict> run_by_settings(const SimulatedTest& test, FixturePlan& fixture) {
  // SetUp() may change the variables, and even correct them.
  const Result<Settings> early = read_settings(test.settings, testing_variables());
  const NamedTexts variables = fixture.examine(early ? early->first_seed : 1);
  TRY(const Settings settings, read_settings(test.settings, variables));
  if (const auto usable = files::check_writable(settings.trace); !usable)
    return simulate::bad_input("KEELSON_TRACE: " + usable.error().message);
  for (const std::string& warning : settings.warnings) fmt::print("warning: {}\n", warning);
  if (fixture.has_ended_test()) return TestVerdict();
  TestFront front(test, settings, fixture);
  if (settings.replay.empty()) return front.run_seeds();
  Result<TestVerdict> verdict = front.replay();
  return verdict ? verdict : simulate::bad_input("KEELSON_REPLAY: " + verdict.error().message);
}

}  // namespace

TestVerdict run_seeds(const SimulatedTest& test) {
  FixturePlan fixture(test);
  simulate::set_this_program(program_of(test, fixture.order()));
  if (auto words = simulate::take_handed_command(); !words.empty()) {
    prepare_for_tester(test, fixture);
    const int code = run_command(test, std::move(words));
    fixture.finish();
    std::exit(code);
  }
  if (simulate::is_test_worker()) {
    if (prepare_for_tester(test, fixture)) simulate::serve_as_test_worker();
    return {};
  }
  const Result<TestVerdict> result = run_by_settings(test, fixture);
  TestVerdict verdict = result ? *result : TestVerdict{Ending::failed, result.error().message};
  for (const auto& [name, value] : fixture.order().notes.variables_of_body.read())
    fmt::print("warning: the body sets {}, which is too late; set it in SetUp\n", name);
  test.framework->report(verdict);
  fixture.finish();
  return verdict;
}

}  // namespace keelson::gtest
