// Tested by tests/scenarios/programs/test_tactics.py.
#include "scenarios/run/deployment/storm/targeting.h"

#include <algorithm>
#include <vector>

namespace keelson::programs {

void Targeting::note(const scenarios::FaultAction& action) {
  if (!action.targets.empty()) last_struck_ = action.targets[0];
}

scenarios::FaultAction Targeting::aimed(scenarios::FaultAction action, const Preference& preference,
                                        sim::ChoiceStream& stream) const {
  if (action.targets.empty() || roles_.size() < 2) return action;
  // No weight is 0, so that a replay can name any machine.
  constexpr std::uint32_t kScale = 1000;
  std::vector<std::uint32_t> weights(1 + roles_.size(), 1);
  weights[0] += preference.drawn * kScale;
  const auto prefer = [&](std::optional<std::size_t> node, std::uint32_t weight) {
    weights[node ? 1 + *node : 0] += weight * kScale;
  };
  const std::optional<std::size_t> started = roles_.last_started();
  prefer(roles_.leader(), preference.leader);
  prefer(roles_.former_leader(), preference.former_leader);
  prefer(started && roles_.is_recovering(*started) ? started : std::nullopt, preference.recovering);
  prefer(last_struck_, preference.last_struck);
  const std::uint64_t choice = stream.choose_weighted(weights);
  if (choice == 0) return action;
  const std::size_t node = choice - 1;
  std::replace(action.targets.begin() + 1, action.targets.end(), node, action.targets[0]);
  action.targets[0] = node;
  return action;
}

}  // namespace keelson::programs
