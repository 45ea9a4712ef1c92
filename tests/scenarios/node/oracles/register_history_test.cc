// Tests the oracles that can excuse a loss of data: RegisterHistory, DeliveryLedger and DataLoss.
#include "scenarios/node/oracles/register_history.h"

#include <gtest/gtest.h>

namespace keelson::scenarios {

namespace {

struct RegisterCase {
  const char* name;
  Outcome second_write;  // "old" is written from 10 to 11, and "new" from 20 to 21.
  const char* found;
  std::int64_t read_at;
  bool is_right;
};

bool is_explained(const RegisterCase& one, const RegisterHistory::MayUndo& may_undo) {
  RegisterHistory history;
  history.end_write(history.begin_write("old", {10}), Outcome::ok, {11});
  history.end_write(history.begin_write("new", {20}), one.second_write, {21});
  history.note_read(one.found, {{one.read_at}, {one.read_at + 1}});
  return !history.check(may_undo);
}

TEST(RegisterHistoryTest, ATornWriteCostsAtMostTheVersionBeforeIt) {
  for (const std::string found : {"first", "second", "third"}) {
    RegisterHistory history;
    std::int64_t at = 0;
    for (const char* const value : {"first", "second", "third", "lost", "lost too"}) {
      at += 10;
      history.end_write(history.begin_write(value, {at}), Outcome::ok, {at + 1});
    }
    history.note_read(found, {{90}, {91}});
    const auto may_undo = [](TimeSpan write, sim::TrueTime) {
      return write.begin >= sim::TrueTime{40};
    };
    EXPECT_EQ(!history.check(may_undo), found == "third");
    EXPECT_EQ(!history.check(may_undo, /*has_torn_versions=*/true), found != "first");
  }
}

DataLoss loss_of_writes_since(std::int64_t since) {
  DataLoss loss;
  loss.strike({30});
  loss.give_up({"a", "b"}, {since});
  loss.note_recovery({40});
  return loss;
}

TEST(RegisterHistoryTest, AReadFindsTheLatestWriteThatItCannotMiss) {
  for (const RegisterCase& one : std::initializer_list<RegisterCase>{
           {"before all writes", Outcome::ok, "", 1, true},
           {"from the future", Outcome::ok, "new", 15, false},
           {"during the write", Outcome::ok, "old", 20, true},
           {"current", Outcome::ok, "new", 50, true},
           {"stale", Outcome::ok, "old", 50, false},
           {"lost", Outcome::ok, "", 50, false},
           {"invented", Outcome::ok, "other", 50, false},
           {"refused", Outcome::fail, "new", 50, false},
           {"unknown and done", Outcome::unknown, "new", 50, true},
           {"unknown and not done", Outcome::unknown, "old", 50, true}}) {
    EXPECT_EQ(is_explained(one, {}), one.is_right) << one.name;
  }
}

TEST(RegisterHistoryTest, ALossExcusesOnlyItsOwnKeysAndTimes) {
  const RegisterCase stale{"", Outcome::ok, "old", 50, false};
  const DataLoss recent = loss_of_writes_since(15);
  EXPECT_TRUE(is_explained(stale, recent.among({"a", "aa"})));
  EXPECT_FALSE(is_explained(stale, recent.among({"b", "c"})));
  EXPECT_FALSE(is_explained(stale, loss_of_writes_since(25).among({})));
  EXPECT_FALSE(is_explained({"before the loss", Outcome::ok, "old", 25, false}, recent.among({})));
  EXPECT_FALSE(recent.may_undo({}, {{41}, {42}}, {50}));
}

TEST(DataLossTest, ARangeIsCutOnlyIfItHasKeysOnBothSides) {
  DataLoss loss;
  loss.note_cut("m");
  EXPECT_TRUE(loss.is_cut({"a", "z"}));
  EXPECT_FALSE(loss.is_cut({"a", "m"}));
  EXPECT_FALSE(loss.is_cut({"m", "z"}));
}

TEST(DeliveryLedgerTest, ASendBecomesAsManyMessagesAsItsOutcomeAllows) {
  struct Case {
    Outcome outcome;
    int messages;
    bool is_missing;
    bool is_surplus;
  };
  for (const Case& one : std::initializer_list<Case>{{Outcome::ok, 0, true, false},
                                                     {Outcome::ok, 1, false, false},
                                                     {Outcome::ok, 2, false, true},
                                                     {Outcome::unknown, 0, false, false},
                                                     {Outcome::unknown, 2, false, true},
                                                     {Outcome::fail, 1, false, true}}) {
    DeliveryLedger ledger;
    ledger.note_send("x", one.outcome, {{1}, {2}});
    for (int i = 0; i < 2 * one.messages; ++i) ledger.note_message("x", std::to_string(i / 2));
    EXPECT_EQ(ledger.missing().has_value(), one.is_missing);
    EXPECT_EQ(ledger.surplus().has_value(), one.is_surplus);
    ledger.excuse([](TimeSpan) { return true; });
    EXPECT_FALSE(ledger.missing() || ledger.surplus());
    ledger.note_message("never sent", "id");
    EXPECT_TRUE(ledger.surplus());
  }
}

}  // namespace

}  // namespace keelson::scenarios
