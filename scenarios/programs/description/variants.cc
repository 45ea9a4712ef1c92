// Tested by tests/scenarios/programs/test_controls.py.
// Tested by tests/tools/test_fronts.py, tests/scenarios/programs/test_antithesis.py,
// tests/scenarios/programs/test_scripts.py and tests/tools/test_lasting_failures.py.
#include "scenarios/programs/description/variants.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "core/aws_faults/fault.h"
#include "core/base/text.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/fault_script.h"
#include "scenarios/base/faults/place_name.h"
#include "scenarios/programs/description/replicas.h"

namespace keelson::programs {

namespace {

// Returns the last machine of each kind, because a scenario that uses only one uses the first.
std::set<std::string> one_server_of_each_kind(const System& system) {
  std::vector<const Host*> hosts;
  for (const Host& host : system.machines) {
    if (host.has_faults) hosts.push_back(&host);
  }
  std::set<std::string> names;
  for (const auto& group : replica_groups(hosts)) names.insert(hosts[group.back()]->name);
  return names;
}

std::vector<scenarios::Control> controls_of_disks() {
  return {{.name = kLostData,
           .damage = "all data were lost",
           .advice = "add a [[client]] with a 'protocol', or a [[workload]] that reads back after "
                     "the fault phase what it has written",
           .restarts = true},
          {.name = kRolledBackDisks,
           .damage = "the disks went back to the middle of the fault phase",
           .advice =
               "write throughout the fault phase, and read every acknowledged write back after it",
           .restarts = true},
          {.name = kRefusedWrites,
           .damage = "the disks refused all writes for good",
           .advice = "write again after the fault phase, and demand that this succeeds"}};
}

std::string excuse_for(const scenarios::Control& control, const System& system) {
  for (const BlindSpot& spot : system.blind_spots) {
    const bool has_machine =
        control.machine.empty() || std::ranges::count(spot.machines, control.machine) > 0;
    if (has_machine && std::ranges::count(spot.controls, control.name) > 0) return spot.reason;
  }
  const bool is_ruled_out =
      control.name == kRefusedWrites && system.tolerates.rules_out_disk_errors;
  return is_ruled_out ? "[tolerates] rules out disk errors" : "";
}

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

std::vector<scenarios::Control> controls_for(const System& system) {
  const std::set<std::string> servers = one_server_of_each_kind(system);
  std::vector<scenarios::Control> controls;
  // With AWS, the data are not on the disks that a control could take.
  if (!servers.empty() && !system.aws) controls = controls_of_disks();
  for (const std::string& server : servers) {
    controls.push_back(
        {.name = kDeadServer,
         .damage = server + " never answered again",
         .advice = fmt::format("let a client, the final reads or a 'ready' command wait for a "
                               "reply of {}",
                               server),
         .machine = server});
  }
  for (scenarios::Control& control : controls) control.excuse = excuse_for(control, system);
  return controls;
}

System without_faults(System system) {
  system.faults.clear();
  system.occasional_faults.clear();
  system.script.clear();
  if (system.aws) system.aws->faults.clear();
  return system;
}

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
