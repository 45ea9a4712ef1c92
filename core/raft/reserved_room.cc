// Tested by tests/core/node/full_disk_test.cc.
#include "core/raft/reserved_room.h"

#include <algorithm>

namespace keelson::raft {

namespace {

constexpr std::uint64_t kWrittenAtOnce = 256 << 10;
constexpr std::uint64_t kPageBytes = 4096;
constexpr std::uint64_t kFirstStepBytes = 1 << 20;

// Returns the size that the file grows to next. The first step is small, because a new node's first
// vote and first write wait behind the file's sync.
std::uint64_t next_size(std::uint64_t held, std::uint64_t wanted) {
  return held == 0 ? std::min(wanted, kFirstStepBytes) : wanted;
}

class Change {
 public:
  explicit Change(bool& flag) : flag_(flag) { flag_ = true; }
  ~Change() { flag_ = false; }
  Change(const Change&) = delete;
  Change& operator=(const Change&) = delete;

 private:
  bool& flag_;
};

}  // namespace

void ReservedRoom::open() {
  const auto file = disk_.open(kPath, OpenMode::create, Deadline::never());
  const auto size = file ? (*file)->size() : Result<std::uint64_t>(0);
  if (size) held_ = std::min(*size, bytes_);
}

void ReservedRoom::reserve() {
  if (held_ == bytes_ || is_changing_) return;
  const Change change(is_changing_);
  if (write_zeros()) {
    held_ = next_size(held_, bytes_);
    return;
  }
  // A write that failed may have extended the file: cut it to the size that is counted.
  const auto file = disk_.open(kPath, OpenMode::create, Deadline::never());
  if (file) (void)(*file)->truncate(held_, Deadline::never());
}

Result<void> ReservedRoom::write_zeros() {
  TRY(const auto file, disk_.open(kPath, OpenMode::create, Deadline::never()));
  const std::uint64_t end = next_size(held_, bytes_);
  const Bytes zeros(std::min(kWrittenAtOnce, end - held_), '\0');
  for (std::uint64_t at = held_; at < end; at += zeros.size()) {
    const auto part = BytesView(zeros).substr(0, end - at);
    TRY(file->pwrite(part, at, Deadline::never()));
  }
  return file->sync(Deadline::never());
}

void ReservedRoom::give_back() {
  if (held_ == 0 || is_changing_) return;
  const Change change(is_changing_);
  const std::uint64_t left = held_ / 2 < kPageBytes ? 0 : held_ / 2 / kPageBytes * kPageBytes;
  const auto file = disk_.open(kPath, OpenMode::create, Deadline::never());
  if (file && (*file)->truncate(left, Deadline::never())) held_ = left;
}

}  // namespace keelson::raft
