// Values that the state refers to in the log: a log and a state store live together as in a node,
// and power is lost at every operation of a scripted life of both.
#include "core/state/state_bodies.h"

#include <gtest/gtest.h>

#include <cstdio>

#include "core/kv/lost_value.h"
#include "core/raft/epoch.h"
#include "core/state/state_damage.h"
#include "core/storage/wal.h"
#include "core/storage/wal_format.h"
#include "sim/crashes/crash_points.h"
#include "tests/core/state/state_files.h"
#include "tests/core/state/state_fixture.h"
#include "tests/support/campaign.h"

namespace keelson::kv {
namespace {

using storage::Wal;

constexpr std::uint64_t kSeed = 5;  // The seed of the group's log.
constexpr std::uint64_t kBodyBytes = 30;

// What a node does with its log and its state.
class LogAndState {
 public:
  explicit LogAndState(Env& env) {
    auto wal = Wal::open(env,
                         {.segment_bytes = 3000,
                          .preallocate_bytes = 0,
                          .large_entry_bytes = kBodyBytes,
                          .seal_after = Duration::zero()},
                         Deadline::never());
    if (!wal) {
      error_ = wal.error().message;
      return;
    }
    wal_ = *std::move(wal);
    StateStoreOptions options = small_options();
    options.body_bytes_least = kBodyBytes;
    options.place_of = [this](GroupId group, raft::LogIndex index) {
      return wal_->place_of(group, index);
    };
    auto store = StateStore::open(env, options, Deadline::never());
    if (!store) {
      error_ = store.error().message;
      return;
    }
    store_ = *std::move(store);
    catch_up();
  }

  const std::string& error() const { return error_; }
  StateStore& store() { return *store_; }
  Wal& wal() { return *wal_; }

  // The next entries become durable, and are applied.
  void write(std::uint64_t count) {
    const auto entries = next_entries(*store_, kSeed, count);
    for (const raft::Committed& committed : entries) {
      wal_->append(kGroup, std::nullopt, {committed.entry});
      CHECK(wal_->write_and_sync(Deadline::never()).has_value());
    }
    CHECK(store_->apply(entries).has_value());
  }
  // The log forgets what the state has.
  void compact() {
    const auto durable = store_->make_durable();
    CHECK(durable.has_value());
    for (const auto& [group, label] : *durable) wal_->compact(group, label);
    CHECK(wal_->remove_unneeded(Deadline::never()).has_value());
  }

 private:
  void catch_up() {
    std::vector<raft::Committed> entries;
    for (raft::Entry& entry : wal_->take_recovered(kGroup).entries) {
      if (entry.index > store_->label(kGroup).index) entries.push_back({kGroup, std::move(entry)});
    }
    if (!entries.empty()) CHECK(store_->apply(entries).has_value());
  }

  std::unique_ptr<Wal> wal_;
  std::unique_ptr<StateStore> store_;
  std::string error_;
};

std::uint64_t octets_of(const sim::SimDisk& disk, std::string_view name) {
  std::uint64_t sum = 0;
  for (const auto& [path, content] : disk.visible_content().files) {
    if (path.find(name) != std::string::npos) sum += content.size();
  }
  return sum;
}

TEST(StateBodiesTest, ALargeValueIsWrittenOnceAndReadWhereTheLogHasIt) {
  OneMachine machine;
  const Bytes value(100'000, 'v');
  machine.run([&](Env& env) {
    LogAndState node(env);
    const Batch batch{.mutations = {{.key = "large", .value = value}}};
    const raft::Entry entry{
        .term = raft::Term(1), .index = raft::LogIndex(1), .data = stamped(batch, 1)};
    node.wal().append(kGroup, std::nullopt, {entry});
    ASSERT_TRUE(node.wal().write_and_sync(Deadline::never()));
    ASSERT_TRUE(node.store().apply({{kGroup, entry}}));
    for (int round = 0; round < 3; ++round) {
      node.compact();
      const auto found = values_of(node.store(), kGroup, {"large"});
      ASSERT_TRUE(found && (*found)[0]);
      EXPECT_EQ((*found)[0]->value, value);
    }
  });
  EXPECT_LT(octets_of(machine.disk(), "state/"), 150'000u);  // Nearly all of it the mark's room.
  EXPECT_GE(octets_of(machine.disk(), "wal/kept-"), value.size());
  machine.run([&](Env& env) {
    LogAndState node(env);
    const auto found = values_of(node.store(), kGroup, {"large"});
    ASSERT_TRUE(found && (*found)[0]);
    EXPECT_EQ((*found)[0]->value, value);
  });
}

TEST(StateBodiesTest, WhatNobodyRefersToGivesBackItsSpace) {
  OneMachine machine;
  machine.run([&](Env& env) {
    LogAndState node(env);
    std::uint64_t index = 0;
    const auto apply = [&](Batch batch) {
      ++index;
      const raft::Entry entry{
          .term = raft::Term(1), .index = raft::LogIndex(index), .data = stamped(batch, index)};
      node.wal().append(kGroup, std::nullopt, {entry});
      ASSERT_TRUE(node.wal().write_and_sync(Deadline::never()));
      ASSERT_TRUE(node.store().apply({{kGroup, entry}}));
    };
    const Bytes value(40'000, 'v');
    apply({.mutations = {{.key = "a", .value = value}, {.key = "b", .value = value + "b"}}});
    for (int round = 0; round < 3; ++round) node.compact();
    const std::uint64_t with_both = machine.disk().used_bytes();
    apply({.mutations = {{.key = "a", .value = std::nullopt}}});
    for (int round = 0; round < 3; ++round) node.compact();
    EXPECT_LT(machine.disk().used_bytes(), with_both - 30'000);
    const auto left = values_of(node.store(), kGroup, {"b"});
    ASSERT_TRUE(left && (*left)[0]);
    EXPECT_EQ((*left)[0]->value, value + "b");

    // A snapshot that is open has the old content, whatever becomes of the rows.
    auto snapshot = node.store().open_snapshot(kGroup);
    ASSERT_TRUE(snapshot);
    apply({.mutations = {{.key = "b", .value = std::nullopt}}});
    for (int round = 0; round < 3; ++round) node.compact();
    Bytes stream;
    for (const raft::SnapshotChunk& chunk : read_all(**snapshot)) stream += chunk.data;
    EXPECT_NE(stream.find(value + "b"), Bytes::npos);
    snapshot->reset();
    for (int round = 0; round < 3; ++round) node.compact();
    EXPECT_EQ(octets_of(machine.disk(), "wal/kept-"), 0u);
  });
}

// Who deletes an object that somebody still reads must not need the room of another one.
TEST(StateBodiesTest, AnOldVersionOfALargeValueIsNotWrittenAnew) {
  for (const bool is_saved : {true, false}) {
    OneMachine machine;
    const Bytes value(100'000, 'v');
    machine.run([&](Env& env) {
      LogAndState node(env);
      const auto apply = [&](const Batch& batch, std::uint64_t index) {
        Bytes data = encode_command(batch);
        set_stamp(data, {timestamp_of(static_cast<std::int64_t>(10 * index)), timestamp_of(10)});
        const raft::Entry entry{
            .term = raft::Term(1), .index = raft::LogIndex(index), .data = std::move(data)};
        node.wal().append(kGroup, std::nullopt, {entry});
        ASSERT_TRUE(node.wal().write_and_sync(Deadline::never()));
        ASSERT_TRUE(node.store().apply({{kGroup, entry}}));
      };
      apply({.mutations = {{.key = "large", .value = value}}}, 1);
      if (is_saved) node.compact();
      apply({.mutations = {{.key = "large", .value = std::nullopt}}}, 2);
      for (int round = 0; round < 3; ++round) node.compact();
      const auto before = node.store().read(
          kGroup, {.keys = {"large"}, .at = timestamp_of(15), .uncertain_until = timestamp_of(15)});
      ASSERT_TRUE(before && before->reply && before->reply->values[0]);
      EXPECT_EQ(before->reply->values[0]->value, value);
    });
    EXPECT_LT(octets_of(machine.disk(), "state/"), 175'000u);  // Nearly all of it the mark's room.
  }
}

TEST(StateBodiesTest, WhoeverReadsABodyMayBeStoppedAtAnyMoment) {
  OneMachine machine;
  machine.run([&](Env& env) {
    LogAndState node(env);
    node.write(40);
    node.compact();
    machine.disk().slow_down(std::chrono::microseconds(20));
    for (int moment = 0; moment < 200; ++moment) {
      TaskGroup reading(env.scheduler);
      reading.spawn("reads", [&] { (void)node.store().content_digest(kGroup); });
      env.scheduler.sleep_for(std::chrono::microseconds(10 * moment));
      reading.stop();
      ASSERT_TRUE(values_of(node.store(), kGroup, {"a"}));
    }
    EXPECT_TRUE(node.store().content_digest(kGroup));
  });
}

TEST(StateBodiesTest, ABodyThatHasRottenIsRefusedWithItsPlace) {
  OneMachine machine;
  machine.run([&](Env& env) {
    LogAndState node(env);
    node.write(40);
    node.compact();
    node.compact();
  });
  ASSERT_GT(octets_of(machine.disk(), "wal/kept-"), 0u);
  for (const auto& [path, content] : machine.disk().visible_content().files) {
    if (!path.starts_with("wal/kept-")) continue;
    ASSERT_TRUE(machine.disk().harm_at(sim::HarmKind::flipped_bits, path, 0, content.size()));
  }
  machine.run([&](Env& env) {
    LogAndState node(env);
    ASSERT_EQ(node.error(), "");
    const auto digest = node.store().content_digest(kGroup);
    ASSERT_FALSE(digest);
    EXPECT_EQ(digest.error().code, ErrorCode::corrupt);
    EXPECT_NE(digest.error().message.find("of the log: the body at offset"), std::string::npos);
  });
}

// No client can delete the value before a follower has that snapshot.
TEST(StateBodiesTest, OnlyTheFirstSnapshotOfAnEpochLeavesAnUnreadableValueOut) {
  OneMachine machine;
  machine.run([&](Env& env) {
    LogAndState node(env);
    node.write(40);
    node.compact();
    node.compact();
  });
  for (const auto& [path, content] : machine.disk().visible_content().files) {
    if (!path.starts_with("wal/kept-")) continue;
    ASSERT_TRUE(machine.disk().harm_at(sim::HarmKind::unreadable_sector, path, 0, content.size()));
  }
  machine.run([&](Env& env) {
    LogAndState node(env);
    ASSERT_EQ(node.error(), "");
    const auto is_sent_after = [&](raft::Term term) {
      const raft::LogIndex index = node.store().applied_index(kGroup).next();
      const raft::Entry empty{term, index, raft::EntryKind::no_op, {}};
      CHECK(node.store().apply({{kGroup, empty}}).has_value());
      const auto snapshot = node.store().open_snapshot(kGroup);
      for (std::uint64_t number = 0;; ++number) {
        const auto chunk = (*snapshot)->read(number);
        if (!chunk || chunk->is_last) return chunk.has_value();
      }
    };
    const raft::Term first = raft::first_term_of(raft::Epoch(1025));
    EXPECT_TRUE(is_sent_after(first));
    EXPECT_FALSE(is_sent_after(first.next()));
  });
}

// A state with one large value, whose copy a test can spoil.
class OneValue : public LogAndState {
 public:
  static constexpr BytesView kKey = "large";

  OneValue(Env& env, sim::SimDisk& disk) : LogAndState(env), disk_(disk) {
    const Batch batch{.mutations = {{Bytes(kKey), value()}}};
    const raft::Entry entry{
        .term = raft::Term(1), .index = raft::LogIndex(1), .data = stamped(batch, 1)};
    wal().append(kGroup, std::nullopt, {entry});
    CHECK(wal().write_and_sync(Deadline::never()) && store().apply({{kGroup, entry}}));
    compact();
  }

  static Bytes value() { return Bytes(2000, 'v'); }

  void spoil(ValueCopy::State state) {
    using enum ValueCopy::State;
    for (const auto& [path, content] : disk_.visible_content().files) {
      const std::size_t at = disk_.read_visible(path)->find(value());
      if (at == Bytes::npos) continue;
      if (state == unreadable) disk_.fail_next(sim::DiskOperation::read, 1000, path);
      if (state == damaged) CHECK(disk_.harm_at(sim::HarmKind::flipped_bits, path, at + 1000, 1));
    }
  }

 private:
  sim::SimDisk& disk_;
};

class FixedAnswer : public ValueSource {
 public:
  explicit FixedAnswer(Result<Bytes> answer) : answer_(std::move(answer)) {}
  Result<Bytes> fetch(GroupId, const DamagedValue&) override { return answer_; }
  std::string name_of(BytesView) override { return "the value"; }

 private:
  Result<Bytes> answer_;
};

// After a successful check, a receiver that is short of space deletes its own state.
TEST(StateBodiesTest, ASnapshotFailsItsCheckWhileAPeerMayHaveTheLastGoodCopy) {
  using enum ValueCopy::State;
  const Error silence{ErrorCode::unavailable, "a peer is down"};
  const struct {
    ValueCopy::State own;
    Result<Bytes> of_peers;
    bool passes;
  } cases[] = {{good, silence, true},
               {damaged, OneValue::value(), true},
               {damaged, value_is_lost(), true},
               {damaged, silence, false},
               {unreadable, OneValue::value(), false}};
  for (const auto& one : cases) {
    for (const bool is_sent_already : {false, true}) {
      SCOPED_TRACE(testing::Message() << "case " << &one - cases << ", sent " << is_sent_already);
      OneMachine machine;
      machine.run([&](Env& env) {
        FixedAnswer peers(one.of_peers);
        OneValue node(env, machine.disk());
        node.store().damage().set_source(&peers);
        node.spoil(one.own);
        const auto snapshot = node.store().open_snapshot(kGroup);
        if (is_sent_already) read_all(**snapshot);
        EXPECT_EQ((*snapshot)->check_rest(UINT64_MAX).has_value(), one.passes);
      });
    }
  }
}

// A failed sync may have dropped a batch of the log, which shares the file.
TEST(StateBodiesTest, AValueIsNotRepairedUntilItsCopyIsDurable) {
  for (const sim::DiskOperation failing : {sim::DiskOperation::write, sim::DiskOperation::sync}) {
    bool has_gone_on = false;
    OneMachine machine;
    machine.run([&](Env& env) {
      FixedAnswer peers(OneValue::value());
      OneValue node(env, machine.disk());
      node.store().damage().set_source(&peers);
      node.spoil(ValueCopy::State::damaged);
      machine.disk().fail_next(failing, 1000, "wal/");
      const auto found = values_of(node.store(), kGroup, {Bytes(OneValue::kKey)});
      has_gone_on = true;
      EXPECT_TRUE(found && found->front()->value == OneValue::value());
      EXPECT_EQ(node.store().damage().values().size(), 1U);
    });
    EXPECT_EQ(has_gone_on, failing == sim::DiskOperation::write);
  }
}

TEST(StateBodiesTest, ASnapshotThatLacksAValueCostsItsReceiverNoGoodCopy) {
  using enum ValueCopy::State;
  const raft::Term usual(1);
  const raft::Term first_of_epoch = raft::first_term_of(raft::Epoch(1025));
  const struct {
    ValueCopy::State own;
    raft::Term term;
    bool is_installed;
  } cases[] = {{good, usual, true},
               {damaged, usual, true},
               {unreadable, usual, false},
               {unreadable, first_of_epoch, true}};
  for (const auto& one : cases) {
    SCOPED_TRACE(&one - cases);
    raft::StateLabel label;
    std::vector<raft::SnapshotChunk> chunks;
    OneMachine sender;
    sender.run([&](Env& env) {
      OneValue node(env, sender.disk());
      ASSERT_TRUE(node.store().apply(
          {{kGroup, {one.term, raft::LogIndex(2), raft::EntryKind::no_op, {}}}}));
      node.spoil(damaged);
      const auto snapshot = node.store().open_snapshot(kGroup);
      label = (*snapshot)->label();
      chunks = read_all(**snapshot);
    });
    OneMachine receiver;
    receiver.run([&](Env& env) {
      OneValue node(env, receiver.disk());
      node.spoil(one.own);
      const raft::SnapshotId id{.number = 1, .index = label.index, .term = label.term};
      Result<void> done;
      for (const raft::SnapshotChunk& chunk : chunks) {
        if (done) done = node.store().stage(kGroup, id, chunk);
      }
      if (done) done = node.store().install(kGroup, id, label);
      EXPECT_EQ(done.has_value(), one.is_installed) << (done ? "" : done.error().message);
      receiver.disk().heal();
      const auto found = values_of(node.store(), kGroup, {Bytes(OneValue::kKey)});
      ASSERT_EQ(found.has_value(), one.own != damaged);
      EXPECT_TRUE(found ? found->front()->value == OneValue::value()
                        : found.error().code == kValueIsLost);
    });
  }
}

// --- the part by itself ---

TEST(StateBodiesTest, ASegmentIsKeptAsLongAsARowOrASnapshotMayReferToIt) {
  OneMachine machine;
  machine.run([](Env& env) {
    const StateFiles state(env);
    const auto database = state.connect();
    FiberLock writing(env.scheduler);
    StateBodies bodies(env, [](GroupId, raft::LogIndex) { return storage::EntryPlace{3, 10}; });
    ASSERT_TRUE(bodies.open(*database, writing));
    const Bytes body(10'000, 'b');
    const std::string path = storage::wal_format::kept_segment_path(3);
    ASSERT_TRUE(env.disk.create_directory("wal", Deadline::never()));
    {
      const auto file = env.disk.open(path, OpenMode::create, Deadline::never());
      ASSERT_TRUE(file && (*file)->pwrite(Bytes(10, '-') + body, 0, Deadline::never()));
    }
    const auto is_kept = [&] {
      return env.disk.open(path, OpenMode::existing, Deadline::never()).has_value();
    };
    const auto write = [&](const char* sql, const std::optional<BodyReference>& reference) {
      const FiberLock::Hold hold(writing);
      ASSERT_TRUE(bodies.let_go(1, "key"));
      auto row = database->prepare(sql);
      ASSERT_TRUE(row);
      const Bytes bytes = reference ? encode(*reference) : Bytes();
      row->bind(1, 1).bind(2, BytesView("key"));
      if (reference) row->bind(3, 7).bind_text(4, bytes);
      ASSERT_TRUE(row->run());
      bodies.note_saved();
    };
    std::size_t open_snapshots = 0;
    int synced = 0;
    const auto give_back = [&] {
      ASSERT_TRUE(bodies.give_back_unneeded(
          [&]() -> Result<void> {
            EXPECT_TRUE(is_kept()) << "nothing goes before that is durable";
            ++synced;
            return {};
          },
          open_snapshots));
    };

    write(sql::kPut, bodies.refer(BodyOrigin{kGroup, raft::LogIndex(1)}, body));
    give_back();
    ASSERT_TRUE(is_kept());
    {
      auto row = database->prepare("SELECT value FROM kv");
      ASSERT_TRUE(row && row->step());
      const auto value = bodies.value_of(*row, 0);
      ASSERT_TRUE(value);
      EXPECT_EQ(*value, body);
      const FiberLock::Hold hold(writing);
      EXPECT_EQ(*bodies.bytes(1 << 20), body.size());
    }
    EXPECT_FALSE(bodies.may_give_back());
    write(sql::kRemove, std::nullopt);
    EXPECT_TRUE(bodies.may_give_back());
    open_snapshots = 1;
    give_back();
    EXPECT_TRUE(is_kept());
    EXPECT_TRUE(bodies.may_give_back());
    open_snapshots = 0;
    give_back();
    EXPECT_FALSE(is_kept());
    EXPECT_EQ(synced, 3);
  });
}

TEST(EntryValuesTest, ValuesAreFoundInTheirOrderAndSearchingEnds) {
  const Bytes tricky = Bytes(50'000, 'a');
  const Bytes data = "head" + tricky + "b" + tricky + "c";
  EntryValues values(kGroup, raft::LogIndex(1), data);
  EXPECT_EQ(values.find(tricky + "b")->offset, 4u);
  EXPECT_EQ(values.find(tricky + "c")->offset, 4 + tricky.size() + 1);
  EXPECT_FALSE(values.find(tricky + "c"));
  EXPECT_FALSE(EntryValues(kGroup, raft::LogIndex(1), data).find(tricky + "d"));
}

TEST(EntryValuesTest, AReferenceIsReadAsItWasWrittenAndSortsByItsPlace) {
  const BodyReference reference{.place = {7, 1ull << 33}, .size = 1000, .checksum = 5};
  EXPECT_EQ(*decode_body_reference(encode(reference)), reference);
  EXPECT_LT(encode(reference), first_reference_into(8));
  EXPECT_GT(encode(reference), first_reference_into(7));
  EXPECT_FALSE(decode_body_reference("short"));
}

// --- crash points ---

std::string wrong_body(StateStore& store) {
  const auto model = model_of(kSeed, store.label(kGroup).index, kTokens);
  const auto digest = store.content_digest(kGroup);
  if (!digest) return digest.error().message;
  return *digest == model->content_digest() ? "" : "the state is not what its log says";
}

std::string check_bodies(Env& env, const sim::CrashPoint& point) {
  const std::uint64_t written = point.notes.empty() ? 0 : std::stoull(point.notes.back());
  for (int start = 0; start < 2; ++start) {
    LogAndState node(env);
    if (!node.error().empty()) return node.error();
    if (node.store().label(kGroup).index.value < written) return "what was synced is gone";
    if (auto wrong = wrong_body(node.store()); !wrong.empty()) return wrong;
    node.write(3);
    node.compact();
    if (auto wrong = wrong_body(node.store()); !wrong.empty()) return "going on: " + wrong;
  }
  return "";
}

TEST(StateBodiesTest, WhereverPowerIsLostEachReferenceHasItsBody) {
  sim::CrashOptions options;
  options.torn_writes_most = 4;
  options.torn_boundaries_most = 2;
  CaseSample sample(5);
  const sim::CrashReport report = sim::check_crash_points(
      [](Env& env, sim::CrashJournal& journal) {
        LogAndState node(env);
        for (const std::uint64_t count : {6, 8, 5, 9, 4}) {
          node.write(count);
          journal.note(std::to_string(node.store().label(kGroup).index.value));
          node.compact();
        }
      },
      [&](Env& env, const sim::CrashPoint& point) {
        return sample.skips_next() ? std::string() : check_bodies(env, point);
      },
      options);
  EXPECT_TRUE(report.failures.empty()) << report.text();
  EXPECT_GT(report.counts.images, 1000u);
  std::printf("crash points: %llu images of %llu points\n",
              static_cast<unsigned long long>(report.counts.images),
              static_cast<unsigned long long>(report.counts.points));
}

}  // namespace
}  // namespace keelson::kv
