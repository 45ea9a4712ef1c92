// Large values that arrive in a snapshot: written once, durable with their rows, and freed.
#include <gtest/gtest.h>

#include "tests/core/state/state_fixture.h"

namespace keelson::kv {
namespace {

class StagedBodiesTest : public testing::Test, public sim::DiskTap {
 protected:
  static constexpr std::uint64_t kValues = 6;
  static constexpr std::uint64_t kValueBytes = 1 << 20;

  StagedBodiesTest() {
    OneMachine().run([this](Env& env) {
      const auto store = opened(env, {});
      for (std::uint64_t i = 0; i < kValues; ++i) {
        write(*store, i, Bytes(kValueBytes + 50'000 * (i % 2), static_cast<char>('a' + i)));
      }
      digest_ = *store->content_digest(kGroup);
      const auto snapshot = store->open_snapshot(kGroup);
      label_ = (*snapshot)->label();
      chunks_ = read_all(**snapshot);
    });
  }

  static void write(StateStore& store, std::uint64_t key, std::optional<Bytes> value) {
    const raft::LogIndex index = store.label(kGroup).index.next();
    const Batch batch{.mutations = {{std::to_string(key), std::move(value)}}};
    ASSERT_TRUE(store.apply(
        {{kGroup, {raft::Term(1), index, raft::EntryKind::command, stamped(batch, index.value)}}}));
  }
  static void settle(StateStore& store) {
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(store.make_durable());
  }
  raft::SnapshotId id() const { return {1, label_.index, label_.term}; }
  void stage_to(StateStore& store, std::size_t end) {
    for (std::size_t i = *store.staged(kGroup, id()); i < end; ++i) {
      ASSERT_TRUE(store.stage(kGroup, id(), chunks_[i]));
    }
  }
  void receive(StateStore& store) {
    stage_to(store, chunks_.size());
    ASSERT_TRUE(store.install(kGroup, id(), label_));
    const auto digest = store.content_digest(kGroup);
    EXPECT_TRUE(digest && *digest == digest_);
  }
  std::uint64_t values_on_disk() { return machine_.disk().used_bytes() / kValueBytes; }

  void on_write(const sim::Machine&, const std::string&, std::uint64_t, BytesView bytes) override {
    written_ += bytes.size();
  }
  void on_truncate(const sim::Machine&, const std::string&, std::uint64_t) override {}
  void on_synced(const sim::Machine&, const std::string&) override {}
  void on_power_loss(const sim::Machine&) override {}

  raft::StateLabel label_;
  std::vector<raft::SnapshotChunk> chunks_;
  std::uint64_t digest_ = 0;
  std::uint64_t written_ = 0;
  OneMachine machine_;
};

TEST_F(StagedBodiesTest, EachIsWrittenOnce) {
  machine_.disk().set_tap(this);
  machine_.run([&](Env& env) { receive(*opened(env, {})); });
  EXPECT_LT(written_, kValues * kValueBytes * 11 / 10);
}

TEST_F(StagedBodiesTest, ASnapshotGoesOnAfterAPowerLoss) {
  for (std::size_t staged = 4; staged < 12; ++staged) {
    OneMachine machine;
    machine.lose_all_unsynced();
    machine.run([&](Env& env) {
      const auto store = opened(env, {});
      stage_to(*store, staged);
      settle(*store);
      stage_to(*store, staged + 3);
    });
    machine.disk().power_loss();
    machine.run([&](Env& env) {
      const auto store = opened(env, {});
      settle(*store);
      EXPECT_GE(*store->staged(kGroup, id()) + 4, staged);
      receive(*store);
    });
  }
}

TEST_F(StagedBodiesTest, DeletedOnesFreeTheirSpaceAlthoughSnapshotsOverlap) {
  machine_.run([&](Env& env) {
    const auto store = opened(env, {});
    receive(*store);
    auto older = store->open_snapshot(kGroup);
    for (const std::uint64_t key : {0, 2, 3, 5}) write(*store, key, std::nullopt);
    settle(*store);
    const auto newer = store->open_snapshot(kGroup);
    EXPECT_TRUE(read_all(**older) == chunks_);
    older->reset();
    EXPECT_TRUE(store->may_give_back());
    settle(*store);
    EXPECT_EQ(values_on_disk(), 2u);
    EXPECT_GT(read_all(**newer).size(), 8u);
  });
}

TEST_F(StagedBodiesTest, ASnapshotThatTheLogHasOvertakenIsDropped) {
  machine_.run([&](Env& env) {
    const auto store = opened(env, {});
    stage_to(*store, chunks_.size() - 1);
    EXPECT_GE(values_on_disk(), kValues - 1);
    for (std::uint64_t i = 0; i <= kValues; ++i) write(*store, i, "small");
    settle(*store);
    EXPECT_EQ(values_on_disk(), 0u);
  });
}

}  // namespace
}  // namespace keelson::kv
