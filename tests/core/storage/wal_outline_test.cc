// These tests damage a log that keeps outlines.
#include "tests/core/storage/one_machine.h"
#include "tests/core/storage/wal_fixture.h"

namespace keelson::storage {
namespace {

class WalOutlineTest : public testing::Test {
 protected:
  static constexpr const char* kSegment = "wal/00000001.log";
  static constexpr const char* kOutline = "copies/00000001.outline";

  void SetUp() override {
    ASSERT_TRUE(run([](Wal& wal) {
      for (std::uint64_t term = 1; term <= 5; ++term) {
        wal.append(GroupId(0), hard_state(term, 2),
                   {entry(term, term, "the command " + std::to_string(term))});
        *wal.write_and_sync(Deadline::never());
      }
    }));
    options_.must_exist = true;
    written_ = *run();
    whole_ = node_.disk().visible_content();
  }

  // Returns what the log says of group 0 at its start.
  Result<RecoveredGroup> run(const std::function<void(Wal&)>& work = {}) {
    Result<RecoveredGroup> found = RecoveredGroup();
    node_.run([&](Env& env) {
      const auto wal = Wal::open(env, options_, Deadline::never());
      found = wal ? Result<RecoveredGroup>((*wal)->take_recovered(GroupId(0))) : wal.error();
      if (wal && work) work(**wal);
      env.scheduler.sleep_for(std::chrono::seconds(1));
    });
    return found;
  }

  void change(const std::string& path, std::size_t at, int bits) {
    sim::DiskContent content = whole_;
    char& byte = content.files.at(path).at(at);
    byte = static_cast<char>(byte ^ bits);
    node_.disk().fill(content);
  }

  static void scrub(Wal& wal) {
    for (EntryPlace at = *wal.scrub({}); at != EntryPlace();) at = *wal.scrub(at);
  }

  OneMachine node_;
  WalOptions options_{
      .segment_bytes = 200, .preallocate_bytes = 0, .seal_after = {}, .keeps_outlines = true};
  RecoveredGroup written_;
  sim::DiskContent whole_;
};

TEST_F(WalOutlineTest, OneWrongBitAnywhereCostsNothing) {
  ASSERT_EQ(whole_.files.size(), 8U);  // Four segments have one outline each.
  for (const auto& [path, bytes] : whole_.files) {
    for (std::size_t at = 0; at < bytes.size(); ++at) {
      change(path, at, 1 << at % 8);
      ASSERT_EQ(*run(), written_) << path << " " << at;
      ASSERT_EQ(node_.disk().read_visible(kOutline), whole_.files.at(kOutline));
    }
  }
}

TEST_F(WalOutlineTest, MoreDamageCostsOnlyTheDataOfItsCommand) {
  change(kSegment, whole_.files.at(kSegment).find("the command 2"), 0x55);
  written_.damaged = {raft::LogIndex(2)};
  written_.entries[1].data.clear();
  EXPECT_EQ(*run([](Wal& wal) {
    wal.append(GroupId(0), hard_state(6, 0), {entry(2, 6, "a leader's")});
    *wal.write_and_sync(Deadline::never());
  }),
            written_);
  EXPECT_TRUE(run()->damaged.empty());
}

TEST_F(WalOutlineTest, OnlyTheNewestSegmentMustNotBeMissing) {
  for (const int segment : {1, 2, 3, 4}) {
    sim::DiskContent content = whole_;
    content.files.erase("wal/0000000" + std::to_string(segment) + ".log");
    node_.disk().fill(content);
    const auto found = run();
    ASSERT_EQ(found.has_value(), segment < 4);
    if (!found) continue;
    EXPECT_EQ(found->damaged.size(), segment == 1 ? 2U : 1U);
    EXPECT_EQ(found->hard_state, written_.hard_state);
  }
  options_.accepts_lost_end = true;
  EXPECT_EQ(run()->damaged.size(), 1U);
  options_.accepts_lost_end = false;
  EXPECT_FALSE(run()) << "a look at the remains must not hide the loss";
}

TEST_F(WalOutlineTest, DamageWithoutAnOutlineIsRefused) {
  whole_.files.erase(kOutline);
  change(kSegment, whole_.files.at(kSegment).size() - 1, 1);
  EXPECT_EQ(run().error().code, ErrorCode::corrupt);
}

TEST_F(WalOutlineTest, ARemovedSegmentMayComeBackDamagedAndWithoutItsOutline) {
  const char* const last_removed = "wal/00000004.log";
  const Bytes segment = whole_.files.at(last_removed);
  ASSERT_TRUE(run([](Wal& wal) {
    wal.end_segment();
    wal.compact(GroupId(0), {raft::LogIndex(5), raft::Term(5)});
    *wal.remove_unneeded(Deadline::never());
  }));
  written_ = *run();
  whole_ = node_.disk().visible_content();
  ASSERT_TRUE(whole_.files.emplace(last_removed, segment).second);
  for (std::size_t at = 0; at < segment.size(); ++at) {
    change(last_removed, at, 0x55);
    const auto found = run();
    ASSERT_TRUE(found) << at << ": " << found.error().message;
    EXPECT_EQ(*found, written_);
    EXPECT_FALSE(node_.disk().read_visible(last_removed));
    EXPECT_TRUE(node_.disk().read_durable("wal/kept-00000004"));
  }
}

TEST_F(WalOutlineTest, TheScrubFindsDamageAndACutRemovesIt) {
  for (const char* const path : {kSegment, kOutline, "wal/00000004.log"}) {
    node_.disk().fill(whole_);
    ASSERT_TRUE(run([&](Wal& wal) {
      scrub(wal);
      EXPECT_TRUE(wal.damaged_segments().empty());
      EXPECT_TRUE(node_.disk().harm_at(sim::HarmKind::flipped_bits, path, 100, 1));
      scrub(wal);
      EXPECT_EQ(wal.damaged_segments().size(), 1U);
      wal.compact(GroupId(0), {raft::LogIndex(5), raft::Term(5)});
      *wal.remove_unneeded(Deadline::never());
      EXPECT_TRUE(wal.damaged_segments().empty());
    }));
    EXPECT_FALSE(node_.disk().is_harmed());
  }
}

}  // namespace
}  // namespace keelson::storage
