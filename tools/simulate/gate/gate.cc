#include "tools/simulate/gate/gate.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <numeric>

#include "core/base/bytes.h"
#include "scenarios/stage/search.h"
#include "tools/files.h"
#include "tools/simulate/command.h"
#include "tools/simulate/failures/explaining.h"
#include "tools/simulate/failures/shrinking.h"
#include "tools/simulate/gate/gate_report.h"
#include "tools/simulate/gate/gate_text.h"
#include "tools/simulate/gate/shares.h"
#include "tools/simulate/runs/campaign.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/subprocess.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

using WallClock = std::chrono::steady_clock;

// The canary fails by design in a known share of its seeds, so this many must show a failure, and
// one rare delay is all that it takes.
constexpr std::string_view kCanary = "canary";
constexpr std::uint64_t kCanarySeeds = 60;
constexpr std::size_t kCanaryChoices = 5;
constexpr std::int64_t kCanaryShrinkMs = 20'000;
// So many sorts of failure are worth a closer look in one gate.
constexpr std::size_t kFailuresShrunk = 5;

// Hands the scenario that has had the least of its share the next seed.
class FairSource {
 public:
  FairSource(const GateOptions& options, std::vector<std::string> names, const Shares& shares)
      : options_(options), names_(std::move(names)), spent_ns_(names_.size()),
        given_(names_.size()) {
    for (const std::string& name : names_) weights_.push_back(shares.weight(name));
    const std::optional<Claim>& claim = this_program().claim;
    if (!claim || !options.scenarios.empty()) return;
    const std::uint64_t all = std::accumulate(weights_.begin(), weights_.end(), std::uint64_t{0});
    for (std::size_t i = 0; i < names_.size(); ++i) {
      if (std::ranges::count(claim->scenarios, names_[i]) == 0) continue;
      weights_[i] = std::max(weights_[i], all / 2 / claim->scenarios.size());
    }
  }

  std::optional<Job> next() {
    if (is_over()) return std::nullopt;
    std::size_t chosen = 0;
    for (std::size_t i = 1; i < names_.size(); ++i) {
      if (cost(i) < cost(chosen)) chosen = i;
    }
    ++total_given_;
    const std::uint64_t nth = given_[chosen]++;
    return Job{.scenario = names_[chosen], .seed = seed(chosen, nth), .times = options_.times};
  }

  void on_outcome(const Outcome& outcome) {
    const auto found = std::find(names_.begin(), names_.end(), outcome.scenario);
    spent_ns_[static_cast<std::size_t>(found - names_.begin())] += outcome.wall_ns;
  }

 private:
  bool is_over() const {
    if (options_.seeds > 0) return total_given_ >= options_.seeds;
    return WallClock::now() - start_ >= std::chrono::milliseconds(options_.time_ms);
  }

  // Time spent; before anything is known of it, seeds given. By count of seeds the gate is the same
  // whatever the machine does, so then only they count.
  std::uint64_t cost(std::size_t i) const {
    constexpr std::uint64_t kUnit = 1'000'000;
    if (options_.seeds > 0) return given_[i] * kUnit / weights_[i];
    return (static_cast<std::uint64_t>(spent_ns_[i]) + given_[i]) * Shares::kLeast / weights_[i];
  }

  std::uint64_t seed(std::size_t scenario, std::uint64_t nth) const {
    const std::uint64_t number = nth * options_.shards + options_.shard;
    // Consecutive seeds share out the chances of a tested command, without a gap.
    const bool is_in_row = search_of(*find_scenario(names_[scenario])) != nullptr;
    const std::string name =
        fmt::format("{}/{}/{}", options_.base, names_[scenario], is_in_row ? 0 : number);
    return (hash64(name) >> 16) + (is_in_row ? number : 0);  // 48 bits: short enough to read out.
  }

  const GateOptions& options_;
  const std::vector<std::string> names_;
  const WallClock::time_point start_ = WallClock::now();
  std::vector<std::uint64_t> weights_;
  std::vector<std::int64_t> spent_ns_;
  std::vector<std::uint64_t> given_;
  std::uint64_t total_given_ = 0;
};

// The gate must be able to see, and to shrink what it sees: a scenario that fails by design does so
// here. Says what was seen of it, or nothing.
std::string watch_canary(const GateOptions& options) {
  std::uint64_t given = 0;
  const auto next_job = [&]() -> std::optional<Job> {
    if (given == kCanarySeeds) return std::nullopt;
    const std::string name = fmt::format("{}/{}/{}", options.base, kCanary, given++);
    return Job{.scenario = std::string(kCanary), .seed = hash64(name) >> 16};
  };
  const CampaignOptions campaign{.workers = options.workers, .until_failure = true};
  const auto summaries = run_campaign(campaign, next_job, kCanarySeeds);
  if (summaries.empty() || summaries.front().failures.empty()) return {};
  const std::uint64_t seed = summaries.front().failures.front().seed;
  WorkerPool pool(options.workers);
  const auto shrunk =
      shrink_job(pool, {.scenario = std::string(kCanary), .seed = seed},
                 {.budget_ms = kCanaryShrinkMs},
                 fmt::format("{}/canary-{}.shrunk.repro", options.out_directory, seed));
  if (!shrunk || shrunk->outcome.choices.size() > kCanaryChoices) return {};
  return fmt::format("was seen to fail by seed {}, and shrunk from {} choices to {}", seed,
                     shrunk->failing.choices.size(), shrunk->outcome.choices.size());
}

// Files about the first failure of each sort, beside its .repro, which the campaign has written.
std::vector<std::string> look_closer(const GateOptions& options,
                                     const std::vector<Summary>& summaries) {
  std::vector<std::string> files;
  std::size_t sorts = 0;
  for (const Summary& summary : summaries) {
    for (const auto& [fingerprint, repro] : summary.repro_files) {
      const std::string stem =
          options.out_directory + "/" + file_stem(summary.scenario, repro.seed);
      std::error_code ignored;
      if (!std::filesystem::exists(repro.path, ignored)) continue;
      files.push_back(repro.path);
      if (++sorts > kFailuresShrunk || options.shrink_ms == 0) continue;
      WorkerPool pool(options.workers);
      const std::string shrunk = stem + ".shrunk.repro";
      const Job job{.scenario = summary.scenario, .seed = repro.seed};
      if (shrink_job(pool, job, {.budget_ms = options.shrink_ms}, shrunk)) files.push_back(shrunk);
      const Result<sim::Repro> shown = read_repro(files.back());
      const TellingOrder order{replay_line(program_name(), files.back()), stem + ".html"};
      if (shown) (void)explain(pool, *shown, order, options.times);
      if (std::filesystem::exists(order.page, ignored)) files.push_back(order.page);
    }
  }
  return files;
}

Result<Shares> read_shares(const std::string& path) {
  const auto text = files::read(path);
  if (!text) return Shares{};  // The first gate has no past.
  return Shares::from_json(*text);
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
                              .scenarios = options.scenarios};
  TRY(auto regressions, run_regressions(options.regressions, search));
  if (regressions.empty() && options.are_regressions_named) {
    fmt::print(stderr, "{}: warning: '{}' has no .repro file\n", program_name(),
               options.regressions);
  }
  return regressions;
}

}  // namespace

int run_gate(const GateOptions& options) {
  std::vector<std::string> names = options.scenarios;
  if (names.empty()) {
    for (const auto& scenario : this_program().scenarios) {
      if (!scenario.fails_by_design) names.emplace_back(scenario.name);
    }
  }
  std::erase(names, kCanary);
  for (auto name = names.begin(); name != names.end(); ++name) {
    if (std::find(names.begin(), name, *name) == name) continue;
    return usage("--scenario: '" + *name + "' was given twice");
  }
  if (names.empty()) return usage("--scenario: name a scenario other than the canary");
  auto shares = read_shares(options.shares_file);
  if (!shares) return usage(options.shares_file + ": " + shares.error().message);
  auto regressions = run_stored_failures(options);
  if (!regressions) return usage(regressions.error().message);

  GateReport report;
  report.shards = {{.base = options.base, .index = options.shard, .count = options.shards}};
  if (!options.scenarios.empty()) report.shards.front().scenarios = names;
  report.regressions = *std::move(regressions);
  report.canary = watch_canary(options);
  FairSource source(options, names, *shares);
  const CampaignOptions campaign{.workers = options.workers,
                                 .runs = CampaignOptions::Runs::twice_in_two_processes,
                                 .out_directory = options.out_directory,
                                 .time_ms = options.seeds == 0 ? options.time_ms : 0,
                                 .has_controls = !options.skips_controls};
  report.scenarios = run_campaign(
      campaign, [&] { return source.next(); }, options.seeds,
      [&](const Outcome& outcome) { source.on_outcome(outcome); });
  report.artifacts = look_closer(options, report.scenarios);
  for (const Regression& each : report.regressions) {
    if (!each.new_file.empty()) report.artifacts.push_back(each.new_file);
  }

  fmt::print("{}", options.json ? to_json(report) + "\n" : to_text(report, options.verbose));
  shares->learn(report.scenarios);
  const auto save = [](const std::string& path, const std::string& text) {
    return path.empty() ? Result<void>() : files::write(path, text);
  };
  const auto saved = check_flags({{"--shares", save(options.shares_file, shares->to_json() + "\n")},
                                  {"--junit", save(options.junit_file, to_junit(report))}});
  return saved ? static_cast<int>(exit_code(report)) : usage(saved.error().message);
}

}  // namespace keelson::simulate
