// Tested by tests/tools/show/timeline_builder_test.cc.
#include "scenarios/node/walk/raft_narration.h"

#include "core/base/check.h"

namespace keelson::scenarios {

namespace {

struct KindOf {
  MessageKind operator()(const raft::RequestVote& m) const {
    return m.pre_vote ? MessageKind::pre_vote : MessageKind::vote;
  }
  MessageKind operator()(const raft::RequestVoteReply& m) const {
    return m.pre_vote ? MessageKind::pre_vote_reply : MessageKind::vote_reply;
  }
  MessageKind operator()(const raft::AppendEntries& m) const {
    return m.entries.empty() ? MessageKind::heartbeat : MessageKind::append;
  }
  MessageKind operator()(const raft::AppendEntriesReply&) const {
    return MessageKind::append_reply;
  }
  MessageKind operator()(const raft::InstallSnapshot&) const { return MessageKind::snapshot; }
  MessageKind operator()(const raft::InstallSnapshotReply&) const {
    return MessageKind::snapshot_reply;
  }
  MessageKind operator()(const raft::TimeoutNow&) const { return MessageKind::timeout_now; }
};

}  // namespace

MessageKind kind_of(const raft::Message& message) {
  return std::visit(KindOf(), message);
}

Role role_of(raft::Role role) {
  switch (role) {
    case raft::Role::follower:
      return Role::follower;
    case raft::Role::pre_candidate:
      return Role::pre_candidate;
    case raft::Role::candidate:
      return Role::candidate;
    case raft::Role::leader:
      return Role::leader;
  }
  check_failed("known role", __FILE__, __LINE__);
}

}  // namespace keelson::scenarios
