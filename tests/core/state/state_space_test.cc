// The disk space of the state, and how much is given back when most of it was deleted.
#include <gtest/gtest.h>

#include "tests/core/state/state_fixture.h"

namespace keelson::kv {
namespace {

class StateSpaceTest : public testing::Test {
 protected:
  static StateStoreOptions options() {
    StateStoreOptions options = small_options();
    options.free_bytes_kept = 64 << 10;
    return options;
  }
  static void apply(StateStore& store, const Batch& batch) {
    const raft::LogIndex index = store.label(kGroup).index.next();
    const raft::Entry entry{
        .term = raft::Term(1), .index = index, .data = stamped(batch, index.value)};
    ASSERT_TRUE(store.apply({{kGroup, entry}}));
  }
  static Bytes key(int number) { return "key " + std::to_string(number); }
  static void fill(StateStore& store) {
    for (int i = 0; i < kRows; ++i) {
      apply(store, {.mutations = {{key(i), Bytes(2000, static_cast<char>('a' + i % 26))}}});
    }
  }
  static void remove_from(StateStore& store, int first) {
    for (int i = first; i < kRows; ++i) apply(store, {.mutations = {{key(i), std::nullopt}}});
  }
  static void make_durable(StateStore& store) {
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(store.make_durable());
  }
  static void expect_rows(StateStore& store, int count) {
    for (int i = 0; i < kRows; ++i) {
      const auto found = values_of(store, kGroup, {key(i)});
      ASSERT_TRUE(found);
      ASSERT_EQ((*found)[0].has_value(), i < count) << i;
      if (i < count) {
        ASSERT_EQ((*found)[0]->value[0], static_cast<char>('a' + i % 26));
      }
    }
  }

  static constexpr int kRows = 400;
  OneMachine machine_;
};

TEST_F(StateSpaceTest, TheDatabaseIsShorterWhenMostOfItWasDeleted) {
  machine_.run([](Env& env) {
    const auto store = opened(env, options());
    fill(*store);
    make_durable(*store);
    const std::uint64_t full = store->sizes().database_bytes;
    EXPECT_GT(full, 800'000u);
    remove_from(*store, kRows * 9 / 10);
    make_durable(*store);
    EXPECT_EQ(store->sizes().database_bytes, full) << "a few free pages stay for what comes";
    EXPECT_GT(store->reusable_bytes(), 60'000u);
    remove_from(*store, kRows / 2);
    make_durable(*store);
    EXPECT_LT(store->sizes().database_bytes, full * 6 / 10);
    remove_from(*store, 10);
    make_durable(*store);
    EXPECT_LT(store->sizes().database_bytes, full / 4);
    EXPECT_LT(store->reusable_bytes(), 64'000u);
    expect_rows(*store, 10);
    fill(*store);
    make_durable(*store);
    expect_rows(*store, kRows);
    remove_from(*store, 10);
    make_durable(*store);
  });
  machine_.disk().power_loss();
  machine_.run([](Env& env) { expect_rows(*opened(env, options()), 10); });
}

TEST_F(StateSpaceTest, AReaderOfASnapshotSeesWhatWasThereBeforeTheDatabaseWasShorter) {
  machine_.run([](Env& env) {
    const auto store = opened(env, options());
    fill(*store);
    make_durable(*store);
    auto snapshot = store->open_snapshot(kGroup);
    ASSERT_TRUE(snapshot);
    remove_from(*store, 0);
    make_durable(*store);
    std::size_t octets = 0;
    for (const raft::SnapshotChunk& chunk : read_all(**snapshot)) octets += chunk.data.size();
    EXPECT_GT(octets, 2000u * kRows);
    snapshot->reset();
    apply(*store, {.mutations = {{key(0), Bytes("a")}}});
    make_durable(*store);
    EXPECT_LT(store->sizes().database_bytes, 200'000u);
  });
}

constexpr std::size_t kLargeRowBytes = 20'000;

Result<void> add_large_row(StateStore& store) {
  const raft::LogIndex index = store.label(kGroup).index.next();
  const Batch batch{.mutations = {{std::to_string(index.value), Bytes(kLargeRowBytes, 'x')}}};
  const raft::Entry entry{
      .term = raft::Term(1), .index = index, .data = stamped(batch, index.value)};
  TRY(store.apply({{kGroup, entry}}));
  return {};
}

// Returns a snapshot that is larger than `bytes`.
std::vector<raft::SnapshotChunk> snapshot_larger_than(std::uint64_t bytes, raft::SnapshotId& id) {
  std::vector<raft::SnapshotChunk> chunks;
  OneMachine().run([&](Env& env) {
    StateStoreOptions options = small_options();
    options.chunk_bytes = bytes / 50;
    const auto store = opened(env, options);
    for (std::uint64_t i = 0; i <= bytes / kLargeRowBytes; ++i) {
      ASSERT_TRUE(add_large_row(*store));
    }
    const auto snapshot = store->open_snapshot(kGroup);
    ASSERT_TRUE(snapshot);
    id = {.number = 1, .index = (*snapshot)->label().index, .term = (*snapshot)->label().term};
    chunks = read_all(**snapshot);
  });
  return chunks;
}

TEST_F(StateSpaceTest, WhatFillsTheDiskDuringAnOpenSnapshotLeavesRoomForItsCheckpoint) {
  struct Case {
    std::uint64_t free_bytes;
    bool is_staged;  // Otherwise entries are applied.
  };
  for (const Case one :
       {Case{1 << 20, false}, {1 << 20, true}, {48 << 20, false}, {48 << 20, true}}) {
    SCOPED_TRACE(testing::Message() << one.free_bytes << (one.is_staged ? " staged" : " applied"));
    raft::SnapshotId id;
    const auto chunks = snapshot_larger_than(one.is_staged ? one.free_bytes : 1000, id);
    OneMachine machine;
    machine.run([&](Env& env) {
      const auto store = opened(env);
      ASSERT_TRUE(add_large_row(*store));
      auto reader = store->open_snapshot(kGroup);
      ASSERT_TRUE(reader);
      machine.disk().leave_free(one.free_bytes);
      Result<void> written;
      for (std::size_t i = 0; written; ++i) {
        written =
            one.is_staged ? store->stage(GroupId(9), id, chunks.at(i)) : add_large_row(*store);
      }
      ASSERT_EQ(written.error().code, ErrorCode::no_space);
      reader->reset();
      make_durable(*store);
      ASSERT_TRUE(add_large_row(*store));
      make_durable(*store);
      EXPECT_GT(*env.disk.free_bytes(), one.free_bytes / 8);
    });
  }
}

TEST_F(StateSpaceTest, ItKnowsWhetherItIsSmall) {
  machine_.run([](Env& env) {
    const auto store = opened(env, options());
    fill(*store);
    make_durable(*store);
    EXPECT_FALSE(*store->is_smaller_than(500'000));
    EXPECT_TRUE(*store->is_smaller_than(5'000'000));
    EXPECT_FALSE(store->may_give_back());
    remove_from(*store, 0);
    EXPECT_TRUE(store->may_give_back());
    make_durable(*store);
    EXPECT_TRUE(*store->is_smaller_than(500'000));
  });
}

}  // namespace
}  // namespace keelson::kv
