// The fields of those events of disks and networks that listeners act on (TraceEvent::as).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace keelson::sim {

struct SyncEvent {
  std::string_view path;
  bool has_failed = false;
};

struct WipeEvent {};

// One end learns that its connection is broken.
struct ResetEvent {
  std::uint64_t connection = 0;
  std::string_view host;
};

std::string sentence_of(const SyncEvent& sync);
std::string sentence_of(const WipeEvent& wipe);
std::string sentence_of(const ResetEvent& reset);

}  // namespace keelson::sim
