#include "scenarios/base/contradiction.h"
#include "scenarios/base/checker/history_checker.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <tuple>
#include <utility>

#include "scenarios/programs/protocols/base/stale_read.h"
#include "scenarios/programs/protocols/base/timed_operations.h"

namespace keelson::programs {
namespace {

// Line N is written at N seconds.
TimedOperations history_of(std::initializer_list<const char*> lines) {
  TimedOperations operations("w");
  std::int64_t number = 0;
  for (const char* const line : lines) {
    ++number;
    operations.add_line(line, static_cast<std::size_t>(number), {number * 1'000'000'000}, "w");
  }
  return operations;
}

TEST(ContradictionTest, AStoresOperationIsAClause) {
  using enum checker::Kind;
  using enum checker::Outcome;
  const std::tuple<checker::Kind, checker::Outcome, const char*, const char*> table[] = {
      {write, ok, "17", "n1 acknowledged `x = 17`"},
      {write, unknown, "17", "`x = 17` at n1 had an unknown outcome"},
      {remove, fail, nullptr, "the deletion of `x` at n1 failed"},
      {read, ok, nullptr, "a read from n1 found nothing"},
      {enqueue, ok, "3", "n1 acknowledged adding 3 to `x`"},
      {dequeue, ok, "3", "n1 took 3 from `x`"}};
  for (const auto& [kind, outcome, value, label] : table) {
    checker::Operation operation;
    operation.key = "x";
    operation.kind = kind;
    operation.outcome = outcome;
    if (value != nullptr) operation.value = value;
    EXPECT_EQ(label_of(operation, "n1"), label);
  }
}

TEST(ContradictionTest, BothFormatsOfAHistoryGiveLabels) {
  const std::tuple<const char*, const char*, const char*> table[] = {
      {R"({"event":"invoke","op":"put","key":"x","value":1})", R"({"event":"ok"})",
       "`put x 1` was acknowledged"},
      {R"({"type":":invoke","f":":add","value":7})", R"({"type":":ok","value":7,"node":"n2"})",
       "n2 acknowledged `add 7`"},
      {R"({"type":"invoke","f":"read"})", R"({"type":"ok","value":null})",
       "`read` returned nothing"},
      {R"({"type":"invoke","f":"write","value":1})", R"({"type":"info"})",
       "`write 1` had an unknown outcome"},
      {R"({"event":"invoke","op":"cas","value":[1,2]})", R"({"event":"ok","applied":false})",
       "`cas [1,2]` returned a refusal"},
      {"", R"({"type":"ok","value":[["append",1,2]]})",
       R"(a transaction committed [["append",1,2]])"}};
  for (const auto& [first, second, label] : table) {
    EXPECT_EQ(history_of({first, second}).describe(0).label, label);
  }
}

struct SerialOperation {
  const char* op;
  const char* value;
  const char* outcome = "ok";
};

// Operation N begins at 2N - 1 seconds, and ends a second later.
checker::Anomaly anomaly_among(const std::vector<SerialOperation>& history, const char* model,
                               TimedOperations& operations) {
  checker::HistoryChecker checker(operations.telling_times({.model = model}));
  std::int64_t number = 0;
  for (const auto& [op, value, outcome] : history) {
    for (const char* const type : {"invoke", outcome}) {
      const bool is_open_read = ++number % 2 == 1 && op == std::string_view("read");
      const std::string line = fmt::format(R"({{"type":"{}","process":1,"f":"{}","value":{}}})",
                                           type, op, is_open_read ? "null" : value);
      operations.add_line(line, static_cast<std::size_t>(number), {number * 1'000'000'000}, "w");
      EXPECT_TRUE(checker.add_line(line)) << line;
    }
  }
  return checker.check().anomalies.at(0);
}

TEST(ContradictionTest, EachModelTellsTimesAndNamesItsOperationsWithoutWords) {
  constexpr const char* kAppend = R"([["append",1,2]])";
  const std::tuple<const char*, std::vector<SerialOperation>, const char*> table[] = {
      {"set", {{"add", "7"}, {"read", "[]"}}, "at 2.000 s, but the last read (at 4.000 s)"},
      {"set", {{"add", "7", "fail"}, {"read", "[7]"}}, "whose add failed at 2.000 s"},
      {"set-full", {{"read", "[7,7]"}}, "the read at 2.000 s returns 7 twice"},
      {"counter", {{"read", "1"}}, "the read at 2.000 s"},
      {"bank", {{"read", R"({"a":-1})"}}, "the read at 2.000 s"},
      {"bank", {{"read", R"({"a":1})"}, {"read", R"({"a":2})"}}, "not 1 as at 2.000 s"},
      {"register", {{"write", "1"}, {"read", "null"}}, "(1.000 s to 2.000 s)"},
      {"queue", {{"enqueue", "1"}, {"dequeue", "null"}}, "(3.000 s to 4.000 s)"},
      {"list-append", {{"txn", kAppend}, {"txn", R"([["r",1,[]]])"}}, "T4 (at 4.000 s)"},
      {"list-append", {{"txn", kAppend, "fail"}, {"txn", R"([["r",1,[2]]])"}}, "2.000 s, failed"}};
  for (const auto& [model, history, words] : table) {
    TimedOperations operations("w");
    checker::Anomaly anomaly = anomaly_among(history, model, operations);
    const std::string explanation = std::exchange(anomaly.explanation, "");
    EXPECT_NE(explanation.find(words), std::string::npos) << explanation;
    EXPECT_EQ(explanation.find("line"), std::string::npos) << explanation;
    EXPECT_EQ(operations.named_in(anomaly).size(), history.size()) << explanation;
  }
}

TEST(ContradictionTest, AReadOfASetSaysWhatItLacks) {
  TimedOperations operations("w");
  const checker::Anomaly lost = anomaly_among({{"add", "7"}, {"read", "[]"}}, "set", operations);
  EXPECT_EQ(scenarios::say_in_order(operations.named_in(lost)),
            "`add 7` was acknowledged at 2.000 s; at 4.000 s `read` lacks 7");
}

}  // namespace
}  // namespace keelson::programs
