// Tested by tests/scenarios/programs/test_alive.py and tests/scenarios/compose/test_verdicts.py.
#include "scenarios/programs/run/deployment/liveness.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/programs/run/deployment/recording.h"

namespace keelson::programs {

namespace {

using Status = Supervisor::Status;

constexpr Duration kLivenessPoll = std::chrono::milliseconds(100);
constexpr Duration kServersWithin = std::chrono::minutes(1);

// Returns what is wrong with a service, such as "does not run", or an empty string. These words are
// part of a fingerprint, so they must not change.
using Check = std::function<std::string(const Supervisor& node, const Status& status)>;

struct ServiceTrouble {
  std::string service;
  std::string what;
  scenarios::FailureFacts facts = {};
};

// Returns the services that still fail the check after `within`; none if the run has failed.
std::vector<ServiceTrouble> wait_for_all(scenarios::RunContext& context,
                                         const std::deque<Supervisor>& nodes, Duration within,
                                         const Check& check) {
  const sim::TrueTime deadline = context.world.now() + within;
  do {
    std::vector<ServiceTrouble> troubles;
    const bool is_late = context.world.now() >= deadline;
    for (const Supervisor& node : nodes) {
      for (const Status& status : node.statuses()) {
        std::string what = check(node, status);
        if (what.empty()) continue;
        troubles.push_back({status.name, std::move(what)});
        if (!is_late) continue;
        troubles.back().facts = {.machines = {node.host().name},
                                 .program = status.service.program.path,
                                 .reason = status.output.last(),
                                 .output = {status.output.quote(status.name)}};
      }
    }
    if (troubles.empty() || is_late) return troubles;
  } while (context.run_for(kLivenessPoll));
  return {};
}

void demand_of_all(Deployment& deployment, const std::deque<Supervisor>& nodes, Duration within,
                   bool is_start, const Check& check) {
  // A service that starts just in time still needs the time to show that it stays up.
  within += kStableAfter;
  std::vector<scenarios::Finding> found;
  for (const ServiceTrouble& trouble : wait_for_all(deployment.context(), nodes, within, check)) {
    // Lists of known failures have the fingerprint, so it keeps the word "storm".
    found.emplace_back(scenarios::promise::kAlive,
                       fmt::format("{} after the {}: {}", trouble.service,
                                   is_start ? "start" : "storm", trouble.what),
                       fmt::format("{} after the {}, {} {}{}", scenarios::say(within),
                                   is_start ? "start" : "fault phase", trouble.service,
                                   trouble.what, quote_as_text(trouble.facts.output.front())),
                       trouble.facts);
  }
  if (found.empty()) return;
  // Only one failure ends the run, and an excused one must not take the place of another.
  const scenarios::Policy policy = deployment.system().recorder->policy();
  const scenarios::Finding& worst = *std::ranges::min_element(
      found, {}, [&](const auto& each) { return decide(each, policy).rule; });
  deployment.context().fail(worst.oracle, worst.kind(), worst.message, worst.facts);
}

std::string why_down(const Status& status) {
  if (status.is_up || status.has_completed) return "";
  if (!status.has_exited) return "does not run";
  return "does not stay up: it ended by itself with " + status.last_exit;
}

// Some ports belong to a role. Only ZooKeeper's leader listens for followers, for example.
bool has_moved(std::uint16_t port, const std::deque<Supervisor>& nodes) {
  return std::ranges::any_of(nodes, [port](const Supervisor& node) {
    return std::ranges::any_of(node.statuses(), [port](const Status& other) {
      return other.ports.contains(port) && !other.noted_ports.contains(port);
    });
  });
}

std::string why_closed(const Status& status, const std::deque<Supervisor>& nodes) {
  if (status.service.check) return "";
  for (const std::uint16_t port : status.noted_ports) {
    if (status.ports.contains(port) || has_moved(port, nodes)) continue;
    return fmt::format("accepts no connection on port {}, as it did before the storm{}", port,
                       status.has_completed ? ": it ended by itself with exit code 0" : "");
  }
  return "";
}

}  // namespace

void wait_for_servers(Deployment& deployment, const std::deque<Supervisor>& nodes) {
  const Check listens = [](const Supervisor&, const Status& status) {
    const bool is_awaited = status.service.is_server && !status.service.check;
    return is_awaited && !status.has_completed && status.ports.empty() ? "does not listen" : "";
  };
  scenarios::RunContext& context = deployment.context();
  for (const ServiceTrouble& trouble : wait_for_all(context, nodes, kServersWithin, listens)) {
    context.report.warn(fmt::format(
        "{} declares a port, but listened on none that other machines can reach within {}.",
        trouble.service, scenarios::say(kServersWithin)));
  }
}

void check_alive_before_storm(Deployment& deployment, std::deque<Supervisor>& nodes) {
  demand_of_all(deployment, nodes, deployment.system().start_within, /*is_start=*/true,
                [](const Supervisor&, const Status& status) {
                  return status.has_exited ? why_down(status) : "";
                });
  for (Supervisor& node : nodes) node.note_ports();
}

void check_alive_after_storm(Deployment& deployment, const std::deque<Supervisor>& nodes,
                             const std::function<bool(const Supervisor&)>& is_excused) {
  const System& system = deployment.system();
  deployment.context().report.checked(scenarios::promise::kAlive);
  demand_of_all(deployment, nodes, std::max(system.start_within, deployment.time_to_recover()),
                /*is_start=*/false, [&](const Supervisor& node, const Status& status) {
                  if (is_excused(node)) return std::string();
                  const std::string why = why_down(status);
                  return why.empty() ? why_closed(status, nodes) : why;
                });
  for (const Supervisor& node : nodes) {
    for (const Status& status : node.statuses()) {
      if (!is_excused(node) || !status.has_exited || why_down(status).empty()) continue;
      (void)record_finding(
          system, {scenarios::promise::kAlive,
                   fmt::format("{} after the storm: {}", status.name, why_down(status)),
                   fmt::format("{} after the fault phase: {}", status.name, why_down(status)),
                   {.machines = {node.host().name}},
                   {scenarios::Sign::damaged_disk}});
    }
  }
}

}  // namespace keelson::programs
