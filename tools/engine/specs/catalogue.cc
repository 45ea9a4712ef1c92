// Tested by tests/tools/keelson_sim_test.py and tests/tools/gtest/test_gate.py.
#include "tools/engine/specs/catalogue.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "core/base/check.h"
#include "scenarios/base/controls.h"
#include "scenarios/base/nearest_names.h"
#include "scenarios/base/search.h"
#include "scenarios/base/verdict/recorder.h"
#include "tools/common/files.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

namespace {

Result<scenarios::Scenario> make_scenario(const ScenarioSpec& spec) {
  // The name goes into one line of a .repro file.
  for (const std::string& path : {spec.source, spec.program}) {
    if (path.find_first_of("\r\n") != path.npos)
      return bad_input(fmt::format("the path {:?} has a line end; rename it", path));
  }
  if (spec.is_described()) return this_program().read_scenario(spec);
  if (spec.is_chosen_storm()) {
    if (this_program().storm.make != nullptr) return this_program().storm.make(spec.storm);
    return bad_input(program_name() + " has no storm over a cluster");
  }
  if (const auto tests = tests_of_program(spec.program, spec.source); !tests) return tests.error();
  const auto refuse = [](scenarios::RunContext&) { misuse("a test runs only in its own program"); };
  return scenarios::Scenario{.name = "test", .promise = {}, .must_reach = {}, .run = refuse};
}

Error unknown_scenario(const std::string& name) {
  std::vector<std::string> names;
  for (const scenarios::Scenario& each : this_program().scenarios) names.emplace_back(each.name);
  const std::string question = scenarios::ask_if_meant(name, names);
  return bad_input(fmt::format("unknown scenario '{}'; see `{} list`{}{}", name, program_name(),
                               question.empty() ? "" : "; ", question));
}

// KEELSON_TEST leaves this text in the program, before the name of each test.
constexpr std::string_view kLabelOfTest = "\001keelson test 1: ";
// KEELSON_TEST_P and KEELSON_TYPED_TEST leave this one, before "Suite.Name".
constexpr std::string_view kLabelOfInstances = "\001keelson instances 1: ";

// Returns the tests such as "Prefix/Suite.Name/0" or "Suite/0.Name" that have one of these stems.
// GoogleTest lists each suite with a dot, and indents its tests. A comment may follow either.
std::set<std::string> instances_in(const std::string& program, const std::set<std::string>& stems) {
  std::set<std::string> names;
  std::istringstream listing(
      output_of(program, {"--gtest_list_tests", "--gtest_filter=*"}).value_or(""));
  std::string suite;
  for (std::string line, word; std::getline(listing, line);) {
    if (!(std::istringstream(line) >> word)) continue;
    if (!line.starts_with(' ')) {
      suite = word.substr(0, word.size() - 1);
      continue;
    }
    const std::size_t slash = word.find('/');
    const std::string stem = slash == word.npos
                                 ? suite.substr(0, suite.find('/')) + "." + word
                                 : suite.substr(suite.rfind('/') + 1) + "." + word.substr(0, slash);
    if (stems.contains(stem)) names.insert(suite + "." + word);
  }
  return names;
}

std::set<std::string> tests_in(const std::string& program) {
  std::set<std::string> stems;
  std::set<std::string> names;
  std::ifstream file(program, std::ios::binary);
  for (std::string piece; std::getline(file, piece, kLabelOfTest.front());) {
    for (const auto& [label, found] :
         {std::pair(kLabelOfTest, &names), std::pair(kLabelOfInstances, &stems)}) {
      if (!piece.starts_with(label.substr(1))) continue;
      const std::string name = &piece[label.size() - 1];  // It ends at the first null.
      if (name.contains('.')) found->insert(name);
    }
  }
  if (!stems.empty()) names.merge(instances_in(program, stems));
  return names;
}

bool matches_any_pattern(const std::string& patterns, const std::string& name) {
  std::istringstream in(patterns);
  for (std::string each; std::getline(in, each, ':');) {
    if (fnmatch(each.c_str(), name.c_str(), 0) == 0) return true;
  }
  return false;
}

// GoogleTest writes a filter as "A.x:B.*-B.slow". A "-" after a "[" belongs to a range.
bool passes_filter(const std::string& filter, const std::string& name) {
  const std::size_t minus = filter.find('-');
  if (minus >= filter.find('[')) return matches_any_pattern(filter, name);
  return (minus == 0 || matches_any_pattern(filter.substr(0, minus), name)) &&
         !matches_any_pattern(filter.substr(minus + 1), name);
}

}  // namespace

Result<const scenarios::Scenario*> look_up_scenario(const ScenarioSpec& spec) {
  const bool is_elsewhere = !spec.program.empty() && !this_program().forks;
  if (!spec.is_described() && !spec.is_chosen_storm() && !is_elsewhere) {
    for (const scenarios::Scenario& scenario : this_program().scenarios) {
      if (scenario.name == spec.source) return &scenario;
    }
    return unknown_scenario(spec.source);
  }
  static std::deque<std::pair<ScenarioSpec, scenarios::Scenario>> read;  // Each is read once.
  for (const auto& [known, scenario] : read) {
    if (known == spec) return &scenario;
  }
  TRY(scenarios::Scenario scenario, make_scenario(spec));
  return &read.emplace_back(spec, std::move(scenario)).second;
}

const scenarios::Scenario* find_scenario(const ScenarioSpec& spec) {
  const auto scenario = look_up_scenario(spec);
  return scenario ? *scenario : nullptr;
}

scenarios::Recorder* recorder_of(const scenarios::Scenario& scenario) {
  if (const auto* const run = scenario.run.target<scenarios::SearchedRun>())
    return run->recorder.get();
  const auto* const run = scenario.run.target<scenarios::ControlledRun>();
  return run != nullptr ? run->recorder.get() : nullptr;
}

const scenarios::Secrets& secrets_of(const ScenarioSpec& spec) {
  static const scenarios::Secrets kNone;
  const scenarios::Scenario* const scenario = spec.is_described() ? find_scenario(spec) : nullptr;
  const scenarios::Recorder* const recorder =
      scenario != nullptr ? recorder_of(*scenario) : nullptr;
  return recorder != nullptr ? recorder->secrets : kNone;
}

std::vector<ScenarioSpec> default_scenarios() {
  std::vector<ScenarioSpec> specs;
  for (const scenarios::Scenario& scenario : this_program().scenarios) {
    if (!scenario.fails_by_design) specs.push_back(built_in(std::string(scenario.name)));
  }
  return specs;
}

const scenarios::Deck* deck_of(const ScenarioSpec& spec) {
  const scenarios::Scenario* const scenario = find_scenario(spec);
  return scenario != nullptr && scenario->deck ? &scenario->deck() : nullptr;
}

std::string file_stem(const ScenarioSpec& spec, std::uint64_t seed) {
  // The simulator does not list files with such names, so they do not change the command's runs.
  if (spec.is_command()) return fmt::format("keelson-seed-{}", seed);
  return fmt::format("{}-{}",
                     spec.is_described() ? std::filesystem::path(spec.source).stem().string()
                                         : as_file_name(spec.source),
                     seed);
}

std::string as_file_name(std::string test) {
  std::ranges::replace(test, '/', '_');
  return test;
}

std::size_t colon_before_test(const std::string& name) {
  const std::size_t colon = name.rfind(':');
  if (colon == name.npos || name.find('/', colon) == name.npos) return colon;
  // The slash is that of an instance, unless the colon is in the name of a folder.
  for (std::size_t at = 0; (at = name.find(':', at + 1)) != name.npos;) {
    if (files::check_executable(name.substr(0, at))) return colon;
  }
  return name.npos;
}

Result<std::vector<ScenarioSpec>> tests_of_program(const std::string& program,
                                                   const std::string& pattern) {
  // A name is split at its last colon, but a filter may have colons too.
  const std::size_t colon = colon_before_test(program);
  if (colon != program.npos && !files::check_executable(program))
    return tests_of_program(program.substr(0, colon), program.substr(colon + 1) + ":" + pattern);
  TRY(files::check_executable(program));
  const std::set<std::string> names = tests_in(program);
  if (names.empty()) {
    return bad_input(
        fmt::format("'{}' has no KEELSON_TEST of 0.9.0 or later; to test any other "
                    "program, put it after \"--\"",
                    program));
  }
  std::vector<ScenarioSpec> tests;
  for (const std::string& name : names) {
    const bool is_disabled = ("." + name).contains(".DISABLED_") || name.contains("/DISABLED_");
    if (name == pattern || (!is_disabled && passes_filter(pattern, name)))
      tests.push_back({.source = name, .program = usual_path_of(program)});
  }
  if (!tests.empty()) return tests;
  return bad_input(fmt::format("'{}' has no simulated test '{}'; it has {}", program, pattern,
                               fmt::join(names, ", ")));
}

std::string usual_path_of(const std::string& program) {
  std::error_code ignored;
  const std::filesystem::path whole =
      std::filesystem::weakly_canonical(std::filesystem::absolute(program, ignored), ignored);
  const std::string relative = whole.lexically_proximate(std::filesystem::current_path(ignored));
  return relative.starts_with("../") ? whole.string() : relative;
}

}  // namespace keelson::simulate
