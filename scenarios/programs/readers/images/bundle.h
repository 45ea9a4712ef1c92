// Bundle: a folder or tar archive that holds images, as an OCI layout or as `docker save` writes
// it.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "scenarios/programs/readers/images/tar_reader.h"

namespace keelson::images {

inline constexpr std::uint64_t kMaxJsonBytes = std::uint64_t{4} << 20;

class Bundle {
 public:
  // True if the path looks like a bundle: by its ending, or by the files in it.
  static bool is_one(const Path& path);
  // An archive is read through once. `cache` then keeps its JSON files, as long as it is unchanged.
  static Result<Bundle> open(const Path& path, const Path& cache);

  const Path& path() const { return path_; }
  // The name without its ending.
  std::string stem() const;

  // Members are named by their paths in the bundle. Nothing: it is missing or too large.
  std::optional<std::string> json_member(const std::string& name) const;
  Result<ByteSource> open_member(const std::string& name) const;

 private:
  explicit Bundle(Path path) : path_(std::move(path)) {}

  Result<void> scan_archive();
  std::string follow_links(const std::string& name) const;

  Path path_;
  // These two are only for an archive.
  std::map<std::string, std::string> json_;
  std::map<std::string, std::string> links_;  // `docker save` stores a repeated layer as a link.
};

}  // namespace keelson::images
