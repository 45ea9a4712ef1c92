// Tested by tests/tools/test_chosen_storm.py.
#include "scenarios/node/storms/user/line_checks.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/number.h"
#include "core/base/text.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/storms/user/user_machine.h"

namespace keelson::scenarios {

namespace {

// `word` is in the line that follows `earlier`.
bool means_client(const std::string& word, Steps earlier) {
  const auto meant = programs::step_meant_by(word, earlier.size());
  if (!meant || earlier[*meant].machines.empty()) return may_name_client(word);
  return means_client(earlier[*meant].machines.front(), earlier.first(*meant));
}

bool names_call(const programs::ScriptStep& step) {
  return programs::is_aimed_fault(step.fault) || !step.site.empty();
}

}  // namespace

bool may_name_client(const std::string& word) {
  const bool is_node = word.starts_with('n') && parse_number(word.substr(1));
  return !is_node && !programs::is_role(word) && word != "same" && !word.starts_with("same_as_");
}

Result<std::optional<CallAim>> aim_of(const programs::ScriptStep& step) {
  using enum CallFault;
  using namespace std::chrono_literals;
  if (!names_call(step)) return std::optional<CallAim>();
  const std::pair<std::string_view, PlacedFault> kinds[] = {
      {programs::kAimedReset, {lost_answer, 1ms}},
      {programs::kAimedPause, {step.is_after ? pause_after : pause_before, 1s}},
      {programs::kAimedKill, {step.is_after ? kill_after : kill_before, 1ms}},
      {programs::kAimedCrash, {step.is_after ? crash_after : crash_before, 1ms}},
      {name_of(FaultKind::hold_and_release), {late_request, 2 * ClusterClient::kPatience}}};
  const auto* const kind =
      std::ranges::find(kinds, step.fault, [](const auto& each) { return each.first; });
  if (kind == std::end(kinds))
    return bad_options("'{}' cannot be aimed at the call of a client", step.fault);
  if (step.machines.size() != 1 || step.amount)
    return bad_options("'{}' at a call takes one client, and no 'by'", step.fault);
  if (step.length <= 0s && step.length)
    return bad_options("'{}' needs a positive time after 'for'", step.fault);
  const bool is_one_sided = kind->second.kind == lost_answer || kind->second.kind == late_request;
  if (is_one_sided && !step.site.empty() && step.is_after != (kind->second.kind == lost_answer))
    return bad_options("'{}' can only strike {} a call", step.fault,
                       step.is_after ? "before" : "after");
  const std::size_t mark = std::min(step.site.find('#'), step.site.size());
  CallAim aim{kind->second, to_lower(without_margins(step.site.substr(0, mark)))};
  aim.fault.length = step.length.value_or(aim.fault.length);
  if (mark < step.site.size()) aim.nth = parse_number(step.site.substr(mark + 1)).value_or(0);
  if (aim.nth == 0 || aim.operation.contains(' '))
    return bad_options("'{}' names no call; write it like 'put_object #2'", step.site);
  if (aim.operation == kAnswerOperation && (is_one_sided || !step.is_after))
    return bad_options("only a pause, a kill or a crash can strike after a service's answer");
  return std::optional(aim);
}

Result<programs::ScriptStep> step_for_cluster(const std::string& line,
                                              const std::vector<programs::ScriptStep>& earlier,
                                              const Cluster& cluster,
                                              const std::vector<std::string>& clients) {
  TRY(programs::ScriptStep step, programs::read_step(to_lower(line)));
  TRY(check_form(step, earlier));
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

// A client's faults have some forms that those of nodes and programs lack.
Result<void> check_form(programs::ScriptStep step, Steps earlier) {
  if (step.machines.empty() || !means_client(step.machines.front(), earlier))
    return programs::check_step(step);
  TRY(const std::optional<CallAim> aim, aim_of(step));
  if (aim) return {};
  if (step.fault == name_of(FaultKind::hold_and_release) && step.machines.size() == 1)
    step.machines.emplace_back("n1");
  return programs::check_step(step);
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
    if (UserMachine::can_suffer(kind)) possible.push_back(name_of(kind));
  }
  for (const std::string& word : step.machines) {
    if (!means_client(word, earlier)) continue;
    // Any other word may as well be a misspelt role.
    if (may_name_client(word) && !word.starts_with("user") &&
        !std::ranges::contains(clients, word)) {
      return bad_options(
          "{}{}{}",
          programs::check_targets({.fault = step.fault, .machines = {word}}, earlier, {})
              .error()
              .message,
          clients.empty() ? "" : "; the test's machines are ", fmt::join(clients, ", "));
    }
    if (std::ranges::count(possible, step.fault) == 0 && !names_call(step)) {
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
