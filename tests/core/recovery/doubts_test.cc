#include "core/recovery/doubts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/kv/command_summary.h"
#include "core/kv/rows.h"

namespace keelson::recovery {
namespace {

using testing::ElementsAre;

constexpr kv::Stamp kFifth{kv::Timestamp(5), {}};

Bytes applied_at(std::uint64_t version) {
  return encode(kv::BatchResult{kv::BatchOutcome{.applied = true, .version = version}});
}

Bytes done_at(std::uint64_t time) {
  return encode(kv::CommandResult{kv::CommandResult::Status::done, kv::Timestamp(time)});
}

kv::Prepare transaction_on(const Bytes& condition, const Bytes& key) {
  kv::Prepare prepare;
  prepare.transaction = "t";
  prepare.conditions = {{condition}};
  prepare.mutations = {{key, "v"}};
  return prepare;
}

TEST(DoubtsTest, ARangeIsCutWhereRowsBecomeKnown) {
  Doubts doubts({{"b", "f"}, {"x", ""}});
  doubts.remove({"c", "d"});
  doubts.remove({"e", "y"});
  EXPECT_EQ(doubts.ranges(), (std::vector<kv::KeyRange>{{"b", "c"}, {"d", "e"}, {"y", ""}}));
  EXPECT_FALSE(doubts.intersects({"c", "d"}));
  EXPECT_TRUE(doubts.intersects({"z", ""}));
}

TEST(DoubtsTest, AConditionSpreadsDoubtAndASureWriteEndsIt) {
  Doubts doubts({range_of_key("a")});
  doubts.follow({kFifth, kv::Batch{{}, {kv::nothing_between("a", "b")}, {{"x", {}}}}},
                applied_at(5));
  EXPECT_THAT(doubts.keys(), ElementsAre("a", "x"));
  const kv::Batch blind{{}, {{"other"}}, {{"a", "v"}}};
  doubts.follow({kFifth, blind}, applied_at(3));
  EXPECT_THAT(doubts.keys(), ElementsAre("a", "x")) << "a repeated batch writes nothing";
  doubts.follow({kFifth, blind}, applied_at(5));
  EXPECT_THAT(doubts.keys(), ElementsAre("x"));
}

TEST(DoubtsTest, OnlyACommittedTransactionEndsDoubt) {
  for (const std::uint64_t committed_at : {0, 4}) {
    Doubts doubts({range_of_key("a")});
    doubts.follow({kFifth, transaction_on("other", "a")}, done_at(3));
    doubts.follow({kFifth, kv::Finish{"t", kv::Timestamp(committed_at)}}, done_at(0));
    EXPECT_EQ(doubts.is_empty(), committed_at > 0);
  }
}

TEST(DoubtsTest, ADoubtfulTransactionStrikesAgainWhenItEnds) {
  Doubts doubts({range_of_key("a")});
  doubts.follow({kFifth, transaction_on("a", "x")}, done_at(3));
  doubts.remove(range_of_key("x"));
  doubts.follow({kFifth, kv::Finish{"t", kv::Timestamp(4)}}, done_at(0));
  EXPECT_THAT(doubts.keys(), ElementsAre("a", "x"));
  EXPECT_FALSE(doubts.has_unknown_writes());
  doubts.add_writes_of(kv::Finish{"unknown", kv::Timestamp(4)});
  EXPECT_TRUE(doubts.has_unknown_writes());
}

TEST(DoubtsTest, TheEndOfATransactionWritesOnlyTheKeysOfItsRow) {
  const Bytes row = Bytes(kv::kPreparedRows) + "t";
  const kv::Row whole{row, {kv::encode_command(transaction_on("a", "x")), 3}};
  const kv::Row lost{row, {"", 3}, /*is_lost=*/true};
  struct Case {
    const char* name;
    std::vector<kv::KeyRange> missing;
    std::vector<kv::Row> prepared;
    bool writes_x;
    bool has_unknown_writes;
  };
  const Case cases[] = {{"it is open", {}, {whole}, true, false},
                        {"it has ended before", {}, {}, false, false},
                        {"its row is missing", {range_of_key(row)}, {}, false, true},
                        {"its value is lost", {}, {lost}, false, true}};
  for (const kv::Command& end : {kv::Command(kv::Finish{"t", {}}), kv::Command(kv::Decide{"t"})}) {
    for (const Case& one : cases) {
      Doubts doubts(one.missing);
      doubts.note_all_prepared(one.prepared);
      for (int copy = 0; copy < 2; ++copy) doubts.add_writes_of(end);
      EXPECT_EQ(doubts.keys().contains("x"), one.writes_x) << one.name;
      EXPECT_EQ(doubts.has_unknown_writes(), one.has_unknown_writes) << one.name;
    }
  }
}

TEST(DoubtsTest, AWriteIsInDoubtIfAnythingThatDecidesItIs) {
  const auto summary_of = [](const kv::Command& command) {
    Bytes summary;
    kv::append_summary(summary, kv::encode_command(command));
    return kv::decode_command(summary)->command;
  };
  const kv::Batch write{"token", {}, {{"x", "v"}}};
  struct Case {
    const char* name;
    std::vector<kv::Command> lost_entries;
    Bytes lost_row;
    kv::Command next;
    bool is_in_doubt;
  };
  const Case cases[] = {
      {"a lock of a writer", {transaction_on("a", "x")}, "z", write, true},
      {"a lock of a reader", {transaction_on("x", "a")}, "z", write, true},
      {"a lock of other keys", {transaction_on("a", "b")}, "z", write, false},
      {"unknown locks", {}, Bytes(kv::kPreparedRows) + "t", write, true},
      {"its first attempt", {write}, "z", write, true},
      {"another batch", {kv::Batch{"other", {}, {{"x", "v"}}}}, "z", write, false},
      {"its record", {}, Bytes(kv::kRecordRows) + "t", transaction_on("a", "x"), true},
      {"another record", {}, Bytes(kv::kRecordRows) + "u", transaction_on("a", "x"), false}};
  for (const Case& one : cases) {
    Doubts doubts({range_of_key(one.lost_row)});
    for (const kv::Command& entry : one.lost_entries) doubts.add_writes_of(summary_of(entry));
    doubts.remove(range_of_key("x"));
    const bool is_batch = std::holds_alternative<kv::Batch>(one.next);
    doubts.follow({kFifth, one.next}, is_batch ? applied_at(5) : done_at(5));
    EXPECT_EQ(doubts.keys().contains("x"), one.is_in_doubt) << one.name;
  }
}

TEST(DoubtsTest, ASummaryNamesTheKeysOfItsCommand) {
  const kv::Batch batch{"token", {{"a"}}, {{"x", Bytes(5000, 'v')}, {"y", {}}}};
  for (const kv::Command& command : {kv::Command(batch), kv::Command(transaction_on("a", "x"))}) {
    Bytes summary;
    kv::append_summary(summary, kv::encode_command(command));
    EXPECT_LT(summary.size(), 40U);
    Doubts whole;
    Doubts summarized;
    whole.add_writes_of(command);
    summarized.add_writes_of(kv::decode_command(summary)->command);
    EXPECT_EQ(summarized.keys(), whole.keys());
  }
}

}  // namespace
}  // namespace keelson::recovery
