// Tested by tests/tools/gtest/test_gate.py.
#include "tools/simulate/specs/test_list.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>

#include <filesystem>
#include <fstream>
#include <set>

#include "tools/common/files.h"

namespace keelson::simulate {

namespace {

// KEELSON_TEST leaves this text in the program, before the name of each test.
constexpr std::string_view kLabelOfTest = "\001keelson test 1: ";

std::set<std::string> labels_in(const std::string& program) {
  std::set<std::string> names;
  std::ifstream file(program, std::ios::binary);
  for (std::string piece; std::getline(file, piece, kLabelOfTest.front());) {
    if (!piece.starts_with(kLabelOfTest.substr(1))) continue;
    const std::string name = &piece[kLabelOfTest.size() - 1];  // It ends at the first null.
    if (name.find('.') != name.npos) names.insert(name);
  }
  return names;
}

}  // namespace

Result<std::vector<ScenarioSpec>> tests_of_program(const std::string& program,
                                                   const std::string& pattern) {
  TRY(files::check_executable(program));
  const std::set<std::string> names = labels_in(program);
  if (names.empty()) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("'{}' has no KEELSON_TEST of 0.9.0 or later; to test any other "
                             "program, put it after \"--\"",
                             program)};
  }
  std::vector<ScenarioSpec> tests;
  for (const std::string& name : names) {
    const bool is_disabled = ("." + name).find(".DISABLED_") != name.npos;
    if (name == pattern || (!is_disabled && fnmatch(pattern.c_str(), name.c_str(), 0) == 0))
      tests.push_back({.source = name, .program = usual_path_of(program)});
  }
  if (!tests.empty()) return tests;
  return Error{ErrorCode::invalid_argument,
               fmt::format("'{}' has no simulated test '{}'; it has {}", program, pattern,
                           fmt::join(names, ", "))};
}

std::string usual_path_of(const std::string& program) {
  std::error_code ignored;
  const std::filesystem::path whole =
      std::filesystem::weakly_canonical(std::filesystem::absolute(program, ignored), ignored);
  const std::string relative = whole.lexically_proximate(std::filesystem::current_path(ignored));
  return relative.starts_with("../") ? whole.string() : relative;
}

}  // namespace keelson::simulate
