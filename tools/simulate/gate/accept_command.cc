// `keelson-sim accept`: adds the failures of reports to the list of known failures.
// Tested by tests/tools/test_known_list.py.
#include <fmt/format.h>

#include <filesystem>
#include <memory>
#include <set>

#include "tools/common/files.h"
#include "tools/simulate/command.h"
#include "tools/simulate/gate/merging.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/workers/known_failures.h"

namespace keelson::simulate {

namespace {

constexpr const char* kHeadOfList =
    "# Known failures, one in each line. They are counted, but do not fail a run or a gate.\n"
    "# Remove a line when its bug is fixed. A comment such as \" # bug 812\" may follow it.\n";

void collect_entries(const GateReport& report, std::set<std::string>& entries) {
  const auto add = [&](const scenarios::Failure& failure) {
    if (exit_code_of(failure) == ExitCode::broken) entries.insert(failure.fingerprint);
  };
  for (const Summary& summary : report.scenarios) {
    for (const FailureKind& kind : summary.kinds()) {
      add(kind.failure);
      if (kind.is_timing_assumption) entries.insert(kTimingAssumption);
    }
  }
  for (const Regression& each : report.regressions) {
    if (each.failure) add(*each.failure);
  }
  for (const GateReport& other : report.other_builds) collect_entries(other, entries);
}

Result<void> accept_failures(const std::vector<std::string>& paths) {
  std::set<std::string> entries;
  for (const std::string& path : paths) {
    for (const Result<GateReport>& report : reports_at(path, true)) {
      if (!report) return report.error();
      collect_entries(*report, entries);
    }
  }
  const KnownFailures& known = known_failures();
  std::erase_if(entries,
                [&](const std::string& each) { return known.entry_for(each).has_value(); });
  const std::string path = known.path.empty() ? kKnownFailuresFile : known.path;
  std::string text = kHeadOfList;
  if (std::error_code ignored; std::filesystem::exists(path, ignored)) {
    TRY(text, read_list_as_text(path));
  }
  if (!text.empty() && !text.ends_with('\n')) text += '\n';
  std::string added;
  for (const std::string& each : entries) added += as_line_of_list(each) + "\n";
  if (!added.empty() || text == kHeadOfList) TRY(files::write(path, text + added));
  fmt::print("{}Added {} to {}.\n", added, counted(entries.size(), "line"), path);
  return {};
}

}  // namespace

cli::Command add_accept(cli::Command& app, Command& chosen) {
  const auto paths = std::make_shared<std::vector<std::string>>();
  cli::Command command =
      app.add_command("accept", "Add the failures of reports to the list of known failures");
  command.add("reports PATH", *paths, "A gate's --out folder, or the --json of run, gate or merge")
      .required();
  command.set_footer("The list is keelson-known.txt, or the file of --known.");
  command.on_chosen([&chosen, paths] {
    chosen = [paths] {
      const Result<void> done = accept_failures(*paths);
      return done ? 0 : usage(done.error().message);
    };
  });
  return command;
}

}  // namespace keelson::simulate
