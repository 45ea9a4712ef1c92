// Tested by tests/sim/disk_test.cc.
#include "sim/disk/sim_disk.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/scheduler.h"
#include "core/runtime/sync.h"
#include "core/runtime/unwinding.h"
#include "sim/disk/attached_disk.h"
#include "sim/disk/ext4.h"
#include "sim/disk/moved_files.h"
#include "sim/disk/power_loss_report.h"
#include "sim/machine.h"
#include "sim/network/links.h"
#include "sim/stream_table.h"
#include "sim/trace_events.h"
#include "sim/world.h"

namespace keelson::sim {

namespace {

// What free_bytes() counts from when there is no limit.
constexpr std::uint64_t kUnlimitedBytes = std::uint64_t{1} << 40;

ChoiceStream& disk_stream(World& world, const Machine& machine, const char* purpose) {
  return world.choices().stream(stream_name(StreamKind::disk, machine.name() + "/" + purpose));
}

}  // namespace

struct SimDisk::Pending {
  Pending(SimDisk& the_disk, Scheduler& scheduler) : disk(the_disk), ended(scheduler) {}
  // The fiber leaves, by returning or by unwinding; the operation goes on without it.
  ~Pending() {
    Operation& operation = disk.operations_[slot];
    if (operation.waiter == this) operation.waiter = nullptr;
  }

  SimDisk& disk;
  std::size_t slot = 0;
  WaitQueue ended;
  bool has_ended = false;
  bool has_failed = false;
};

SimDisk::SimDisk(World& world, Machine& machine)
    : world_(world),
      machine_(machine),
      sync_choices_(disk_stream(world, machine, "sync")),
      access_choices_(disk_stream(world, machine, "access")),
      power_loss_choices_(disk_stream(world, machine, "power_loss")),
      error_choices_(disk_stream(world, machine, "error")) {}

SimDisk::~SimDisk() = default;

std::unique_ptr<Disk> SimDisk::attach() { return std::make_unique<AttachedDisk>(*this); }

void SimDisk::set_file_system(FileSystemType type) {
  CHECK(!hand_over_ && !ext4_);
  file_system_ = type;
  ext4_ = std::make_unique<Ext4>(type, world_.events(), [this] {
    if (hand_over_) hand_over_();
  });
}

// --- what happens to the machine ---

void SimDisk::draw_power_loss(Losses& losses) {
  const auto losses_of = [&](const std::string& path) -> const LossShares& {
    const DiskRule* const rule = rule_for(conditions_, path);
    return rule == nullptr ? conditions_.at_power_loss : rule->at_power_loss;
  };
  DirectoryImage& root = tree_.root();
  const auto lose_pending = [&] {
    keep_moved_files_in(root, [&] { root.lose_power(losses_of, "", power_loss_choices_, losses); });
  };
  if (!ext4_) {
    lose_pending();
  } else if (const auto beyond =
                 ext4_->lose_power(losses_of, power_loss_choices_, losses, lose_pending)) {
    const std::int64_t ms = world_.now().ns / 1'000'000;
    beyond_ext4_ = fmt::format("at {}.{:03} s, {}", ms / 1000, ms % 1000, *beyond);
  }
}

void SimDisk::power_loss() {
  if (hand_over_) hand_over_();
  for (std::size_t slot = 0; slot < operations_.size(); ++slot) {
    if (operations_[slot].is_under_way) free_slot(slot);
  }
  Losses losses;
  std::optional<PowerLossReport> report;
  const bool tells_tap = tap_ != nullptr && tap_->watches_losses();
  if (tells_tap || world_.trace().is_told(Kind::disk_fault)) report.emplace(tree_.root());
  draw_power_loss(losses);
  FaultLedger& faults = world_.ledger();
  const auto count = [&](std::string_view kind, std::uint64_t times) {
    for (std::uint64_t i = 0; i < times; ++i) {
      faults.injected(kind);
      faults.effective(kind);
    }
  };
  count("disk.lost_unsynced", losses.lost_changes);
  count("disk.torn_write", losses.torn_writes);
  count("disk.lost_directory_entry", losses.lost_entries);
  for (std::uint64_t i = 0; i < losses.broken_syncs; ++i) faults.effective("disk.lost_sync");
  std::string text =
      fmt::format("power loss: {} write{} lost, {} torn, {} directory change{} undone",
                  losses.lost_changes, losses.lost_changes == 1 ? "" : "s", losses.torn_writes,
                  losses.lost_entries, losses.lost_entries == 1 ? "" : "s");
  // The files are named only for a listener, so they stay out of the digest.
  const std::uint64_t lost = losses.lost_changes + losses.torn_writes + losses.lost_entries;
  world_.trace().record(machine_.index(), Kind::disk_fault, lost, [&] {
    return PowerLossEvent{text, report->fates(tree_.root())};
  });
  if (tells_tap) {
    for (const auto& [path, fate] : report->fates(tree_.root())) tap_->on_loss(path, fate);
  }
  if (tap_ != nullptr) tap_->on_power_loss(machine_);
}

void SimDisk::process_gone() {
  if (hand_over_) hand_over_();
  for (Operation& each : operations_) each.waiter = nullptr;
}

void SimDisk::wipe() {
  for (std::size_t slot = 0; slot < operations_.size(); ++slot) {
    if (operations_[slot].is_under_way) free_slot(slot);
  }
  if (ext4_) ext4_->forget_all();
  tree_.wipe();
  world_.trace().record(machine_.index(), Kind::disk_fault, 0, [] { return WipeEvent{}; });
}

void SimDisk::fill(const DiskContent& content) {
  wipe();
  tree_.add(content);
}

// --- faults ---

void SimDisk::note_fault(std::string_view text) {
  world_.trace().remark(machine_.index(), Kind::disk_fault, text);
}

void SimDisk::slow_down(Duration extra) {
  if (extra.count() < 0) misuse("slow_down() got a negative time");
  world_.trace().record(machine_.index(), Kind::disk_fault, 0, [&] {
    return TimedEffect{"slower by", extra.count()};
  });
  if (extra.count() > 0) world_.ledger().injected("disk.slow");
  slowness_ = extra;
}

void SimDisk::stick() {
  note_fault("stuck");
  world_.ledger().injected("disk.stuck");
  is_stuck_ = true;
}

void SimDisk::unstick() {
  if (!is_stuck_) return;
  note_fault("no longer stuck");
  is_stuck_ = false;
  for (std::size_t slot = 0; slot < operations_.size(); ++slot) {
    Operation& each = operations_[slot];
    if (each.is_under_way && each.is_due) schedule_end(slot, Duration{});
  }
}

void SimDisk::set_capacity(std::optional<std::uint64_t> bytes) {
  note_fault(bytes ? fmt::format("has space for {} bytes", *bytes) : "has space again");
  if (bytes) world_.ledger().injected("disk.no_space");
  capacity_ = bytes;
}

void SimDisk::leave_free(std::uint64_t bytes) { set_capacity(used_bytes() + bytes); }

void SimDisk::heal() {
  DiskConditions healthy;
  healthy.read_latency = conditions_.read_latency;
  healthy.write_latency = conditions_.write_latency;
  healthy.sync_latency = conditions_.sync_latency;
  conditions_ = healthy;
  slowness_ = Duration{};
  armed_.clear();
  is_write_lost_ = nullptr;
  may_strike_ = false;
  capacity_.reset();
  unstick();
}

bool SimDisk::fails(DiskOperation kind, const std::string& path) {
  if (kind == DiskOperation::change_names) return false;
  if (access_watcher_) access_watcher_(kind, path);
  const auto index = static_cast<std::size_t>(kind);
  constexpr FileFault kFaults[3] = {FileFault::read_error, FileFault::write_error,
                                    FileFault::sync_error};
  if (!strikes(kFaults[index], path)) return false;
  constexpr std::string_view kKinds[3] = {"disk.eio_read", "disk.eio_write", "disk.eio_sync"};
  world_.ledger().injected(kKinds[index]);
  world_.ledger().effective(kKinds[index]);
  note_error();
  constexpr std::string_view kOperations[3] = {"read", "write", "sync"};
  note_fault(fmt::format("a {} of /{} fails with EIO", kOperations[index], path));
  return true;
}

void SimDisk::note_error() {
  last_error_at_ = world_.now();
}

std::uint64_t SimDisk::free_bytes() const {
  const std::uint64_t capacity = capacity_.value_or(kUnlimitedBytes);
  return capacity > used_bytes() ? capacity - used_bytes() : 0;
}

std::uint64_t SimDisk::space_for(std::uint64_t wanted) const {
  return std::min(wanted, free_bytes());
}

Error SimDisk::no_space(const std::string& path) {
  if (capacity_) {
    world_.ledger().effective("disk.no_space");
    note_error();
    note_fault(fmt::format("no space for /{}", path));
  }
  return {ErrorCode::no_space, fmt::format("no space for \"{}\"", path)};
}

// --- operations that take time ---

Duration SimDisk::latency(DiskOperation kind) {
  is_used_ = true;
  Duration base{};
  if (kind == DiskOperation::read) base = conditions_.read_latency;
  if (kind == DiskOperation::write) base = conditions_.write_latency;
  if (kind == DiskOperation::sync) base = conditions_.sync_latency;
  if (base.count() > 0 && conditions_.tail_per_million > 0) {
    ChoiceStream& choices = kind == DiskOperation::sync ? sync_choices_ : access_choices_;
    const Duration tail = draw_long_tail(choices, conditions_.tail_per_million,
                                         conditions_.tail_unit, conditions_.tail_most);
    if (tail.count() > 0) {
      world_.ledger().injected("disk.slow");
      world_.ledger().effective("disk.slow");
    }
    base += tail;
  }
  if (slowness_.count() > 0) world_.ledger().effective("disk.slow");
  return base + slowness_;
}

Result<void> SimDisk::take_time(DiskOperation kind, const std::string& path, Deadline deadline) {
  Unwinding::stop_if_dying();
  const Duration span = latency(kind);
  Operation operation;
  operation.will_fail = fails(kind, path);
  if (span.count() > 0 || is_stuck_) return carry_out(std::move(operation), span, deadline);
  if (operation.will_fail) return Error{ErrorCode::io_error, "the disk failed"};
  return {};
}

Result<void> SimDisk::sync_file(std::shared_ptr<FileImage> file, const std::string& path,
                                Deadline deadline, SyncScope scope) {
  Unwinding::stop_if_dying();
  Operation operation;
  if (ext4_) operation.commit_until = ext4_->begin_sync(file, scope);
  operation.covered_from = file->set_apart(scope.range);
  if (operation.covered_from) operation.range = scope.range;
  operation.will_fail = fails(DiskOperation::sync, path);
  operation.will_be_lost = file->has_unsynced() && strikes(FileFault::lost_sync, path);
  operation.covered_until = file->change_count();
  operation.file = std::move(file);
  operation.path = path;
  return carry_out(std::move(operation), latency(DiskOperation::sync), deadline);
}

Result<void> SimDisk::sync_directory(std::shared_ptr<DirectoryImage> directory,
                                     const std::string& path, Deadline deadline) {
  Unwinding::stop_if_dying();
  Operation operation;
  operation.will_fail = fails(DiskOperation::sync, path);
  operation.covered_until = directory->change_count();
  if (ext4_) operation.commit_until = ext4_->begin_commit();
  operation.directory = std::move(directory);
  operation.path = path;
  return carry_out(std::move(operation), latency(DiskOperation::sync), deadline);
}

Result<void> SimDisk::carry_out(Operation operation, Duration span, Deadline deadline) {
  Pending pending(*this, machine_.scheduler());
  operation.waiter = &pending;
  pending.slot = begin(std::move(operation), span);
  while (!pending.has_ended) {
    if (!pending.ended.wait(deadline) && !pending.has_ended) {
      return Error{ErrorCode::timed_out, "the disk takes too long"};
    }
  }
  if (pending.has_failed) return Error{ErrorCode::io_error, "the disk failed"};
  return {};
}

std::size_t SimDisk::begin(Operation operation, Duration span) {
  if (free_slots_.empty()) {
    free_slots_.push_back(operations_.size());
    operations_.emplace_back();
  }
  const std::size_t slot = free_slots_.back();
  free_slots_.pop_back();
  operation.generation = operations_[slot].generation;
  operation.is_under_way = true;
  operations_[slot] = std::move(operation);
  schedule_end(slot, span);
  return slot;
}

void SimDisk::schedule_end(std::size_t slot, Duration span) {
  const std::uint64_t argument = std::uint64_t{operations_[slot].generation} << 32 | slot;
  world_.events().schedule(world_.now() + span, *this, argument);
}

void SimDisk::on_event(std::uint64_t argument) {
  const std::size_t slot = argument & UINT32_MAX;
  CHECK(slot < operations_.size());
  Operation& operation = operations_[slot];
  if (operation.generation != argument >> 32 || !operation.is_under_way) return;
  if (is_stuck_) {
    world_.ledger().effective("disk.stuck");
    operation.is_due = true;
    return;
  }
  end(slot);
}

void SimDisk::end(std::size_t slot) {
  const Operation operation = std::move(operations_[slot]);
  operations_[slot].generation = operation.generation;
  free_slot(slot);
  if (operation.waiter != nullptr) {
    operation.waiter->has_ended = true;
    operation.waiter->has_failed = operation.will_fail;
    operation.waiter->ended.notify_all();
    machine_.touch();
  }
  if (operation.file == nullptr && operation.directory == nullptr) return;

  world_.trace().record(
      machine_.index(), Kind::disk_sync, hash64(operation.path, operation.covered_until), [&] {
        return SyncEvent{operation.path, operation.will_fail};
      });
  if (operation.will_fail) {
    end_failed_sync(operation);
  } else {
    end_sync(operation);
  }
}

void SimDisk::end_failed_sync(const Operation& sync) {
  // A directory's changes stay at risk, and may be saved by a later sync.
  if (sync.file == nullptr) return;
  ++failed_file_syncs_;
  sync.file->sync_errors = {.count = sync.file->sync_errors.count + 1, .is_last_reported = false};
  if (ext4_) {
    ext4_->after_failed_sync(sync.file, sync.covered_until);
  } else {
    sync.file->drop(sync.covered_until);
  }
}

void SimDisk::end_sync(const Operation& sync) {
  if (ext4_) ext4_->commit(sync.commit_until);
  if (sync.directory != nullptr) {
    sync.directory->make_durable(sync.covered_until);
    return;
  }
  if (sync.will_be_lost && sync.file->lose_sync(sync.covered_until)) {
    world_.ledger().injected("disk.lost_sync");
    note_fault(fmt::format("loses a sync of {}", sync.path));
  } else if (sync.covered_from) {
    sync.file->make_range_durable(*sync.covered_from, sync.covered_until);
  } else {
    sync.file->make_durable(sync.covered_until);
  }
  if (ext4_) ext4_->after_sync(sync.file, sync.covered_until, sync.range);
  if (tap_ != nullptr) [[unlikely]] tap_->on_synced(machine_, sync.path);
}

void SimDisk::free_slot(std::size_t slot) {
  Operation freed;
  freed.generation = operations_[slot].generation + 1;
  operations_[slot] = std::move(freed);
  free_slots_.push_back(slot);
}

// --- paths ---

DiskContent SimDisk::visible_content() const { return tree_.visible(); }

bool SimDisk::has_visible_files() const {
  const auto has_files = [](const auto& self, const DirectoryImage& directory) -> bool {
    return std::ranges::any_of(directory.visible(), [&](const auto& named) {
      return named.second.file != nullptr || self(self, *named.second.directory);
    });
  };
  return has_files(has_files, tree_.root());
}

std::optional<Bytes> SimDisk::read_durable(const std::string& path) const {
  const auto file = tree_.durable_file(path);
  return file == nullptr ? std::nullopt : std::optional(file->durable());
}

std::optional<Bytes> SimDisk::read_visible(const std::string& path) const {
  const auto file = tree_.visible_file(path);
  return file == nullptr ? std::nullopt : std::optional(file->visible().all());
}

const FileBytes* SimDisk::visible_file(const std::string& path) const {
  const auto file = tree_.visible_file(path);
  return file == nullptr ? nullptr : &file->visible();
}

}  // namespace keelson::sim
