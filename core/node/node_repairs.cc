// The node starts the parts that deal with damage and loss.
// Tested by tests/core/node/damage_test.cc and damage_table_test.cc.
#include "core/node/key_owner.h"
#include "core/node/log_repair.h"
#include "core/node/node.h"
#include "core/node/node_calls.h"
#include "core/node/readiness.h"
#include "core/node/scrub.h"
#include "core/node/state_replacement.h"
#include "core/node/value_repair.h"
#include "core/placement/placement.h"
#include "core/recovery/self_recovery.h"

namespace keelson {

void Node::start_repairs() {
  value_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::value);
  value_repair_ =
      std::make_unique<ValueRepair>(env_, config_, *raft_, *state_, *wal_, *value_calls_);
  value_repair_->learn_versions_from(*transport_);
  value_repair_->start();
  replacement_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::replacement);
  state_replacement_ = std::make_unique<StateReplacement>(
      env_, config_, *raft_, *state_, coordinator_->client(), *replacement_calls_);
  state_replacement_->start();
}

void Node::start_recovery() {
  recovery::Options options{config_.node_id, identity_.incarnation, {}, config_.election_timeout};
  for (const auto& [id, address] : config_.peers) options.peers.insert(id);
  options.holds_data = holds_client_data;
  recovery_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::recovery);
  recovery_ = std::make_unique<recovery::Recovery>(env_, std::move(options), *raft_, *transport_,
                                                   *state_, *coordinator_, *recovery_calls_);
  recovery::Epochs& epochs = recovery_->epochs();
  epochs.start(config_.election_timeout);
  for (const NodeId id : epochs.peers()) {
    if (transport_->is_connected(id)) epochs.on_connected(id);
  }
  self_recovery_ = std::make_unique<recovery::SelfRecovery>(
      env_, config_.node_id, config_.election_timeout, *recovery_, *state_);
  self_recovery_->start();
  log_repair_ = std::make_unique<LogRepair>(env_, config_, *raft_, *state_, *wal_, *recovery_);
  log_repair_->start();
  recovery_->losses().watch();
}

// A part that has not started yet will take the incarnation from `identity_`.
void Node::on_rolled_back(NodeId witness) {
  rollback_.renew(witness, identity_, [this](Incarnation incarnation) {
    identity_.incarnation = incarnation;
    marks_->store_own_as(incarnation);
    if (raft_ != nullptr) raft_->renew_incarnation(incarnation);
    if (readiness_ != nullptr) readiness_->renew_incarnation(incarnation);
    if (recovery_ != nullptr) recovery_->renew_incarnation(incarnation);
    if (placement_ != nullptr) placement_->renew_incarnation(incarnation);
    transport_->renew_incarnation(incarnation);
  });
}

std::vector<GroupId> Node::groups_before_rollback() const {
  if (!rollback_.noticed_ms()) return {};
  std::vector<GroupId> groups = raft_->groups();
  std::erase_if(groups, [this](GroupId group) {
    const raft::Raft& core = raft_->core(group);
    if (core.is_removed() || core.needs_snapshot()) return true;
    const raft::Member* const self = core.configuration().find(config_.node_id);
    return self == nullptr || self->incarnation == identity_.incarnation;
  });
  return groups;
}

std::vector<std::string> Node::disk_problems() const {
  if (log_repair_ == nullptr) return {};
  std::vector<std::string> all{log_repair_->problem(), value_repair_->problem(), scrub_->problem(),
                               recovery_->losses().problem()};
  std::erase(all, "");
  return all;
}

}  // namespace keelson
