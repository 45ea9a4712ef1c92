// Tested by tests/tools/test_time_limit.py.
#include "scenarios/run/command/test_filter.h"

#include <algorithm>

#include "scenarios/run/deployment/file_name.h"

namespace keelson::programs {

namespace {

std::string as_regular_expression(const std::string& text) {
  std::string escaped;
  for (const char each : text) {
    if (std::string_view(R"(\^$.|?*+()[]{})").find(each) != std::string::npos) escaped += '\\';
    escaped += each;
  }
  return escaped;
}

std::string after_last(const std::string& text, std::string_view separator) {
  const std::size_t at = text.rfind(separator);
  return at == std::string::npos ? text : text.substr(at + separator.size());
}

std::string go_filter(const std::string& name) {
  return "run=^" + name.substr(0, name.find('/')) + "$";
}

std::vector<std::string> filter_arguments(std::string_view format, const std::string& name) {
  if (format == "Go") return {"-test." + go_filter(name)};
  if (format == "cargo") return {name};
  if (format == "unittest") return {"-k", name.substr(0, name.find(' '))};
  if (format == "ctest") return {"-R", "^" + as_regular_expression(name) + "$"};
  if (format == "Mocha") return {"--fgrep", name};
  if (format == "Jest") return {"-t", as_regular_expression(after_last(name, " › ")) + "$"};
  if (format == "Vitest") return {"-t", as_regular_expression(after_last(name, " > ")) + "$"};
  if (format == "RSpec") return {"-e", name};
  if (format == "minitest") return {"-n", name};
  return {};
}

}  // namespace

std::optional<packaged::Program> with_only_test(packaged::Program command,
                                                const TestResults::Test& test) {
  const std::string& name = test.short_name;
  const std::string program = plain_file_name(command.path);
  std::vector<std::string>& arguments = command.arguments;
  // A variable also gets through scripts and Makefiles.
  if (test.format == "GoogleTest") {
    command.environment["GTEST_FILTER"] = name;
  } else if (test.format == "pytest") {
    command.environment["PYTEST_ADDOPTS"] +=
        " -k " + after_last(name.substr(0, name.find('[')), "::");
  } else if (test.format == "Go" && command.environment.contains("GOFLAGS") &&
             !program.ends_with(".test")) {
    command.environment["GOFLAGS"] += " -" + go_filter(name);
  } else if ((test.format == "TAP" || test.format == "node --test") && program == "node") {
    arguments.insert(arguments.begin(),
                     "--test-name-pattern=^" + as_regular_expression(name) + "$");
  } else {
    const std::vector<std::string> more = filter_arguments(test.format, name);
    if (more.empty() || program == "make" || program == "sh" || program == "bash")
      return std::nullopt;
    if (program == "npm" && std::ranges::count(arguments, "--") == 0) arguments.emplace_back("--");
    arguments.insert(arguments.end(), more.begin(), more.end());
  }
  return command;
}

}  // namespace keelson::programs
