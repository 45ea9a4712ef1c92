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

// The address only finds an entry. No result depends on its value.
FileHistory::Data& FileHistory::data_of(const std::string& path) {
  return data_[reinterpret_cast<std::uintptr_t>(content_of(path))];
}

void FileHistory::after(const packaged::FileCall& call, const std::string& program) {
  using Effect = packaged::FileCall::Effect;
  if (call.name == "sync" || call.name == "syncfs") {
    for (auto& [identity, data] : data_) data.is_synced = true;
  }
  if (call.path.empty() || call.effect == Effect::other) return;
  File& file = files_[call.path];
  if (call.effect == Effect::syncs) {
    data_of(call.path).is_synced = true;
    return;
  }
  const std::string caller = fmt::format("{}'s {}()", program, call.name);
  last_path_ = call.path;
  last_change_ = caller;
  if (call.effect == Effect::writes || call.effect == Effect::truncates) return after_write(call);
  if (call.old_path.empty()) {
    last_change_ += call.effect == Effect::creates ? " created it" : " removed it";
    data_of(call.path) = {};
    data_of(call.path).is_new = true;
  } else {
    last_change_ += " made it from " + shown(call.old_path);
  }
  file.named_by = last_change_;
  if (call.effect != Effect::renames || call.old_path == call.path) return;
  files_.erase(call.old_path);
  move_below(call.old_path, call.path, caller);
}

void FileHistory::after_write(const packaged::FileCall& call) {
  const bool truncates = call.effect == packaged::FileCall::Effect::truncates;
  last_change_ += truncates ? " truncated it" : " wrote it";
  const sim::FileBytes* const content = content_of(call.path);
  if (content == nullptr) return;  // The file has no name any more.
  Data& data = data_of(call.path);
  data.written_by = last_change_;
  data.written_as = call.path;
  data.is_synced = false;
  data.is_overwritten |= !data.is_new && !call.appends;
  data.is_emptied = truncates && content->size() == 0;
}

void FileHistory::move_below(const std::string& from, const std::string& to,
                             const std::string& caller) {
  const std::string start = from + "/";
  for (auto next = files_.lower_bound(start);
       next != files_.end() && next->first.starts_with(start);) {
    files_[to + next->first.substr(from.size())].named_by =
        fmt::format("{} made {} from {}", caller, shown(to), shown(from));
    next = files_.erase(next);
  }
}

void FileHistory::before_power_loss() {
  for (auto& [path, file] : files_) {
    const sim::FileBytes* const content = content_of(path);
    file.identity = content;
    if (content == nullptr) continue;
    file.content = *content;
    file.data = data_of(path);
  }
}

std::vector<FileLoss> FileHistory::after_power_loss() const {
  std::vector<FileLoss> losses;
  const auto add = [&](const std::string& path, const File& file, const std::string& what) {
    losses.push_back(
        {shown(path), file.data.written_as, shown(path) + " " + what, file.data.is_overwritten});
  };
  for (const auto& [path, file] : files_) {
    if (const std::string loss = describe_loss(path, file); !loss.empty()) add(path, file, loss);
  }
  std::stable_partition(losses.begin(), losses.end(),
                        [](const FileLoss& each) { return each.path[0] != '/'; });
  if (losses.empty() && !last_path_.empty()) {
    add(last_path_, files_.at(last_path_), "was changed last: " + last_change_ + ".");
  }
  return losses;
}

std::string FileHistory::describe_loss(const std::string& path, const File& file) const {
  const sim::FileBytes* const now = content_of(path);
  const bool has_both = now != nullptr && file.content;
  const Data& data = file.data;
  if (has_both && data.is_emptied && now->size() == 0) {
    return fmt::format("is empty: {}, and the power failed before any write.", data.written_by);
  }
  if (has_both ? *now == *file.content : now == nullptr && !file.content) return "";
  const std::string by_name =
      file.named_by.empty()
          ? "."
          : fmt::format(": {}, and no sync of its directory followed.", file.named_by);
  if (!has_both) return (now == nullptr ? "is gone" : "is back") + by_name;
  if (now != file.identity) return "is an older file of that name again" + by_name;
  const std::string what =
      now->size() == file.content->size()
          ? "lost writes"
          : fmt::format("has {} bytes instead of {}", now->size(), file.content->size());
  if (data.is_synced)
    return what + ": it was written while it was mapped or had no name, and no sync followed.";
  return fmt::format("{}: {}{}, and no fsync() followed.", what, data.written_by,
                     data.written_as == path ? "" : " as " + shown(data.written_as));
}

}  // namespace keelson::programs
