// A disk in memory for tests of storage: the most forgetful one that core/runtime/disk.h allows. Of
// what is pending (sim/disk/disk_image.h) a loss of power takes everything. Suspends only when it
// is given a latency.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/runtime/scheduler.h"
#include "sim/disk/tree_disk.h"

namespace keelson {

class MemoryDisk : public sim::TreeDisk {
 public:
  explicit MemoryDisk(sim::DiskTree tree = {}) : TreeDisk(std::move(tree)) {}

  // Called after every operation that changes something, at the moment it has taken effect.
  std::function<void()> on_operation;
  // A sync takes so long: REQUIRES that it is called by a fiber of this scheduler.
  Scheduler* scheduler = nullptr;
  Duration sync_latency{};
  // Faults, used up one by one.
  int syncs_to_fail = 0;
  int directory_syncs_to_fail = 0;
  bool names_find_space = true;           // Otherwise no file can be created.
  std::optional<std::size_t> space_left;  // Bytes the next writes may still take.
  int syncs = 0;                          // Of files.
  int writes = 0;

  // What a node finds after a loss of power now.
  std::unique_ptr<MemoryDisk> after_power_loss() const {
    auto disk = after_process_death();
    disk->tree_.lose_pending();
    return disk;
  }
  // What a node finds when only its process has died: the page cache is still there.
  std::unique_ptr<MemoryDisk> after_process_death() const {
    return std::make_unique<MemoryDisk>(tree_.copy());
  }

  bool exists(const std::string& path) const { return tree_.visible_file(path) != nullptr; }
  Bytes content(const std::string& path) const { return tree_.visible_file(path)->visible().all(); }
  // Puts a file there, durably.
  void put(const std::string& path, const Bytes& content) {
    (void)tree_.remove(path);
    tree_.add({.files = {{path, content}}, .directories = {}});
  }
  void erase(const std::string& path) {
    CHECK(tree_.remove(path).has_value());
    tree_.save_names(path);
  }

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode,
                                     Deadline deadline) override {
    if (mode == OpenMode::create && !exists(path) && !names_find_space) {
      return Error{ErrorCode::no_space, path};
    }
    return TreeDisk::open(path, mode, deadline);
  }

 private:
  void on_changed(const std::string&, const std::vector<sim::Entry>&) override {
    if (on_operation) on_operation();
  }
  Result<void> sync(const std::string& operation, const sim::Entry& image) override {
    if (image.file != nullptr) ++syncs;
    const std::uint64_t changes = image.change_count();
    if (sync_latency > Duration::zero()) scheduler->sleep_for(sync_latency);
    int& to_fail = image.file != nullptr ? syncs_to_fail : directory_syncs_to_fail;
    if (to_fail > 0) {
      --to_fail;
      if (image.file != nullptr) image.file->drop(changes);
      return Error{ErrorCode::io_error, operation + " failed"};
    }
    image.make_durable(changes);
    on_changed(operation, {});
    return {};
  }
  std::size_t space_for(std::size_t bytes) override {
    ++writes;
    if (!space_left) return bytes;
    const std::size_t taken = std::min(bytes, *space_left);
    *space_left -= taken;
    return taken;
  }
};

}  // namespace keelson
