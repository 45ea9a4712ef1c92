// Tested by tests/tools/test_coverage.py.
#include "tools/simulate/reports/unrun_functions.h"

#include <algorithm>
#include <cctype>
#include <map>
#include <set>

namespace keelson::simulate {

namespace {

using scenarios::Reach;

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

}  // namespace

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

}  // namespace keelson::simulate
