#include "sim/trace_events.h"

#include <fmt/format.h>

namespace keelson::sim {

std::string sentence_of(const SyncEvent& sync) {
  return fmt::format("{}synced \"{}\"", sync.has_failed ? "not " : "", sync.path);
}

std::string sentence_of(const WipeEvent& /*wipe*/) {
  return "wiped";
}

std::string sentence_of(const PowerLossEvent& loss) {
  std::string text = loss.summary;
  for (const auto& [path, fate] : loss.files) text += fmt::format("; {} {}", path, fate);
  return text;
}

std::string sentence_of(const ResetEvent& reset) {
  return fmt::format("#{} breaks at {}", reset.connection, reset.host);
}

std::string sentence_of(const TimedEffect& effect) {
  return fmt::format("{} {} {}", effect.words, effect.amount, effect.is_in_ms ? "ms" : "ns");
}

}  // namespace keelson::sim
