// Everything that a simulated disk holds, by path. What is durable, and what a loss of power may
// leave of the rest, is in sim/disk/disk_image.h. SimDisk adds time, faults and limits; TreeDisk
// (sim/disk/tree_disk.h) has none of them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/disk.h"
#include "sim/disk/disk_image.h"

namespace keelson::sim {

class DiskTree {
 public:
  DiskTree();
  DiskTree(DiskTree&&) = default;

  // --- as core/runtime/disk.h says, errors included. REQUIRES: check_path() of every path ---

  Result<std::shared_ptr<FileImage>> open(const std::string& path, OpenMode mode);
  Result<void> rename(const std::string& from, const std::string& to);
  Result<void> remove(const std::string& path);
  Result<void> create_directory(const std::string& path);
  // To list, or to sync; "" is the data directory itself.
  Result<std::shared_ptr<DirectoryImage>> directory(const std::string& path) const;

  // Returns an empty file that has no name yet.
  std::shared_ptr<FileImage> make_file() const { return std::make_shared<FileImage>(used_bytes_); }

  // --- as a whole ---

  DirectoryImage& root() const { return *root_; }
  // An empty one in the place of this.
  void wipe() { root_ = std::make_shared<DirectoryImage>(); }
  // Adds all this, durably. REQUIRES: no file is in the way of a directory.
  void add(const DiskContent& content);
  // Makes durable the names on the way to this path, and its own.
  void save_names(std::string_view path);
  // A loss of power that takes all that is pending.
  void lose_pending();
  // Another disk in the same state. These files and directories become those of the copy.
  DiskTree copy(const std::vector<Entry*>& images = {}) const;
  // What a node could read now.
  DiskContent visible() const;
  // Null if there is no such file, or its name is not durable.
  std::shared_ptr<FileImage> visible_file(std::string_view path) const;
  std::shared_ptr<FileImage> durable_file(std::string_view path) const;
  // Of all files that anything still refers to.
  std::uint64_t used_bytes() const { return *used_bytes_; }

 private:
  // Null if there is none.
  std::shared_ptr<DirectoryImage> find_directory(std::string_view path) const;

  std::shared_ptr<std::uint64_t> used_bytes_;
  std::shared_ptr<DirectoryImage> root_;
};

}  // namespace keelson::sim
