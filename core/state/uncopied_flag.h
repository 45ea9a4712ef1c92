// UncopiedFlag: the empty file state/UNCOPIED. It says that the database file may lack rows which
// the log lacks too, so that only the -wal file has them. For the state store alone.
//
// The log is normally cut after a complete checkpoint. A recovery that cannot read CHECKPOINT
// relies on that, and takes no page for older than the log. An open snapshot or a full disk can
// hold a checkpoint back, and the log cannot wait for either. The flag has no bytes, so the damage
// that strikes CHECKPOINT cannot change it.
#pragma once

#include <string>

#include "core/runtime/env.h"
#include "core/storage/sqlite_files.h"

namespace keelson::kv {

// All calls suspend, and may fail with io_error.
class UncopiedFlag {
 public:
  static constexpr const char* kName = "UNCOPIED";

  // The name of the file ends in `suffix`.
  static Result<bool> is_in(Disk& disk, const std::string& folder, const std::string& suffix);

  // The references outlive this object.
  UncopiedFlag(Disk& disk, SqliteFiles& files, const std::string& folder)
      : disk_(disk), files_(files), folder_(folder) {}

  Result<void> load();
  Result<void> set();
  // REQUIRES: a checkpoint has just copied all frames.
  Result<void> clear();

 private:
  Disk& disk_;
  SqliteFiles& files_;
  const std::string& folder_;
  bool is_set_ = false;
};

}  // namespace keelson::kv
