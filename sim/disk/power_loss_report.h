// PowerLossReport: says which files a power loss has changed, for the trace.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/disk/disk_image.h"

namespace keelson::sim {

class PowerLossReport {
 public:
  // Records what is visible below `root` just before the power loss.
  explicit PowerLossReport(const DirectoryImage& root);

  // Returns a sentence for each path that differs now, such as "/data/log lost its name".
  std::vector<std::string> differences(const DirectoryImage& root) const;
  // The same, with each path apart from the words about it.
  using Fates = std::vector<std::pair<std::string, std::string>>;
  Fates fates(const DirectoryImage& root) const;

 private:
  struct Seen {
    const void* image = nullptr;        // Only compared: the power loss may free it.
    std::optional<FileBytes> unsynced;  // The content of a file that has something to lose.
    std::vector<std::string> names;     // Only a directory has these.
  };

  void record(const std::string& path, const DirectoryImage& directory);
  void compare(const std::string& path, const DirectoryImage& directory, Fates& found) const;

  std::map<std::string, Seen> before_;
};

}  // namespace keelson::sim
