#include <gtest/gtest.h>

#include "scenarios/base/checker/history_checker.h"
#include "tests/scenarios/checker/checked_text.h"

namespace keelson::checker {
namespace {

std::string begun(int process, std::string_view f, std::string_view value = "nil") {
  return edn_event(process, "invoke", f, value);
}

std::string done(std::string_view f, std::string_view value, std::string_view type = "ok") {
  return begun(0, f, value) + edn_event(0, type, f, value);
}

std::string seen(std::string_view value, std::string_view argument = "nil") {
  return begun(0, "read", argument) + edn_event(0, "ok", "read", value);
}

struct ModelCase {
  std::string model;
  std::string history;
  std::string verdict;
};

void expect_verdicts(const std::vector<ModelCase>& cases) {
  for (const ModelCase& each : cases) {
    EXPECT_EQ(verdict_on(each.history, {.model = each.model}), each.verdict) << each.history;
  }
}

TEST(Models, Set) {
  const std::string one = done("add", "1");
  const std::string maybe = done("add", "2", "info");
  expect_verdicts({
      {"set", one + maybe + seen("#{1}"), "valid"},
      {"set", one + maybe + seen("[2 1]"), "valid"},
      {"set", one + seen("nil"), "lost element"},
      {"set", one + seen("[1]") + seen("[]"), "lost element"},
      {"set", one + seen("[1 3]"), "unexpected element"},
      {"set", seen("[1]") + one + seen("[1]"), "unexpected element"},
      {"set", done("add", "1", "fail") + seen("[1]"), "unexpected element"},
      {"set", done("add", "1", "fail") + one + seen("[1]"), "valid"},
      {"set", begun(1, "read") + one + edn_event(1, "ok", "read", "[]"), "valid"},
      {"set", one, "the set was never read"},
      {"set", maybe + seen("[2]") + seen("[]"), "valid"},
      {"set-full", maybe + seen("[2]") + seen("[]"), "lost element"},
      {"set-full", one + seen("[1 1]"), "duplicate element"},
      {"set-full", one + seen("[]") + seen("[1]"), "valid"},
      {"linearizable-set", one + seen("[]") + seen("[1]"), "stale read"},
      {"linearizable-set", maybe + seen("[]") + seen("[2]"), "valid"},
      {"linearizable-set",
       begun(1, "read") + one + done("add", "2") + edn_event(1, "ok", "read", "[2]"),
       "skipped element"},
      {"linearizable-set",
       done("add", "1", "info") + maybe + begun(1, "read") + seen("[1]") +
           edn_event(1, "ok", "read", "[2]"),
       "incomparable reads"},
  });
}

TEST(Models, EveryFinalReadOfASetCounts) {
  const std::string one = done("add", "1");
  expect_verdicts({
      {"set", one + seen("[]") + seen("[1]"), "lost element"},
      {"set", one + seen("[]") + done("add", "2") + seen("[1 2]"), "valid"},
      {"set", one + seen("[] :node :a") + seen("[1] :node :b"), "lost element"},
      {"set", one + seen("[] :node :a") + seen("[1] :node :a"), "valid"},
      {"set", one + seen("[]") + done("final-read", "[1]"), "valid"},
      {"set-full", one + done("final-read", "[]") + done("final-read", "[1]"), "lost element"},
  });
  EXPECT_TRUE(checked_text(one + seen("[]") + seen("[1]"), {.model = "set-full"})
                  .ends_with("call it \"final-read\""));
}

// "+N" adds N, a list is a read, and "|" starts the client in the final phase.
bool final_reads_are_valid(const std::vector<std::string>& steps) {
  HistoryChecker checker({.model = "set"});
  for (const std::string& step : steps) {
    if (step == "|") {
      checker.begin_final_phase("c");
      continue;
    }
    const std::string rest = step.starts_with('+') ? R"("f":"add","value":)" + step.substr(1)
                                                   : R"("f":"read","value":)" + step;
    EXPECT_TRUE(checker.add_line(R"({"type":"invoke",)" + rest + "}", "c"));
    EXPECT_TRUE(checker.add_line(R"({"type":"ok",)" + rest + "}", "c"));
  }
  return checker.check().kind == Conclusion::Kind::valid;
}

TEST(HistoryChecker, TheFinalPhaseDecidesWhichReadsAreFinal) {
  EXPECT_TRUE(final_reads_are_valid({"+1", "[]", "|", "[1]", "[1]"}));
  EXPECT_FALSE(final_reads_are_valid({"+1", "|", "[]", "[1]"}));
  EXPECT_FALSE(final_reads_are_valid({"+1", "|", "[]", "+2", "[1,2]"}));
  EXPECT_TRUE(final_reads_are_valid({"+1", "|", "+2", "[1]", "[1,2]"}));
  EXPECT_TRUE(final_reads_are_valid({"+1", "|", "[1]", "[]", "|", "[1]", "[1]"}));
  EXPECT_FALSE(final_reads_are_valid({"+1", "|", "[1]", "[]", "|", "[1]"}));
}

TEST(Models, Counter) {
  const std::string adds = done("add", "5") + done("add", "2", "info") + done("add", "9", "fail");
  expect_verdicts({
      {"counter", seen("nil") + adds + seen("5") + seen("7"), "valid"},
      {"counter", adds + seen("4"), "read too low"},
      {"counter", adds + seen("8"), "read too high"},
      {"counter", adds + seen("6"), "impossible sum"},
      {"counter", adds + done("add", "-3", "info") + seen("2") + seen("7"), "valid"},
      {"counter", adds + done("add", "-3") + seen("5"), "read too high"},
      {"counter", begun(1, "read") + adds + edn_event(1, "ok", "read", "0"), "valid"},
      {"counter", seen("1") + done("add", "1"), "read too high"},
      {"counter", adds, "the counter was never read"},
  });
}

TEST(Models, ACounterSaysWhenItHasTooManySumsToTry) {
  std::string adds;
  for (int power = 1; power < 30; ++power) adds += done("add", std::to_string(2 << power), "info");
  const std::string words = checked_text(adds + seen("3"), {.model = "counter"});
  EXPECT_TRUE(words.starts_with("unknown (counter): 1 reads overlap too many adds")) << words;
  // An anomaly outranks the reads that were not checked.
  EXPECT_EQ(verdict_on(seen("0") + done("add", "2", "info") + seen("1") + adds + seen("3"),
                       {.model = "counter"}),
            "impossible sum");
}

TEST(Models, Bank) {
  const std::string start = seen("{0 10, 1 0}") + done("transfer", "{:from 0 :to 1 :amount 3}");
  expect_verdicts({
      {"bank", start + seen("{0 7, 1 3}") + seen("[7 3]"), "valid"},
      {"bank", start + seen("{0 10, 1 3}"), "wrong total"},
      {"bank", start + seen("{0 11, 1 -1}"), "negative balance"},
      {"bank", start + seen("{0 10, 1 nil}"), "missing balance"},
  });
  EXPECT_EQ(verdict_on(seen("[11 -1]"), {.model = "bank", .negative_balances = true}), "valid");
  EXPECT_EQ(verdict_on(start, {.model = "bank", .total = 11}), "wrong total");
}

TEST(Models, JepsensRegister) {
  const std::string nemesis = "{:process :nemesis :type :info :f :start}\n";
  const std::string one = done("write", "1");
  expect_verdicts({
      {"cas-register", nemesis + one + nemesis + done("cas", "[1 2]") + seen("2", "2"), "valid"},
      {"cas-register", one + done("cas", "[1 2]", "fail") + seen("2"), "not linearizable"},
      {"cas-register", one + done("cas", "[1 2]", "info") + seen("1") + seen("2"), "valid"},
      {"cas-register", one + seen("nil"), "valid"},
      {"register", one + seen("nil"), "not linearizable"},
  });
}

TEST(Models, IndependentKeysAreCheckedOneByOne) {
  const std::string writes = done("write", "[:a 1]") + done("write", "[:b 2]");
  const std::string adds = done("add", "[:a 1]") + done("add", "[:b 2]");
  expect_verdicts({
      {"cas-register", writes + done("cas", "[:a [1 3]]") + seen("[:b 2]", "[:b nil]"), "valid"},
      {"cas-register", writes + seen("[:a 2]", "[:a nil]"), "not linearizable"},
      {"cas-register", done("cas", "[nil 1]") + seen("1"), "valid"},
      {"set", adds + seen("[:a [1]]", "[:a nil]") + seen("[:b [2]]", "[:b nil]"), "valid"},
      {"set", adds + seen("[:b [1 2]]", "[:b nil]"), "unexpected element"},
      {"set", adds + seen("[:a [1]]", "[:a nil]"), "key b: the set was never read"},
  });
  const std::string pairs = done("write", "[1 2]") + seen("[1 2]");
  EXPECT_TRUE(verdict_on(pairs, {.model = "register"}).ends_with("use --independent no"));
  EXPECT_EQ(verdict_on(pairs, {.model = "register", .independent = false}), "valid");
}

TEST(Models, AMalformedHistoryIsRefusedWithItsLine) {
  expect_verdicts({
      {"set", "[]", "h: there is no operation in it"},
      {"set", "(1)", "h:1: a record should be an object, not 1"},
      {"set", "{:type :invoke}", "h:1: \"process\" is missing"},
      {"set", done("put", "1"), R"(h:1: unknown "f" "put": this model has add, read)"},
      {"set", seen("1"), "h:2: a read of a set should return a list, not 1"},
      {"set", edn_event(0, "ok", "add", "1"), "h:1: process 0 has no open operation to complete"},
      {"set", begun(0, "read") + begun(0, "read"),
       "h:2: process 0 invokes while its operation of line 1 has not ended"},
      {"set", begun(0, "read") + edn_event(0, "ok", "add", "1"),
       "h:2: process 0 completes add, but it invoked read in line 1"},
      {"counter", done("add", "1.5"), "h:1: \"value\" should be a 64-bit integer, not 1.5"},
      {"bank", seen("{0 :x}"), "h:2: a balance should be a 64-bit integer, not \"x\""},
      {"list-append", done("txn", "[[:w 1 1]]"),
       R"(h:1: expected ["append", key, value] or ["r", key, result], found ["w",1,1])"},
      {"list-append", done("txn", "[[:append 1 1]]") + done("txn", "[[:append 1 1]]"),
       "h:3: 1 is written to key 1 in line 2, too; write each value to a key only once"},
  });
}

TEST(Models, OptionsMustFitTheModel) {
  EXPECT_EQ(validate({.model = "list_append"}).error().message,
            "unknown model 'list_append'; did you mean 'list-append'?");
  EXPECT_FALSE(validate({.model = "list-append", .isolation = "high"}));
  EXPECT_FALSE(validate({.model = "set", .isolation = "serializable"}));
  EXPECT_FALSE(validate({.model = "set", .total = 1}));
}

TEST(HistoryChecker, ClientsHaveTheirOwnProcessesAndMayRestart) {
  for (const int read : {1, 2, 3}) {
    HistoryChecker checker({.model = "register"});
    ASSERT_TRUE(
        checker.add_line("\xEF\xBB\xBF"
                         R"({"event":"invoke","op":"write","value":1})",
                         "a"));
    ASSERT_TRUE(checker.add_line(R"({"type":"invoke","f":"write","value":2})", "b"));
    checker.end_client("a");
    ASSERT_TRUE(checker.add_line(" \r", "a"));
    ASSERT_TRUE(checker.add_line(R"({"event":"invoke","op":"read"})", "a"));
    EXPECT_EQ(checker.add_line(R"({"event":"ok","valu":1})", "a").error().message,
              "unknown field \"valu\"");
    ASSERT_TRUE(checker.add_line(R"({"event":"ok","value":)" + std::to_string(read) + "}", "a"));
    const Conclusion conclusion = checker.check();
    EXPECT_EQ(conclusion.kind, read == 3 ? Conclusion::Kind::invalid : Conclusion::Kind::valid);
    EXPECT_EQ(conclusion.operations, 3U);
    EXPECT_EQ(conclusion.ok_operations, 1U);
  }
}

TEST(HistoryChecker, AHistoryWithoutASuccessProvesNothing) {
  for (const std::string& model : model_names()) {
    EXPECT_EQ(HistoryChecker({.model = model}).check().kind, Conclusion::Kind::unknown) << model;
  }
}

}  // namespace
}  // namespace keelson::checker
