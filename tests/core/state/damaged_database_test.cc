// Compares the rows of damaged files with the history of the state, at each step of a checkpoint.
#include "core/state/damaged_database.h"

#include <gtest/gtest.h>

#include "tests/core/state/state_fixture.h"
#include "tests/support/campaign.h"

namespace keelson::kv {
namespace {

class CheckpointTrial {
 public:
  static constexpr std::uint64_t kRounds = 4;

  // Each round splits, merges and frees pages. The last one keeps the disk of each of its steps.
  explicit CheckpointTrial(std::uint64_t seed) : draws_(seed << 32) {
    machine_.run([&](Env& env) {
      StateStoreOptions options = small_options();
      options.checkpoint_write_bytes = SqliteFiles::kPageSize;
      const auto store = opened(env, options);
      machine_.disk().lose_writes([this](const std::string& path, std::uint64_t) {
        if (history_.size() > kRounds && (path == "state/state.db" || !steps_.empty())) {
          steps_.push_back(machine_.disk().visible_content());
        }
        return false;
      });
      for (std::uint64_t round = 1; round <= kRounds; ++round) {
        const raft::Entry entry{raft::Term(1), raft::LogIndex(round), raft::EntryKind::command,
                                stamped(draw_batch(), round)};
        ASSERT_TRUE(store->apply({{kGroup, entry}}) && store->make_durable());
      }
      steps_.push_back(machine_.disk().visible_content());
    });
    machine_.disk().lose_writes({});
  }

  const std::vector<sim::DiskContent>& steps() const { return steps_; }
  std::uint64_t draw(std::uint64_t bound) { return hash64("draw", ++draws_) % bound; }

  // Returns how many rows are missing. Every other row must be right, unless it was written since
  // the oldest page.
  std::size_t check(const sim::DiskContent& content) {
    std::size_t lost = 0;
    machine_.disk().fill(content);
    machine_.run([&](Env& env) {
      Pacer pacer(env.scheduler, 1000);
      DamagedDatabase database(env, pacer, UINT64_MAX);
      ASSERT_TRUE(database.open("state", ""));
      const GroupRow& group = database.groups().at(kGroup);
      Rows found;
      const auto missing = *database.read_rows(group.store, [&](const auto& rows) {
        for (const auto& row : rows) found[row.key] = row.value;
        return Result<void>();
      });
      Rows& oldest = history_[database.oldest(kGroup).value_or(raft::LogIndex(kRounds - 1)).value];
      for (const auto& row : history_[group.label.index.value]) {
        if (oldest[row.first] != row.second || found[row.first] == row.second) continue;
        const auto has_it = [&](const KeyRange& range) { return range.contains(row.first); };
        EXPECT_TRUE(found[row.first].empty() && std::ranges::any_of(missing, has_it))
            << row.first.substr(0, 4) << " has " << found[row.first].size() << " bytes instead of "
            << row.second.size() << "; knows its age: " << database.oldest(kGroup).has_value();
        ++lost;
      }
    });
    return lost;
  }

 private:
  using Rows = std::map<Bytes, Bytes>;  // A deleted row has no bytes.

  Batch draw_batch() {
    Batch batch;
    Rows rows = history_.back();
    const std::uint64_t deleted = draw(200);
    for (std::uint64_t number = 0; number < 240; ++number) {
      const Bytes key = std::to_string(1000 + number) + Bytes(60, 'k');
      if (number - deleted < 40) {
        rows[key].clear();
        batch.mutations.push_back({key, std::nullopt});
      } else if (draw(history_.size() * 2) == 0) {
        rows[key] = Bytes(draw(20) == 0 ? 9000 : 1 + draw(700), static_cast<char>(history_.size()));
        batch.mutations.push_back({key, rows[key]});
      }
    }
    history_.push_back(std::move(rows));
    return batch;
  }

  OneMachine machine_;
  std::uint64_t draws_;
  std::vector<Rows> history_{1};
  std::vector<sim::DiskContent> steps_;
};

TEST(DamagedDatabaseTest, EachRowIsRightOrKnownToBeMissing) {
  CaseSample sample(10);
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    if (sample.skips_next()) continue;
    CheckpointTrial trial(seed);
    for (sim::DiskContent content : trial.steps()) {
      SCOPED_TRACE(seed);
      EXPECT_EQ(trial.check(content), 0U);
      Bytes& wal = content.files.at("state/state.db-wal");
      wal[trial.draw(wal.size())] ^= 4;
      EXPECT_LE(trial.check(content), 20U);
      sim::DiskContent of_earlier_release = content;
      of_earlier_release.files.erase("state/CHECKPOINT");
      trial.check(of_earlier_release);
      wal.resize(trial.draw(2) * trial.draw(wal.size()));
      trial.check(content);
    }
  }
}

// A recovery goes by the log if the age of the pages is not known, and the log says nothing about
// the rows that a snapshot has brought.
TEST(DamagedDatabaseTest, TheAgeOfASnapshotsPagesIsKnownAtEachStepOfItsInstallation) {
  OneMachine machine;
  std::vector<sim::DiskContent> steps;
  machine.run([&](Env& env) {
    StateStoreOptions options = small_options();
    options.folder = "sender";
    const auto sender = opened(env, options);
    ASSERT_TRUE(sender->apply(next_entries(*sender, 1, 200)));
    const auto snapshot = sender->open_snapshot(kGroup);
    const raft::StateLabel label = (*snapshot)->label();
    const raft::SnapshotId id{.number = 1, .index = label.index, .term = label.term};
    options.folder = "state";
    options.wal_bytes_limit = 1 << 30;
    options.checkpoint_write_bytes = SqliteFiles::kPageSize;
    const auto store = opened(env, options);
    for (const auto& chunk : read_all(**snapshot)) ASSERT_TRUE(store->stage(kGroup, id, chunk));
    machine.disk().lose_writes([&](const std::string& path, std::uint64_t) {
      if (path == "state/state.db") steps.push_back(machine.disk().visible_content());
      return false;
    });
    ASSERT_TRUE(store->install(kGroup, id, label));
    machine.disk().lose_writes({});
  });
  std::size_t steps_with_group = 0;
  for (sim::DiskContent& content : steps) {
    content.files.at("state/state.db-wal").clear();
    machine.disk().fill(content);
    machine.run([&](Env& env) {
      Pacer pacer(env.scheduler, 1000);
      DamagedDatabase database(env, pacer, UINT64_MAX);
      ASSERT_TRUE(database.open("state", ""));
      if (!database.groups().contains(kGroup)) return;
      ++steps_with_group;
      EXPECT_TRUE(database.oldest(kGroup).has_value());
    });
  }
  EXPECT_GT(steps_with_group, 0U);
}

// The log is cut although an open snapshot holds the checkpoints back.
TEST(DamagedDatabaseTest, NoPageCountsAsYoungAsTheLogBeforeACheckpointIsComplete) {
  OneMachine machine;
  std::vector<sim::DiskContent> steps;
  machine.run([&](Env& env) {
    StateStoreOptions options = small_options();
    options.checkpoint_write_bytes = SqliteFiles::kPageSize;
    const auto store = opened(env, options);
    ASSERT_TRUE(store->apply(next_entries(*store, 1, 100)));
    auto snapshot = store->open_snapshot(kGroup);
    ASSERT_TRUE(snapshot && store->apply(next_entries(*store, 1, 200)) && store->make_durable());
    snapshot->reset();
    machine.disk().lose_writes([&](const std::string& path, std::uint64_t) {
      if (path == "state/state.db") steps.push_back(machine.disk().visible_content());
      return false;
    });
    ASSERT_TRUE(store->make_durable());
    machine.disk().lose_writes({});
  });
  EXPECT_FALSE(machine.disk().visible_content().files.contains("state/UNCOPIED"));
  ASSERT_GT(steps.size(), 2U);
  for (sim::DiskContent& content : steps) {
    for (const char* const name : {"state/state.db-wal", "state/CHECKPOINT"})
      content.files.at(name).clear();
    machine.disk().fill(content);
    machine.run([&](Env& env) {
      Pacer pacer(env.scheduler, 1000);
      DamagedDatabase database(env, pacer, UINT64_MAX);
      ASSERT_TRUE(database.open("state", ""));
      if (!database.groups().contains(kGroup)) return;
      EXPECT_LE(database.oldest(kGroup).value_or(raft::LogIndex(300)), raft::LogIndex(100));
    });
  }
}

TEST(DamagedDatabaseTest, LeavesNeedNoOtherPage) {
  CheckpointTrial trial(1);
  sim::DiskContent content = trial.steps().back();
  content.files.erase("state/state.db-wal");
  Bytes& file = content.files.at("state/state.db");
  std::fill_n(file.begin(), DamagedPages::kLastRoot * SqliteFiles::kPageSize, 'x');
  EXPECT_EQ(trial.check(content), 0U);
  file.resize(file.size() / 2);
  EXPECT_GT(trial.check(content), 0U);
}

}  // namespace
}  // namespace keelson::kv
