// The files of this computer, as the readers of images and Compose files need them. All of this
// happens before a run. Every error is invalid_argument, and its message has the path.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace keelson::images {

using Path = std::filesystem::path;

Error invalid(std::string message);
// Says what could not be done to the path, and the reason that errno has.
Error system_failure(std::string_view verb, const Path& path);

bool is_folder(const Path& path);
bool is_file(const Path& path);

// Refuses a file of more than `max_bytes` without reading it.
Result<std::string> read_file(const Path& path, std::uint64_t max_bytes);
// Creates the folders above the file. Another process sees either all of it or nothing.
Result<void> replace_file(const Path& path, std::string_view bytes);
// Returns the names in a folder, sorted.
Result<std::vector<std::string>> list_folder(const Path& folder);
// Returns "sha256:" and 64 hex digits.
Result<std::string> digest_of_file(const Path& path);
std::string digest_of_bytes(std::string_view bytes);

// A new folder that is removed with this object, unless it was renamed.
class ScratchFolder {
 public:
  // The folder is made inside `parent`. If that fails, so does every write to it.
  explicit ScratchFolder(const Path& parent);
  ~ScratchFolder();
  ScratchFolder(const ScratchFolder&) = delete;
  ScratchFolder& operator=(const ScratchFolder&) = delete;

  const Path& path() const { return path_; }

 private:
  Path path_;
};

}  // namespace keelson::images
