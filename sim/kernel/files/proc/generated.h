// Builds the inodes of /proc and /sys. They are made anew at each lookup.
#pragma once

#include <map>
#include <span>
#include <string_view>

#include "sim/kernel/files/inode.h"

namespace keelson::packaged {

// Returns the inode of an entry of a generated directory. It has the directory's owner.
InodePtr generated_entry(const Inode& directory, std::string_view name, mode_t mode,
                         Generated content);
InodePtr generated_root(Volume& volume, Generated content);

// Returns a directory with these files or directories, by name.
Generated directory_of(std::map<std::string, Generated> entries);
// Returns the directory with one more below it, at a path such as "class/net".
Generated with_directory(Generated directory, const std::string& path, Generated added);

// A file that says the same on every machine, unless `compute` is set.
struct FixedFile {
  std::string_view path;  // Below the directory that has the table.
  std::string_view text;
  std::string (*compute)(Kernel& kernel) = nullptr;
};

// Returns a directory with the files of the table whose paths begin with `prefix`. The table is
// constant. A write is EROFS, as in a container.
Generated fixed_directory(std::span<const FixedFile> table, mode_t mode, std::string prefix = "");

}  // namespace keelson::packaged
