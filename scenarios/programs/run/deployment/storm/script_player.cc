// Tested by tests/scenarios/programs/test_scripts.py.
#include "scenarios/programs/run/deployment/storm/script_player.h"

#include <algorithm>

namespace keelson::programs {

ScriptPlayer::ScriptPlayer(Deployment& deployment, Means means)
    : ScriptRunner(deployment.context(), deployment.system().script, means.nemesis, means.profile,
                   means.roles.size()),
      means_(means) {}

bool ScriptPlayer::play_by_operator(std::optional<std::size_t> node) {
  return means_.operator_faults.play(step(), node, stream());
}

// The role counts at the time of the call.
void ScriptPlayer::play_aimed() {
  if (is_line_skipped()) return advance(std::nullopt);
  const auto fits = [this](std::size_t node) {
    return std::ranges::count(nodes_meant_by(step().machines[0]), node) > 0;
  };
  const auto on_strike = [this](std::size_t node) { advance(node); };
  AimedFaults::Awaited awaited{
      .step = &step(), .stream = &stream(), .fits = fits, .on_strike = on_strike};
  if (step().fault != kAimedReset) return means_.aimed_faults.await(std::move(awaited));
  CHECK(means_.aimed_resets != nullptr);
  means_.aimed_resets->await(std::move(awaited));
}

void ScriptPlayer::strike(const scenarios::FaultAction& action) {
  if (!means_.nemesis.may_begin(action)) warn("is more than [tolerates] allows, and was skipped");
  means_.nemesis.strike(action);
}

ScriptPlayer::Nodes ScriptPlayer::nodes_named(const std::string& word) const {
  const Roles& roles = means_.roles;
  if (const auto named = roles.position_of(word)) return {*named};
  if (word == kFollower) return followers();
  std::optional<std::size_t> node;
  if (word == kLeader) node = roles.leader();
  if (word == kFormerLeader) node = roles.former_leader();
  if (word == kLastStarted) node = roles.last_started();
  return node ? Nodes{*node} : Nodes{};
}

// Returns the leader's replicas, or all other machines if it has none.
ScriptPlayer::Nodes ScriptPlayer::followers() const {
  const std::optional<std::size_t> leader = means_.roles.leader();
  if (!leader) return {};
  Nodes others;
  Nodes replicas;
  for (std::size_t node = 0; node < means_.roles.size(); ++node) {
    if (node != *leader) others.push_back(node);
    if (means_.roles.are_replicas(node, *leader)) replicas.push_back(node);
  }
  return replicas.empty() ? others : replicas;
}

}  // namespace keelson::programs
