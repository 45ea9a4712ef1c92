// Tested by tests/scenarios/programs/test_causes_in_reports.py.
#include "scenarios/run/deployment/lost_files.h"

#include <fmt/format.h>

namespace keelson::programs {

void LostFiles::on_loss(const std::string& path, const std::string& fate) {
  if (path.find("/__pycache__") == path.npos) losses_[path] = {fate};
}

void LostFiles::on_write(const sim::Machine& machine, const std::string& path, std::uint64_t offset,
                         BytesView bytes) {
  LogFiles::on_write(machine, path, offset, bytes);
  const auto lost = losses_.empty() ? losses_.end() : losses_.find("/" + path);
  if (lost != losses_.end()) lost->second.is_rewritten = true;
}

// A file that was written since, such as a log, is the less likely cause.
std::string LostFiles::as_text(const std::string& machine) const {
  constexpr std::size_t kShownFiles = 8;
  if (losses_.empty()) return "";
  std::string text =
      fmt::format("\n  {} lost its power before it had synced these files:", machine);
  std::size_t count = 0;
  for (const bool is_rewritten : {false, true}) {
    for (const auto& [path, loss] : losses_) {
      if (loss.is_rewritten == is_rewritten && ++count <= kShownFiles)
        text += fmt::format("\n    {} {}", path, loss.fate);
    }
  }
  return count <= kShownFiles ? text
                              : fmt::format("{}\n    and {} more", text, count - kShownFiles);
}

}  // namespace keelson::programs
