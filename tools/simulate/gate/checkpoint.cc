// Tested by tests/tools/test_campaigns.py.
#include "tools/simulate/gate/checkpoint.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <boost/describe/class.hpp>
#include <boost/json.hpp>
#include <cstdio>

#include "core/base/bytes.h"
#include "tools/common/files.h"
#include "tools/engine/reruns/ordered_runs.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

BOOST_DESCRIBE_STRUCT(SeedProgress, (), (given, open, plan, ended, spent_us))
BOOST_DESCRIBE_STRUCT(Summary::ReproFile, (), (seed, path))

namespace {

std::string path_of_checkpoint(const GateOptions& options) {
  return fmt::format("{}/{}{}.json", options.out_directory, kCheckpointPrefix, options.shard);
}

// It covers all that decides a shard's seeds and their results.
std::string key_of_checkpoint(const GateOptions& options, const Shard& shard) {
  const std::string text =
      fmt::format("{}\n{}\n{}\n{}\n{}\n{}", shard.base, shard.count, shard.build,
                  options.times.run_ms, fmt::join(shard.scenarios, "\n"), options.policy.text());
  return fmt::format("2-{:016x}", hash64(text + options.before));
}

// Boost.JSON throws if a member is missing or has another type.
std::optional<Checkpoint> parse_checkpoint(const std::string& text, const std::string& key) {
  namespace json = boost::json;
  const json::value state = json::parse(text).at("checkpoint");
  Result<GateReport> report = gate_report_from_json(text);
  if (!report || report->shards.size() != 1 || state.at("key").as_string() != key)
    return std::nullopt;
  for (Summary& each : report->scenarios) {
    if (find_scenario(each.scenario) == nullptr) return std::nullopt;
    each.repro_files =
        json::value_to<decltype(each.repro_files)>(state.at("files").at(each.scenario.name()));
    each.notes.clear();
  }
  return Checkpoint{*std::move(report),
                    json::value_to<std::vector<SeedProgress>>(state.at("seeds"))};
}

// The build's digest misses a fix in a data file or in an installed library.
bool are_failures_still_there(const GateReport& report, const RunTimes& times, WorkerPool& pool) {
  constexpr std::size_t kFailuresRepeated = 4;
  std::vector<Job> jobs;
  for (const Summary& summary : report.scenarios) {
    if (!summary.divergences.empty() && !report.shards.front().is_unfinished) return false;
    for (const Outcome& each : summary.kinds_of_failures()) {
      if (first_red(each.found) == nullptr) return false;  // The baseline has run again anyway.
      if (jobs.size() < kFailuresRepeated)
        jobs.push_back({.scenario = each.scenario, .seed = each.seed, .times = times});
    }
  }
  return std::ranges::all_of(run_all(pool, jobs, ""),
                             [](const Outcome& each) { return each.failure || each.is_cut_off; });
}

}  // namespace

std::optional<Checkpoint> checkpoint_to_resume(const GateOptions& options, const Shard& shard,
                                               WorkerPool& pool) {
  const Result<std::string> text = files::read(path_of_checkpoint(options));
  if (!text || shard.build.empty()) return std::nullopt;
  std::optional<Checkpoint> found;
  try {
    found = parse_checkpoint(*text, key_of_checkpoint(options, shard));
  } catch (const std::exception&) {
    fmt::print(stderr, "{}: warning: {} is damaged, so the shard starts anew\n", program_name(),
               path_of_checkpoint(options));
  }
  // The verdict could not say that as many seeds were repeated as were asked for.
  if (!found || found->report.shards.front().percent_run_twice < options.percent_run_twice)
    return std::nullopt;
  std::uint64_t given = 0;
  for (const SeedProgress& each : found->progress) given += each.given;
  // A gate with --seeds that has ended is run again, since it would otherwise test nothing.
  const bool has_ended = given == options.seeds && !found->report.shards.front().is_unfinished;
  if (options.seeds > 0 && (given > options.seeds || has_ended)) return std::nullopt;
  return are_failures_still_there(found->report, options.times, pool) ? found : std::nullopt;
}

Result<void> save_checkpoint(const GateOptions& options, const GateReport& report,
                             const std::vector<SeedProgress>& progress) {
  namespace json = boost::json;
  json::object repro_files;
  for (const Summary& each : report.scenarios)
    repro_files[each.scenario.name()] = json::value_from(each.repro_files);
  json::value whole = json::parse(to_json(report));
  whole.as_object()["checkpoint"] =
      json::object{{"key", key_of_checkpoint(options, report.shards.front())},
                   {"seeds", json::value_from(progress)},
                   {"files", std::move(repro_files)}};
  const std::string path = path_of_checkpoint(options);
  const std::string draft = fmt::format("{}.{}", path, getpid());
  const Result<void> written = files::write(draft, printable_json(whole) + "\n");
  const int descriptor = open(draft.c_str(), O_WRONLY | O_CLOEXEC);
  const bool is_saved =
      written && fsync(descriptor) == 0 && std::rename(draft.c_str(), path.c_str()) == 0;
  close(descriptor);
  if (is_saved) return {};
  std::remove(draft.c_str());
  return written ? bad_input("cannot replace '" + path + "'") : written.error();
}

}  // namespace keelson::simulate
