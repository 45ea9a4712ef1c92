// Tested by tests/tools/test_coverage.py.
#include "tools/engine/reports/coverage_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/line_coverage.h"
#include "tools/common/files.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

namespace {

using scenarios::Reach;

// Picks the functions that a verdict names as never run. A large program has thousands, and most of
// them have nothing to do with faults.

struct LineCounts {
  std::uint64_t all = 0;
  std::uint64_t run = 0;
  std::uint64_t under_faults = 0;

  void add(std::span<const scenarios::Reach> lines);
};

// A function has all lines up to the next one. The views point into the coverage.
struct CoveredFunction {
  std::string_view path;
  int line = 0;
  std::string_view name;
  LineCounts counts = {};
  bool has_run = false;

  // Returns the name without its package or namespace.
  std::string_view own_name() const;
};

struct UnrunFunctions {
  std::string word = {};                        // All their names have it. It may be empty.
  std::vector<CoveredFunction> functions = {};  // The weightiest is first.
};

// Returns "install" and "snapshot" for installSnapshot and for install_snapshots.
std::set<std::string> words_of_function(std::string_view name) {
  constexpr std::size_t kShortestWord = 3;
  const std::set<std::string> empty_words = {"get",  "set",  "new",    "and",    "for",
                                             "from", "with", "handle", "command"};
  std::set<std::string> words;
  std::string word;
  bool follows_lower_case = false;
  for (const unsigned char letter : std::string(name) + " ") {
    if (std::isalpha(letter) == 0 || (std::isupper(letter) != 0 && follows_lower_case)) {
      if (word.ends_with("ts")) word.pop_back();
      if (word.size() >= kShortestWord && !empty_words.contains(word)) words.insert(word);
      word.clear();
    }
    if (std::isalpha(letter) != 0) word += static_cast<char>(std::tolower(letter));
    follows_lower_case = std::islower(letter) != 0;
  }
  return words;
}

// Code that faults have reached is likely to have the rest of the recovery beside it.
double nearness_to_faults(const LineCounts& counts) {
  constexpr std::uint64_t kWeightOfFaults = 20;
  return static_cast<double>(kWeightOfFaults * counts.under_faults + counts.run) /
         static_cast<double>(counts.all + 1);
}

std::string_view folder_of_source(std::string_view path) {
  return path.substr(0, path.rfind('/') + 1);
}

// The functions that share a word.
struct Topic {
  std::multimap<double, CoveredFunction, std::greater<>> unrun;  // By weight.
  double unrun_weight = 0;
  double whole_weight = 0;

  void add(const CoveredFunction& function, double weight) {
    whole_weight += weight;
    if (function.has_run) return;
    unrun_weight += weight;
    unrun.emplace(weight, function);
  }

  // A word that many running functions have too says little.
  double score() const {
    return unrun.size() < 2 || whole_weight == 0 ? 0 : unrun_weight * unrun_weight / whole_weight;
  }
};

void LineCounts::add(std::span<const Reach> lines) {
  for (const Reach each : lines) {
    if (each > Reach::no_code) ++all;
    if (each > Reach::never) ++run;
    if (each == Reach::under_faults) ++under_faults;
  }
}

std::string_view CoveredFunction::own_name() const {
  if (path.ends_with(".go")) return name.substr(name.find('.', name.rfind('/') + 1) + 1);
  const std::size_t last = name.rfind("::");
  const std::size_t before = last == name.npos ? last : name.substr(0, last).rfind("::");
  return before == name.npos ? name : name.substr(before + 2);
}

std::vector<CoveredFunction> functions_in(std::string_view path,
                                          const scenarios::SourceCoverage& source) {
  const auto at = [&](int line) {
    return source.lines.begin() + std::clamp<std::ptrdiff_t>(line, 0, std::ssize(source.lines));
  };
  std::vector<CoveredFunction> functions;
  for (auto each = source.functions.begin(); each != source.functions.end(); ++each) {
    const auto next = std::next(each);
    std::vector<Reach> lines(at(each->first),
                             at(next == source.functions.end() ? INT32_MAX : next->first));
    std::erase(lines, Reach::no_code);
    CoveredFunction function{path, each->first, each->second};
    function.counts.add(lines);
    // An inlined copy has no code for the line with the function's name.
    lines.resize(2);
    function.has_run = std::ranges::max(lines) > Reach::never;
    functions.push_back(function);
  }
  return functions;
}

UnrunFunctions largest_related_functions(const scenarios::LineCoverage& coverage) {
  std::map<std::string_view, LineCounts> folders;
  for (const auto& [path, source] : coverage.sources)
    folders[folder_of_source(path)].add(source.lines);
  Topic all;
  std::map<std::string, Topic> topics;
  for (const auto& [path, source] : coverage.sources) {
    LineCounts file;
    file.add(source.lines);
    const double nearness =
        nearness_to_faults(file) + nearness_to_faults(folders[folder_of_source(path)]);
    for (const CoveredFunction& function : functions_in(path, source)) {
      const double weight = nearness * nearness * static_cast<double>(function.counts.all);
      all.add(function, weight);
      const std::string_view last_name = function.name.substr(function.name.find_last_of(".:") + 1);
      for (const std::string& word : words_of_function(last_name))
        topics[word].add(function, weight);
    }
  }
  const auto best =
      std::ranges::max_element(topics, {}, [](const auto& each) { return each.second.score(); });
  // A few small functions with one word must not hide a large one.
  const bool has_topic = best != topics.end() && best->second.score() > 0 &&
                         best->second.unrun_weight >= all.unrun.begin()->first;
  UnrunFunctions found{.word = has_topic ? best->first : ""};
  for (const auto& [weight, function] : (has_topic ? best->second : all).unrun)
    found.functions.push_back(function);
  return found;
}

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
    return bad_input("it needs a scenario file, a Compose file or a command");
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
