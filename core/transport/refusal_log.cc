// Tested by tests/core/transport/transport_test.cc.
#include "core/transport/refusal_log.h"

#include <fmt/format.h>

namespace keelson::raft {

void RefusalLog::refused(const std::string& text) {
  const Instant now = clock_.now();
  const auto found = told_.find(text);
  if (found != told_.end()) {
    Told& told = found->second;
    if (now - told.at < kSilence) {
      ++told.held_back;
      return;
    }
    log_.event(source_, fmt::format("{} (and {} times before)", text, told.held_back));
    told = {.at = now};
    return;
  }
  if (told_.size() >= kTextsMax) {
    std::erase_if(told_, [&](const auto& entry) { return now - entry.second.at >= kSilence; });
  }
  if (told_.size() >= kTextsMax) return;
  told_.emplace(text, Told{.at = now});
  log_.event(source_, text);
}

}  // namespace keelson::raft
