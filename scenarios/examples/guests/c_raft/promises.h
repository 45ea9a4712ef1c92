// Promises: what a cluster of C-Raft servers is held to, by what its servers apply and acknowledge,
// by what its disks hold, and by the library's own structures, which raft.h makes public.
//
// A scenario is about one promise. The others are not looked at in it, as a run ends with the first
// that is broken, and the most frequent bug would hide all others.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "scenarios/base/scenario.h"
#include "scenarios/examples/guests/c_raft/library.h"
#include "sim/disk/sim_disk.h"

namespace keelson::c_raft {

enum class Promise {
  acknowledged_writes,  // What was acknowledged is never replaced; equal entries at equal indexes.
  one_leader,           // In each term.
  commitment,           // A leader counts copies of entries of its own term alone (§5.4.2).
  addressees,           // Every message is for a server that there is.
  installation,         // A server that stores its leader's snapshot does not stand for election.
  adapter,              // Ours, not the library's: what is reported as stored is durable.
  progress,             // A healed cluster takes writes.
};

class Promises : public sim::DiskTap {
 public:
  Promises(scenarios::RunContext& context, Promise promise)
      : context_(context), promise_(promise) {}

  // `digest` is of all commands up to the one at this index.
  void applied(raft_index index, std::uint64_t digest);
  void acknowledged(raft_index index);
  std::size_t acknowledged_count() const { return acknowledged_.size(); }
  // After each step of a server.
  void look_at(const ::raft& server, bool is_installing);
  void message_to_nobody();
  void append_reported(const sim::Machine& machine);

  void fail(Promise promise, std::string_view what);

  // The server whose lead was seen last, and how many leads were.
  raft_id latest_leader() const { return latest_leader_; }
  std::uint64_t leads() const { return leaders_.size(); }

  void on_write(const sim::Machine& machine, const std::string& path, std::uint64_t,
                BytesView) override;
  void on_truncate(const sim::Machine&, const std::string&, std::uint64_t) override {}
  void on_synced(const sim::Machine& machine, const std::string& path) override;
  void on_power_loss(const sim::Machine& machine) override;

 private:
  struct Seen {
    raft_term term = 0;
    raft_index commit = 0;
  };

  scenarios::RunContext& context_;
  const Promise promise_;
  std::map<raft_index, std::uint64_t> digests_;
  std::set<raft_index> acknowledged_;
  std::map<raft_term, raft_id> leaders_;
  std::map<raft_id, Seen> leads_;  // What each leader was at the last look.
  raft_id latest_leader_ = 0;
  std::set<std::uint32_t> unsynced_;  // Machines with something in their log that no sync covers.
};

}  // namespace keelson::c_raft
