// RootFolder: the read-only files that a program comes with. Nothing else of the kernel's file
// system touches a real file.
//
// A folder that has a dynamic loader of its own is a whole system, such as an unpacked image.
// Another one is an unpacked package, and what it lacks is taken from this computer. The files in
// /etc that name machines are those of the simulated network. A container's files are a FileTree,
// and it sees nothing else of this computer.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/disk/file_attributes.h"
#include "sim/kernel/file_tree.h"
#include "sim/kernel/files/visible_paths.h"
#include "sim/kernel/tracing/outcome.h"

namespace keelson::packaged {

class Observer;
struct Container;

// Paths are absolute, and lead through no symbolic link.
class RootFolder {
 public:
  RootFolder(const Program& program, const std::string& host_name);
  // Has the files of the tree and no others.
  explicit RootFolder(const FileTree& tree);

  struct File {
    sim::FileAttributes attributes;  // Its `origin` is the path, or the first of its hard links.
    std::uint64_t size = 0;
  };
  // Finds directories, regular files and symbolic links, and all other files of a tree.
  std::optional<File> find(const std::string& path) const;
  // Returns all paths of a file of a tree, or null if it has only one.
  const std::vector<std::string>* hard_links_of(const std::string& path) const;
  // Returns the types of a directory's entries, such as S_IFREG, by name.
  std::map<std::string, mode_t> list(const std::string& directory) const;
  // Returns a real descriptor for reading, which the caller closes.
  Outcome open(const std::string& path) const;
  // True if no permission is to be relaxed, because the files have their real owners.
  bool has_exact_permissions() const { return tree_.has_value(); }

  // Inode numbers come from paths, so they are the same in every run. All are above this one.
  static constexpr std::uint64_t kFirstNumber = std::uint64_t{1} << 48;
  static std::uint64_t number_of(const std::string& path);
  static std::string join(const std::string& directory, std::string_view name);

 private:
  void use(const Container& container);
  std::optional<File> find_real(const std::string& prefix, const std::string& path) const;

  std::string root_;  // Without "/" at its end, so empty for this computer.
  bool uses_computer_ = false;
  bool is_of_machine_ = true;  // It has the directories that every machine has.
  std::optional<FileTree> tree_;
  mutable std::optional<FileTree::HardLinks> hard_links_;  // Computed when one is first met.
  VisiblePaths visible_;
  std::map<std::string, std::string> network_files_;  // Contents by path.
  std::shared_ptr<Observer> observer_;                // It may be null.
};

// The directories in /run that a system makes at boot, such as /run/mysqld. Packages name them in
// tmpfiles.d, or by RuntimeDirectory= in their systemd units. A simulated machine runs neither
// systemd nor init scripts, so its kernel provides them.
// Returns their paths, with those of the directories above them. `root` is a real folder without a
// "/" at its end. It is read only once.
const std::set<std::string>& runtime_directories(const std::string& root);

}  // namespace keelson::packaged
