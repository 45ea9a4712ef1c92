// Tested by tests/scenarios/programs/test_workloads.py and test_antithesis.py.
#include "scenarios/programs/readers/toml/harness_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "scenarios/programs/readers/toml/host_keys.h"
#include "scenarios/programs/readers/toml/program_keys.h"
#include "scenarios/programs/readers/toml/variables.h"
#include "scenarios/programs/run/harness/invariant.h"
#include "scenarios/programs/run/harness/python_catalog.h"
#include "scenarios/programs/run/harness/test_commands.h"
#include "scenarios/programs/run/harness/workload.h"
#include "scenarios/programs/run/harness/workload_machines.h"

namespace keelson::programs {

namespace {

std::string read_unique_name(const Keys& keys, std::string_view what,
                             std::set<std::string>& taken) {
  std::string name = keys.text("name");
  if (!taken.insert(name).second) keys.refuse("name", fmt::format("is that of another {}", what));
  if (!is_name(name)) keys.refuse("name", "must have letters, digits, '-' and '_' alone");
  return name;
}

// REQUIRES: the system has a machine with this name.
void note_command(System& system, const std::string& machine, const packaged::Program& program) {
  std::ranges::find(system.machines, machine, &Host::name)->commands.push_back(program);
}

Invariant read_invariant(const Keys& keys, std::string name, System& system) {
  Invariant invariant{.name = std::move(name)};
  for (const std::string& machine : read_machine_names(keys, "on", system)) {
    const Host& host = system.host(machine);
    invariant.places.push_back({machine, command_on(host, read_command(keys, "command", host))});
    note_command(system, machine, invariant.places.back().program);
  }
  if (invariant.places.empty()) keys.refuse("on", "must name a machine");
  invariant.runs_in_storm = keys.word("when") == "storm";
  invariant.must_agree = keys.flag("agree", false);
  invariant.every = keys.time("every", invariant.every);
  invariant.within = keys.time("within", invariant.within);
  if (invariant.must_agree && invariant.runs_in_storm) {
    keys.refuse("when",
                "must be \"end\" with 'agree', since replicas may differ during the fault phase");
  } else if (invariant.must_agree && invariant.places.size() < 2) {
    keys.refuse("agree", "needs two machines or more");
  }
  return invariant;
}

std::optional<checker::CheckOptions> read_model(const Keys& keys) {
  if (!keys.has("model")) {
    for (const char* key : {"isolation", "total", "negative_balances"}) {
      if (keys.has(key)) keys.refuse(key, "needs a 'model'");
    }
    return std::nullopt;
  }
  checker::CheckOptions options{.model = keys.word("model")};
  options.isolation = keys.word("isolation");
  options.negative_balances = keys.flag("negative_balances", false);
  if (keys.has("total")) options.total = keys.number("total", 0);
  const Result<void> valid = validate(options);
  if (!valid && !keys.complaints().first()) {
    keys.refuse("model", "does not fit the other keys: " + valid.error().message);
  }
  return options;
}

void refuse_taken_name(const Keys& keys, const Host& added, const Host& other) {
  for (const std::string& name : {added.name, added.address}) {
    if (name != other.name && name != other.address &&
        std::ranges::count(other.aliases, name) == 0) {
      continue;
    }
    keys.complaints().add(keys.line(),
                          fmt::format("there are two machines or clients called '{}'", name));
  }
}

void place_on_new_machine(const Keys& keys, const std::filesystem::path& beside, System& system,
                          OwnWorkload& workload) {
  const std::size_t position = system.machines.size() + system.clients.size() + 1;
  if (!has_room_for(keys, position)) return;
  Host host = read_host(keys, position, beside);
  host.has_faults = false;
  for (const Host& other : system.machines) refuse_taken_name(keys, host, other);
  for (const Client& client : system.clients) refuse_taken_name(keys, host, client.host);
  workload.machine = host.name;
  workload.program = read_program(keys, command_on(host, {host.program.path}));
  system.machines.push_back(std::move(host));
}

void place_on_given_machine(const Keys& keys, System& system, OwnWorkload& workload) {
  for (const Key& each : key_table("host").keys) {
    const std::string& key = each.name;
    if (!keys.has(key) || key == "name") continue;
    keys.refuse(key, "describes a machine, so it means nothing to a workload with 'on'");
  }
  const Texts machines = read_machine_names(keys, "on", system);
  if (machines.size() != 1) return keys.refuse("on", "must name one machine");
  const Host& host = system.host(machines.front());
  workload.machine = host.name;
  workload.program = read_program(keys, command_on(host, {keys.text("program")}));
  check_program(keys, workload.program, host);
  note_command(system, host.name, workload.program);
}

OwnWorkload read_workload(const Keys& keys, std::string name, const std::filesystem::path& beside,
                          System& system) {
  OwnWorkload workload{.name = std::move(name), .check = read_model(keys)};
  workload.copies = static_cast<std::size_t>(keys.number("copies", 1));
  workload.every = keys.time("every", workload.every);
  workload.burst_copies = static_cast<std::size_t>(keys.number("burst_copies", 0));
  workload.takes_tour = keys.flag("tour", workload.takes_tour);
  if (workload.burst_copies > 0 && !workload.check) keys.refuse("burst_copies", "needs a 'model'");
  (void)keys.needed_text("program");
  if (keys.has("on")) {
    place_on_given_machine(keys, system, workload);
  } else {
    place_on_new_machine(keys, beside, system, workload);
  }
  return workload;
}

void look_for_harness(System& system) {
  AntithesisSettings& settings = system.antithesis;
  settings.expects_setup = std::ranges::any_of(system.machines, is_likely_to_report_setup);
  settings.catalog.clear();
  for (const Host& host : system.machines) {
    std::ranges::move(catalog_of(host), std::back_inserter(settings.catalog));
  }
}

void read_antithesis(const Keys& file, System& system) {
  const Keys keys = file.one("antithesis");
  AntithesisSettings& settings = system.antithesis;
  settings.is_on |= file.has("antithesis") || std::ranges::any_of(system.machines, uses_antithesis);
  settings.waits_for_setup = keys.flag("wait_for_setup", settings.waits_for_setup);
  if (keys.has("wait_for_setup")) settings.may_wait_for_setup = settings.waits_for_setup;
  if (settings.is_on) look_for_harness(system);
  settings.setup_within = keys.time("setup_within", settings.setup_within);
  settings.command_within = keys.time("command_within", settings.command_within);
  settings.drivers_within = keys.time("drivers_within", settings.drivers_within);
  if (settings.is_on && !file.table("storm").contains("machines")) spare_workload_machines(system);
}

}  // namespace

void read_harness(const Keys& file, const std::filesystem::path& beside, System& system) {
  // Invariants are read before workloads add their machines, and run after the last requests.
  std::vector<Invariant> invariants;
  std::set<std::string> names;
  for (const Keys& keys : file.each("invariant")) {
    invariants.push_back(read_invariant(keys, read_unique_name(keys, "invariant", names), system));
  }
  names.clear();
  for (const Keys& keys : file.each("workload")) {
    system.has_own_history |= keys.has("model");
    system.extensions.emplace_back(
        [workload = read_workload(keys, read_unique_name(keys, "workload", names), beside, system)](
            Deployment& deployment) { return run_workload(deployment, workload); });
  }
  for (const Invariant& invariant : invariants) {
    system.extensions.emplace_back(
        [invariant](Deployment& deployment) { return run_invariant(deployment, invariant); });
  }
  read_antithesis(file, system);
}

}  // namespace keelson::programs
