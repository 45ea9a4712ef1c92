// The fields of those events of disks and networks that listeners act on (TraceEvent::as).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace keelson::sim {

struct SyncEvent {
  std::string_view path;
  bool has_failed = false;
};

struct WipeEvent {};

struct PowerLossEvent {
  std::string summary;
  // The path of each file that has changed, and words such as "lost its name".
  std::vector<std::pair<std::string, std::string>> files = {};
};

// One end learns that its connection is broken.
struct ResetEvent {
  std::uint64_t connection = 0;
  std::string_view host;
};

// A fault delays a link or a disk, or moves a clock. A trace has the exact time, and pages round
// it.
struct TimedEffect {
  std::string words;  // The time follows them: "slower by".
  std::int64_t amount = 0;
  bool is_in_ms = false;  // Otherwise it is in nanoseconds.
};

std::string sentence_of(const TimedEffect& effect);
std::string sentence_of(const SyncEvent& sync);
std::string sentence_of(const WipeEvent& wipe);
std::string sentence_of(const PowerLossEvent& loss);
std::string sentence_of(const ResetEvent& reset);

}  // namespace keelson::sim
