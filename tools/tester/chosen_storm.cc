// Tested by tests/tools/test_chosen_storm.py.
#include "tools/tester/chosen_storm.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/number.h"
#include "core/base/text.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/fault_script.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/time_grammar.h"
#include "scenarios/node/storms/user/node_settings.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

namespace {

using scenarios::ClusterOptions;
using scenarios::names_in_list;

// Returns the names of a list that replaces the default, apart from those that are left out.
std::vector<std::string> only_these(const std::string& list, const StormChoice& choice) {
  std::vector<std::string> names;
  for (const std::string& name : names_in_list(list)) {
    if (name != "none" && !names_in_list(choice.without).contains(name)) names.push_back(name);
  }
  return names;
}

Result<void> limit_parts(const StormChoice& choice, ClusterOptions& options) {
  options.draws_parts = false;
  for (const std::string& name : only_these(choice.parts, choice)) {
    if (scenarios::find_fault(name) != nullptr)
      return bad_input("'" + name + "' is a fault, and not a part");
    options.with.push_back(name);
  }
  return {};
}

Result<void> limit_faults(const StormChoice& choice, ClusterOptions& options) {
  for (const std::string& name : only_these(choice.faults, choice)) {
    options.with.push_back(name);
    if (scenarios::find_fault(name) == nullptr) return bad_input(programs::say_is_no_fault(name));
  }
  for (const std::string& name : options.with) {
    if (const auto kind = programs::nemesis_kind(name)) options.faults.kinds.push_back(*kind);
  }
  if (options.faults.kinds.empty()) options.faults.actions_most = 0;
  options.faults.bad_conditions = false;  // Those that `with` names stay.
  return {};
}

Result<void> add_setting(std::string_view setting, ClusterOptions& options) {
  const std::size_t equals = setting.find('=');
  const auto value = parse_number(without_margins(setting.substr(equals + 1)));
  if (equals == setting.npos || !value)
    return bad_input(
        fmt::format("the setting '{}' is not NAME=NUMBER, such as lease-ms=0", setting));
  // A later setting replaces an earlier one, however they are spelt.
  options.settings[scenarios::usual_name_of_setting(setting.substr(0, equals))] = *value;
  return {};
}

}  // namespace

Result<scenarios::Scenario> chosen_storm(const StormChoice& choice) {
  ClusterOptions options{.script = choice.script};
  if (!choice.voters.empty()) {
    options.voters = parse_number(choice.voters).value_or(0);
    if (options.voters == 0)
      return bad_input("a storm has from 1 to 5 voters, and not '" + choice.voters + "'");
  }
  if (!choice.length.empty()) {
    const auto length = scenarios::parse_time_or_seconds(scenarios::in_lower_case(choice.length));
    if (!length) return bad_input("the length: " + length.error().message);
    options.faults.span = *length;
  }
  std::ranges::copy(names_in_list(choice.with), std::back_inserter(options.with));
  std::ranges::copy(names_in_list(choice.without), std::back_inserter(options.without));
  if (!choice.parts.empty()) TRY(limit_parts(choice, options));
  if (!choice.faults.empty()) TRY(limit_faults(choice, options));
  for (const std::string& setting : choice.settings) TRY(add_setting(setting, options));
  return storm_with(options);
}

}  // namespace keelson::simulate
