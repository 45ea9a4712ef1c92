// Tested by tests/core/node/ and every scenario.
#include "core/node/assembly/node_directory.h"

#include "core/base/check.h"
#include "core/kv/command_summary.h"
#include "core/node/small_files.h"
#include "core/runtime/knob.h"

namespace keelson {

Result<void> NodeDirectory::open_log(Deadline deadline) {
  storage::WalOptions options{.segment_bytes = config_.wal_segment_bytes,
                              .preallocate_bytes = config_.wal_preallocate_bytes,
                              .large_entry_bytes = config_.body_bytes_least,
                              .keeps_outlines = true,
                              .summarize = kv::append_summary};
  TRY(restore_small_files(env_, deadline));
  TRY(const auto before, storage::read_identity(env_.disk, deadline));
  if (before && !before->founders.empty()) {
    auto marks = raft::PeerMarks::read(env_.disk, deadline);
    if (!marks && marks.error().code == ErrorCode::io_error) return marks.error();
    if (marks) options.batches_least = (*marks)[before->incarnation].synced;
    options.accepts_lost_end = true;
    options.on_lost_end = [this, identity = *before](const Error& loss) {
      return rollback_.renew_at_start(loss, identity);
    };
  }
  TRY(wal_,
      storage::open_data_directory(
          env_, {.cluster_id = config_.cluster_id, .node_id = config_.node_id}, options, deadline));
  TRY(const auto identity, storage::read_identity(env_.disk, deadline));
  CHECK(identity.has_value());
  identity_ = *identity;
  if (identity_.founders.size() == 1) {
    TRY(const auto names, env_.disk.list("", deadline));
    has_gone_on_alone_ = std::ranges::count(names, storage::kSurvivorFile) > 0;
  }
  group_file_ = std::make_unique<placement::GroupFile>(env_.disk);
  TRY(group_file_->open(deadline));
  TRY(rollback_.open(deadline));
  timeline_.note_own_id(config_.node_id);
  TRY(timeline_.open(deadline));
  marks_ = std::make_unique<raft::PeerMarks>(env_, wal_->batches_synced());
  marks_->store_own_as(identity_.incarnation);
  TRY(marks_->start(config_.heartbeat_interval / 2, deadline));
  log_ = std::make_unique<NodeLog>(*wal_, *marks_);
  if (!identity_.founders.empty()) TRY(copy_small_files(env_.disk, deadline));
  return {};
}

// The state is what the log made of it: when it is damaged, the log or a peer makes it anew.
Result<void> NodeDirectory::open_state(Deadline deadline) {
  kv::StateStoreOptions options{.chunk_bytes = config_.snapshot_chunk_bytes,
                                .unsaved_bytes_limit = config_.state_unsaved_bytes_limit,
                                .cache_bytes = config_.state_cache_bytes,
                                .wal_bytes_limit = config_.state_wal_bytes_limit,
                                .free_bytes_kept = config_.state_unsaved_bytes_limit / 4,
                                .checkpoint_write_bytes = config_.state_checkpoint_write_bytes,
                                .body_bytes_least = config_.body_bytes_least};
  options.slice_rows = config_.state_slice_rows;
  options.snapshots_limit = Knob<std::size_t>{"state.snapshots_max", options.snapshots_limit, 2}();
  options.on_row = config_.on_state_row;
  if (identity_.format == storage::kDirectoryFormat) {
    options.place_of = [this](GroupId group, raft::LogIndex index) {
      return wal_->place_of(group, index);
    };
  } else {
    options.body_bytes_least = UINT64_MAX;  // Rows of an earlier format hold their values.
  }
  auto opened = kv::StateStore::open(env_, options, deadline);
  if (!opened && opened.error().code == ErrorCode::corrupt) {
    SOMETIMES(env_.marks, "node: damaged state put aside");
    env_.log.event("node", "puts the damaged state aside: " + opened.error().message);
    TRY(kv::StateStore::set_aside(env_, options, deadline));
    opened = kv::StateStore::open(env_, options, deadline);
  }
  TRY(state_, std::move(opened));
  return {};
}

void NodeDirectory::note_lost_peers() {
  if (identity_.founders.size() > 1 || std::exchange(has_gone_on_alone_, true)) return;
  if (env_.disk.open(storage::kSurvivorFile, OpenMode::create, Deadline::never()))
    (void)env_.disk.sync_directory("", Deadline::never());
}

void NodeDirectory::close(Deadline deadline) {
  rollback_.stop();
  timeline_.stop();
  marks_->stop(deadline);
}

}  // namespace keelson
