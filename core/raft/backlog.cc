// Tested by tests/core/node/catch_up_test.cc and the scenario liveness.
#include "core/raft/backlog.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/check.h"

namespace keelson::raft {

namespace {

constexpr const char* kBacklogFolder = "backlog";
// File systems free only whole pages.
constexpr std::uint64_t kBacklogPageBytes = 4096;

}  // namespace

Backlog::Backlog(Disk& disk, GroupId group, NodeId follower)
    : disk_(disk),
      path_(fmt::format("{}/{}-{}", kBacklogFolder, to_string(group), to_string(follower))) {}

void Backlog::remove_all(Disk& disk) {
  const auto names = disk.list(kBacklogFolder, Deadline::never());
  if (!names) return;
  for (const std::string& name : *names) {
    (void)disk.remove(fmt::format("{}/{}", kBacklogFolder, name), Deadline::never());
  }
  (void)disk.sync_directory(kBacklogFolder, Deadline::never());
}

Result<void> Backlog::push(AppendEntries message) {
  CHECK(!message.entries.empty());
  CHECK(records_.empty() || records_.back().last <= message.prev_log_index);
  if (file_ == nullptr) {
    TRY(disk_.create_directory(kBacklogFolder, Deadline::never()));
    TRY(file_, disk_.open(path_, OpenMode::create, Deadline::never()));
  }
  const LogIndex previous = message.prev_log_index;
  const LogIndex last = message.entries.back().index;
  Bytes bytes;
  encode(Message(std::move(message)), bytes);
  TRY(file_->pwrite(bytes, end_, Deadline::never()));
  records_.push_back({previous, last, end_, bytes.size(), hash64(bytes)});
  end_ += bytes.size();
  return {};
}

Result<AppendEntries> Backlog::read(Record record) {
  Bytes bytes(record.size, '\0');
  TRY(file_->pread(bytes, record.position, Deadline::never()));
  if (hash64(bytes) != record.checksum) {
    return Error{ErrorCode::corrupt,
                 fmt::format("{} fails its checksum at offset {}", path_, record.position)};
  }
  TRY(Message message, decode(bytes));
  return std::get<AppendEntries>(std::move(message));
}

void Backlog::drop_through(LogIndex index) {
  while (!records_.empty() && records_.front().last <= index) records_.pop_front();
  const std::uint64_t to = (end_ - bytes()) / kBacklogPageBytes * kBacklogPageBytes;
  const std::uint64_t from = std::exchange(freed_to_, to);
  // If this fails, the space returns with the file's.
  if (from < to) (void)file_->discard(from, to - from, Deadline::never());
}

void Backlog::remove() {
  records_.clear();
  end_ = freed_to_ = 0;
  if (std::exchange(file_, nullptr) == nullptr) return;
  // If this fails, the next start removes the file.
  (void)disk_.remove(path_, Deadline::never());
  (void)disk_.sync_directory(kBacklogFolder, Deadline::never());
}

}  // namespace keelson::raft
