// Prepared disks: what a machine's disk has when a run begins, apart from its `files`.
#pragma once

#include <map>
#include <set>
#include <string>

#include "core/base/result.h"
#include "scenarios/programs/description/system.h"
#include "sim/disk/disk_image.h"

namespace keelson::programs {

// What a command has done on a healthy machine of its own.
struct Preparation {
  Result<sim::DiskContent> content;
  std::set<std::string> opened;  // The paths that it has tried to read, list or execute.
};

// A command runs first without the machine's `files`, since some, such as initdb, refuse a folder
// that is not empty. It runs again with them if it has failed, or has looked for one of them.
class PreparedDisks {
 public:
  // Returns what the command `prepare` of `host` leaves. The same command with the same input
  // leaves the same files, and runs once for this object. Errors: io_error, if the command fails.
  Result<sim::DiskContent> of(const Host& host);

 private:
  const Preparation& prepared(const Host& host, bool has_files);

  std::map<std::string, Preparation> made_;  // By command, and who runs it where with which files.
};

}  // namespace keelson::programs
