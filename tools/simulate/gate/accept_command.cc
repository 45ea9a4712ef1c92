// `keelson-sim accept`: adds the failures of reports to the list of known failures.
// Tested by tests/tools/test_known_list.py.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <ranges>

#include "tools/common/files.h"
#include "tools/engine/reports/turns.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/workers/known_failures.h"
#include "tools/simulate/command.h"
#include "tools/simulate/gate/merging.h"

namespace keelson::simulate {

namespace {

constexpr const char* kHeadOfList =
    "# Known failures, one in each line. They are counted, but do not fail a run or a gate.\n"
    "# Remove a line when its bug is fixed. A comment such as \" # bug 812\" may follow it.\n";

class NewEntries {
 public:
  explicit NewEntries(const Policy& policy) : policy_(policy) {}

  void add(const GateReport& report) {
    for (const Summary& summary : report.scenarios) add(summary);
    for (Regression each : report.regressions) {
      each.review(policy_);
      for (const scenarios::Finding& finding : each.found) add(finding, each.scenario, 0);
    }
    for (const GateReport& other : report.other_builds) add(other);
  }

  // Returns the rates by entry.
  std::map<std::string, sim::Rate> all() const {
    std::map<std::string, sim::Rate> entries = of_list_;
    for (const auto& [entry, seeds_by_scenario] : with_broadest_needs()) {
      sim::Rate& highest = entries[entry.text()];
      for (const auto& [scenario, seeds] : seeds_by_scenario) {
        if (seeds == 0) continue;
        const sim::Rate rate = rate_of_failure(sums_.at(scenario), entry.fingerprint, seeds);
        if (rate.percent() > highest.percent()) highest = rate;
      }
    }
    return entries;
  }

 private:
  using Counts = std::map<scenarios::KnownCause, std::map<std::string, std::uint64_t>>;

  void add(const Summary& summary) {
    Summary& sum = sums_[summary.scenario.name()];
    sum.seeds += summary.seeds;
    sum.add_findings(summary.findings);
    for (const auto& [key, each] : summary.ledger.book().findings)
      add(each, summary.scenario.name(), each.origin == scenarios::Origin::seed ? each.seeds : 0);
    for (const auto& [entry, rate] : summary.ledger.book().too_frequent) {
      if (!policy_.rates.contains(entry) || policy_.rates.at(entry) != rate) of_list_[entry] = rate;
    }
  }

  void add(const scenarios::Finding& finding, const std::string& scenario, std::uint64_t seeds) {
    if (finding.is_excused() || !can_be_excused(finding) ||
        decide(finding, policy_).rule == scenarios::Rule::accept)
      return;
    for (const auto& entry : policy_.unlisted(finding)) counts_[entry][scenario] += seeds;
    if (finding.is_timing_assumption() && !policy_.accepts_timing_assumptions())
      of_list_[scenarios::kTimingAssumption] = {};
  }

  // An entry with a broad need accepts the other seeds of its cause too, so its rate must have
  // them.
  Counts with_broadest_needs() const {
    Counts merged;
    for (const auto& each : counts_) {
      const auto broad = std::ranges::find_if(counts_, [&](const auto& other) {
        return other.first.fingerprint == each.first.fingerprint &&
               other.first.cause == each.first.cause && !scenarios::is_narrow(other.first.need);
      });
      for (const auto& [scenario, seeds] : each.second)
        merged[broad == counts_.end() ? each.first : broad->first][scenario] += seeds;
    }
    return merged;
  }

  const Policy& policy_;
  std::map<std::string, Summary> sums_;       // By scenario.
  Counts counts_;                             // It has the failed seeds of each scenario.
  std::map<std::string, sim::Rate> of_list_;  // These entries belong to no new failure.
};

Result<int> accept_failures(const std::vector<std::string>& paths, const Policy& policy) {
  NewEntries found(policy);
  for (const std::string& path : paths) {
    for (const Result<GateReport>& report : reports_at(path, true)) {
      if (!report) return report.error();
      found.add(*report);
    }
  }
  const std::map<std::string, sim::Rate> entries = found.all();
  const std::string path = policy.path_of_list.empty() ? kKnownFailuresFile : policy.path_of_list;
  std::string text = kHeadOfList;
  if (std::error_code ignored; std::filesystem::exists(path, ignored)) {
    TRY(const std::string stored, files::read_text(path));
    // The new lines end with LF, so all lines do. Boost's replace_all() would declare an end() that
    // Clang finds ambiguous in Boost.JSON, which other files of this unit use.
    text = stored | std::views::split(std::string_view("\r\n")) | std::views::join_with('\n') |
           std::ranges::to<std::string>();
  }
  if (!text.empty() && !text.ends_with('\n')) text += '\n';
  std::string added;
  for (const auto& [entry, rate] : entries) added += as_line_of_list(entry, rate) + "\n";
  if (!added.empty() || text == kHeadOfList) TRY(files::write(path, text + added));
  fmt::print("{}Added {} to {}.\n", added, counted(entries.size(), "line"), path);
  return 0;
}

}  // namespace

cli::Command add_accept(cli::Command& app, Command& chosen, const Policy& policy) {
  const auto paths = std::make_shared<std::vector<std::string>>();
  cli::Command command =
      app.add_command("accept", "Add the failures of reports to the list of known failures");
  command.add("reports PATH", *paths, "A gate's --out folder, or the --json of run, gate or merge")
      .required();
  command.set_footer("The list is keelson-known.txt, or the file of --known.");
  command.on_chosen(
      [&, paths] { chosen = [&, paths] { return accept_failures(*paths, policy); }; });
  return command;
}

}  // namespace keelson::simulate
