#include "scenarios/node/model/group_model.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/scenario.h"

namespace keelson::scenarios::model {

Replica GroupModel::replica_of(NodeId node, Incarnation incarnation) {
  const auto found = std::ranges::find(names_, std::pair(node, incarnation));
  if (found != names_.end()) return found - names_.begin() + 1;
  names_.emplace_back(node, incarnation);
  directories_.push_back({.node = node});
  roster_.push_back({.kind = Kind::add_replica, .replica = last_replica(), .node = node.value});
  for (auto& [epoch, model] : models_) take(model, roster_.back());
  return last_replica();
}

Voters GroupModel::voters_of(const raft::Configuration& configuration) {
  const auto among = [this](const std::map<NodeId, raft::Member>& members) {
    Replicas voters;
    for (const auto& [id, member] : members) {
      if (member.is_voter) voters.push_back(replica_of(id, member.incarnation));
    }
    return voters;
  };
  return {among(configuration.members), among(configuration.outgoing)};
}

void GroupModel::wipe_predecessors(Replica n) {
  for (Replica other = 1; other <= last_replica(); ++other) {
    if (other == n || directory(other).node != directory(n).node) continue;
    roster_.push_back({.kind = Kind::wipe, .replica = other});
    for (auto& [epoch, model] : models_) take(model, roster_.back());
  }
}

Model& GroupModel::look_up(raft::Epoch epoch) {
  const auto [found, is_new] = models_.try_emplace(epoch);
  last_used_ = &*found;
  if (is_new) {
    for (const Step& step : roster_) take(found->second, step);
  }
  return found->second;
}

void GroupModel::take(Model& model, const Step& step) {
  if (shared_.listener != nullptr) shared_.listener->on_step(model, step);
  if (const Model::Broken broken = model.check(step)) return refuse(step, broken);
  model.apply(step);
  ++shared_.taken[static_cast<std::size_t>(step.kind)];
}

void GroupModel::offer(const Step& step) {
  if (!model_of(raft::Term(step.term)).check(step)) take(step);
}

void GroupModel::refuse(const Step& step, const Model::Broken& broken) {
  std::vector<std::string> nodes;
  for (const Directory& each : directories_) nodes.push_back(to_string(each.node));
  fail(step.replica, fmt::format("{}.{}", name_of(step.kind), broken.guard),
       fmt::format("{} (step `{}`, where replicas 1 to {} are on {})", broken.reason,
                   describe(step), nodes.size(), fmt::join(nodes, " ")));
}

void GroupModel::fail(Replica n, std::string_view kind, const std::string& what) {
  shared_.context.fail("model", kind,
                       fmt::format("{} breaks {} in {}: {}", to_string(directory(n).node), kind,
                                   to_string(id_), what));
}

}  // namespace keelson::scenarios::model
