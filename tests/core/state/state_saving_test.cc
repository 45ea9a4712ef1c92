// The state store saves what was applied while it goes on applying: what is read, decided and left
// behind is the model's all the while.
#include <gtest/gtest.h>

#include <algorithm>

#include "core/runtime/task_group.h"
#include "core/state/state_unsaved.h"
#include "tests/core/state/state_fixture.h"

namespace keelson::kv {
namespace {

using namespace std::chrono_literals;

constexpr char kBeside[] = "kv: applied while the state was saved";

class StateSavingTest : public testing::Test {
 protected:
  StateSavingTest() {
    options_.unsaved_bytes_limit = 2'000;
    auto conditions = machine_.disk().conditions();
    conditions.write_latency = 300us;
    machine_.disk().set_conditions(conditions);
  }

  OneMachine machine_;
  StateStoreOptions options_ = small_options();
};

TEST_F(StateSavingTest, EveryEntryGivesTheResultAndTheStateOfTheModelBesideASave) {
  machine_.run([&](Env& env) {
    const auto store = opened(env, options_);
    StateModel model(kTokens);
    Numbers numbers(1);
    while (model.label().index < raft::LogIndex(1000)) {
      const auto entries = next_entries(*store, 1, 1 + numbers.below(5));
      const auto results = store->apply(entries);
      ASSERT_TRUE(results.has_value()) << results.error().message;
      for (std::size_t i = 0; i < entries.size(); ++i) {
        EXPECT_EQ((*results)[i], model.apply(entries[i].entry)) << entries[i].entry.index.value;
      }
      EXPECT_EQ(store->digest(kGroup), model.store().digest());
      const Bytes key = "key/" + std::to_string(numbers.below(12));
      const auto value = values_of(*store, kGroup, {key});
      const VersionedValue* const expected = model.store().find(key);
      if (!value) {  // A prepared transaction has locked it.
        ASSERT_EQ(value.error().code, ErrorCode::unavailable);
        continue;
      }
      ASSERT_EQ((*value)[0].has_value(), expected != nullptr);
      if (expected != nullptr) {
        EXPECT_EQ((*value)[0]->value, expected->value);
      }
      env.scheduler.sleep_for(Duration(numbers.below(200'000)));
    }
    EXPECT_GT(env.marks.counts().at(kBeside), 50u);
    expect_model(*store, 1);
  });
}

TEST_F(StateSavingTest, ABackwardScanBesideASaveFindsWhatAForwardOneDoes) {
  options_.slice_rows = 1;  // A save may end at any row of a scan.
  machine_.run([&](Env& env) {
    const auto store = opened(env, options_);
    int compared = 0;
    for (int round = 0; round < 400; ++round) {
      ASSERT_TRUE(store->apply(next_entries(*store, 1, 3)).has_value());
      const KeyRange range{"key/", round % 2 == 0 ? "" : "key/7"};
      const auto last =
          store->read(kGroup, {.range = range, .rows_limit = 99, .is_backward = true});
      if (!last->reply) continue;  // A prepared transaction has locked a key.
      std::vector<Row> forwards = *store->scan(kGroup, range.from, range.to, 99);
      std::reverse(forwards.begin(), forwards.end());
      ASSERT_TRUE(std::ranges::equal(
          last->reply->rows, forwards, [](const Row& one, const Row& other) {
            return one.key == other.key && one.value.value == other.value.value;
          }));
      ++compared;
    }
    EXPECT_GT(compared, 20);
  });
}

TEST_F(StateSavingTest, RemovalsThatScansKeepPassingAreSaved) {
  options_.unsaved_bytes_limit = 16 << 20;
  machine_.run([&](Env& env) {
    const auto store = opened(env, options_);
    const auto write_all = [&](std::uint64_t index, const std::optional<Bytes>& value) {
      Batch batch;
      for (int i = 0; i < 3000; ++i) batch.mutations.push_back({"key/" + std::to_string(i), value});
      const raft::Entry entry{.term = raft::Term(1),
                              .index = raft::LogIndex(index),
                              .kind = raft::EntryKind::command,
                              .data = stamped(batch, index)};
      ASSERT_TRUE(store->apply({{kGroup, entry}}));
    };
    const auto saves = [&env] { return env.marks.counts().count("state: saved for slow scans"); };
    const auto scan = [&] {
      const auto found = store->read(kGroup, {.range = KeyRange{"key/", "key0"}, .rows_limit = 1});
      ASSERT_TRUE(found && found->reply && found->reply->rows.empty());
      env.scheduler.sleep_for(1s);
    };
    write_all(1, "value");
    ASSERT_TRUE(store->make_durable());
    write_all(2, std::nullopt);
    scan();
    EXPECT_EQ(saves(), 0U);
    for (int i = 0; i < 4; ++i) scan();
    EXPECT_EQ(saves(), 1U);
  });
}

TEST_F(StateSavingTest, WhatIsMadeDurableWhileItSavesSurvives) {
  machine_.lose_all_unsynced();
  std::uint64_t durable = 0;
  machine_.begin([&](Env& env) {
    const auto store = opened(env, options_);
    while (env.marks.counts().find(kBeside) == env.marks.counts().end()) {
      ASSERT_TRUE(store->apply(next_entries(*store, 1, 5)));
      env.scheduler.sleep_for(50us);
    }
    const std::uint64_t applied = store->label(kGroup).index.value;
    const auto labels = store->make_durable();
    ASSERT_TRUE(labels.has_value());
    durable = labels->at(0).second.index.value;
    EXPECT_GE(durable, applied);
    (void)env.stop_requested.wait(Deadline::never());
  }, 1s);
  machine_.lose_power();
  machine_.run([&](Env& env) {
    const auto store = opened(env, options_);
    EXPECT_EQ(store->label(kGroup).index.value, durable);
    expect_model(*store, 1);
  });
}

TEST_F(StateSavingTest, WithoutSpaceNothingIsAppliedUntilThereIsSomeAgain) {
  machine_.run([&](Env& env) {
    const auto store = opened(env, options_);
    ASSERT_TRUE(store->apply(next_entries(*store, 1, 100)));
    machine_.disk().leave_free(0);
    Result<std::vector<Bytes>> results = std::vector<Bytes>();
    while (results) {
      results = store->apply(next_entries(*store, 1, 5));
      env.scheduler.sleep_for(1ms);
    }
    EXPECT_EQ(results.error().code, ErrorCode::no_space);
    const raft::StateLabel label = store->label(kGroup);
    EXPECT_EQ(store->apply(next_entries(*store, 1, 5)).error().code, ErrorCode::no_space);
    EXPECT_TRUE(store->label(kGroup) == label);
    machine_.disk().set_capacity(std::nullopt);
    while (!store->apply(next_entries(*store, 1, 5))) env.scheduler.sleep_for(1ms);
    expect_model(*store, 1);
    ASSERT_TRUE(store->make_durable());
  });
  machine_.run([&](Env& env) { expect_model(*opened(env, options_), 1); });
}

TEST_F(StateSavingTest, ADiskThatFailsASaveIsToldToWhoeverAppliesNext) {
  machine_.run([&](Env& env) {
    const auto store = opened(env, options_);
    ASSERT_TRUE(store->apply(next_entries(*store, 1, 100)));
    machine_.disk().fail_next(sim::DiskOperation::write);
    Result<std::vector<Bytes>> results = std::vector<Bytes>();
    for (int i = 0; i < 100 && results; ++i) {
      results = store->apply(next_entries(*store, 1, 5));
      env.scheduler.sleep_for(1ms);
    }
    ASSERT_FALSE(results.has_value());
    EXPECT_EQ(results.error().code, ErrorCode::io_error);
  });
}

// A queue's rows, most of which are gone before they are saved.
TEST_F(StateSavingTest, WhatComesAndGoesIsNeitherThereNorSaved) {
  options_.unsaved_bytes_limit = 1 << 20;
  machine_.run([&](Env& env) {
    const auto store = opened(env, options_);
    std::uint64_t index = 0;
    const auto apply = [&](std::vector<Mutation> mutations) {
      ++index;
      const Batch batch{.mutations = std::move(mutations)};
      const raft::Entry entry{.term = raft::Term(1),
                              .index = raft::LogIndex(index),
                              .data = stamped(batch, index)};
      ASSERT_TRUE(store->apply({{kGroup, entry}}));
    };
    const auto rows = [&] { return store->scan(kGroup, "k", "l", 10)->size(); };
    apply({{"k1", "old"}, {"k2", "old"}});
    ASSERT_TRUE(store->make_durable());
    apply({{"k1", "new"}, {"k3", "new"}});
    apply({{"k1", std::nullopt}, {"k3", std::nullopt}});
    EXPECT_EQ(rows(), 1u) << "What was saved before is removed all the same.";
    apply({{"k3", "again"}});
    EXPECT_EQ(rows(), 2u);
    apply({{"k3", std::nullopt}});
    ASSERT_TRUE(store->make_durable());
    EXPECT_EQ(rows(), 1u);
  });
}

// Old versions are kept, so the entry reads each key before it writes it.
raft::Committed entry_that_writes(const std::vector<Bytes>& keys, std::uint64_t index) {
  Batch batch;
  for (const Bytes& key : keys) batch.mutations.push_back({key, Bytes(200, 'v')});
  Bytes data = encode_command(batch);
  set_stamp(data, {Timestamp(index), Timestamp()});
  return {kGroup, {raft::Term(1), raft::LogIndex(index), raft::EntryKind::command, data}};
}

TEST(StoppedStateTest, NoHalfOfAnEntryIsSaved) {
  std::vector<Bytes> keys(200);  // They lie on many pages.
  for (std::size_t i = 0; i < keys.size(); ++i) keys[i] = "key/" + std::to_string(i);
  StateStoreOptions options = small_options();
  options.unsaved_bytes_limit = 1 << 20;
  int refused_saves = 0;
  for (Duration moment = {}; moment < 3ms; moment += 300us) {
    OneMachine machine;
    machine.run([&](Env& env) {
      const auto store = opened(env);
      ASSERT_TRUE(store->apply({entry_that_writes(keys, 1)}) && store->make_durable());
    });
    machine.run([&](Env& env) {
      const auto store = opened(env, options);
      ASSERT_TRUE(store->apply({entry_that_writes({"other"}, 2)}));
      machine.disk().slow_down(100us);
      TaskGroup applying(env.scheduler);
      applying.spawn("applies", [&] { (void)store->apply({entry_that_writes(keys, 3)}); });
      env.scheduler.sleep_for(moment);
      applying.stop();
      if (!store->make_durable()) ++refused_saves;
    });
    machine.run([&](Env& env) {
      const auto store = opened(env);
      const auto values = values_of(*store, kGroup, keys);
      ASSERT_TRUE(values);
      const std::uint64_t version = store->label(kGroup).index.value == 3 ? 3 : 1;
      const auto is_of_label = [&](const auto& value) {
        return value && value->version == version;
      };
      EXPECT_TRUE(std::ranges::all_of(*values, is_of_label)) << moment.count();
    });
  }
  EXPECT_GT(refused_saves, 0) << "Some stops must come inside the entry.";
}

TEST(UnsavedTest, WhatIsForgottenWasNeverThere) {
  Unsaved unsaved;
  unsaved.put(1, "kept", VersionedValue{.value = "v", .version = 1});
  const std::uint64_t bytes = unsaved.bytes();
  unsaved.put(1, "gone", VersionedValue{.value = "value", .version = 2});
  unsaved.forget(1, "gone");
  EXPECT_EQ(unsaved.find(1, "gone"), nullptr);
  EXPECT_EQ(unsaved.bytes(), bytes);
}

}  // namespace
}  // namespace keelson::kv
