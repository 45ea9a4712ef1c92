// JobWakeups: wakes the background jobs from the nodes that hold their rows.
//
// The jobs run on the leader of the default group, and start when it hears that a row was written:
// a move task, the remains of a queue, a publication, a bucket's event. With placement it has no
// replica of most groups. So each replica of such a group tells it, and it acts as if it had
// applied the row itself. A wake-up only saves time: if all are lost, the jobs find the rows with
// their next periodic look.
//
//   request = packed keys        reply = "woken", or empty from a node that does not lead
#pragma once

#include <map>

#include "core/coordinator/coordinator.h"
#include "core/runtime/task_group.h"

namespace keelson {

class JobWakeups : public kv::WriteListener {
 public:
  // The references outlive this object. A call of `peers` reaches serve() on the other node. `jobs`
  // hears of all local writes, and of the wake-ups from other nodes.
  JobWakeups(Env& env, NodeId self, kv::Coordinator& coordinator, const raft::RaftNode& raft,
             kv::PeerCaller& peers, kv::WriteListener& jobs)
      : env_(env),
        self_(self),
        coordinator_(coordinator),
        raft_(raft),
        peers_(peers),
        jobs_(jobs),
        fibers_(env.scheduler) {}

  void stop() {
    is_stopped_ = true;
    fibers_.stop();
  }

  // Answers another node's wake-up.
  Bytes serve(BytesView request);

  void on_write(BytesView key, const kv::VersionedValue* value) override;
  void on_replaced() override { jobs_.on_replaced(); }

 private:
  bool does_leader_apply(BytesView key) const;
  void send_pending();
  bool send(const std::vector<Bytes>& keys);

  Env& env_;
  const NodeId self_;
  kv::Coordinator& coordinator_;
  const raft::RaftNode& raft_;
  kv::PeerCaller& peers_;
  kv::WriteListener& jobs_;
  std::map<Bytes, Instant> pending_;  // The keys to send, and when to give each one up.
  bool is_stopped_ = false;
  TaskGroup fibers_;
};

}  // namespace keelson
