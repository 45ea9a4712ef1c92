// Tested by tests/core/storage/wal_outline_test.cc.
#include "core/storage/outline_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/number.h"
#include "core/runtime/bad_sectors.h"
#include "core/storage/wal_outline.h"

namespace keelson::storage {

namespace {

// A loss of power takes the records of about this time.
constexpr Duration kOutlineSyncDelay = std::chrono::milliseconds(100);
constexpr Duration kOutlineRetryPause = std::chrono::seconds(1);

std::string outline_path(std::uint32_t segment) {
  return fmt::format("{}/{:08}.outline", kCopiesFolder, segment);
}

}  // namespace

Result<std::set<std::uint32_t>> list_outlines(Disk& disk, Deadline deadline) {
  std::set<std::uint32_t> segments;
  const auto names = disk.list(kCopiesFolder, deadline);
  if (!names && names.error().code == ErrorCode::not_found) return segments;
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const auto segment = static_cast<std::uint32_t>(parse_number(name.substr(0, 8)).value_or(0));
    if (outline_path(segment).ends_with("/" + name)) segments.insert(segment);
  }
  return segments;
}

Result<Bytes> read_outline(Disk& disk, std::uint32_t segment, Deadline deadline) {
  auto opened = disk.open(outline_path(segment), OpenMode::existing, deadline);
  if (!opened && opened.error().code == ErrorCode::not_found) return Bytes();
  TRY(const auto file, std::move(opened));
  TRY(const std::uint64_t size, file->size());
  Bytes bytes(size, '\0');
  std::vector<std::uint64_t> bad;
  TRY(read_around_bad_sectors(*file, bytes, 0, bad, deadline));
  return bytes;
}

OutlineFiles::OutlineFiles(Env& env, Summarize summarize,
                           std::map<std::uint32_t, OutlineProgress> found)
    : env_(env), summarize_(summarize), changed_(env.scheduler), fiber_(env.scheduler) {
  for (auto& [segment, progress] : found) outputs_[segment].progress = std::move(progress);
  fiber_.spawn("wal outlines", [this] { run(); });
}

void OutlineFiles::add(std::uint32_t segment, std::uint64_t position, BytesView bytes) {
  append_to_outline(outputs_[segment].progress.pending, position, bytes, summarize_);
  has_work_ = true;
  changed_.notify_one();
}

void OutlineFiles::remove_before(std::uint32_t segment) {
  oldest_ = segment;
  has_work_ = has_others_ = true;
  changed_.notify_one();
}

Result<void> OutlineFiles::check(std::uint32_t segment) {
  if (!outputs_.contains(segment)) return {};
  const std::uint64_t written = outputs_.at(segment).progress.written;
  TRY(const Bytes stored, read_outline(env_.disk, segment, Deadline::never()));
  if (stored.size() >= written && Outline(BytesView(stored).substr(0, written)).is_whole())
    return {};
  return Error{ErrorCode::corrupt, outline_path(segment) + " is damaged"};
}

void OutlineFiles::run() {
  while (true) {
    if (!has_work_) (void)changed_.wait(sync_at_);
    has_work_ = false;
    bool has_failed = std::exchange(has_others_, false) && !remove_others();
    for (auto& [segment, output] : outputs_) has_failed = has_failed || !write(segment, output);
    if (env_.clock.now() >= sync_at_.at) sync();
    if (!has_failed) continue;
    // On a full disk, a removal must not wait.
    const Deadline retry = Deadline::in(env_.clock, kOutlineRetryPause);
    while (!has_others_ && changed_.wait(retry)) {
    }
    has_work_ = has_others_ = true;
  }
}

Result<void> OutlineFiles::remove_others() {
  const Deadline never = Deadline::never();
  outputs_.erase(outputs_.begin(), outputs_.lower_bound(oldest_));
  TRY(env_.disk.create_directory(kCopiesFolder, never));
  TRY(const std::set<std::uint32_t> segments, list_outlines(env_.disk, never));
  bool has_removed = false;
  for (const std::uint32_t segment : segments) {
    if (outputs_.contains(segment)) continue;
    TRY(env_.disk.remove(outline_path(segment), never));
    has_removed = true;
  }
  return has_removed ? env_.disk.sync_directory(kCopiesFolder, never) : Result<void>();
}

Result<void> OutlineFiles::write(std::uint32_t segment, Output& output) {
  const Deadline never = Deadline::never();
  auto& [written, pending] = output.progress;
  if (pending.empty() && (output.is_synced || output.file != nullptr)) return {};
  if (output.file == nullptr) {
    TRY(auto file, env_.disk.open(outline_path(segment), OpenMode::create, never));
    TRY(const std::uint64_t size, file->size());
    if (size > written + pending.size()) TRY(file->truncate(written + pending.size(), never));
    output.file = std::move(file);
    has_new_name_ = true;
  }
  const Bytes bytes = pending;  // More may be added during the write.
  TRY(output.file->pwrite(bytes, written, never));
  written += bytes.size();
  pending.erase(0, bytes.size());
  output.is_synced = false;
  sync_at_ = std::min(sync_at_, Deadline::in(env_.clock, kOutlineSyncDelay));
  return {};
}

// The scrub or the next start finds what a failed sync has dropped.
void OutlineFiles::sync() {
  const Deadline never = sync_at_ = Deadline::never();
  for (auto& [segment, output] : outputs_) {
    if (output.file == nullptr) continue;
    if (!std::exchange(output.is_synced, true)) (void)output.file->sync(never);
    if (segment == outputs_.rbegin()->first) continue;
    output.file.reset();
    output.progress.pending.shrink_to_fit();
  }
  if (!std::exchange(has_new_name_, false)) return;
  (void)env_.disk.sync_directory(kCopiesFolder, never);
  (void)env_.disk.sync_directory("", never);
}

}  // namespace keelson::storage
