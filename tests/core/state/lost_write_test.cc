// Writes that the disk drops, and what a restart makes of them.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "core/base/packed.h"
#include "core/state/state_mark.h"
#include "tests/core/state/state_fixture.h"

namespace keelson::kv {
namespace {

constexpr Deadline kNoDeadline = Deadline::never();

// Each round changes other rows, so a page that misses a write stays old.
std::vector<raft::Committed> round_of_rows(std::uint64_t round) {
  Batch batch;
  for (std::uint64_t row = 0; row < 12; ++row) {
    if (round > 1 && row / 3 != round % 4) continue;
    batch.mutations.push_back({"row " + std::to_string(row), Bytes(1500, char('a' + round))});
  }
  return {
      {kGroup,
       {raft::Term(1), raft::LogIndex(round), raft::EntryKind::command, stamped(batch, round)}}};
}

// Returns the content's digest after each round, up to the first error.
std::map<raft::LogIndex, std::uint64_t> run_rounds(StateStore& store, std::uint64_t last) {
  std::map<raft::LogIndex, std::uint64_t> digests;
  for (std::uint64_t round = store.label(kGroup).index.value + 1; round <= last; ++round) {
    if (!store.apply(round_of_rows(round))) break;
    const auto digest = store.content_digest(kGroup);
    if (!digest) break;
    digests[raft::LogIndex(round)] = *digest;
    if (round != last && !store.make_durable()) break;
  }
  return digests;
}

struct AfterRestart {
  std::uint64_t writes = 0;
  std::string error = {};
};

// Drops `count` writes from the `first` on. The restart must find an error, or a true state.
AfterRestart lose_and_restart(std::uint64_t first, std::uint64_t count,
                              std::map<raft::LogIndex, std::uint64_t>& truth) {
  OneMachine machine;
  AfterRestart result;
  machine.run([&](Env& env) {
    StateStoreOptions options = small_options();
    options.checkpoint_write_bytes = SqliteFiles::kPageSize;
    const auto store = opened(env, options);
    truth.merge(run_rounds(*store, 2));
    machine.disk().lose_writes(
        [&](const std::string&, std::uint64_t) { return result.writes++ - first < count; });
    const auto digests = run_rounds(*store, 5);
    if (count == 0) truth.insert(digests.begin(), digests.end());
  });
  machine.disk().lose_writes({});
  machine.run([&](Env& env) {
    const auto store = StateStore::open(env, small_options(), kNoDeadline);
    const auto digest = store ? (*store)->content_digest(kGroup) : store.error();
    if (digest) {
      EXPECT_EQ(*digest, truth.at((*store)->label(kGroup).index)) << first << " " << count;
      return;
    }
    EXPECT_EQ(digest.error().code, ErrorCode::corrupt);
    result.error = digest.error().message;
  });
  return result;
}

TEST(LostWriteTest, NoRunOfLostWritesLeavesOldRowsAfterARestart) {
  std::map<raft::LogIndex, std::uint64_t> truth;
  const AfterRestart healthy = lose_and_restart(0, 0, truth);
  ASSERT_EQ(healthy.error, "");
  std::string errors;
  for (std::uint64_t first = 0; first < healthy.writes; ++first) {
    for (std::uint64_t count = 1; count <= 12; ++count) {
      errors += lose_and_restart(first, count, truth).error;
    }
  }
  for (const char* const cause :
       {"is an older version", "is not what was saved last", "is not the one that was marked"}) {
    EXPECT_NE(errors.find(cause), std::string::npos) << cause;
  }
}

// An older release drops the notes of the mark, and changes pages without saving their checksums.
TEST(LostWriteTest, AMarkWithoutNotesMakesNoUseOfTheSavedChecksums) {
  OneMachine machine;
  machine.run([](Env& env) {
    const auto digests = run_rounds(*opened(env), 3);
    const auto marks = MarkFile::open(env.disk, "state/DURABLE", kNoDeadline);
    DurabilityMark mark = (*marks)->mark();
    ASSERT_TRUE(std::exchange(mark.pages_root, std::nullopt).has_value());
    ASSERT_TRUE((*marks)->write(mark));
    for (const char* const path : {"state/PAGES.0", "state/PAGES.1"}) {
      ASSERT_TRUE(env.disk.remove(path, kNoDeadline));
    }
    EXPECT_EQ(*opened(env)->content_digest(kGroup), digests.rbegin()->second);
    EXPECT_EQ(run_rounds(*opened(env), 6).size(), 3u);
    EXPECT_TRUE((*MarkFile::open(env.disk, "state/DURABLE", kNoDeadline))->mark().pages_root);
  });
}

TEST(PageChecksumsTest, EachRootFindsItsTableUntilTheSecondSaveAfterIt) {
  OneMachine machine;
  machine.run([&](Env& env) {
    ASSERT_TRUE(env.disk.create_directory("pages", kNoDeadline));
    ASSERT_TRUE(PageChecksums::create_files(env.disk, "pages", kNoDeadline));
    const auto saved_checksum = [&](std::uint64_t root, std::uint64_t page) -> std::int64_t {
      PageChecksums found;
      return found.load(env.disk, "pages", root, kNoDeadline) ? std::int64_t{found.get(page)} : -1;
    };
    PageChecksums table;
    ASSERT_TRUE(table.load(env.disk, "pages", {}, kNoDeadline));
    table.set(3, 30);
    table.set(5000, 50);
    const std::uint64_t first = *table.save({}, kNoDeadline);
    EXPECT_EQ(*table.save(first, kNoDeadline), first);

    table.set(3, 31);
    machine.disk().leave_free(0);
    const std::uint64_t partial = *table.save(first, kNoDeadline);
    EXPECT_EQ(saved_checksum(first, 3), 30);
    EXPECT_EQ(saved_checksum(first, 5000), 50);
    EXPECT_EQ(saved_checksum(partial, 3), 31);
    EXPECT_EQ(saved_checksum(partial, 5000), 0);

    machine.disk().set_capacity({});
    const std::uint64_t whole = *table.save(partial, kNoDeadline);
    EXPECT_EQ(saved_checksum(whole, 3), 31);
    EXPECT_EQ(saved_checksum(whole, 5000), 50);
    EXPECT_EQ(saved_checksum(first, 3), -1);
  });
}

}  // namespace
}  // namespace keelson::kv
