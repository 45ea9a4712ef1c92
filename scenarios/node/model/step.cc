// Tested by tests/proof/test_traces.py.
#include "scenarios/node/model/step.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace keelson::scenarios::model {

namespace {

std::size_t count_in(const Replicas& voters, const Replicas& replicas) {
  return std::ranges::count_if(voters, [&](Replica each) { return contains(replicas, each); });
}

}  // namespace

bool contains(const Replicas& replicas, Replica replica) {
  return std::ranges::find(replicas, replica) != replicas.end();
}

bool Voters::is_quorum(const Replicas& replicas) const {
  return 2 * count_in(incoming, replicas) > incoming.size() &&
         (outgoing.empty() || 2 * count_in(outgoing, replicas) > outgoing.size());
}

bool Voters::is_blocked_by(const Replicas& replicas) const {
  return 2 * count_in(incoming, replicas) >= incoming.size() ||
         (!outgoing.empty() && 2 * count_in(outgoing, replicas) >= outgoing.size());
}

std::string_view name_of(Kind kind) {
  const std::string_view path = kStepPaths[static_cast<std::size_t>(kind)];
  return path.substr(path.find(' ') + 1);
}

std::string describe(const Step& step) {
  std::string text(name_of(step.kind));
  const std::pair<char, std::uint64_t> numbers[] = {{'n', step.replica},
                                                    {'m', step.node},
                                                    {'t', step.term},
                                                    {'r', step.round},
                                                    {'p', step.probe}};
  for (const auto& [key, value] : numbers) {
    if (value != 0) text += fmt::format(" {}={}", key, value);
  }
  if (step.quorum != nullptr) text += fmt::format(" q={}", fmt::join(*step.quorum, ","));
  if (step.voters == nullptr) return text;
  text += fmt::format(" c={}", fmt::join(step.voters->incoming, ","));
  if (step.voters->outgoing.empty()) return text;
  return text + fmt::format("/{}", fmt::join(step.voters->outgoing, ","));
}

}  // namespace keelson::scenarios::model
