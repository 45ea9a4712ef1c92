// The plainest Disk there is: it takes no time, never fails and is never full. Crash points record
// what a script does to one, and tests of storage add the faults that they are about.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "core/runtime/disk.h"
#include "sim/disk/disk_tree.h"

namespace keelson::sim {

class TreeDisk : public Disk {
 public:
  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode,
                                     Deadline deadline) override;
  Result<void> rename(const std::string& from, const std::string& to, Deadline deadline) override;
  Result<void> remove(const std::string& path, Deadline deadline) override;
  Result<void> create_directory(const std::string& path, Deadline deadline) override;
  Result<std::vector<std::string>> list(const std::string& path, Deadline deadline) override;
  Result<void> sync_directory(const std::string& path, Deadline deadline) override;
  Result<std::uint64_t> free_bytes() override { return std::uint64_t{1} << 40; }

 protected:
  explicit TreeDisk(DiskTree tree = {}) : tree_(std::move(tree)) {}

  // "write log at 0, 12 bytes" has happened, and was the last change of each of these.
  virtual void on_changed(const std::string& operation, const std::vector<Entry>& images) = 0;
  // Makes durable what has changed so far.
  virtual Result<void> sync(const std::string& operation, const Entry& image) = 0;
  // How many of so many bytes can be written.
  virtual std::size_t space_for(std::size_t bytes) { return bytes; }

  DiskTree tree_;

 private:
  class OpenFile;
  // The names at these paths have changed.
  Result<void> names_changed(const std::string& operation, const std::vector<std::string>& paths);
};

}  // namespace keelson::sim
