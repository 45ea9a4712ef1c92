// Changes of names: they check what Linux checks, in its order, and never suspend. A system call
// waits for the disk afterwards, so it is atomic.
#pragma once

#include "sim/kernel/files/walk.h"

namespace keelson::packaged {

// Returns the error with which mkdir(), mknod(), symlink() and link() refuse the place, or 0.
Outcome check_new_name(const Credentials& who, const Place& place, bool is_directory);
// Returns an inode for a file that `who` creates in the directory. Of `attributes` the mode, and
// perhaps the target or the device, are set.
InodePtr new_inode_in(Link& directory, const Credentials& who, sim::FileAttributes attributes);
// Gives the inode this name, and sets place.link. REQUIRES: check_new_name() has passed.
void add_name(Place& place, const InodePtr& inode, bool is_durable = false);
// All three steps. The umask applies unless it is a symbolic link.
Outcome create_node(Process& process, Place& place, sim::FileAttributes attributes);

// REQUIRES: the name exists, and is no directory with entries.
void remove_name(const LinkPtr& link, bool is_durable = false);

// These work like link(), unlink(), rmdir() and renameat2().
Outcome link_name(const Credentials& who, Link& existing, Place& place);
Outcome unlink_name(const Credentials& who, const Place& place);
Outcome remove_directory(const Credentials& who, const Place& place);
Outcome rename_name(const Credentials& who, const Place& from, const Place& to, unsigned flags);

// Waits for as long as the disk takes to change a name of that place, if `outcome` says that one
// has changed. Returns `outcome`.
Outcome after_disk(const Place& place, Outcome outcome);

}  // namespace keelson::packaged
