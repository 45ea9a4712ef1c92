// Tested by tests/tools/test_campaigns.py. bench/campaign measures it.
#include "tools/simulate/gate/merging.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include "core/base/text.h"
#include "tools/common/files.h"
#include "tools/engine/this_program.h"
#include "tools/simulate/gate/checkpoint.h"

namespace keelson::simulate {

namespace {

Result<GateReport> report_of_run(const std::string& text) {
  Result<Summary> summary = summary_from_json(text);
  if (!summary) return Error{ErrorCode::corrupt, "not the output of `gate --json` or `run --json`"};
  GateReport report;
  report.scenarios.push_back(*std::move(summary));
  return report;
}

Result<GateReport> read_report(const std::string& path, bool takes_runs) {
  TRY(const std::string bytes, files::read(path));
  if (bytes.empty()) {
    return Error{
        ErrorCode::corrupt,
        path + ": the output of `gate --json` is empty; name that shard's --out folder instead"};
  }
  const Result<std::string> plain = plain_text(bytes);
  const std::string& text = plain ? *plain : bytes;
  Result<GateReport> report = gate_report_from_json(text);
  if (!report && report.error().code == ErrorCode::corrupt && takes_runs)
    report = report_of_run(text);
  if (!report) return Error{report.error().code, path + ": " + report.error().message};
  return report;
}

Result<void> add_to_its_build(std::vector<GateReport>& builds, const GateReport& report) {
  const auto fits = [&](const GateReport& build) {
    return std::ranges::find_first_of(build.shards, report.shards, are_of_different_builds) ==
           build.shards.end();
  };
  const auto found = std::ranges::find_if(builds, fits);
  TRY(merge_into(found == builds.end() ? builds.emplace_back() : *found, report));
  for (const GateReport& other : report.other_builds) TRY(add_to_its_build(builds, other));
  return {};
}

// A lower rank is worse. Of equal verdicts, that of more shards counts.
auto rank_of_build(const GateReport& report) {
  using enum ExitCode;
  constexpr ExitCode kOrder[] = {broken, simulator_fault, not_deterministic, vacuous, held};
  return std::pair(std::ranges::find(kOrder, exit_code(report)) - kOrder,
                   -std::ssize(report.shards));
}

}  // namespace

std::vector<Result<GateReport>> reports_at(const std::string& path, bool takes_runs) {
  namespace fs = std::filesystem;
  std::error_code error;
  if (!fs::is_directory(path, error)) return {read_report(path, takes_runs)};
  std::set<std::string> checkpoints;
  for (fs::recursive_directory_iterator
           entry(path, fs::directory_options::skip_permission_denied, error),
       end;
       !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.starts_with(kCheckpointPrefix) && name.ends_with(".json"))
      checkpoints.insert(entry->path());
  }
  std::vector<Result<GateReport>> reports;
  reports.reserve(checkpoints.size());
  for (const std::string& each : checkpoints) reports.push_back(read_report(each, false));
  if (reports.empty())
    reports.emplace_back(bad_input("no gate has left a report in the directory '" + path + "'"));
  return reports;
}

Result<GateReport> merge_reports(const std::vector<std::string>& paths, const Policy& policy,
                                 const std::string& base) {
  const auto has_base = [&](const Shard& shard) { return shard.base == base; };
  std::vector<GateReport> builds;
  std::vector<std::string> unreadable;
  for (const std::string& path : paths) {
    for (const Result<GateReport>& report : reports_at(path, false)) {
      if (!report) {
        unreadable.push_back(report.error().message);
      } else if (!base.empty() && std::ranges::none_of(report->shards, has_base)) {
        continue;
      } else if (const Result<void> added = add_to_its_build(builds, *report); !added) {
        return Error{ErrorCode::invalid_argument, path + ": " + added.error().message};
      }
    }
  }
  if (builds.empty() && unreadable.empty())
    return Error{ErrorCode::invalid_argument, "no report has the base '" + base + "'"};
  if (builds.empty()) return Error{ErrorCode::invalid_argument, unreadable.front()};
  for (GateReport& each : builds) review_report(each, policy);
  const auto worst = std::ranges::min_element(builds, {}, rank_of_build);
  GateReport whole = std::move(*worst);
  builds.erase(worst);
  whole.other_builds = std::move(builds);
  whole.unreadable = std::move(unreadable);
  return whole;
}

}  // namespace keelson::simulate
