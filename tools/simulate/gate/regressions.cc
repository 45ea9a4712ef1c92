// Tested by tests/tools/test_verdicts.py.
#include "tools/simulate/gate/regressions.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "sim/shrinking/shrink.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/workers/struck_faults.h"

namespace keelson::simulate {

namespace {

Result<std::vector<std::string>> repro_files_in(const std::string& folder) {
  std::vector<std::string> files;
  std::error_code failure;
  for (std::filesystem::recursive_directory_iterator entry(folder, failure), end;
       !failure && entry != end; entry.increment(failure)) {
    if (entry->path().extension() == ".repro") files.push_back(entry->path().string());
  }
  if (failure) {
    return Error{ErrorCode::invalid_argument,
                 "--regressions: cannot list '" + folder + "': " + failure.message()};
  }
  std::sort(files.begin(), files.end());
  return files;
}

// The files of earlier releases list no faults. But an aimed fault has a stream of choices for its
// site, which a run that misses the site never draws from.
std::vector<std::string> missed_sites(const sim::Repro& repro, const Outcome& outcome) {
  constexpr std::string_view kAimed = "plan/aimed/";
  const sim::ChoicesByStream drawn = sim::by_stream(outcome.choices);
  std::vector<std::string> missed;
  for (const auto& [stream, choices] : repro.choices) {
    if (!stream.starts_with(kAimed)) continue;
    const auto found = drawn.find(stream);
    if (found == drawn.end() || found->second.back().nth < choices.back().nth) {
      missed.push_back("aimed at " + stream.substr(kAimed.size()));
    }
  }
  return missed;
}

Result<Regression> run_regression(const std::string& file, WorkerPool& one, WorkerPool& other) {
  TRY(const sim::Repro repro, read_repro(file));
  TRY(Job job, find_run(file, std::nullopt));
  job.wants_faults = true;
  const Outcome outcome = run_one(one, job);
  Regression regression{.file = file,
                        .scenario = job.scenario,
                        .matched = outcome.matched,
                        .failure = outcome.failure,
                        .is_deterministic = outcome.digest == run_one(other, job).digest};
  for (const auto& [stream, choices] : repro.choices) regression.listed += choices.size();
  if (outcome.failure) return regression;
  regression.missed_faults = repro.faults.empty() ? missed_sites(repro, outcome)
                                                  : missed_faults(repro.faults, outcome.struck);
  regression.is_accepted = std::ranges::any_of(outcome.evidence.accepted,
                                               [](const auto& entry) { return entry.second > 0; });
  return regression;
}

}  // namespace

std::string Regression::staleness() const {
  if (!missed_faults.empty()) {
    const std::size_t more = missed_faults.size() - 1;
    return fmt::format("its fault '{}' no longer strikes{}", missed_faults.front(),
                       more == 0 ? "" : fmt::format(", like {} more", more));
  }
  if (2 * matched >= listed) return "";
  return fmt::format("the run asked for {} of its {} choices", matched, listed);
}

Result<std::vector<Regression>> run_regressions(const std::string& folder) {
  TRY(const std::vector<std::string> files, repro_files_in(folder));
  std::vector<Regression> all;
  if (files.empty()) return all;
  WorkerPool one(1);
  WorkerPool other(1);
  for (const std::string& file : files) {
    TRY(Regression regression, run_regression(file, one, other));
    all.push_back(std::move(regression));
  }
  return all;
}

}  // namespace keelson::simulate
