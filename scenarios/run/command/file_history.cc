// Tested by tests/tools/test_power_losses.py.
#include "scenarios/run/command/file_history.h"

#include <fmt/format.h>

#include <algorithm>

namespace keelson::programs {

const sim::FileBytes* FileHistory::content_of(const std::string& path) const {
  return disk_.visible_file(path.substr(1));
}

std::string FileHistory::shown(const std::string& path) const {
  return path.starts_with(prefix_) ? path.substr(prefix_.size()) : path;
}

void FileHistory::after(const packaged::FileCall& call, const std::string& program) {
  using Effect = packaged::FileCall::Effect;
  if (call.path.empty() || call.effect == Effect::other) return;
  File& file = files_[call.path];
  if (call.effect == Effect::syncs) {
    file.is_synced = true;
    return;
  }
  last_path_ = call.path;
  last_change_ = fmt::format("{}'s {}()", program, call.name);
  if (call.effect == Effect::writes || call.effect == Effect::truncates) {
    last_change_ += call.effect == Effect::writes ? " wrote it" : " truncated it";
    file.written_by = last_change_;
    file.written_as = call.path;
    file.is_synced = false;
    file.is_overwritten |= !file.is_new && !call.appends;
    return;
  }
  if (call.old_path.empty()) {
    last_change_ += call.effect == Effect::creates ? " created it" : " removed it";
    file = {};
    file.is_new = true;
  } else {
    last_change_ += " made it from " + shown(call.old_path);
    file = files_[call.old_path];
    if (call.effect == Effect::renames && call.old_path != call.path) files_.erase(call.old_path);
  }
  file.named_by = last_change_;
}

void FileHistory::before_power_loss() {
  for (auto& [path, file] : files_) {
    const sim::FileBytes* const content = content_of(path);
    file.identity = content;
    if (content != nullptr) file.content = *content;
  }
}

std::vector<FileLoss> FileHistory::after_power_loss() const {
  std::vector<FileLoss> losses;
  const auto add = [&](const std::string& path, const File& file, const std::string& what) {
    losses.push_back({shown(path), file.written_as, shown(path) + " " + what, file.is_overwritten});
  };
  for (const auto& [path, file] : files_) {
    if (const std::string loss = describe_loss(path, file); !loss.empty()) add(path, file, loss);
  }
  std::stable_partition(losses.begin(), losses.end(),
                        [](const FileLoss& each) { return each.path[0] != '/'; });
  if (losses.empty() && !last_path_.empty()) {
    add(last_path_, files_.at(last_path_),
        "was changed last: " + last_change_ + ". No file lost data.");
  }
  return losses;
}

std::string FileHistory::describe_loss(const std::string& path, const File& file) const {
  const sim::FileBytes* const now = content_of(path);
  const bool has_both = now != nullptr && file.content;
  if (has_both ? *now == *file.content : now == nullptr && !file.content) return "";
  const std::string by_name =
      file.named_by.empty()
          ? "."
          : fmt::format(": {}, and no sync of its directory followed.", file.named_by);
  if (!has_both) return (now == nullptr ? "is gone" : "is back") + by_name;
  if (now != file.identity) return "is an older file of that name again" + by_name;
  if (file.is_synced) return "differs by what was written through memory.";
  const std::string what =
      now->size() == file.content->size()
          ? "lost writes"
          : fmt::format("has {} bytes instead of {}", now->size(), file.content->size());
  return fmt::format("{}: {}{}, and no fsync() followed.", what, file.written_by,
                     file.written_as == path ? "" : " as " + shown(file.written_as));
}

}  // namespace keelson::programs
