// Tested by tests/core/node/rollback_test.cc and the storm's part restored_image.
#include "core/transport/peer_marks.h"

#include <algorithm>

#include "core/base/packed.h"
#include "core/runtime/bad_sectors.h"

namespace keelson::raft {

namespace {

constexpr std::size_t kMarkBytes = 32;
constexpr BytesView kFirstLineOfMarks = "keelson marks of peers, form 01\n";
static_assert(kFirstLineOfMarks.size() == kMarkBytes);
constexpr int kPausesPerSync = 10;

}  // namespace

// The last batch may be a seal. That has no promise, and the log can lose it without notice.
PeerMarks::PeerMarks(Env& env, std::uint64_t batches)
    : env_(env),
      found_at_start_(batches),
      own_{RunId(hash64(env.random.identifier()) | 1), std::max<std::uint64_t>(batches, 1) - 1},
      news_(env.scheduler),
      writer_(env.scheduler) {}

Result<void> PeerMarks::start(Duration pause, Deadline deadline) {
  if (const auto loaded = load(deadline); !loaded) {
    // Without its marks, this node would let a restored peer vote.
    if (loaded.error().code == ErrorCode::io_error) return loaded.error();
    env_.log.event("transport", "cannot read the marks of its peers: " + loaded.error().message);
  }
  if (file_ != nullptr) writer_.spawn("peer marks", [this, pause] { write_loop(pause); });
  return {};
}

void PeerMarks::stop(Deadline deadline) {
  writer_.stop();
  if (file_ != nullptr && !peers_.empty() && write(deadline)) (void)file_->sync(deadline);
}

// New batches must not hide the loss of batches from an earlier run. A mark of this very run is
// ahead if the machine was restored together with its memory.
bool PeerMarks::has_forgotten(const LogMark& recalled) const {
  return recalled.synced > (recalled.run == own_.run ? own_.synced : found_at_start_);
}

void PeerMarks::note_peer(Incarnation directory, const LogMark& told) {
  LogMark& known = peers_[directory];
  if (told.synced <= known.synced) return;
  known = told;
  has_news_ = true;
  news_.notify_one();
}

LogMark PeerMarks::recall(Incarnation directory) const {
  const auto found = peers_.find(directory);
  return found == peers_.end() ? LogMark() : found->second;
}

PeerMarks::ByDirectory PeerMarks::decode(BytesView file) {
  ByDirectory marks;
  if (!file.starts_with(kFirstLineOfMarks)) return marks;
  file.remove_prefix(kMarkBytes);
  Incarnation directory;
  LogMark mark;
  for (std::uint64_t checksum = 0; take_packed(file, directory, mark.run, mark.synced, checksum);) {
    if (checksum != hash64(packed(directory, mark.run, mark.synced))) continue;
    if (mark.synced > marks[directory].synced) marks[directory] = mark;
  }
  return marks;
}

Result<PeerMarks::ByDirectory> PeerMarks::read(Disk& disk, Deadline deadline) {
  TRY(const auto file, disk.open(kPath, OpenMode::existing, deadline));
  TRY(const std::uint64_t size, file->size());
  Bytes bytes(size, '\0');
  TRY(read_stored(*file, bytes, 0, deadline));
  return decode(bytes);
}

Result<void> PeerMarks::load(Deadline deadline) {
  TRY(auto file, env_.disk.open(kPath, OpenMode::create, deadline));
  auto stored = read(env_.disk, deadline);
  // A file that may still be readable must not be overwritten.
  if (!stored && stored.error().code != ErrorCode::corrupt) return stored.error();
  file_ = std::move(file);
  if (!stored) {
    // A write of part of a block leaves it unreadable, so each later start would forget its peers.
    (void)file_->truncate(0, deadline);
    return stored.error();
  }
  peers_ = *std::move(stored);
  return {};
}

Result<void> PeerMarks::write(Deadline deadline) {
  has_news_ = false;
  Bytes bytes(kFirstLineOfMarks);
  for (const auto& [directory, mark] : peers_) {
    const Bytes record = packed(directory, mark.run, mark.synced);
    bytes += record;
    append_u64(bytes, hash64(record));
  }
  return file_->pwrite(bytes, 0, deadline);
}

// A write outlasts the process. Only a power loss needs the sync, which competes with those of the
// log. After an error the next write has all marks again.
void PeerMarks::write_loop(Duration pause) {
  const Deadline never = Deadline::never();
  for (bool has_durable_name = false;;) {
    while (!has_news_) (void)news_.wait(never);
    const Deadline sync_at = Deadline::in(env_.clock, kPausesPerSync * pause);
    while (env_.clock.now() < sync_at.at && (has_news_ || news_.wait(sync_at))) {
      (void)write(never);
      env_.scheduler.sleep_for(pause);
    }
    (void)file_->sync(never);
    if (!has_durable_name) has_durable_name = env_.disk.sync_directory("", never).has_value();
  }
}

}  // namespace keelson::raft
