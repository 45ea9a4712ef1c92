// Tested by tests/core/transport/frame_test.cc.
#include "core/transport/heartbeats.h"

#include <array>

#include "core/base/check.h"
#include "core/base/protobuf_fields.h"

namespace keelson::raft {

namespace {

constexpr std::uint8_t kAppendTag = 0;
constexpr std::uint8_t kReplyTag = 1;
constexpr std::uint8_t kSuccess = 1;
constexpr std::uint8_t kNeedsSnapshot = 2;
constexpr std::uint8_t kTagMax = kReplyTag + kSuccess + kNeedsSnapshot;

Error cut_short(const char* what) {
  return {ErrorCode::corrupt, std::string("heartbeats: ") + what};
}

template <typename... Number>
void append_varints(Bytes& out, Number... numbers) {
  constexpr std::size_t kVarintBytesMax = 10;
  std::array<char, kVarintBytesMax * sizeof...(Number)> bytes;
  char* end = bytes.data();
  const auto put = [&end](std::uint64_t number) {
    for (; number >= 0x80; number >>= 7) *end++ = static_cast<char>(number | 0x80);
    *end++ = static_cast<char>(number);
  };
  (put(numbers), ...);
  out.append(bytes.data(), static_cast<std::size_t>(end - bytes.data()));
}

// False if there are not so many.
template <typename... Number>
bool take_varints(BytesView& rest, Number&... numbers) {
  const auto take = [&rest](auto& number) {
    const auto taken = protobuf::take_varint(rest);
    number = std::decay_t<decltype(number)>(taken.value_or(0));
    return taken.has_value();
  };
  return (take(numbers) && ...);
}

}  // namespace

Result<void> take_beat(BytesView& rest, GroupMessage& beat) {
  std::uint64_t tag = 0;
  Term term, index_term;
  LogIndex index, commit;
  Round round;
  const bool is_whole = take_varints(rest, beat.group, tag, term, index, index_term, round);
  if (tag != kAppendTag) {
    if (!is_whole || tag > kTagMax) return cut_short("answer");
    const auto flags = static_cast<std::uint8_t>(tag - kReplyTag);
    beat.message = AppendEntriesReply{.term = term,
                                      .success = (flags & kSuccess) != 0,
                                      .match_index = index,
                                      .match_term = index_term,
                                      .round = round,
                                      .needs_snapshot = (flags & kNeedsSnapshot) != 0};
    return {};
  }
  // Index 0 is the place before the first entry: it, and nothing else, has term 0.
  const bool is_position = (index.value == 0) == (index_term.value == 0);
  if (!is_whole || !take_varints(rest, commit) || term.value == 0 || index_term > term ||
      !is_position) {
    return cut_short("heartbeat");
  }
  beat.message = AppendEntries{.term = term,
                               .prev_log_index = index,
                               .prev_log_term = index_term,
                               .entries = {},
                               .leader_commit = commit,
                               .round = round};
  return {};
}

bool is_heartbeat(const Message& message) {
  if (const auto* append = std::get_if<AppendEntries>(&message)) return append->entries.empty();
  const auto* reply = std::get_if<AppendEntriesReply>(&message);
  return reply != nullptr && !reply->unknown_kind && !reply->is_reluctant;
}

void append_beat(Bytes& out, GroupId group, const Message& message) {
  if (const auto* append = std::get_if<AppendEntries>(&message)) {
    CHECK(append->entries.empty());
    return append_varints(out, group.value, kAppendTag, append->term.value,
                          append->prev_log_index.value, append->prev_log_term.value,
                          append->round.value, append->leader_commit.value);
  }
  const auto* reply = std::get_if<AppendEntriesReply>(&message);
  CHECK(reply != nullptr);
  const unsigned flags = (reply->success ? kSuccess : 0U) |
                         (reply->needs_snapshot ? kNeedsSnapshot : 0U);
  append_varints(out, group.value, kReplyTag + flags, reply->term.value, reply->match_index.value,
                 reply->match_term.value, reply->round.value);
}

Result<std::vector<GroupMessage>> parse_beats(BytesView body) {
  std::vector<GroupMessage> beats;
  while (!body.empty()) TRY(take_beat(body, beats.emplace_back()));
  return beats;
}

}  // namespace keelson::raft
