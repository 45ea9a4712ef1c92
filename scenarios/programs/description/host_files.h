// HostFiles: the files that a machine comes with, read before any run. They are those of its root
// or image, its mounts, and its `files`.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/programs/description/system.h"
#include "sim/kernel/files/root_folder.h"

namespace keelson::programs {

// Paths are absolute. Symbolic links are followed as on the machine.
class HostFiles {
 public:
  // `host` outlives this object.
  explicit HostFiles(const Host& host);

  // Returns the path without symbolic links. Its end need not exist. Nothing: the links loop.
  std::optional<std::string> resolve(const std::string& path) const;
  // Returns the names in a directory; none if the path is not a directory.
  std::set<std::string> list(const std::string& directory) const;
  // Returns the first bytes of a regular file; nothing if there is no such file.
  std::optional<std::string> read(const std::string& path, std::size_t max_bytes) const;

  // Returns the beginning of each script among the program and its arguments. A script is a file
  // that begins with "#!", or a text file that an interpreter is given.
  std::vector<std::string> scripts_of(const packaged::Program& program) const;

 private:
  std::optional<std::string> read_program(const packaged::Program& program,
                                          const std::string& word) const;

  const Host& host_;
  const packaged::RootFolder root_;
};

// False for real folders that look empty on a machine even if they are named, like /tmp.
bool can_be_shown(const std::string& folder);

// True for a shell, Python, Java and the like, whose arguments say which program runs.
bool is_interpreter(const std::string& path);

}  // namespace keelson::programs
