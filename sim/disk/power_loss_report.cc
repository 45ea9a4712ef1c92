// Tested by tests/sim/power_loss_report_test.cc.
#include "sim/disk/power_loss_report.h"

#include <fmt/format.h>

#include "core/base/check.h"

namespace keelson::sim {

namespace {

const void* identity_of(const Entry& entry) {
  CHECK((entry.file == nullptr) != (entry.directory == nullptr));
  if (entry.file != nullptr) return entry.file.get();
  return entry.directory.get();
}

std::string describe_lost_writes(const FileBytes& before, const FileBytes& after) {
  if (before.size() == after.size()) return "lost writes";
  return fmt::format("lost writes: it has {} bytes instead of {}", after.size(), before.size());
}

}  // namespace

PowerLossReport::PowerLossReport(const DirectoryImage& root) {
  record("", root);
}

void PowerLossReport::record(const std::string& path, const DirectoryImage& directory) {
  before_[path].names = directory.names();
  for (const auto& [name, entry] : directory.visible()) {
    const std::string inner = fmt::format("{}/{}", path, name);
    Seen& seen = before_[inner];
    seen.image = identity_of(entry);
    if (entry.directory != nullptr) {
      record(inner, *entry.directory);
    } else if (entry.file->has_unsynced()) {
      seen.unsynced = entry.file->visible();
    }
  }
}

std::vector<std::string> PowerLossReport::differences(const DirectoryImage& root) const {
  std::vector<std::string> sentences;
  for (const auto& [path, fate] : fates(root)) sentences.push_back(path + " " + fate);
  return sentences;
}

PowerLossReport::Fates PowerLossReport::fates(const DirectoryImage& root) const {
  Fates found;
  compare("", root, found);
  return found;
}

void PowerLossReport::compare(const std::string& path, const DirectoryImage& directory,
                              Fates& found) const {
  CHECK(before_.contains(path));
  for (const std::string& name : before_.at(path).names) {
    if (directory.find(name) == nullptr) {
      found.emplace_back(path + "/" + name, "is gone");
    }
  }
  for (const auto& [name, entry] : directory.visible()) {
    const std::string inner = fmt::format("{}/{}", path, name);
    const auto seen = before_.find(inner);
    if (seen == before_.end()) {
      found.emplace_back(inner, "is back");
    } else if (seen->second.image != identity_of(entry)) {
      found.emplace_back(inner, "is the older file of that name again");
    } else if (entry.directory != nullptr) {
      compare(inner, *entry.directory, found);
    } else if (const auto& content = seen->second.unsynced) {
      if (*content == entry.file->visible()) continue;
      found.emplace_back(inner, describe_lost_writes(*content, entry.file->visible()));
    }
  }
}

}  // namespace keelson::sim
