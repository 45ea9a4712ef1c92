// Tested by tests/tools/test_suite_parts.py.
#include "scenarios/run/command/test_filter.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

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

using FilterWords = std::vector<std::string>;

// Many classes may inherit one test.
std::string keywords_of_pytest(const std::string& name) {
  const std::size_t last = name.rfind("::");
  if (last == name.find("::")) return after_last(name, "::");
  return fmt::format("({} and {})", after_last(name.substr(0, last), "::"), after_last(name, "::"));
}

// It takes "test_sum (shop.Cart)". Since Python 3.11, the brackets repeat the method.
std::string pattern_of_unittest(const std::string& name) {
  const std::string method = "." + name.substr(0, name.find(' '));
  const std::string inner = after_last(name.substr(0, name.find(')')), "(");
  return "*" + inner + (inner.ends_with(method) ? "" : method);
}

std::string as_filter_knows_it(std::string_view format, const std::string& name) {
  if (format == "Go") return name.substr(0, name.find('/'));
  if (format == "pytest") return keywords_of_pytest(name.substr(0, name.find('[')));
  if (format == "unittest") return pattern_of_unittest(name);
  if (format == "Jest") return after_last(name, " › ");
  return format == "Vitest" ? after_last(name, " > ") : name;
}

std::string ending_in_one_of(FilterWords names) {
  for (std::string& name : names) name = as_regular_expression(name);
  return fmt::format("({})$", fmt::join(names, "|"));
}

FilterWords each_after(const char* flag, const FilterWords& names) {
  FilterWords words;
  for (const std::string& name : names) words.insert(words.end(), {flag, name});
  return words;
}

FilterWords filter_arguments(std::string_view format, FilterWords names) {
  const std::string pattern = ending_in_one_of(names);
  if (format == "Go") return {"-test.run=^" + pattern};
  if (format == "unittest") return each_after("-k", names);
  if (format == "ctest") return {"-R", "^" + pattern};
  if (format == "Mocha") return {"--grep", pattern};
  if (format == "Jest" || format == "Vitest") return {"-t", pattern};
  if (format == "RSpec") return each_after("-e", names);
  if (format == "minitest") return {"-n", "/^" + pattern + "/"};
  if (format != "cargo") return {};
  names.emplace_back("--exact");
  return names;
}

// Returns false if the arguments would not reach the runner.
bool add_arguments(packaged::Program& command, const FilterWords& more) {
  const std::string program = plain_file_name(command.path);
  if (more.empty() || program == "make" || program == "sh" || program == "bash") return false;
  FilterWords& arguments = command.arguments;
  if ((program == "npm" || program == "cargo") && std::ranges::count(arguments, "--") == 0)
    arguments.emplace_back("--");
  arguments.insert(arguments.end(), more.begin(), more.end());
  return true;
}

// Our filter would replace the user's, and bring back what that has left out.
bool has_finer_filter(const packaged::Program& command, std::string_view format) {
  if (format == "pytest") {
    const auto options = command.environment.find("PYTEST_ADDOPTS");
    return options != command.environment.end() &&
           (" " + options->second).find(" -k") != std::string::npos;
  }
  std::string flag;
  for (const std::string& each : command.arguments) {
    if (each.starts_with('-')) flag = each.substr(0, each.find('='));
    if (flag == "-test.run" && each.find('/') != each.npos) return true;
  }
  return false;
}

}  // namespace

std::optional<packaged::Program> with_only_tests(packaged::Program command, std::string_view format,
                                                 std::vector<std::string> names,
                                                 const std::vector<std::string>& other_files) {
  if (has_finer_filter(command, format)) return std::nullopt;
  for (std::string& name : names) name = as_filter_knows_it(format, name);
  const std::string program = plain_file_name(command.path);
  // A variable also gets through scripts and Makefiles.
  if (format == "GoogleTest") {
    command.environment["GTEST_FILTER"] = fmt::to_string(fmt::join(names, ":"));
  } else if (format == "pytest") {
    std::string& options = command.environment["PYTEST_ADDOPTS"];
    options += fmt::format(" -k '{}'", fmt::join(names, " or "));
    for (const std::string& file : other_files) {
      if (file.find('\'') == file.npos) options += " '--ignore=" + file + "'";
    }
  } else if (format == "Go" && command.environment.contains("GOFLAGS") &&
             !program.ends_with(".test")) {
    command.environment["GOFLAGS"] += " -run=^" + ending_in_one_of(names);
  } else if ((format == "TAP" || format == "node --test") && program == "node") {
    command.arguments.insert(command.arguments.begin(),
                             "--test-name-pattern=^" + ending_in_one_of(names));
  } else if (!add_arguments(command, filter_arguments(format, names))) {
    return std::nullopt;
  }
  return command;
}

// The user's own patterns of files would add to ours.
std::optional<packaged::Program> with_only_files(packaged::Program command, std::string_view format,
                                                 const std::vector<std::string>& files,
                                                 const std::vector<std::string>& other_files) {
  FilterWords words;
  if (format == "Jest") words.emplace_back("--runTestsByPath");
  for (const std::string& other : other_files) {
    std::erase(command.arguments, other);
    const std::string name = after_last(other, "/");
    const auto is_alike = [&](const std::string& each) { return after_last(each, "/") == name; };
    if (format == "Vitest")
      words.push_back("--exclude=" + (std::ranges::any_of(files, is_alike) ? other : "**/" + name));
  }
  words.insert(words.end(), files.begin(), files.end());
  if (!add_arguments(command, words)) return std::nullopt;
  return command;
}

std::vector<std::string> arguments_to_name_tests(std::string_view executable,
                                                 const std::vector<std::string>& arguments) {
  if (std::ranges::count(arguments, "--") > 0) return {};
  if (executable.ends_with(".test")) return {"-test.v=true", "-test.parallel=1"};
  if (!plain_file_name(executable).starts_with("python")) return {};
  for (std::size_t i = 1; i < arguments.size(); ++i) {
    if (i > 1 && arguments[i - 1] != "-m") continue;
    const std::string name = plain_file_name(arguments[i]);
    if (name == "pytest" || name == "pytest-3" || name == "py.test") return {"--verbosity=1"};
    if (name == "unittest") return {"-v"};
  }
  return {};
}

packaged::Program with_each_test_named(packaged::Program command, std::string_view format) {
  if (format == "pytest") command.environment["PYTEST_ADDOPTS"] += " -vvv";  // It outweighs -qq.
  if (format == "cargo") {
    command.environment["RUST_TEST_THREADS"] = "1";
    std::erase_if(command.arguments, [](const std::string& each) {
      return each == "--quiet" || each == "-q" || each == "--nocapture";
    });
  }
  if (format == "Go") add_arguments(command, {"-test.v=true", "-test.parallel=1"});
  if (format == "unittest") add_arguments(command, {"-v"});
  if (format == "Jest") add_arguments(command, {"--verbose"});
  if (format == "Vitest") add_arguments(command, {"--reporter=verbose"});
  return command;
}

}  // namespace keelson::programs
