// The folders in which `keelsonctl restore` works. While one exists, no node may take the data
// directory for a new one: it could bootstrap an empty cluster in place of the restored one.
#pragma once

#include <filesystem>
#include <string>

namespace keelson {

struct RestoreMarks {
  explicit RestoreMarks(const std::string& data_directory) {
    std::error_code code;
    directory = std::filesystem::weakly_canonical(data_directory, code);
    if (code) directory = data_directory;
    if (!directory.has_filename()) directory = directory.parent_path();
    inside = directory / "restoring";
    beside = directory.string() + ".restoring";
  }

  std::filesystem::path directory;
  std::filesystem::path inside;  // A directory that exists may be a volume with no room beside it.
  std::filesystem::path beside;  // It gets the name of a directory that does not exist yet.
};

}  // namespace keelson
