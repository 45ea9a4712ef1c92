// Tested by tests/scenarios/programs/test_scripts.py and tests/tools/test_lasting_failures.py.
#include "scenarios/system/scripted_storm.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/faults/place_name.h"
#include "scenarios/faults/script_fit.h"

namespace keelson::programs {

namespace {

// These return what is wrong with the next step of the system's script, or an empty text.
std::string check_scripted_action(const ScriptStep& step, const System& system) {
  const auto action = std::ranges::find(system.actions, step.action, &Action::name);
  if (action == system.actions.end()) {
    return fmt::format("no [[action]] is named '{}'", step.action);
  }
  if (step.machines.empty() || std::ranges::count(action->machines, step.machines[0]) > 0) {
    return "";
  }
  return fmt::format("'{}' is not a machine of that action", step.machines[0]);
}

std::string check_scripted_fault(const ScriptStep& step, const System& system) {
  if (step.fault == kAction) return check_scripted_action(step, system);
  std::vector<std::string> targets;
  for (const Host& host : system.machines) {
    if (host.has_faults) {
      targets.push_back(host.name);
    } else if (std::ranges::count(step.machines, host.name) > 0) {
      return fmt::format("faults may not strike '{}'", host.name);
    }
  }
  if (const auto fits = check_targets(step, system.script, targets); !fits)
    return fits.error().message;
  const auto can_upgrade = [](const Host& host) {
    return std::ranges::any_of(host.services,
                               [](const Service& each) { return each.upgrade.has_value(); });
  };
  if (step.fault == kUpgrade && std::ranges::none_of(system.machines, can_upgrade)) {
    return "no program has an 'upgrade'";
  }
  return "";
}

std::optional<ScriptError> fit_storm_to_script(System& system) {
  const Result<ScriptSpan> span = span_of_script(system.script, system.longest_fault);
  if (!span) return ScriptError{"script", span.error().message};
  if (!system.has_storm_length) system.storm = std::max(system.storm, span->end);
  if (span->last_line < system.storm) return std::nullopt;
  return ScriptError{"length", "must reach beyond the last line of 'script'"};
}

std::string_view plain_form_of(const std::string& aimed_fault) {
  using scenarios::FaultKind;
  if (aimed_fault == kAimedReset) return name_of(FaultKind::reset_connections);
  return name_of(scenarios::fault_named(aimed_fault).carried_out_as.value_or(FaultKind::pause));
}

}  // namespace

std::optional<ScriptError> set_script(const std::vector<std::string>& lines, System& system) {
  system.script.clear();
  for (const std::string& line : lines) {
    const Result<ScriptStep> step = parse_step(line);
    const std::string wrong = step ? check_scripted_fault(*step, system) : step.error().message;
    if (!wrong.empty()) return ScriptError{"script", fmt::format("has '{}': {}", line, wrong)};
    system.script.push_back(*step);
  }
  return fit_storm_to_script(system);
}

void stop_drawing_faults(System& system) {
  const auto is_drawn = [](const std::string& fault) { return !is_condition(fault); };
  std::erase_if(system.faults, is_drawn);
  std::erase_if(system.named_faults, is_drawn);
  system.occasional_faults.clear();
  for (const ScriptStep& step : system.script) {
    if (!system.has_fault(step.fault)) system.faults.push_back(step.fault);
  }
}

scenarios::StormBounds bounds_of(const System& system) {
  Duration longest = system.longest_fault;
  for (const ScriptStep& step : system.script) {
    longest = std::max(longest, step.length.value_or(longest));
  }
  scenarios::StormBounds bounds{
      .length_ns = system.storm.count(),
      .shortest_fault_ns = system.shortest_fault.count(),
      .longest_fault_ns = longest.count(),
      .machines = std::ranges::count(system.machines, true, &Host::has_faults),
      .faults = system.faults};
  for (const std::string& fault : system.occasional_faults) {
    if (system.has_fault(plain_form_of(fault))) bounds.faults.push_back(fault);
  }
  return bounds;
}

Result<System> with_script(System system, const sim::Script& script) {
  const std::vector<std::string> allowed = bounds_of(system).faults;
  if (const std::optional<ScriptError> wrong = set_script(script.lines, system)) {
    return Error{ErrorCode::invalid_argument, fmt::format("'{}' {}", wrong->key, wrong->why)};
  }
  for (const ScriptStep& step : system.script) {
    const bool is_preemption = step.fault == kAimedPark && place_of_step(step);
    if (is_preemption && system.has_fault(kPreemption)) continue;
    if (std::ranges::count(allowed, step.fault) > 0) continue;
    return Error{ErrorCode::invalid_argument,
                 fmt::format("the scenario no longer has the fault '{}'", step.fault)};
  }
  for (const std::string& condition : script.with) system.named_faults.push_back(condition);
  for (const std::string& condition : script.without) std::erase(system.faults, condition);
  system.fault_every.reset();
  stop_drawing_faults(system);
  return system;
}

}  // namespace keelson::programs
