// Tested by tests/tools/test_gate_verdict.py.
#include "tools/simulate/gate/gate.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <deque>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/text.h"
#include "scenarios/base/search.h"
#include "tools/common/files.h"
#include "tools/engine/failures/explaining.h"
#include "tools/engine/failures/shrinking.h"
#include "tools/engine/reports/coverage_report.h"
#include "tools/engine/reports/summary.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/runs/campaign.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/runs/seed_plan.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/job.h"
#include "tools/engine/workers/outcome.h"
#include "tools/engine/workers/worker_pool.h"
#include "tools/simulate/command.h"
#include "tools/simulate/gate/checkpoint.h"
#include "tools/simulate/gate/earlier_build.h"
#include "tools/simulate/gate/gate_report.h"
#include "tools/simulate/gate/gate_text.h"
#include "tools/simulate/gate/other_checkout.h"
#include "tools/simulate/gate/seed_source.h"

namespace keelson::simulate {

namespace {

// TestedBuild: what a gate learns from the baselines, before its first seed.
struct TestedBuild {
  // The options and the pool outlive this object. It adds to the scenarios the tests to skip.
  TestedBuild(const GateOptions& options, std::vector<ScenarioSpec>& specs, WorkerPool& pool);

  std::string digest;                // It is empty if a baseline did not end.
  std::vector<SeedPlan> plans;       // These two are by scenario.
  std::deque<EarlierBuild> earlier;  // It is empty without --before.
  std::int64_t took_ms = 0;
  Result<void> is_present_code;  // See check_is_present_code().
  std::vector<Summary> failed;   // These have the failures of baselines, for a gate without seeds.
  bool compiles = true;
};

// Tested by tests/tools/test_campaigns.py and test_before.py.

std::string digest_of_builds(const std::map<std::string, Outcome>& builds) {
  std::uint64_t digest = 0;
  for (const auto& [name, outcome] : builds) {
    if (outcome.build.empty()) return "";
    digest = hash64(outcome.build, digest);
  }
  return fmt::format("{:012x}", digest >> 16);
}

bool is_error_of_compiler(const scenarios::Finding& finding) {
  return !finding.is_excused() && finding.has(scenarios::Sign::does_not_compile);
}

std::int64_t patience_with_test_ms() {
  constexpr std::int64_t kLeastMs = 4000;
  return std::max(time_left_ms() / 2, kLeastMs);
}

// A test that takes half of the gate would leave no time for its own seeds, or for those of
// the others. A runner may ignore that it is to skip the test, which then gets its time.
void skip_slow_tests(Job& job, Outcome& outcome, WorkerPool& pool) {
  const std::vector<std::string> given = job.scenario.skipped;
  while (job.plans && job.plans->test_ms > 0 && outcome.failure &&
         !outcome.failure->facts.test.empty()) {
    const std::string test = outcome.failure->facts.test;
    const bool is_new = std::ranges::count(job.scenario.skipped, test) == 0;
    if (is_new) {
      job.scenario.skipped.push_back(test);
    } else {
      std::erase(job.scenario.skipped, test);
    }
    job.plans->test_ms = is_new ? patience_with_test_ms() : 0;
    fmt::print(stderr, "the test '{}' holds the baseline up{}\n", test.substr(test.find(':') + 1),
               is_new ? ", so the gate begins anew without it" : ", and its runner cannot skip it");
    outcome = run_one(pool, job);
  }
  // Another test may need a skipped one, and some runners fail if no test is left.
  const auto red = std::ranges::find_if_not(outcome.found, &scenarios::Finding::is_excused);
  if (!job.plans || job.scenario.skipped == given || red == outcome.found.end()) return;
  fmt::print(stderr,
             "skipping may be the cause of a failure, so the gate waits for all tests: {}\n",
             first_lines(red->message, 1));
  job.scenario.skipped = given;
  job.plans->test_ms = 0;
  outcome = run_one(pool, job);
}

TestedBuild::TestedBuild(const GateOptions& options, std::vector<ScenarioSpec>& specs,
                         WorkerPool& pool) {
  std::vector<Job> jobs;
  std::set<std::string> programs;
  for (const ScenarioSpec& spec : specs) {
    const std::string folder_before =
        options.before.empty() ? "" : EarlierBuild(options, spec, pool).folder();
    // All scenarios in C++ of one program have the same build.
    if (!spec.is_described() && !programs.insert(spec.program).second) continue;
    // Workers share the baseline of a command, but each calibrates servers by itself.
    const bool has_servers = spec.is_described() && search_of(*find_scenario(spec)) == nullptr;
    Job job{.scenario = spec, .times = options.times, .wants_build = true};
    if (spec.is_described())
      job.plans = PlanOrder{.folder_before = folder_before, .test_ms = patience_with_test_ms()};
    jobs.insert(jobs.end(), has_servers ? pool.size() : 1, job);
  }
  const std::int64_t left_ms = time_left_ms();
  std::vector<Outcome> outcomes = run_all(pool, jobs, "");
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    ScenarioSpec& spec = *std::ranges::find(specs, jobs[i].scenario);
    skip_slow_tests(jobs[i], outcomes[i], pool);
    spec = jobs[i].scenario;
  }
  took_ms = left_ms - time_left_ms();
  std::map<std::string, Outcome> builds;
  for (std::size_t i = 0; i < jobs.size(); ++i) builds[jobs[i].scenario.name()] = outcomes[i];
  digest = digest_of_builds(builds);
  for (const ScenarioSpec& spec : specs) {
    const Outcome& build = builds[spec.name()];
    if (!options.before.empty()) earlier.emplace_back(options, spec, pool);
    if (!options.before.empty() && spec.is_described() && is_present_code)
      is_present_code = check_is_present_code(spec, options.before, build.files_of_baseline);
    Summary summary;
    summary.scenario = spec;
    summary.ledger.add(findings_of(build));
    if (std::ranges::any_of(build.found, is_error_of_compiler)) {
      compiles = false;
      summary.notes.insert("the command does not compile, so the gate ran no seed");
    }
    // If the earlier build excuses the baseline's failure, only whole seeds show what that hides.
    const bool stays_whole = summary.has_failed() && !options.before.empty();
    plans.push_back(
        plan_of_shard(options, spec, stays_whole ? decltype(build.parts)() : build.parts));
    if (summary.has_failed()) failed.push_back(std::move(summary));
  }
}

// ExamplePage: the page of one run that put the claim to the test and kept it. It shows what a pass
// means.
class ExamplePage {
 public:
  // The options outlive this object.
  explicit ExamplePage(const GateOptions& options) : options_(options) {}

  // The first suitable run is repeated and drawn at once, because the seeds use up all time.
  void offer(const Outcome& outcome);
  // Names the page if the gate has passed. Among the pages of failures it would mislead, so it is
  // otherwise removed.
  void add_to(GateReport& report) const;

 private:
  const GateOptions& options_;
  const std::string path_ = options_.out_directory + "/claim.html";
  Outcome first_;
  std::optional<Outcome> again_;
};

// A gate of all scenarios waits for one of the claim's own, whose few faults are easy to follow.
bool is_example_of_claim(const GateOptions& options, const Outcome& outcome) {
  const std::optional<Claim>& claim = this_program().claim;
  if (!claim || outcome.failure || !outcome.found.empty()) return false;
  const bool is_own = std::ranges::count(claim->scenarios, outcome.scenario.name()) > 0;
  return outcome.counts.contains(claim->examples) && (is_own || !options.scenarios.empty());
}

void ExamplePage::offer(const Outcome& outcome) {
  if (again_ || options_.shard != 0 || !is_example_of_claim(options_, outcome)) return;
  const TellingOrder order{.repeat = repeat_line(outcome), .page = path_, .is_summary = true};
  WorkerPool pool(1);
  first_ = outcome;
  again_ = run_one(pool, {.scenario = outcome.scenario,
                          .seed = outcome.seed,
                          .times = options_.times,
                          .telling = order});
}

void ExamplePage::add_to(GateReport& report) const {
  if (options_.shard != 0 || !this_program().claim) return;
  // A worker that was killed has no events.
  if (again_ && !again_->is_cut_off && again_->events > 0) {
    if (again_->telling.error.empty()) report.example_page = path_;
    for (Summary& each : report.scenarios) {
      if (each.scenario != first_.scenario || again_->digest == first_.digest) continue;
      each.divergences.push_back(fmt::format("{} --seed {} gave {:016x}, and {:016x} for its page",
                                             each.scenario.name(), first_.seed, first_.digest,
                                             again_->digest));
    }
  }
  if (exit_code(report) == ExitCode::held) return;
  report.example_page.clear();
  std::remove(path_.c_str());
}

using WallClock = std::chrono::steady_clock;

// The canary fails by design in a known share of its seeds, so this many must show a failure, and
// one rare delay is all that it takes.
constexpr const char* kCanary = "canary";
constexpr std::uint64_t kCanarySeeds = 60;
constexpr std::size_t kCanaryChoices = 5;
constexpr std::int64_t kCanaryShrinkMs = 20'000;
// So many sorts of failure are worth a closer look in one gate.
constexpr std::size_t kFailuresShrunk = 5;

// The gate must be able to see, and to shrink what it sees: a scenario that fails by design does so
// here. Says what was seen of it, or nothing.
std::string watch_canary(const GateOptions& options) {
  std::uint64_t given = 0;
  const auto next_job = [&]() -> std::optional<Job> {
    if (given == kCanarySeeds) return std::nullopt;
    const std::string name = fmt::format("{}/{}/{}", options.base, kCanary, given++);
    return Job{.scenario = built_in(kCanary), .seed = hash64(name) >> 16};
  };
  const CampaignOptions campaign{.workers = options.workers, .until_failure = true};
  const auto summaries = run_campaign(campaign, next_job, kCanarySeeds);
  if (summaries.empty() || summaries.front().failures().empty()) return {};
  const std::uint64_t seed = summaries.front().failures().front().seed;
  WorkerPool pool(options.workers);
  const std::string file = fmt::format("{}/canary-{}.shrunk.repro", options.out_directory, seed);
  const auto shrunk = shrink_job(pool, {.scenario = built_in(kCanary), .seed = seed},
                                 {.budget_ms = kCanaryShrinkMs, .measures_rates = false}, file);
  std::remove(file.c_str());  // A user would take it for a failure of their own.
  if (!shrunk || shrunk->outcome.choices.size() > kCanaryChoices) return {};
  return fmt::format("was seen to fail by seed {}, and shrunk from {} choices to {}", seed,
                     shrunk->failing.choices.size(), shrunk->outcome.choices.size());
}

// The log of a CI job is often all that its reader gets.
void add_to_example(Summary& summary, const std::string& fingerprint, const Outcome& told,
                    const TellingOrder& order) {
  const auto example =
      std::ranges::find(summary.examples, fingerprint, &Summary::Example::fingerprint);
  if (example == summary.examples.end() || !told.failure) return;
  example->account += fmt::format("  the smallest run that was found {}\n{}  replay: {}\n",
                                  verdict_of(*told.failure), told.telling.text, order.repeat);
}

// Files about the first failure of each sort, beside its .repro, which the campaign has written.
// An earlier start of the shard has made the files in `earlier`.
std::vector<std::string> look_closer(const GateOptions& options, WorkerPool& pool,
                                     std::vector<Summary>& summaries,
                                     const std::vector<std::string>& earlier) {
  std::vector<std::string> files;
  std::size_t sorts = 0;
  for (Summary& summary : summaries) {
    for (const auto& [fingerprint, repro] : summary.repro_files) {
      const std::string stem =
          options.out_directory + "/" + file_stem(summary.scenario, repro.seed);
      std::error_code ignored;
      if (!std::filesystem::exists(repro.path, ignored)) continue;
      files.push_back(repro.path);
      if (++sorts > kFailuresShrunk || options.shrink_ms == 0) continue;
      const std::string shrunk = stem + ".shrunk.repro";
      if (std::ranges::count(earlier, stem + ".html") > 0) {
        std::ranges::copy_if(earlier, std::back_inserter(files), [&](const std::string& each) {
          return each == shrunk || each == stem + ".html";
        });
        continue;
      }
      const Job job{.scenario = summary.scenario, .seed = repro.seed};
      if (shrink_job(pool, job, {.budget_ms = options.shrink_ms}, shrunk)) files.push_back(shrunk);
      const Result<sim::Repro> shown = read_repro(files.back());
      const TellingOrder order{.repeat = replay_line(program_name(), files.back()),
                               .page = stem + ".html",
                               .is_brief = true};
      if (shown)
        add_to_example(summary, fingerprint, explain(pool, *shown, order, options.times), order);
      if (std::filesystem::exists(order.page, ignored)) files.push_back(order.page);
      if (is_time_up()) summary.notes.insert("no time was left to shrink and draw each failure");
    }
  }
  return files;
}

Result<Shares> read_shares(const std::string& path) {
  auto bytes = files::read(path);
  if (!bytes) return Shares{};  // The first gate has no past.
  TRY(const std::string text, bytes_after_signature(*std::move(bytes), path));
  Result<Shares> shares = Shares::from_json(text);
  if (!shares) return Error{shares.error().code, path + ": " + shares.error().message};
  return shares;
}

Result<std::vector<Regression>> run_stored_failures(const GateOptions& options) {
  std::error_code ignored;
  if (!options.are_regressions_named && !std::filesystem::exists(options.regressions, ignored)) {
    return std::vector<Regression>();
  }
  const SearchSettings search{.budget_ms = options.search_ms,
                              .base = fmt::format("{}/{}", options.base, options.shard),
                              .workers = options.workers,
                              .out_directory = options.out_directory,
                              .scenarios = options.scenarios,
                              .shard = options.shard,
                              .shards = options.shards,
                              .percent_run_twice = options.percent_run_twice,
                              .policy = options.policy};
  TRY(auto regressions, run_regressions(options.regressions, search));
  if (regressions.empty() && options.shard == 0 && options.are_regressions_named) {
    fmt::print(stderr, "{}: warning: '{}' has no .repro file\n", program_name(),
               options.regressions);
  }
  return regressions;
}

// Runs one shard, and keeps its checkpoint up to date.
class ShardRun {
 public:
  ShardRun(const GateOptions& options, std::vector<ScenarioSpec> specs, const Shares& shares)
      : options_(options),
        specs_(std::move(specs)),
        pool_(options.workers, options.policy),
        build_(options, specs_, pool_),
        source_(options, specs_, shares, build_.plans, resume()) {}

  Result<GateReport> run() {
    TRY(build_.is_present_code);
    save();
    if (report_.canary.empty()) report_.canary = watch_canary(options_);
    if (build_.compiles) {
      TRY(report_.regressions, run_stored_failures(options_));
    }
    for (const Regression& each : report_.regressions) {
      if (each.failure) announce(each.file, *each.failure);
    }
    save();
    if (build_.compiles) run_seeds();
    if (seeds() == 0 || !build_.compiles) explain_lack_of_seeds();
    save();
    report_.artifacts = look_closer(options_, pool_, report_.scenarios, report_.artifacts);
    for (const Regression& each : report_.regressions) {
      if (!each.new_file.empty()) report_.artifacts.push_back(each.new_file);
    }
    report_.shards.front().is_unfinished = was_told_to_stop();
    example_.add_to(report_);
    save();
    return report_;
  }

 private:
  std::vector<SeedProgress> resume() {
    std::vector<std::string> names;
    for (const ScenarioSpec& spec : specs_) {
      if (!options_.scenarios.empty()) names.push_back(spec.name());
    }
    const Shard shard{.base = options_.base,
                      .index = options_.shard,
                      .count = options_.shards,
                      .scenarios = names,
                      .build = build_.digest,
                      .is_unfinished = true,
                      .percent_run_twice = options_.percent_run_twice};
    Checkpoint earlier = checkpoint_to_resume(options_, shard, pool_).value_or(Checkpoint());
    const auto lacks_lines = [&](const Summary& each) {
      return !options_.coverage_file.empty() && each.scenario.is_described() && !each.line_coverage;
    };
    if (std::ranges::any_of(earlier.report.scenarios, lacks_lines) ||
        !std::ranges::equal(earlier.progress, build_.plans, {}, &SeedProgress::plan,
                            &SeedPlan::digest))
      earlier = {};
    report_ = std::move(earlier.report);
    report_.shards = {shard};
    if (seeds() > 0)
      fmt::print(stderr, "going on after the {} in {}\n", counted(seeds(), "seed"),
                 options_.out_directory);
    return earlier.progress;
  }

  std::uint64_t seeds() const { return judge(report_).seeds; }

  void explain_lack_of_seeds() {
    if (!build_.failed.empty()) report_.scenarios = build_.failed;
    for (Summary& each : report_.scenarios) {
      if (build_.compiles) each.review(options_.policy);
    }
    const bool has_taken_time = build_.took_ms > time_after_build_ms_;
    if (has_taken_time && build_.compiles && !was_told_to_stop() && specs_.front().is_described())
      report_.shards.front().baseline_ms = build_.took_ms;
  }

  std::size_t position_of(const Summary& summary) const {
    return std::ranges::find(specs_, summary.scenario) - specs_.begin();
  }

  void run_seeds() {
    CampaignOptions campaign{.workers = options_.workers,
                             .runs = CampaignOptions::Runs::twice_in_two_processes,
                             .out_directory = options_.out_directory,
                             .percent_run_twice = options_.percent_run_twice,
                             .explain_ms = options_.explain_ms,
                             .leaves_time_to_shrink = options_.shrink_ms > 0,
                             .pool = &pool_,
                             .earlier = report_.scenarios,
                             .covers_lines = !options_.coverage_file.empty(),
                             .seeds_run_twice = source_.first_seeds()};
    if (const auto& claim = this_program().claim; claim && specs_.size() > 1)
      campaign.uncounted = built_in(claim->walk);
    // The stored failures are shared out from the first shard on, and the controls from the last.
    for (std::uint64_t i = options_.shards - 1 - options_.shard;
         i < specs_.size() && !options_.skips_controls; i += options_.shards) {
      campaign.with_controls.push_back(specs_[i]);
    }
    campaign.on_progress = [this](const std::vector<Summary>& so_far) {
      if (WallClock::now() < next_save_) return;
      report_.scenarios = so_far;
      save();
    };
    campaign.start_of_earlier_build_ms = build_.took_ms;
    campaign.ask_earlier_build = [this](Summary& each) {
      if (!build_.earlier.empty()) build_.earlier[position_of(each)].examine(each);
    };
    const auto take = [this](const Outcome& outcome) {
      source_.on_outcome(outcome);
      if (outcome.failure) announce(fmt::format("seed {}", outcome.seed), *outcome.failure);
      example_.offer(outcome);
    };
    const std::uint64_t expected = options_.seeds == 0 ? 0 : options_.seeds - seeds();
    report_.scenarios = run_campaign(
        campaign, [this] { return source_.next(); }, expected, take);
    for (Summary& each : report_.scenarios) build_.plans[position_of(each)].complete(each);
    if (seeds() < options_.seeds && !report_.scenarios.empty() && !was_told_to_stop()) {
      report_.scenarios.front().notes.insert("--time was not enough for all of --seeds");
    }
  }

  // The standard output is for the report, which may be JSON.
  void announce(const std::string& run, const scenarios::Failure& failure) {
    if (!announced_.insert(failure.fingerprint).second) return;
    fmt::print(stderr, "{}{} {}\n", isatty(STDERR_FILENO) == 1 ? "\r\033[K" : "", run,
               first_lines(verdict_of(failure), announced_.size() == 1 ? 3 : 1));
    next_save_ = {};
  }

  // On a slow disk it saves less often.
  void save() {
    // The earlier checkpoint may be of this very build.
    if (report_.shards.front().build.empty() && was_told_to_stop()) return;
    const WallClock::time_point began = WallClock::now();
    const Result<void> saved = save_checkpoint(options_, report_, source_.progress());
    if (!saved && announced_.insert(saved.error().message).second) {
      fmt::print(stderr, "{}: warning: {}\n", program_name(), saved.error().message);
    }
    next_save_ = began + std::max<WallClock::duration>(std::chrono::seconds(1),
                                                       50 * (WallClock::now() - began));
  }

  const GateOptions& options_;
  std::vector<ScenarioSpec> specs_;
  WorkerPool pool_;
  TestedBuild build_;
  const std::int64_t time_after_build_ms_ = time_left_ms();
  GateReport report_;
  SeedSource source_;
  std::set<std::string> announced_;
  WallClock::time_point next_save_;
  ExamplePage example_{options_};
};

}  // namespace

int run_gate(const GateOptions& options) {
  std::vector<ScenarioSpec> specs =
      options.scenarios.empty() ? default_scenarios() : options.scenarios;
  std::erase(specs, built_in(kCanary));
  for (auto spec = specs.begin(); spec != specs.end(); ++spec) {
    if (std::find(specs.begin(), spec, *spec) == spec) continue;
    return usage("--scenario: '" + spec->name() + "' was given twice");
  }
  if (specs.empty()) return usage("--scenario: name a scenario other than the canary");
  auto shares = read_shares(options.shares_file);
  if (!shares) return usage(shares.error().message);
  const Result<GateReport> ended = ShardRun(options, specs, *shares).run();
  if (!ended) return usage(ended.error().message);
  const GateReport& report = *ended;
  fmt::print("{}", options.json ? to_json(report) + "\n" : to_text(report, options.verbose));
  shares->learn(report.scenarios);
  const auto save = [](const std::string& path, const std::string& text) {
    return path.empty() ? Result<void>() : files::write(path, text);
  };
  const auto saved =
      check_flags({{"--shares", save(options.shares_file, shares->to_json() + "\n")},
                   {"--junit", save(options.junit_file, to_junit(report))},
                   {"--coverage", write_lcov(options.coverage_file, report.scenarios)}});
  return saved ? static_cast<int>(exit_code(report)) : usage(saved.error().message);
}

}  // namespace keelson::simulate
