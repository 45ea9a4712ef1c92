// Tested by tests/tools/test_chosen_storm.py.
#include "scenarios/node/storms/user/line_checks.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/text.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/storms/user/user_client.h"

namespace keelson::scenarios {

namespace {

// `word` is in the line that follows `earlier`.
bool means_client(const std::string& word, Steps earlier) {
  const auto meant = programs::step_meant_by(word, earlier.size());
  if (!meant || earlier[*meant].machines.empty()) return word.starts_with("user");
  return means_client(earlier[*meant].machines.front(), earlier.first(*meant));
}

}  // namespace

Result<programs::ScriptStep> step_for_cluster(const std::string& line,
                                              const std::vector<programs::ScriptStep>& earlier,
                                              const Cluster& cluster,
                                              const std::vector<std::string>& clients) {
  TRY(programs::ScriptStep step, programs::parse_step(to_lower(line)));
  TRY(check_clients(step, earlier, clients));
  const std::optional<programs::ScriptStep> for_nodes = without_clients(step, earlier);
  if (!for_nodes) return step;
  const FaultRow& row = fault_named(step.fault);
  TRY(check_strikes_cluster(row));
  TRY(check_machines(*for_nodes, earlier, cluster));
  // The oracles allow for no more.
  const Duration most = std::max<Duration>(row.most, std::chrono::seconds(1));
  if (step.amount && std::chrono::abs(*step.amount) > most)
    return bad_options("'by' must be at most {}", say(most));
  return step;
}

Result<void> check_strikes_cluster(const FaultRow& row) {
  if (row.agent == FaultRow::Agent::nemesis || row.share != nullptr) return {};
  return bad_options("'{}' strikes only Linux programs, and not Keelson's own cluster", row.name);
}

std::optional<programs::ScriptStep> without_clients(programs::ScriptStep step, Steps earlier) {
  const auto is_client = [&](const std::string& word) { return means_client(word, earlier); };
  // The hold of a request may name its node, which it then strikes no more than this cut would.
  if (step.fault == name_of(FaultKind::hold_and_release) && is_client(step.machines.front()))
    step.fault = name_of(FaultKind::cut_clients);
  if (std::erase_if(step.machines, is_client) > 0 && step.machines.empty()) return std::nullopt;
  return step;
}

Result<void> check_clients(const programs::ScriptStep& step, Steps earlier,
                           const std::vector<std::string>& clients) {
  std::vector<std::string_view> possible;
  for (std::size_t row = 0; row < kFaultKinds; ++row) {
    const auto kind = static_cast<FaultKind>(row);
    if (UserClient::can_suffer(kind)) possible.push_back(name_of(kind));
  }
  for (const std::string& word : step.machines) {
    if (!means_client(word, earlier)) continue;
    if (std::ranges::count(possible, step.fault) == 0) {
      return bad_options("'{}' strikes only nodes; the faults of a client are {}", step.fault,
                         fmt::join(possible, ", "));
    }
    if (step.fault == name_of(FaultKind::hold_and_release) && word != step.machines.front())
      return bad_options("'{}' holds a client's request, so only a node may follow", step.fault);
    if (std::ranges::count(step.machines, word) > 1) return bad_options("'{}' is repeated", word);
    if (means_client(word, {}) && std::ranges::count(clients, word) == 0) {
      return bad_options("no client '{}' runs while faults strike{}{}", word,
                         clients.empty() ? "" : "; those that do are ", fmt::join(clients, ", "));
    }
  }
  return {};
}

Result<void> check_machines(const programs::ScriptStep& step,
                            const std::vector<programs::ScriptStep>& earlier,
                            const Cluster& cluster) {
  std::vector<std::string> names;
  for (const sim::Machine* const machine : cluster.machines()) names.push_back(machine->name());
  return programs::check_targets(step, earlier, names);
}

}  // namespace keelson::scenarios
