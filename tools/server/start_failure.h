// Why a node ends at its start, and whether a restart may mend it.
//
// Each reason has an ErrorCode where it arises, and the table in start_failure.cc says what
// follows. Service managers read the exit code: tools/package/keelson.service restarts the node
// after every failure but kNeedsAPerson, at which it would fail for ever.
#pragma once

#include <string>

#include "core/base/result.h"

namespace keelson::server {

constexpr int kMayPass = 1;
constexpr int kNeedsAPerson = 2;

int exit_code_of(ErrorCode code);

// Classifies the errno of a file that a flag names. A missing file may arrive later: secrets are
// often brought, and disks mounted, while a machine starts.
ErrorCode code_of_unreadable(int error);

// Checks that the disk for this directory is mounted. Otherwise the node would begin anew in an
// empty directory, without its data. `fstab` and `mounts` are files as fstab(5) has them, of what
// there should be and of what there is. Errors: unavailable.
Result<void> check_is_mounted(const std::string& directory, const std::string& fstab = "/etc/fstab",
                              const std::string& mounts = "/proc/self/mounts");

// Checks that the directory of this flag is not on a read-only file system, as systemd makes most
// of them for the service. Errors: io_error.
Result<void> check_is_not_read_only(const std::string& flag, const std::string& directory);

// Checks that no restore into this directory is unfinished. Errors: unavailable.
Result<void> check_is_not_restoring(const std::string& directory);

}  // namespace keelson::server
