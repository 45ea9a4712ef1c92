#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scenarios/base/checker/transactions/isolation.h"
#include "tests/scenarios/checker/checked_text.h"

namespace keelson::checker {
namespace {

// All transactions overlap, so real time orders none of them.
std::string overlapping(const std::vector<std::string>& transactions) {
  std::string text;
  for (const bool is_invocation : {true, false}) {
    int process = 0;
    for (const std::string& each : transactions) {
      const bool fails = each.starts_with('!');
      const char* const type = is_invocation ? "invoke" : fails ? "fail" : "ok";
      text += edn_event(process++, type, "txn", "[" + each.substr(fails ? 1 : 0) + "]");
    }
  }
  return text;
}

std::string alone(int process, const std::string& transaction, const char* type = "ok") {
  return edn_event(process, "invoke", "txn", "[" + transaction + "]") +
         edn_event(process, type, "txn", "[" + transaction + "]");
}

struct AnomalyCase {
  std::string name;
  std::string history;
  // An X for each level of kIsolations that forbids it, and a ? if it has another name there.
  std::string forbidden_by;
  std::string model = "list-append";
};

TEST(Transactions, EachLevelForbidsItsAnomaliesAndNoOthers) {
  const std::string stale = "[:r :x []]";
  const std::vector<AnomalyCase> cases{
      {"G0",
       overlapping({"[:append :x 1] [:append :y 1]", "[:append :x 2] [:append :y 2]",
                    "[:r :x [1 2]] [:r :y [2 1]]"}),
       "XXXXXXXXX"},
      {"duplicate elements", overlapping({"[:append :x 1]", "[:r :x [1 1]]"}), "XXXXXXXXX"},
      {"garbage read", overlapping({"[:r :x [1]]"}), "XXXXXXXXX"},
      {"G1a", overlapping({"![:append :x 1]", "[:r :x [1]]"}), ".XXXXXXXX"},
      {"G1b", overlapping({"[:append :x 1] [:append :x 2]", "[:r :x [1]]"}), ".XXXXXXXX"},
      {"G1c", overlapping({"[:append :x 1] [:r :y [1]]", "[:append :y 1] [:r :x [1]]"}),
       ".XXXXXXXX"},
      {"incompatible order",
       overlapping({"[:append :x 1]", "[:append :x 2]", "[:r :x [1 2]]", "[:r :x [2]]"}),
       ".XXXXXXXX"},
      {"incompatible order", overlapping({"[:append :x 1] [:append :x 2]", "[:r :x [2]]"}),
       ".XXXXXXXX"},
      {"internal", overlapping({"[:append :x 1] [:r :x []]"}), "...XXXXXX"},
      {"G0",
       overlapping({"[:append :x 1]", "[:append :x 2]", "[:append :x 3]", "[:r :x [1 2 3]]",
                    "[:r :x [2 1]]"}),
       "X????????"},
      {"internal", overlapping({"[:r :x [1]] [:append :x 1]"}), ".??XXXXXX"},
      {"future read", overlapping({"[:r :x [1]] [:append :x 1]"}), ".XX??????"},
      {"future read", overlapping({"[:r :x 1] [:w :x 1]"}), ".XX??????", "rw-register"},
      {"G1c", overlapping({"[:w :x 1] [:r :x 2]", "[:w :x 2] [:r :x 1]"}), ".XX??????",
       "rw-register"},
      {"G-single-process", alone(0, "[:w :x 1]") + alone(0, "[:w :x 2]") + alone(0, "[:r :x 1]"),
       "....XX.XX", "rw-register"},
      {"lost update", overlapping({"[:r :x []] [:append :x 1]", "[:r :x nil] [:append :x 2]"}),
       "..XXXXXXX"},
      {"G-single", overlapping({"[:append :x 1] [:append :y 1]", "[:r :x []] [:r :y [1]]"}),
       "..XXXXXXX"},
      {"G-nonadjacent",
       overlapping({"[:append :x 1]", "[:append :y 1]", "[:r :x [1]] [:r :y []]",
                    "[:r :x []] [:r :y [1]]"}),
       "..XXXXXXX"},
      {"G2-item", overlapping({"[:r :x []] [:append :y 1]", "[:r :y []] [:append :x 1]"}),
       "..X...XXX"},
      {"G-single-process", alone(0, "[:append :x 1]") + alone(0, stale), "....XX.XX"},
      {"G-single-realtime", alone(0, "[:append :x 1]") + alone(1, stale), ".....X..X"},
      {"G1c-realtime", alone(0, "[:r :x [1]]") + alone(1, "[:append :x 1]"), ".....X..X"},
      {"", alone(0, "[:append :x 1]", "info") + alone(0, stale) + alone(0, "[:r :x [1]]"),
       "........."},
      {"", alone(0, "[:append :x 1]", "fail") + alone(0, "[:append :x 1] [:r :x [1]]"),
       "........."},
      {"G1a", overlapping({"![:w :x 1]", "[:r :x 1]"}), ".XXXXXXXX", "rw-register"},
      {"internal", overlapping({"[:w :x 1] [:r :x nil]"}), "...XXXXXX", "rw-register"},
      {"G2-item", overlapping({"[:r :x nil] [:w :y 1]", "[:r :y nil] [:w :x 1]"}), "..X...XXX",
       "rw-register"},
      {"G-single",
       overlapping({"[:w :x 1]", "[:r :x 1] [:w :x 2] [:w :y 2]", "[:r :x 1] [:r :y 2]"}),
       "..XXXXXXX", "rw-register"},
      {"G-single-realtime", alone(0, "[:w :x 1]") + alone(1, "[:w :x 2]") + alone(2, "[:r :x 1]"),
       ".....X..X", "rw-register"},
  };
  for (const AnomalyCase& each : cases) {
    for (std::size_t i = 0; i < kIsolations.size(); ++i) {
      if (each.forbidden_by[i] == '?') continue;
      const std::string level(kIsolations[i].name);
      const std::string verdict =
          verdict_on(each.history, {.model = each.model, .isolation = level});
      EXPECT_EQ(verdict.substr(0, verdict.find(',')),
                each.forbidden_by[i] == 'X' ? each.name : "valid")
          << level << "\n"
          << each.history;
    }
  }
}

TEST(Transactions, TheSmallestCycleIsExplained) {
  const std::string history =
      overlapping({"[:r 1 []] [:append 2 1]", "[:r 2 []] [:append 3 1]", "[:r 3 []] [:append 1 1]",
                   "[:r 4 []] [:append 5 7]", "[:r 5 []] [:append 4 8]"});
  EXPECT_EQ(checked_text(history, {.model = "list-append"}),
            "invalid (list-append, strict-serializable): G2-item\n"
            "G2-item: each of these 2 transactions must come before the next, in a cycle\n"
            "  T9 (line 9): r 4 [], append 5 7\n"
            "  T10 (line 10): r 5 [], append 4 8\n"
            "  T9 -rw-> T10: T9 read key 4 without 8, which T10 appended\n"
            "  T10 -rw-> T9: T10 read key 5 without 7, which T9 appended");
}

// --- orders of writes that no read shows ---

const std::string kSetUp = alone(0, "[:w :a 1] [:w :b 1]");
const std::string kBlindSkew = overlapping({"[:r :a 1] [:w :b 2]", "[:r :b 1] [:w :a 2]"});

// Valid transactions on other keys. Each round's writes took effect against the order of their
// completions, which only the read after them shows.
std::string padding(int first_round, int rounds) {
  std::string text;
  for (int round = first_round; round < first_round + rounds; ++round) {
    text += overlapping(
        {fmt::format("[:w :p {}]", 2 * round), fmt::format("[:w :p {}]", 2 * round + 1)});
    text += alone(0, fmt::format("[:r :p {}]", 2 * round));
  }
  return text;
}

TEST(Transactions, WriteSkewOfBlindWritesIsExplained) {
  const CheckOptions options{.model = "rw-register", .isolation = "serializable"};
  EXPECT_EQ(checked_text(kSetUp + kBlindSkew + padding(0, 9), options),
            "invalid (rw-register, serializable): G2-item\n"
            "G2-item: every order of the writes of these 3 transactions leads to a cycle, for "
            "example this one\n"
            "  T2 (line 2): w \"a\" 1, w \"b\" 1\n"
            "  T5 (line 5): r \"a\" 1, w \"b\" 2\n"
            "  T6 (line 6): r \"b\" 1, w \"a\" 2\n"
            "  T5 -rw-> T6: T5 read 1 in key \"a\" before T6 wrote 2\n"
            "  T6 -rw-> T5: T6 read 1 in key \"b\" before T5 wrote 2");
}

TEST(Transactions, ALongHistoryIsSearchedInWindows) {
  const std::string history = kSetUp + padding(0, 200) + kBlindSkew + padding(200, 200);
  EXPECT_EQ(verdict_on(history, {.model = "rw-register", .isolation = "serializable"}), "G2-item");
}

TEST(Transactions, AHistoryWithTooManyOrdersIsNotCalledValid) {
  const auto is_exact = [](const std::string& history) {
    const std::string verdict = verdict_on(history, {.model = "rw-register"});
    EXPECT_TRUE(verdict == "valid" || verdict.starts_with("the reads do not show the order"));
    return verdict == "valid";
  };
  EXPECT_TRUE(is_exact(padding(0, 50)));
  EXPECT_FALSE(is_exact(padding(0, 400)));
  std::string in_order;
  for (int value = 0; value < 1200; ++value) in_order += alone(0, fmt::format("[:w :x {}]", value));
  EXPECT_TRUE(is_exact(in_order));
}

// Keys 1 and 2 each have two writes with a reader. Alone, each order of each pair is possible.
TEST(Transactions, AContradictionThatNeedsAGuessIsFound) {
  const auto history = [](const std::string& last_reads) {
    return padding(0, 12) +
           overlapping({"[:w 1 1] [:w :a 1]", "[:w 1 2] [:w :b 1]", "[:w 2 1] [:w :c 1]",
                        "[:w 2 2] [:w :d 1]", "[:r 1 1] [:r :c 1] [:r :d 1]",
                        "[:r 1 2] [:r :c 1] [:r :d 1]", "[:r 2 1] [:r :a 1] [:r :b 1]",
                        "[:r 2 2] " + last_reads});
  };
  const CheckOptions options{.model = "rw-register", .isolation = "serializable"};
  EXPECT_NE(checked_text(history("[:r :a 1] [:r :b 1]"), options).find("of these 8 transactions"),
            std::string::npos);
  EXPECT_EQ(checked_text(history("[:r :a 1]"), options),
            "valid (rw-register, serializable): 44 operations, of which 44 succeeded");
}

// --- Elle's short forms ---

TEST(Transactions, ACompletionNeedsNoInvocationProcessOrFunction) {
  const std::string append = "{:type :ok :value [[:append :x 1]]}\n";
  const std::string stale = "{:type :ok :value [[:r :x []]]}\n";
  const CheckOptions options{.model = "list-append"};
  EXPECT_EQ(checked_text(append + stale, options),
            "valid (list-append, strict-serializable): 2 operations, of which 2 succeeded\n"
            "left open: 2 transactions have no invocation, so their reads may have been stale");
  EXPECT_EQ(verdict_on(edn_event(0, "ok", "txn", "[[:append :x 1]]") +
                           edn_event(0, "ok", "txn", "[[:r :x []]]"),
                       options),
            "G-single-process");
  const std::string read = "{:type :ok :value [[:r :x [1]]]}\n";
  EXPECT_EQ(verdict_on("{:type :fail :value [[:append :x 1]]}\n" + read, options), "G1a");
  EXPECT_EQ(verdict_on("{:type :info :value [[:append :x 1] [:r :y]]}\n" + read, options), "valid");
  EXPECT_EQ(verdict_on("{:process 0 :type :info}\n" + append + read, options), "valid");
}

}  // namespace
}  // namespace keelson::checker
