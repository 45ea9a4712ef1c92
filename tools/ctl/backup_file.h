// Backups as files: reading one, and writing one so that a good backup is never lost to a worse
// one.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "admin/backup/backup_format.h"

namespace keelson::ctl {

inline constexpr std::string_view kStandardStream = "-";

// Returns an io_error with the text of errno.
Error failed(const std::string& what, const std::string& path);
Result<void> write_all(int descriptor, BytesView bytes, const std::string& name);
Result<void> sync_directory_of(const std::string& path);
// Gives the file, or standard input, to `take` piece by piece.
Result<void> read_file(const std::string& path, const std::function<Result<void>(BytesView)>& take);
// Errors: invalid_argument (it is no intact backup), io_error.
Result<admin::backup::Summary> check_file(const std::string& path);

// A backup that is written under a name of its own, and gets its path when it is whole and durable.
// The backup that is there by then gets another name, unless the new one provably continues it.
class NewBackupFile {
 public:
  explicit NewBackupFile(std::string path) : path_(std::move(path)) {}
  ~NewBackupFile();
  NewBackupFile(const NewBackupFile&) = delete;
  NewBackupFile& operator=(const NewBackupFile&) = delete;

  // Errors of all: invalid_argument (the file at the path must stay), io_error.
  Result<void> open();
  Result<void> write(BytesView bytes) { return write_all(descriptor_, bytes, path_); }
  // Returns a sentence for the operator if the earlier backup got another name, or an empty text.
  Result<std::string> keep(const admin::backup::Summary& whole);

 private:
  // What is at the path.
  struct Present {
    ino_t inode = 0;
    std::int64_t changed_ns = 0;                         // Inode numbers are used again.
    std::optional<admin::backup::Summary> summary = {};  // Nothing if it cannot be read whole.
  };

  Result<void> look_at_path();
  Result<std::string> make_way(const Present& present, const admin::backup::Summary& next);

  const std::string path_;
  std::string temporary_;
  int descriptor_ = -1;
  std::optional<Present> present_;
};

}  // namespace keelson::ctl
