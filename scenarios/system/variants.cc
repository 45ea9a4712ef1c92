// Tested by tests/scenarios/programs/test_controls.py and test_former_rules.py.
#include "scenarios/system/variants.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "scenarios/system/replicas.h"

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
                     "the storm what it has written",
           .restarts = true},
          {.name = kRolledBackDisks,
           .damage = "the disks went back to the middle of the storm",
           .advice = "write throughout the storm, and read every acknowledged write back after it",
           .restarts = true},
          {.name = kRefusedWrites,
           .damage = "the disks refused all writes for good",
           .advice = "write again after the storm, and demand that this succeeds"}};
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

System with_control(System system, const scenarios::Control& control) {
  system.control = control.name;
  system.control_machine = control.machine;
  system.faults.clear();
  system.occasional_faults.clear();
  system.script.clear();
  if (system.aws) system.aws->faults.clear();
  return system;
}

System with_former_rules(System system) {
  system.has_former_rules = true;
  for (const std::string& fault : system.former_faults) system.faults.push_back(fault);
  for (Client& client : system.clients) {
    StoreRequests& store = client.store;
    store.has_former_rules = true;
    if (store.has_default_sessions) store.sessions = std::max<std::size_t>(3, store.servers.size());
  }
  return system;
}

}  // namespace keelson::programs
