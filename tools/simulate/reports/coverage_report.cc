// Tested by tests/tools/test_coverage.py.
#include "tools/simulate/reports/coverage_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "tools/common/files.h"
#include "tools/simulate/reports/unrun_functions.h"
#include "tools/simulate/reports/wording.h"

namespace keelson::simulate {

namespace {

using scenarios::Reach;

std::string first_few(std::vector<std::string> names) {
  constexpr std::size_t kNamed = 4;
  if (const std::size_t count = names.size(); count > kNamed) {
    names.resize(kNamed);
    names.push_back(fmt::format("{} more", count - kNamed));
  }
  return listed(names);
}

std::string say_line_counts(const scenarios::LineCoverage& coverage, bool has_faults) {
  LineCounts sum;
  for (const auto& [path, source] : coverage.sources) sum.add(source.lines);
  if (sum.all == 0) return "  coverage: no program with source lines has run\n";
  return fmt::format(
      "  coverage: {} of {} ran ({} %){}\n", sum.run, counted(sum.all, "line"),
      100 * sum.run / sum.all,
      has_faults ? fmt::format(", {} of them only under faults", sum.under_faults) : "");
}

std::string say_unrun_functions(const scenarios::LineCoverage& coverage) {
  const UnrunFunctions unrun = largest_related_functions(coverage);
  if (unrun.functions.empty()) return "";
  std::vector<std::string> names;
  std::uint64_t lines = 0;
  for (const CoveredFunction& each : unrun.functions) {
    names.push_back(fmt::format("{} ({}:{})", each.own_name(),
                                each.path.substr(each.path.rfind('/') + 1), each.line));
    lines += each.counts.all - each.counts.run;
  }
  return fmt::format("  never ran: {}{}, in {}\n", counted(lines, "line"),
                     unrun.word.empty() ? "" : " about '" + unrun.word + "'", first_few(names));
}

// genhtml wants each name once, and ends it at a comma.
std::string functions_as_lcov(const std::vector<CoveredFunction>& functions) {
  std::string text;
  std::set<std::string> names;
  for (const CoveredFunction& each : functions) {
    std::string name(each.name);
    std::ranges::replace(name, ',', ';');
    if (!names.insert(name).second) name += fmt::format(":{}", each.line);
    text += fmt::format("FN:{},{}\nFNDA:{:d},{}\n", each.line, name, each.has_run, name);
  }
  return text + fmt::format("FNF:{}\nFNH:{}\n", functions.size(),
                            std::ranges::count_if(functions, &CoveredFunction::has_run));
}

std::string source_as_lcov(const std::string& path, const scenarios::SourceCoverage& source) {
  std::string text =
      fmt::format("TN:\nSF:{}\n{}", path, functions_as_lcov(functions_in(path, source)));
  for (std::size_t line = 0; line < source.lines.size(); ++line) {
    if (source.lines[line] == Reach::no_code) continue;
    text += fmt::format("DA:{},{:d}\n", line, source.lines[line] > Reach::never);
  }
  LineCounts counts;
  counts.add(source.lines);
  return text + fmt::format("LF:{}\nLH:{}\nend_of_record\n", counts.all, counts.run);
}

}  // namespace

std::string line_coverage_as_text(const Summary& summary) {
  if (!summary.line_coverage) return "";
  const scenarios::LineCoverage& coverage = *summary.line_coverage;
  const bool has_faults = std::ranges::any_of(summary.evidence.faults,
                                              [](const auto& each) { return each.second > 0; });
  std::string text = say_line_counts(coverage, has_faults) + say_unrun_functions(coverage);
  if (const auto& names = coverage.without_lines; !names.empty()) {
    text += fmt::format(
        "  not covered: {} {} no source lines; build with -g, or install the debug files\n",
        first_few({names.begin(), names.end()}), names.size() == 1 ? "has" : "have");
  }
  if (const auto& names = coverage.interpreters; !names.empty()) {
    text += fmt::format("  not covered: the code that is interpreted by {}\n",
                        first_few({names.begin(), names.end()}));
  }
  return text;
}

Result<void> check_can_cover(const std::string& path, std::span<const ScenarioSpec> scenarios) {
  if (!path.empty() && std::ranges::none_of(scenarios, &ScenarioSpec::is_described)) {
    return Error{ErrorCode::invalid_argument,
                 "it needs a scenario file, a Compose file or a command"};
  }
  return files::check_writable(path);
}

Result<void> write_lcov(const std::string& path, std::span<const Summary> summaries) {
  if (path.empty()) return {};
  scenarios::LineCoverage all;
  for (const Summary& each : summaries) {
    if (each.line_coverage) all.add(*each.line_coverage);
  }
  std::string text;
  for (const auto& [name, source] : all.sources) text += source_as_lcov(name, source);
  return files::write(path, text);
}

}  // namespace keelson::simulate
