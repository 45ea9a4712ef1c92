// Tested by tests/tools/test_suite_parts.py.
#include "scenarios/programs/command/test_filter.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>

#include "scenarios/programs/run/deployment/file_name.h"
#include "scenarios/programs/run/processes.h"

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
    if (flag == "-test.run" && each.contains('/')) return true;
  }
  return false;
}

// Groups the names by their first `part`. Each keeps its rest.
std::map<std::string, FilterWords> by_start(const FilterWords& names,
                                            std::size_t (*part)(const std::string&)) {
  std::map<std::string, FilterWords> rests;
  for (const std::string& name : names)
    rests[name.substr(0, part(name))].push_back(name.substr(std::min(part(name), name.size())));
  return rests;
}

std::size_t first_letter(const std::string& name) {
  std::size_t size = 1;
  while (size < name.size() && (name[size] & 0xc0) == 0x80) ++size;
  return size;
}

// Go 1.19 and unittest can only select, so they get patterns for all other names. Such a name ends
// early, or has another letter, or differs further on.
std::string expression_for_others(const FilterWords& names) {
  std::string letters;
  std::string further = std::ranges::count(names, "") > 0 ? "" : "|$";
  for (const auto& [letter, rests] : by_start(names, first_letter)) {
    letters += letter == "-" ? "\\-" : as_regular_expression(letter);
    if (!letter.empty())
      further += "|" + as_regular_expression(letter) + expression_for_others(rests);
  }
  return "(" + (letters.empty() ? "." : "[^" + letters + "]") + further + ")";
}

std::string others_of_go(const FilterWords& names, const std::string& above = "") {
  FilterWords own;
  std::string below;
  for (auto [name, rests] :
       by_start(names, [](const std::string& each) { return each.find('/'); })) {
    own.push_back(name);
    if (std::ranges::count(rests, "") > 0) continue;
    for (std::string& rest : rests) rest.erase(0, 1);
    below += "|" + others_of_go(rests, fmt::format("{}^{}$/", above, as_regular_expression(name)));
  }
  return above + "^" + expression_for_others(own) + below;
}

// unittest takes a pattern without a star for a part of the name, so "[a*]" stands for a last "a".
void add_others_of_unittest(const FilterWords& names, const std::string& start, FilterWords& all) {
  std::string letters;
  for (const auto& [letter, rests] : by_start(names, first_letter)) {
    if (letter.empty()) continue;
    letters += letter;
    if (std::ranges::count(rests, "") == 0) all.push_back(fmt::format("{}[{}*]", start, letter));
    add_others_of_unittest(rests, start + letter, all);
  }
  all.push_back(start + (letters.empty() ? "?*" : "[!" + letters + "]*"));
}

// Node also runs a test if one of its groups matches, alone or joined to those around it.
void add_groups_of_node(std::string name, FilterWords& names) {
  names.insert(names.end(), {"<root>", ""});  // The outermost group has both names.
  std::string joined;
  for (std::size_t at = 0; (at = name.find(" > ")) != name.npos;) {
    name.erase(0, at + 3);
    names.push_back(name.substr(0, name.find(" > ")));
    names.push_back(joined += (joined.empty() ? "" : " ") + names.back());
  }
}

FilterWords arguments_to_skip(std::string_view format, FilterWords names) {
  if (format == "Go") return {"-test.run=" + others_of_go(names)};
  if (format == "ctest") return {"-E", "^" + ending_in_one_of(names)};
  if (format == "minitest") return {"--exclude=/^" + ending_in_one_of(names) + "/"};
  if (format == "cargo") {
    names = each_after("--skip", names);
    names.emplace_back("--exact");
    return names;
  }
  // The other runners join the groups and the test with blanks.
  for (std::string& name : names) {
    if (format == "unittest") name = pattern_of_unittest(name).substr(1);
    const std::string_view arrow = format == "Jest" ? "› " : format == "Vitest" ? "> " : "\n";
    if (format == "Vitest") name.erase(0, name.find(arrow));
    for (std::size_t at = 0; (at = name.find(arrow)) != name.npos;) name.erase(at, arrow.size());
  }
  const std::string others = "^(?! ?" + ending_in_one_of(names) + ")";
  if (format == "Mocha") return {"--grep", others};
  if (format == "RSpec") return {"-E", others};
  if (format == "Jest" || format == "Vitest") return {"-t", others};
  if (format != "unittest") return {"--test-name-pattern=" + others};
  FilterWords patterns;
  add_others_of_unittest(names, "", patterns);
  return each_after("-k", patterns);
}

// The patterns are those of a shell.
struct RunnerSigns {
  std::set<std::string_view> formats;
  const char* command_line;  // It has the executable's path, and a blank after each word.
  std::vector<const char*> filters;
  bool is_plain_script = false;
};

const RunnerSigns kRunnerSigns[] = {
    {{"ctest"}, "*/ctest *", {"-E*", "--exclude-regex*", "--build-and-test", "-S"}},
    {{"unittest"}, "*/python* -m unittest *", {"-k*"}},
    {{"unittest"}, "*/python* *.py *", {"-k*", "-m"}, true},
    {{"Jest"}, "*/node* */jest[ .]*", {"-t", "--testNamePattern*"}},
    {{"Vitest"}, "*/node* */vitest[ .]*", {"-t", "--testNamePattern*"}},
    {{"Mocha"}, "*/node* *[/_]mocha[ .]*", {"-[gfi]", "--grep*", "--fgrep*"}},
    {{"node --test", "TAP"}, "*/node* --test *", {"--test-name-pattern*"}},
    {{"RSpec"}, "*/ruby* */rspec *", {"-[eE]", "--example*"}},
    {{"minitest"}, "*/ruby* *.rb *", {"-e", "--exclude*"}, true},
    {{"Go"}, "/*.test *", {"-test.run*"}},
    // Our --exact would also apply to the user's --skip, and bring those tests back.
    {{"cargo"}, "*/deps/*", {"--exact", "--skip*"}}};

}  // namespace

void skip_by_variables(packaged::Program& command, const std::vector<SkippedTest>& tests) {
  for (const SkippedTest& test : tests) {
    if (test.name.find(".py::") != test.name.npos && test.name.find('\'') == test.name.npos)
      command.environment["PYTEST_ADDOPTS"] += " '--deselect=" + test.name + "'";
    if (test.format != "GoogleTest") continue;
    std::string& filter = command.environment["GTEST_FILTER"];
    filter += (filter.contains('-') ? ":" : "-") + test.short_name;
  }
}

void skip_by_arguments(const std::string& executable, std::vector<std::string>& arguments,
                       bool is_command, const std::string& package,
                       const std::vector<SkippedTest>& tests) {
  const std::string line =
      fmt::format("{} {} ", executable, fmt::join(std::span(arguments).subspan(1), " "));
  for (const RunnerSigns& runner : kRunnerSigns) {
    const std::string_view format = *runner.formats.begin();
    // A launcher may have the path of a test program among its arguments.
    const bool is_built = format == "Go" || format == "cargo";
    const auto is_filter = [&](const std::string& each) {
      return matches_any(each, runner.filters);
    };
    if (!matches_any(is_built ? executable + " " : line, {&runner.command_line, 1}) ||
        (runner.is_plain_script && !is_command) || std::ranges::any_of(arguments, is_filter))
      continue;
    FilterWords names;
    for (const SkippedTest& test : tests) {
      // ctest may have a test for each of GoogleTest's, with the same name.
      const bool is_its =
          test.format.empty() || format == "ctest" || runner.formats.contains(test.format);
      const bool is_here = !is_built || test.name == test.short_name ||
                           test.name == package + (format == "Go" ? "." : "::") + test.short_name;
      if (is_its && is_here) names.push_back(test.short_name);
      if (is_its && format == "TAP") add_groups_of_node(test.name, names);
    }
    if (names.empty()) continue;
    const FilterWords more = arguments_to_skip(format, names);
    arguments.insert(format == "TAP" ? arguments.begin() + 1 : arguments.end(), more.begin(),
                     more.end());
    return;
  }
}

std::optional<packaged::Program> with_only_tests(packaged::Program command, std::string_view format,
                                                 std::vector<std::string> names,
                                                 const std::vector<std::string>& other_files) {
  if (has_finer_filter(command, format)) return std::nullopt;
  for (std::string& name : names) name = as_filter_knows_it(format, name);
  const std::string program = plain_file_name(command.path);
  if (format == "cargo") std::erase(command.arguments, "--exact");  // It must not come twice.
  // A variable also gets through scripts and Makefiles.
  if (format == "GoogleTest") {
    command.environment["GTEST_FILTER"] = fmt::to_string(fmt::join(names, ":"));
  } else if (format == "pytest") {
    std::string& options = command.environment["PYTEST_ADDOPTS"];
    options += fmt::format(" -k '{}'", fmt::join(names, " or "));
    for (const std::string& file : other_files) {
      if (!file.contains('\'')) options += " '--ignore=" + file + "'";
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
