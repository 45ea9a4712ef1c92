// Lets a test see what goes into and out of one replica's Raft core, in the order of the events.
#pragma once

#include <cstdint>
#include <memory>

#include "core/raft/raft.h"

namespace keelson::raft {

// Watches one group on one node, until the node's process ends. No call may suspend.
class ReplicaObserver {
 public:
  virtual ~ReplicaObserver() = default;

  // The core has taken this message.
  virtual void on_received(NodeId from, Incarnation incarnation, const Message& message) = 0;
  // The message is handed to the transport.
  virtual void on_sent(NodeId to, const Message& message) = 0;
  // The write of this Ready begins.
  virtual void on_write(const Ready& ready) = 0;
  virtual void on_synced(WriteId write) = 0;
  // After a refused connection, the core waits no longer for the leader of its term.
  virtual void on_leader_suspected() {}

  // A caller waits for a quorum round. Returns a number that on_read_confirmed() gets back.
  virtual std::uint64_t on_read_asked() = 0;
  virtual void on_read_confirmed(std::uint64_t read, LogIndex read_index) = 0;
  virtual void on_read_under_lease(LogIndex read_index) = 0;
};

// The references are valid as long as the replica's observer lives.
struct StartedReplica {
  GroupId group;
  const Options& options;
  const Raft& core;
  const Clock& clock;
  HardState recovered;
};

// A RaftObserver that also implements this is asked at the start of each replica.
class ReplicaObserverSource {
 public:
  virtual ~ReplicaObserverSource() = default;
  // May return null.
  virtual std::unique_ptr<ReplicaObserver> observe(const StartedReplica& replica) = 0;
};

}  // namespace keelson::raft
