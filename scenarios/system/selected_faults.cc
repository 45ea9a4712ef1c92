// Tested by tests/tools/test_fronts.py and tests/scenarios/programs/test_antithesis.py.
#include "scenarios/system/selected_faults.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/aws_faults/fault.h"
#include "core/base/text.h"
#include "scenarios/faults/fault_names.h"
#include "scenarios/faults/fault_script.h"

namespace keelson::programs {

namespace {

constexpr std::string_view kPrefixOfAws = "aws_";

// Returns an empty text if a flag may name the fault.
std::string why_not_selectable(const std::string& name, bool is_on, const System& system) {
  std::vector<std::string> known = fault_names();
  for (const std::string& each : aws_faults::all_fault_names()) known.push_back("aws_" + each);
  known.emplace_back("aws_resources");
  if (std::ranges::count(known, name) == 0) {
    const std::string meant = nearest(name, known);
    return meant.empty() ? "is not a fault" : fmt::format("is not a fault; is '{}' meant?", meant);
  }
  if (name.starts_with(kPrefixOfAws)) return system.aws || !is_on ? "" : "needs [aws] in the file";
  if (!system.script.empty() && !is_condition(name)) return "cannot change a script";
  return is_on && name == kAction && system.actions.empty() ? "needs an [[action]]" : "";
}

void switch_fault(const std::string& name, bool is_on, System& system) {
  const auto set_in = [is_on](std::vector<std::string>& list, const std::string& fault) {
    if (!is_on) std::erase(list, fault);
    if (is_on && std::ranges::count(list, fault) == 0) list.push_back(fault);
  };
  if (!name.starts_with(kPrefixOfAws)) {
    set_in(system.faults, name);
    set_in(system.named_faults, name);
    std::erase(system.occasional_faults, name);
    if (is_on && is_aimed_fault(name)) system.occasional_faults.clear();
  } else if (system.aws && name == "aws_resources") {
    system.aws->spares_resources = !is_on;
  } else if (system.aws) {
    set_in(system.aws->faults, name.substr(kPrefixOfAws.size()));
  }
}

Result<void> switch_faults(const char* flag, const scenarios::FaultSelection::Names& names,
                           bool is_on, System& system) {
  for (const std::string& name : names) {
    if (name == "none") continue;
    if (const std::string why = why_not_selectable(name, is_on, system); !why.empty()) {
      return Error{ErrorCode::invalid_argument, fmt::format("{}: '{}' {}", flag, name, why)};
    }
    switch_fault(name, is_on, system);
  }
  return {};
}

}  // namespace

Result<void> select_faults(const scenarios::FaultSelection& selection, System& system) {
  if (!selection.only.empty() || selection.is_for_antithesis) {
    if (!system.script.empty())
      return Error{ErrorCode::invalid_argument, "--faults cannot limit a script"};
    system.occasional_faults.clear();
    system.former_faults.clear();
  }
  if (!selection.only.empty()) {
    system.faults.clear();
    system.named_faults.clear();
    if (system.aws) system.aws->faults.clear();
  }
  TRY(switch_faults("--faults", selection.only, true, system));
  if (selection.is_for_antithesis) {
    std::erase_if(system.faults, [kept = antithesis_faults()](const std::string& fault) {
      return std::ranges::count(kept, fault) == 0;
    });
  }
  TRY(switch_faults("--with", selection.with, true, system));
  return switch_faults("--without", selection.without, false, system);
}

}  // namespace keelson::programs
