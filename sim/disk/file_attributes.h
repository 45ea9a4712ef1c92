// FileAttributes: what the simulated kernel (sim/kernel) stores with a file or directory of a
// simulated disk, besides its bytes and names.
//
// A change of them is durable at once, and no fault damages them. On ext4 they are journaled and
// have checksums, so a program cannot count on losing them.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/disk/range_set.h"

namespace keelson::sim {

struct FileTime {
  std::int64_t seconds = 0;
  std::int64_t nanoseconds = 0;

  auto operator<=>(const FileTime&) const = default;
};

struct FileAttributes {
  // Who may use it whatever its mode says. chmod() and chown() end that.
  enum class Exempt : std::uint8_t { nobody, program_user, everybody };
  // As `user` or `group`: that of the machine's program.
  static constexpr std::uint32_t kOfProgram = UINT32_MAX;

  std::uint64_t number = 0;  // Of the inode. Hard links have the same.
  std::uint32_t mode = 0;    // With the type: symbolic links, FIFOs and sockets are empty files.
  std::uint32_t user = 0;
  std::uint32_t group = 0;
  Exempt exempt = Exempt::nobody;
  std::uint64_t device = 0;  // The one that a device file stands for.
  FileTime accessed = {};
  FileTime modified = {};
  FileTime changed = {};
  FileTime born = {};
  std::string target = {};  // Of a symbolic link.
  std::map<std::string, std::string> extended = {};

  // A path in the program's root folder. A file has the bytes of the file there. A directory has
  // the names of the directory there, except those `taken_over`, about which the disk decides.
  std::string origin = {};
  std::set<std::string, std::less<>> taken_over = {};

  // A power loss may keep both names of a rename. These two tell that from a hard link.
  std::uint32_t most_links = 1;
  std::vector<std::uint64_t> former_names = {};  // Hashes of the latest ones.

  // These two are only for the root directory.
  bool is_configured = false;     // The files of the scenario have been written to this disk.
  std::uint64_t last_number = 1;  // None is used twice: a power loss may bring a removed file back.

  // These two are only for a regular file, and have whole pages.
  RangeSet allocated = {};  // The pages that take space. The others are holes.
  RangeSet reserved = {};   // Those of them that fallocate() has made and no write has filled.

  bool operator==(const FileAttributes&) const = default;
};

}  // namespace keelson::sim
