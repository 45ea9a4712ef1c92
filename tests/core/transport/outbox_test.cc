#include "core/transport/outbox.h"

#include <gtest/gtest.h>

#include <vector>

namespace keelson::raft {
namespace {

using Lane = Outbox::Lane;

AppendEntries heartbeat(std::uint64_t term, std::uint64_t round) {
  AppendEntries append;
  append.term = Term(term);
  append.round = Round(round);
  return append;
}

void put(Outbox& outbox, Lane lane, std::size_t size, char letter) {
  outbox.put(lane, FrameKind::raft, Bytes(size, letter));
}

// The first letters of the frames that one take() gives.
std::string take(Outbox& outbox) {
  Bytes out;
  outbox.take(out, nullptr);
  std::string letters;
  for (BytesView rest = out; !rest.empty();) {
    std::size_t consumed = 0;
    const auto frame = parse_frame(rest, 16 << 20, consumed);
    if (!frame || !*frame) return "broken";
    letters += (*frame)->kind == FrameKind::heartbeats ? 'h' : (*frame)->body.front();
    rest.remove_prefix(consumed);
  }
  return letters;
}

TEST(OutboxTest, AHeartbeatDoesNotAskForTheEntriesThatItOvertakes) {
  const auto after = [](std::uint64_t index, std::uint64_t term = 2) {
    AppendEntries append = heartbeat(term, 7);
    append.prev_log_index = LogIndex(index);
    append.prev_log_term = Term(index < 15 ? 1 : 2);
    return append;
  };
  Outbox outbox;
  for (const std::uint64_t previous : {10, 20}) {
    put(outbox, Lane::log, 100'000, 'e');
    outbox.note_append(GroupId(1), after(previous));
  }
  EXPECT_FALSE(outbox.before_waiting(GroupId(0), after(30)));
  EXPECT_FALSE(outbox.before_waiting(GroupId(1), after(30, 3)));
  EXPECT_FALSE(outbox.before_waiting(GroupId(1), after(10)));
  for (const std::uint64_t previous : {10, 20}) {
    EXPECT_TRUE(outbox.before_waiting(GroupId(1), after(30)) == after(previous));
    EXPECT_EQ(take(outbox), "e");
  }
  EXPECT_FALSE(outbox.before_waiting(GroupId(1), after(30)));
}

TEST(OutboxTest, RoomBeforeABodyChangesNoByteOfItsFrame) {
  for (const bool is_sealed : {false, true}) {
    for (const std::size_t room : {std::size_t{0}, frame_head_size(false), frame_head_size(true)}) {
      FrameSeal seal("key"), same_seal("key");
      Outbox outbox;
      Bytes taken, expected;
      for (const Bytes body : {"first", "second"}) {
        outbox.put(Lane::log, FrameKind::raft, Bytes(room, '?') + body, room);
        append_frame(expected, FrameKind::raft, {}, body, is_sealed ? &same_seal : nullptr);
      }
      outbox.take(taken, is_sealed ? &seal : nullptr);
      EXPECT_EQ(to_hex(taken), to_hex(expected)) << room;
      EXPECT_TRUE(outbox.empty());
    }
  }
}

TEST(OutboxTest, WhatIsControlGoesFirstWhateverWaits) {
  Outbox outbox;
  put(outbox, Lane::snapshot, 10, 's');
  put(outbox, Lane::log, 10, 'l');
  put(outbox, Lane::control, 10, 'c');
  outbox.put_beat(GroupId(0), heartbeat(1, 1));
  EXPECT_EQ(take(outbox), "chls");
  EXPECT_TRUE(outbox.empty());
}

TEST(OutboxTest, ALargeFrameGoesAlone) {
  Outbox outbox;
  for (const char letter : {'1', '2', '3'}) put(outbox, Lane::log, 1 << 20, letter);
  EXPECT_EQ(take(outbox), "1");
  put(outbox, Lane::control, 10, 'c');
  EXPECT_EQ(take(outbox), "c2");
  EXPECT_EQ(take(outbox), "3");
}

TEST(OutboxTest, SnapshotsAndEntriesTakeTurns) {
  Outbox outbox;
  for (int i = 0; i < 2; ++i) {
    put(outbox, Lane::log, 100 << 10, 'l');
    put(outbox, Lane::snapshot, 100 << 10, 's');
  }
  std::string order;
  while (!outbox.empty()) order += take(outbox);
  EXPECT_EQ(order, "lsls");
}

TEST(OutboxTest, SmallFramesShareAWriteInTheirOrder) {
  Outbox outbox;
  for (const char letter : {'1', '2', '3'}) put(outbox, Lane::log, 100, letter);
  EXPECT_EQ(take(outbox), "123");
}

TEST(OutboxTest, HeartbeatsOfAllGroupsShareAFrame) {
  Outbox outbox;
  for (std::uint64_t group = 0; group < 100; ++group) {
    outbox.put_beat(GroupId(group), heartbeat(1, 1));
  }
  EXPECT_EQ(take(outbox), "h");
  EXPECT_TRUE(outbox.empty());
}

TEST(OutboxTest, WhatIsClearedIsGone) {
  Outbox outbox;
  put(outbox, Lane::log, 100, 'l');
  outbox.put_beat(GroupId(0), heartbeat(1, 1));
  outbox.clear();
  EXPECT_TRUE(outbox.empty());
  EXPECT_EQ(take(outbox), "");
}

}  // namespace
}  // namespace keelson::raft
