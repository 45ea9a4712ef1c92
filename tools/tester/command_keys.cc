// Tested by tests/tools/test_command.py.
#include "tools/tester/command_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <filesystem>
#include <sstream>

#include "core/aws_faults/fault.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/secrets/secrets.h"
#include "scenarios/programs/command/environment.h"
#include "scenarios/programs/readers/toml/storm_keys.h"
#include "scenarios/programs/readers/toml/system_file.h"

namespace keelson::simulate {

namespace {

toml::array array_of(const std::vector<std::string>& words) {
  toml::array array;
  for (const std::string& word : words) array.push_back(word);
  return array;
}

void set_unless_empty(toml::table& table, const char* key, const std::string& text) {
  if (!text.empty()) table.insert(key, text);
}

void set_unless_empty(toml::table& table, const char* key, const std::vector<std::string>& words) {
  if (!words.empty()) table.insert(key, array_of(words));
}

toml::table keys_of_test(const CommandScenario& command) {
  toml::table values;  // The last value of a name counts.
  std::vector<std::string> inherited;
  for (const std::string& each : command.environment) {
    const std::size_t equals = each.find('=');
    if (equals == std::string::npos) {
      inherited.push_back(each);
      values.erase(each);
    } else {
      values.insert_or_assign(each.substr(0, equals), each.substr(equals + 1));
    }
  }
  toml::table keys;
  keys.insert("environment", std::move(values));
  set_unless_empty(keys, "inherit", inherited);
  set_unless_empty(keys, "command", command.words);
  set_unless_empty(keys, "folder", command.folder);
  set_unless_empty(keys, "check", command.check);
  set_unless_empty(keys, "timeout", command.timeout);
  return keys;
}

// Reports call the faults of AWS "aws_late" and so on. [aws] has them without that prefix.
std::vector<std::string> faults_in(const std::vector<std::string>& lists, bool are_of_aws) {
  constexpr std::string_view kPrefix = "aws_";
  std::vector<std::string> names;
  for (std::string list : lists) {
    std::ranges::replace(list, ',', ' ');
    std::istringstream words(list);
    for (std::string name; words >> name;) {
      if (name == "none" || name.starts_with(kPrefix) != are_of_aws) continue;
      names.push_back(name.substr(are_of_aws ? kPrefix.size() : 0));
    }
  }
  return names;
}

toml::table keys_of_storm(const CommandScenario& command) {
  toml::table keys;
  if (!command.faults.empty()) keys.insert("faults", array_of(faults_in(command.faults, false)));
  set_unless_empty(keys, "file_system", command.file_system);
  set_unless_empty(keys, "with", faults_in(command.with, false));
  set_unless_empty(keys, "without", faults_in(command.without, false));
  return keys;
}

// Returns an empty table without AWS. A fault of AWS implies --aws.
toml::table keys_of_aws(const CommandScenario& command) {
  std::vector<std::string> named = faults_in(command.faults, true);
  std::ranges::copy(faults_in(command.with, true), std::back_inserter(named));
  toml::table keys;
  if (!command.has_aws && named.empty()) return keys;
  std::vector<std::string> without = faults_in(command.without, true);
  if (std::ranges::count(named, "outage") == 0) without.emplace_back("outage");
  // "aws_resources" is no fault of its own. It lets the others strike more requests.
  bool spares_resources = std::erase(named, "resources") == 0;
  spares_resources |= std::erase(without, "resources") > 0;
  if (spares_resources && std::ranges::count(named, "not_ready") == 0)
    without.emplace_back("not_ready");
  set_unless_empty(keys, "without", without);
  keys.insert("spare_resources", spares_resources);
  if (command.faults.empty() && named.empty()) return keys;
  std::vector<std::string> all = command.faults.empty() ? aws_faults::all_fault_names() : named;
  for (const std::string& name : named) {
    if (std::ranges::count(all, name) == 0) all.push_back(name);  // The reader refuses it.
  }
  keys.insert("faults", array_of(all));
  return keys;
}

// Puts the values of its variables where ScenarioFlags has put placeholders.
Result<CommandScenario> with_values_of_variables(CommandScenario command) {
  const programs::VariableValues offered = programs::variables_to_inherit();
  programs::VariableValues values;
  for (const std::string& each : command.environment) {
    const std::size_t equals = each.find('=');
    if (equals == each.npos && !offered.contains(each)) {
      return Error{ErrorCode::invalid_argument,
                   fmt::format("the command needs the variable {}, which is not set", each)};
    }
    values[each.substr(0, equals)] =
        equals == each.npos ? offered.at(each) : each.substr(equals + 1);
  }
  for (const auto& [name, value] : values) {
    const std::string placeholder = scenarios::placeholder_of(name);
    boost::replace_all(command.check, placeholder, value);
    for (auto* const texts : {&command.words, &command.environment}) {
      for (std::string& text : *texts) boost::replace_all(text, placeholder, value);
    }
  }
  return command;
}

}  // namespace

toml::table keys_of(const CommandScenario& command) {
  toml::table keys;
  set_unless_empty(keys, "about",
                   command.check.empty() ? "The command always succeeds."
                                         : "The check passes after a power loss.");
  keys.insert("test", keys_of_test(command));
  keys.insert("storm", keys_of_storm(command));
  if (toml::table aws = keys_of_aws(command); !aws.empty()) keys.insert("aws", std::move(aws));
  toml::array accepted;
  for (const std::string& test : command.accepted) {
    accepted.push_back(toml::table{{"promise", scenarios::promise::kCommand},
                                   {"test", test},
                                   {"reason", programs::kReasonOfFlag}});
  }
  if (!accepted.empty()) keys.insert("accept", std::move(accepted));
  return keys;
}

Result<programs::System> system_of(const CommandScenario& command) {
  std::error_code error;
  const std::filesystem::path here = std::filesystem::current_path(error);
  if (error) return Error{ErrorCode::invalid_argument, "the working directory: " + error.message()};
  TRY(const CommandScenario completed, with_values_of_variables(command));
  const toml::table keys = keys_of(completed);
  programs::Complaints complaints(here / "command line");
  programs::System system;
  allow_occasional_faults(system);
  extend_system(programs::Keys(keys, programs::top_level_keys(), complaints), here, system);
  if (complaints.first()) return Error{ErrorCode::invalid_argument, complaints.first_text()};
  return system;
}

}  // namespace keelson::simulate
