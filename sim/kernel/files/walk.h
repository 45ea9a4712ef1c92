// Path lookup. It never suspends, so what it finds is still true when a call acts on it.
#pragma once

#include <string>
#include <string_view>

#include "sim/kernel/files/inode.h"

namespace keelson::packaged {

// Who looks a path up.
struct Walker {
  const Credentials& who;
  LinkPtr root;
  const Thread* thread = nullptr;  // Null for the kernel itself, which has no /proc/self.
};

// What happens if the last name of a path is a symbolic link.
enum class LastLink {
  follow,
  keep,              // It is followed only if a slash comes after it.
  follow_to_create,  // It is followed unless a slash comes after it, as O_CREAT asks.
  create,            // It is never followed: the caller creates, removes or renames this name.
};

// Where a path leads.
struct Place {
  // False for "/", and for a path that ends with "." or "..".
  bool has_name() const { return !name.empty() && name != "." && name != ".."; }

  LinkPtr directory = {};  // It holds the last name.
  std::string name = {};
  LinkPtr link = {};       // Null if the directory has no such entry.
  bool has_slash = false;  // A slash comes after the last name.
};

// A relative path begins at `start`.
Outcome walk(const Walker& walker, LinkPtr start, std::string_view path, LastLink last,
             Place& place);

// These take the arguments of a system call: `directory` is a descriptor or AT_FDCWD. `who`
// replaces the credentials of the process.
Outcome locate(Thread& thread, int directory, const std::string& path, LastLink last, Place& place,
               const Credentials* who = nullptr);
// The file must exist. `at_flags` may have AT_SYMLINK_NOFOLLOW and AT_EMPTY_PATH.
Outcome find_link(Thread& thread, int directory, const std::string& path, int at_flags,
                  LinkPtr& found, const Credentials* who = nullptr);
// The same two for a path in the program's memory.
Outcome locate(Thread& thread, int directory, std::uint64_t path, LastLink last, Place& place);
Outcome find_link(Thread& thread, int directory, std::uint64_t path, int at_flags, LinkPtr& found);

Outcome read_path(Thread& thread, std::uint64_t address, std::string& path);
// Returns the target of a symbolic link, as readlink() does.
Outcome read_link(const Inode& inode, const Thread* reader, std::string& target);

}  // namespace keelson::packaged
