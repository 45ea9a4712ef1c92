// Tested by tests/scenarios/programs/test_operator_faults.py and test_scenario_errors.py.
// Tested by tests/scenarios/programs/test_scripts.py.
#include "scenarios/programs/readers/toml/storm_keys.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/base/faults/fault_families.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/description/variants.h"
#include "scenarios/programs/readers/toml/host_keys.h"
#include "scenarios/programs/readers/toml/toml_keys.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

// The storm schedules its slots in advance, and their number is proportional to this ratio.
constexpr std::int64_t kMaxStormPerFault = 100'000;

bool has_upgrade(const Host& host) {
  return std::any_of(host.services.begin(), host.services.end(),
                     [](const Service& service) { return service.upgrade.has_value(); });
}

// A fault that was asked for by name must be able to happen.
void check_possible(const Keys& keys, std::string_view key, const System& system) {
  const bool can_upgrade = std::any_of(system.machines.begin(), system.machines.end(), has_upgrade);
  for (const std::string& name : keys.words(key)) {
    if (name == kAction && system.actions.empty()) {
      keys.refuse(key, "has 'action', but there is no [[action]]");
    } else if (name == kUpgrade && !can_upgrade) {
      keys.refuse(key, "has 'upgrade', but no program has an 'upgrade'");
    }
  }
}

void read_fault_list(const Keys& keys, System& system) {
  check_possible(keys, "faults", system);
  check_possible(keys, "with", system);
  system.faults = keys.words("faults", system.faults);
  if (keys.has("faults")) system.named_faults = system.faults;
  for (const std::string& name : keys.words("with")) {
    system.faults.push_back(name);
    system.named_faults.push_back(name);
  }
  for (const std::string& name : keys.words("without")) {
    std::erase(system.faults, name);
  }
}

void limit_former_faults(const Keys& keys, System& system) {
  if (keys.has("faults") || keys.has("script")) system.former_faults.clear();
  if (!system.setup.empty()) std::erase(system.former_faults, "wiped_disk");
  for (const std::string& name : keys.words("without")) std::erase(system.former_faults, name);
}

// A file that lists its faults, or names an aimed one, has those alone.
void limit_occasional_faults(const Keys& keys, System& system) {
  if (keys.has("faults") || std::ranges::any_of(system.faults, is_aimed_fault)) {
    system.occasional_faults.clear();
  }
  for (const std::string& name : keys.words("without")) std::erase(system.occasional_faults, name);
}

void read_density(const Keys& keys, System& system) {
  if (!keys.has("every")) return;
  const Duration every = keys.time("every", system.storm);
  system.fault_every = every;
  if (every > system.storm) {
    keys.refuse("every", "must be at most 'length'");
  } else if (system.storm / every > kMaxStormPerFault) {
    keys.refuse("length", fmt::format("must be at most {} times 'every'", kMaxStormPerFault));
  }
}

void read_lengths(const Keys& keys, System& system) {
  system.shortest_fault = keys.time("shortest_fault", system.shortest_fault);
  system.longest_fault =
      keys.time("longest_fault", std::max(system.longest_fault, 2 * system.shortest_fault));
  const bool are_faults_set = keys.has("longest_fault") || keys.has("shortest_fault");
  system.has_fault_length = are_faults_set;
  if (are_faults_set) system.storm = std::max(system.storm, 3 * system.longest_fault);
  system.storm = keys.time("length", system.storm);
  system.has_storm_length = keys.has("length");
  if (system.shortest_fault > system.longest_fault) {
    keys.refuse("shortest_fault", "must not be longer than 'longest_fault'");
  } else if (are_faults_set && system.longest_fault > system.storm) {
    keys.refuse("length",
                "must be at least 'longest_fault', since all faults end with the fault phase");
  } else if (system.storm / system.longest_fault > kMaxStormPerFault) {
    keys.refuse("length",
                fmt::format("must be at most {} times 'longest_fault'", kMaxStormPerFault));
  }
  system.longest_clock_jump = keys.time("longest_clock_jump", system.longest_clock_jump);
  if (system.longest_clock_jump > 24h * 1000) {
    keys.refuse("longest_clock_jump", "must be at most \"1000d\"");
  }
}

void read_file_system(const Keys& keys, System& system) {
  system.lose_names = keys.flag("lose_names", system.lose_names);
  if (keys.word("file_system") == "posix") {
    system.file_system = sim::FileSystemType::posix;
  } else if (keys.has("lose_names") && system.lose_names) {
    system.file_system = sim::FileSystemType::ext4_with_unordered_names;
  }
}

void leave_out_fault(const Keys& keys, std::string_view key, std::string_view fault,
                     System& system) {
  if (system.has_named_fault(fault) ||
      std::ranges::count(system.script, fault, &ScriptStep::fault) > 0) {
    keys.refuse(key, fmt::format("rules out '{}', which [storm] asks for", fault));
  }
  std::erase(system.faults, fault);
  std::erase(system.occasional_faults, fault);
}

void read_tolerance(const Keys& keys, System& system) {
  using scenarios::kDiskErrors, scenarios::kPowerLosses;
  system.tolerates.stops_at_disk_error = keys.word(kDiskErrors) == "stop";
  system.tolerates.rules_out_disk_errors = keys.word(kDiskErrors) == "never";
  const std::int64_t machines = std::ranges::count_if(system.machines, &Host::has_faults);
  const std::int64_t losses = keys.number(kPowerLosses, machines);
  if (losses < machines) {
    system.tolerates.power_losses = losses;
    leave_out_fault(keys, kPowerLosses, "crash_all", system);
  }
  for (const scenarios::FaultFamily& family : scenarios::fault_families()) {
    if (family.key.empty() || !keys.has(family.key)) continue;
    const bool is_tolerated = family.key == kPowerLosses  ? losses > 0
                              : family.key == kDiskErrors ? keys.word(kDiskErrors) != "never"
                                                          : keys.flag(family.key, true);
    if (is_tolerated) continue;
    for (const std::string_view fault : family.faults)
      leave_out_fault(keys, family.key, fault, system);
  }
}

Action read_action(const Keys& keys, std::string name, const System& system) {
  Action action{.name = std::move(name), .machines = read_machine_names(keys, "on", system)};
  if (!is_name(action.name)) keys.refuse("name", "must have letters, digits, '-' and '_' alone");
  action.timeout = keys.time("timeout", action.timeout);
  return action;
}

// Reads the key `script` of [storm].
// Puts the script's faults in the place of the random ones. REQUIRES: the machines, the actions and
// the other keys of `storm` have been read.
void read_script(const Keys& storm, System& system) {
  if (storm.has("script")) {
    const Texts lines = storm.texts("script");
    if (lines.empty()) storm.refuse("script", "is empty; for no faults, write faults = []");
    if (const auto wrong = set_script(lines, system)) storm.refuse(wrong->key, wrong->why);
  } else if (!system.script.empty() && storm.has("machines")) {
    storm.refuse("machines", "must be in the same file as 'script'");
  }
  if (system.script.empty()) return;
  if (storm.has("every")) storm.refuse("every", "means nothing to a storm with a 'script'");
  stop_drawing_faults(system);
}

}  // namespace

// An aimed fault is only a well-timed form of another, so a system that survives the one must
// survive both.
void allow_occasional_faults(System& system) {
  system.occasional_faults = {kAimedPark, kAimedPause, kAimedKill, kAimedCrash, kAimedReset};
}

void read_storm(const Keys& file, System& system) {
  const Keys keys = file.one("storm");
  read_file_system(keys, system);
  read_fault_list(keys, system);
  limit_former_faults(keys, system);
  limit_occasional_faults(keys, system);
  read_lengths(keys, system);
  read_density(keys, system);
  const Texts struck = read_machine_names(keys, "machines", system);
  for (Host& host : system.machines) {
    if (std::find(struck.begin(), struck.end(), host.name) == struck.end()) host.has_faults = false;
  }
  read_script(keys, system);
  read_tolerance(file.one("tolerates"), system);
}

void read_operator_commands(const Keys& file, System& system) {
  for (const Keys& keys : file.each("setup")) {
    Action step = read_action(keys, keys.text("name", "setup"), system);
    if (keys.has("on") && step.machines.size() > 1) keys.refuse("on", "must name one machine");
    if (step.machines.empty()) continue;
    step.command = read_command(keys, "command", system.host(step.machines.front()));
    system.setup.push_back(std::move(step));
  }
  for (const Keys& keys : file.each("action")) {
    Action action = read_action(keys, keys.text("name"), system);
    for (const std::string& machine : action.machines) {
      action.command = read_command(keys, "command", system.host(machine));
    }
    system.actions.push_back(std::move(action));
  }
}

}  // namespace keelson::programs
