#include "scenarios/base/narrator.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace keelson::scenarios {

std::string_view name_of(MessageKind kind) {
  constexpr std::string_view kNames[] = {"heartbeat",
                                         "AppendEntries",
                                         "AppendEntriesReply",
                                         "pre-vote",
                                         "pre-vote reply",
                                         "RequestVote",
                                         "RequestVoteReply",
                                         "InstallSnapshot",
                                         "InstallSnapshotReply",
                                         "TimeoutNow",
                                         "call",
                                         "call reply",
                                         "session",
                                         "HTTP",
                                         "bytes"};
  static_assert(std::size(kNames) == kMessageKinds);
  return kNames[static_cast<std::size_t>(kind)];
}

std::string_view name_of(Role role) {
  constexpr std::string_view kNames[] = {"gone",          "starting",  "follower",
                                         "pre-candidate", "candidate", "leader"};
  return kNames[static_cast<std::size_t>(role)];
}

bool Narrator::is_node(const sim::Machine&) const {
  return true;
}

void Narrator::hear(const sim::Machine&, const sim::Machine&, std::uint64_t, BytesView written,
                    std::uint64_t end, const std::function<void(const HeardMessage&)>& tell) {
  tell({.end = end, .text = to_readable(written)});
}

void Narrator::look_at(const sim::Machine&, const std::function<void(const NodeState&)>&) {}

std::string to_readable(BytesView bytes) {
  constexpr std::size_t kShown = 80;
  const std::string_view all(bytes.data(), bytes.size());
  const std::string_view line = all.substr(0, all.find_first_of("\r\n"));
  const bool is_text = !line.empty() && std::all_of(line.begin(), line.end(),
                                                    [](char c) { return c >= ' ' && c <= '~'; });
  if (!is_text) return fmt::format("{} bytes", bytes.size());
  return std::string(line.substr(0, kShown)) + (line.size() > kShown ? "..." : "");
}

}  // namespace keelson::scenarios
