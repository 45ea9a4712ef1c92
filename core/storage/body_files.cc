// Tested by tests/core/state/staged_bodies_test.cc.
#include "core/storage/body_files.h"

#include <utility>

#include "core/base/check.h"
#include "core/runtime/knob.h"
#include "core/storage/wal_format.h"

namespace keelson::storage {

namespace {

constexpr Knob<std::uint64_t> kBodyFileBytes{"storage.body_files.body_file_bytes", 64 << 20, 4096};

}  // namespace

Result<EntryPlace> BodyFiles::append(BytesView body) {
  if (file_ == nullptr || end_.position >= kBodyFileBytes()) TRY(begin_file());
  const EntryPlace place = end_;
  is_synced_ = false;
  TRY(file_->pwrite(body, place.position, Deadline::never()));
  end_.position += body.size();
  return place;
}

Result<void> BodyFiles::sync() {
  if (std::exchange(is_synced_, true)) return {};
  const auto synced = file_->sync(Deadline::never());
  // A failed sync cannot be tried again, even if it only lacked space.
  if (!synced) return Error{ErrorCode::io_error, synced.error().message};
  return {};
}

void BodyFiles::close() {
  file_.reset();
  is_synced_ = true;
}

Result<void> BodyFiles::begin_file() {
  const Deadline never = Deadline::never();
  TRY(sync());
  close();
  TRY(disk_.create_directory("wal", never));  // A restore has no log yet.
  TRY(disk_.sync_directory("", never));
  TRY(const auto names, disk_.list("wal", never));
  end_ = {.segment = end_.segment - 1, .position = 0};
  for (const std::string& name : names) {
    const std::uint32_t taken = wal_format::kept_segment_of(name).value_or(0);
    if (taken >= kLowestNumber && taken <= end_.segment) end_.segment = taken - 1;
  }
  CHECK(end_.segment >= kLowestNumber);
  TRY(auto file, disk_.open(wal_format::kept_segment_path(end_.segment), OpenMode::create, never));
  TRY(disk_.sync_directory("wal", never));
  file_ = std::move(file);
  return {};
}

}  // namespace keelson::storage
