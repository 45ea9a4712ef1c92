#include "core/date/ages.h"

#include <gtest/gtest.h>

#include "core/date/doubts.h"

namespace keelson::date {
namespace {

constexpr std::int64_t kHour = 3'600'000;
constexpr std::int64_t kNever = WallBounds::kUnbounded;

TEST(AgesTest, ALeapAgesAllButWhatWasStampedInDoubt) {
  const std::vector<Doubt> doubts{
      {.from_ms = 10 * kHour, .seen_ms = 12 * kHour, .end_ms = 100 * kHour}};
  const struct {
    std::int64_t stamp, now, age;
  } rows[] = {{9, 101, 92}, {10, 11, 1},  {10, 50, 2},  {10, 101, 3},
              {12, 101, 1}, {50, 101, 1}, {100, 103, 3}};
  for (const auto& [stamp, now, age] : rows) {
    const Ages ages(now * kHour, doubts);
    EXPECT_EQ(now * kHour - ages.since_stamp(stamp * kHour), age * kHour) << stamp << " " << now;
    EXPECT_EQ(ages.since_date(stamp * kHour), stamp * kHour) << "only the log was behind";
  }
}

TEST(AgesTest, DataAgesInALaterDoubtIfItsOwnHasNoEnd) {
  const Ages ages(55 * kHour,
                  {{kHour, kHour, 3 * kHour, kNever}, {50 * kHour, 0, 55 * kHour, kNever}});
  EXPECT_EQ(ages.since_stamp(2 * kHour), 49 * kHour);
}

TEST(AgesTest, TheHorizonStopsAtADoubt) {
  const Doubt doubt{.from_ms = 10 * kHour, .seen_ms = 12 * kHour, .end_ms = 100 * kHour};
  const auto horizon_at = [&](std::int64_t hours) {
    return kv::ms_of(Ages(hours * kHour, {doubt}).horizon(std::chrono::hours(24)));
  };
  EXPECT_EQ(horizon_at(30), 6 * kHour);
  EXPECT_EQ(horizon_at(101), 10 * kHour - 1);
  EXPECT_EQ(horizon_at(123), 11 * kHour);
  EXPECT_EQ(horizon_at(130), 106 * kHour);
}

TEST(AgesTest, ARowThatCannotBeDecodedKeepsWhatIsOlder) {
  const std::vector<Doubt> doubts{{1, 2, 3, 4}};
  const std::uint64_t version = kv::timestamp_of(5 * kHour).value;
  EXPECT_EQ(doubts_in(kv::VersionedValue{encode(doubts), version}), doubts);
  for (const Bytes& row : {Bytes("junk"), encode({{0, 0, INT64_MIN, INT64_MAX}})}) {
    const Ages ages(100 * kHour, doubts_in(kv::VersionedValue{row, version}));
    EXPECT_EQ(ages.since_date(kHour), 96 * kHour);
  }
}

TEST(DoubtsTest, ADoubtThatNoLeapFollowsLeavesNothing) {
  std::vector<Doubt> doubts;
  for (std::int64_t ms = 0; ms < kHour; ms += 5000)
    add_doubt(doubts, {ms, ms, ms, ms + 50 * kHour});
  ASSERT_EQ(doubts.size(), 1U);
  EXPECT_EQ(Ages(doubts[0].seen_ms, doubts).since_stamp(0), 0) << "data ages while the log runs";
  settle_doubts(doubts, kHour);
  EXPECT_TRUE(doubts.empty());
}

TEST(DoubtsTest, ADoubtThatHasEndedCoversNoLaterStamp) {
  std::vector<Doubt> doubts{{.from_ms = kHour, .seen_ms = kHour, .end_ms = kHour + 12'000}};
  add_doubt(doubts, {.from_ms = kHour + 14'000, .seen_ms = kHour + 14'000, .end_ms = 9 * kHour});
  EXPECT_EQ(Ages(10 * kHour, doubts).since_stamp(kHour + 13'000), kHour + 13'000);
}

TEST(DoubtsTest, TheRowStaysSmallAndForgetsNoDoubt) {
  std::vector<Doubt> doubts;
  for (std::int64_t at = 0; at < 1000 * kHour; at += 10 * kHour)
    add_doubt(doubts, {at, at, at, at + 5 * kHour});
  EXPECT_LE(doubts.size(), 32U);
  const Ages ages(2000 * kHour, doubts);
  for (std::int64_t at = 0; at < 1000 * kHour; at += 10 * kHour)
    EXPECT_GE(ages.since_stamp(at), at + 5 * kHour);
}

}  // namespace
}  // namespace keelson::date
