// Tested by tests/scenarios/compose/test_workload_service.py.
#include "scenarios/programs/run/harness/workload_machines.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <memory>

#include "core/base/text.h"
#include "scenarios/programs/run/deployment/extension.h"
#include "scenarios/programs/run/harness/test_commands.h"

namespace keelson::programs {

namespace {

bool is_known_as_server(const Host& host, const System& system) {
  const auto has_port = [](const Service& service) {
    return service.is_server || (service.check && service.check->port != 0);
  };
  const auto waits_for_it = [&](const Service& service) {
    return std::ranges::count(service.after, host.name, &Dependency::machine) > 0;
  };
  return std::ranges::any_of(host.services, has_port) ||
         std::ranges::any_of(system.machines, [&](const Host& other) {
           return &other != &host && std::ranges::any_of(other.services, waits_for_it);
         });
}

bool has_name_of_workload(const Host& host) {
  constexpr std::string_view kWords[] = {"workload", "driver", "client", "tester", "loadgen"};
  const std::string name = to_lower(host.name);
  return std::ranges::any_of(kWords, [&](auto word) { return name.contains(word); });
}

// Servers use the SDK too, and may share their image with the workload. Only a name tells then.
bool seems_to_run_workload(const Host& host, const System& system) {
  if (is_known_as_server(host, system)) return false;
  if (has_name_of_workload(host)) return uses_antithesis(host) || is_likely_to_report_setup(host);
  return has_test_commands(host) && std::ranges::count_if(system.machines, has_test_commands) == 1;
}

// Returns the names of the machines that it has spared.
std::vector<std::string> spare_machines(System& system,
                                        const std::function<bool(const Host&)>& is_workload) {
  const auto is_target = [&](const Host& host) { return host.has_faults && !is_workload(host); };
  if (std::ranges::none_of(system.machines, is_target)) return {};
  std::vector<std::string> names;
  for (Host& host : system.machines) {
    if (!host.has_faults || is_target(host)) continue;
    host.has_faults = false;
    names.push_back(host.name);
  }
  return names;
}

}  // namespace

void spare_workload_machines(System& system) {
  spare_machines(system, has_drivers);
  const auto is_guessed = [&](const Host& host) { return seems_to_run_workload(host, system); };
  for (const std::string& name : spare_machines(system, is_guessed)) {
    system.extensions.emplace_back([name](Deployment& deployment) {
      deployment.context().report.warn(
          fmt::format("{} seems to run the workload, so it only loses its connections; to decide "
                      "that yourself, list the storm's 'machines'",
                      name));
      return std::make_unique<Extension>();
    });
  }
}

}  // namespace keelson::programs
