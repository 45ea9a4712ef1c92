// Tested by tests/core/node/damage_merge_test.cc.
#include "core/recovery/peer_snapshots.h"

namespace keelson::recovery {

Result<void> PeerSnapshots::fetch(const CallPeer& call, NodeId donor, GroupId group) {
  for (ChunkRequest request{group, hash64(env_.random.identifier()) | 1};; ++request.chunk) {
    TRY(const Reply reply, call(donor, {request}));
    TRY(raft::Message message, raft::decode(reply.chunk));
    auto* const install = std::get_if<raft::InstallSnapshot>(&message);
    if (install == nullptr) return Error{ErrorCode::corrupt, "the answer is no snapshot"};
    const bool is_last = install->chunk.is_last;
    if (!raft_.take_fetched_chunk(group, donor, std::move(*install))) {
      return Error{ErrorCode::conflict, "the group has changed meanwhile"};
    }
    if (is_last) return {};
  }
}

Result<raft::InstallSnapshot> PeerSnapshots::serve(const ChunkRequest& request) {
  TRY(Open open, take(request));
  raft::InstallSnapshot message = open.message;
  TRY(message.chunk, open.snapshot->read(open.message.chunk.number++));
  if (message.chunk.is_last) return message;
  open.closes_at = env_.clock.now() + patience_;
  open_.emplace(request.snapshot, std::move(open));
  if (closer_.size() == 0) closer_.spawn("unused snapshots", [this] { close_unused(); });
  return message;
}

Result<PeerSnapshots::Open> PeerSnapshots::take(const ChunkRequest& request) {
  auto kept = open_.extract(request.snapshot);
  if (kept && kept.mapped().message.chunk.number == request.chunk) return std::move(kept.mapped());
  Error refusal{ErrorCode::unavailable, "it has no such snapshot"};
  if (request.chunk > 0 || !raft_.has_group(request.group)) return refusal;
  TRY(auto snapshot, state_.open_snapshot(request.group));
  const raft::Raft& core = raft_.core(request.group);
  raft::StateLabel label = snapshot->label();
  if (!raft::EntryRepair::may_give_snapshot(core) || label.index.value == 0) return refusal;
  if (label.configuration.members.empty()) label.configuration = raft_.founders(request.group);
  return Open{std::move(snapshot),
              {.term = core.current_term(),
               .id = {request.snapshot, label.index, label.term},
               .configuration = std::move(label.configuration),
               .chunk = {},
               .round = {}}};
}

// An open snapshot keeps deleted data on the disk.
void PeerSnapshots::close_unused() {
  while (!open_.empty()) {
    env_.scheduler.sleep_for(patience_);
    std::erase_if(open_,
                  [this](const auto& one) { return one.second.closes_at <= env_.clock.now(); });
  }
}

}  // namespace keelson::recovery
