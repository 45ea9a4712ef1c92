// Files: what paths lead to for the packaged programs of a machine.
//
// Three layers, the first that has a name wins: files that are made up (/dev, /proc, /sys), the
// machine's disk, and the read-only folder that the program comes with. What a program writes is on
// the disk, under the same path: a file of the folder is copied there before it is changed, and one
// that is removed leaves a mark there. So all changes are as durable as the program has made them.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/runtime/disk.h"
#include "sim/kernel/files/folder.h"
#include "sim/posix/directory.h"
#include "sim/posix/regular_file.h"

namespace keelson::packaged {

using posix::Outcome;

class Kernel;
class Process;

class Files {
 public:
  Files(Kernel& kernel, const std::string& root) : kernel_(kernel), folder_(root) {}

  // These work like the system calls of the same names, on absolute paths. All suspend.
  Outcome open(const Process& process, const std::string& path, int flags,
               std::shared_ptr<posix::Description>& opened);
  Outcome stat(const Process& process, const std::string& path, bool follows, struct stat& about);
  Outcome read_link(const Process& process, const std::string& path, std::string& target);
  Outcome make_directory(const std::string& path);
  Outcome rename(const std::string& from, const std::string& to);
  Outcome unlink(const std::string& path);
  Outcome remove_directory(const std::string& path);

  // The path without ".", ".." and symbolic links of the folder: that of the last name is followed
  // only if `follows`.
  std::string resolve(const std::string& path, bool follows = true) const;
  // The folder, whose paths are resolved ones.
  const Folder& folder() const { return folder_; }
  // Returns an inode number for a file without a name.
  std::uint64_t new_number() { return next_number_++; }
  // Fills in what every file has, for fstat().
  static void fill(const Process& process, const posix::Description& description,
                   struct stat& about);

 private:
  enum class Kind { none, file, directory };

  Kind kind_on_disk(const std::string& resolved);
  Kind kind_in_folder(const std::string& resolved) const;
  Kind kind_of(const std::string& resolved);
  // True if the program has removed that name of the folder.
  bool is_removed(const std::string& resolved);
  // Leaves the mark for that, or takes it away.
  Outcome mark_removed(const std::string& resolved);
  // Makes the directories above it on the disk. They are in the folder, so no crash loses them.
  Outcome make_parents(const std::string& resolved);
  Outcome copy_to_disk(const std::string& resolved);
  Outcome list(const std::string& resolved, std::vector<posix::Directory::Entry>& entries);
  std::uint64_t number_of(const std::string& resolved);

  Kernel& kernel_;
  const Folder folder_;
  std::map<std::string, std::uint64_t> numbers_;
  std::uint64_t next_number_ = 2;
};

// A file of this computer, which is only read.
class HostFile : public File {
 public:
  explicit HostFile(int descriptor) : descriptor_(descriptor) {}
  ~HostFile() override;

  int descriptor() const { return descriptor_; }

  Result<std::size_t> pread(std::span<char> into, std::uint64_t offset, Deadline) override;
  Result<void> pwrite(BytesView, std::uint64_t, Deadline) override;
  Result<void> sync(Deadline) override { return {}; }
  Result<void> truncate(std::uint64_t, Deadline) override;
  Result<std::uint64_t> size() override;
  Result<void> discard(std::uint64_t, std::uint64_t, Deadline) override;

 private:
  const int descriptor_;
};

// What the made-up file at this path says now; null: there is none.
std::unique_ptr<std::string> made_up_file(const Process& process, const std::string& path);

}  // namespace keelson::packaged
