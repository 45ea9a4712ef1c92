// Placement: the loop around the planner. On the leader of the default group it calls the roll,
// plans, stores the directory, and asks the leaders of groups for the next steps. On any node it
// serves the operator and adds new groups. It sends nothing until an operator uses it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/coordinator/rare_rows.h"
#include "core/placement/agent.h"
#include "core/placement/orders.h"
#include "core/placement/survey.h"
#include "core/runtime/task_group.h"

namespace keelson::placement {

struct Status {
  Directory directory;
  Survey survey;
  std::vector<std::string> waits;  // See Plan.
};

class Placement {
 public:
  // The references outlive this object. A call of `peers` reaches serve() on the other node.
  Placement(Env& env, const Options& options, raft::RaftNode& raft, kv::StateStore& state,
            kv::Coordinator& coordinator, kv::PeerCaller& peers);

  void start();
  void stop() { fibers_.stop(); }
  void renew_incarnation(Incarnation incarnation) { options_.incarnation = incarnation; }

  // Errors: unavailable.
  Result<Status> status(Deadline deadline);
  // Errors: those of after_order(), unavailable, timed_out (it may have happened).
  Result<void> change(const Order& order, Deadline deadline);

  // Goes by this node's state, and includes groups that the node has not added yet. Suspends.
  std::size_t count_groups();

  // Answers a peer's call. Suspends.
  Bytes serve(BytesView request);

  // Says why the planner does not get its work done (planner.h). Empty unless this node plans.
  const std::vector<std::string>& stalls() const { return stalls_; }

  const Agent& agent() const { return agent_; }

 private:
  struct Stored {
    Directory directory;
    kv::Condition unchanged;
  };

  Directory local_directory();
  void adopt_groups(const Directory& directory);
  void plan_round(const Directory& directory);
  Result<void> plan_once(Deadline deadline);
  void call_roll(bool is_on);
  Result<Survey> own_survey(bool is_fresh);
  Result<Survey> ask_for_survey(const Directory& directory, Deadline deadline);
  Result<Stored> load(Deadline deadline);
  Result<bool> store(const Stored& before, const Directory& after, Deadline deadline);
  Result<Survey> call(NodeId node, const Request& request, Deadline deadline);
  Result<Survey> carry_out(const Request& request);

  Env& env_;
  Options options_;
  raft::RaftNode& raft_;
  kv::Coordinator& coordinator_;
  kv::PeerCaller& peers_;
  const Bytes row_;
  kv::RareRows local_row_;
  Agent agent_;
  Surveyor surveyor_;
  std::optional<Instant> surveyed_at_;
  std::vector<std::string> stalls_;
  int failed_rounds_ = 0;
  TaskGroup fibers_;
};

}  // namespace keelson::placement
