// Tested by tests/core/node/ and the scenario leader_probe.
#include <fmt/format.h>

#include <algorithm>

#include "core/node/assembly/node_repairs.h"
#include "core/node/assembly/node_services.h"
#include "core/node/cluster_shape.h"
#include "core/node/job_wakeups.h"
#include "core/node/joining.h"
#include "core/node/node.h"
#include "core/node/readiness.h"
#include "core/node/scrub.h"
#include "core/node/secret_watch.h"
#include "core/placement/placement.h"

namespace keelson {

// Stops the parts of a node, each before those that it needs.
class Node::Stopper {
 public:
  Stopper(Node& node, Deadline deadline) : node_(node), deadline_(deadline) {}

  void send_clients_away();
  void stop_parts();

 private:
  void hand_leadership_over();
  void save_state();

  Node& node_;
  Env& env_ = node_.env_;
  const Deadline deadline_;
};

void Node::begin_drain() {
  coordinator_->begin_drain();
  listeners_->begin_drain();
}

void Node::drain(Deadline deadline, const std::function<void()>& on_drained) {
  Stopper stopper(*this, deadline);
  stopper.send_clients_away();
  if (on_drained) on_drained();
  stopper.stop_parts();
}

// The lead goes first, so that balancers find another green node while this one still serves.
void Node::Stopper::send_clients_away() {
  node_.begin_drain();
  hand_leadership_over();
  env_.scheduler.sleep_until(std::min(env_.clock.now() + node_.config_.drain_grace, deadline_.at));
  hand_leadership_over();  // The node may have won an election meanwhile.
  node_.services_->sqs.end_waits();
  node_.listeners_->drain(deadline_);
}

// The leads go before the listeners close, so that the end of this node costs the cluster no
// election timeout. Requests that arrive meanwhile are forwarded to the new leaders.
void Node::Stopper::hand_leadership_over() {
  TaskGroup transfers(env_.scheduler);
  for (const GroupId group : node_.raft_->groups()) {
    if (node_.raft_->core(group).role() != raft::Role::leader) continue;
    transfers.spawn("hand over", [this, group] {
      const auto leader = node_.raft_->transfer_leadership(group, std::nullopt, deadline_);
      if (leader) SOMETIMES(env_.marks, "node: leadership handed over by a drain");
      env_.log.event("node", fmt::format("drains: {}: {}", to_string(group),
                                         leader ? "handed over to " + to_string(*leader)
                                                : "not handed over: " + leader.error().message));
    });
  }
  (void)transfers.join(deadline_);
}

// Without this, only the log might have the last writes. It still has them if this fails.
void Node::Stopper::save_state() {
  // Slow clients may have used up the time of the drain.
  constexpr Duration kSaveTimeMin = std::chrono::seconds(2);
  if (node_.reason_to_stop() || node_.state().unsaved_changes() == 0) return;
  Result<void> saved = Error{ErrorCode::timed_out, "the disk is too slow"};
  TaskGroup saving(env_.scheduler);
  saving.spawn("save state", [&] {
    const auto durable = node_.state().make_durable();
    saved = durable ? Result<void>() : durable.error();
  });
  (void)saving.join(std::max(deadline_, Deadline::in(env_.clock, kSaveTimeMin)));
  if (!saved) env_.log.event("node", "cannot save the state: " + saved.error().message);
}

void Node::Stopper::stop_parts() {
  if (node_.wakeups_ != nullptr) node_.wakeups_->stop();
  node_.services_->stop_jobs();
  node_.scrub_->stop();
  node_.raft_->call_after_installs({});
  node_.repairs_->stop();
  node_.placement_->stop();
  node_.repairs_->groups.epochs().stop();
  node_.readiness_->stop();
  node_.key_requirement_->stop();
  node_.secret_watch_->stop();
  node_.joining_->stop();
  node_.shape_->stop();
  node_.coordinator_->stop();
  save_state();
  node_.raft_->stop();
  node_.transport_->stop();
  node_.directory_->close(deadline_);
}

}  // namespace keelson
