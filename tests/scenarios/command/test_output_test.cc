// Each framework's output names its failed tests, however it is cut into writes.
#include "scenarios/programs/command/test_output.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace keelson::programs {
namespace {

TestResults results_of(std::string_view text) {
  TestOutput output;
  output.add(1, text);
  return output.finish();
}

// One test fails, and its output has the word "wrong".
struct Sample {
  const char* failed;
  std::uint64_t count;
  const char* text;
};

constexpr Sample kSamples[] = {
    {"t.py::Cart::test_sum[a - b]", 3, R"(
=========== FAILURES ===========
____ Cart.test_sum[a - b] ____
_ _ _ _ _ _ _
E   wrong
==== short test summary info ====
FAILED t.py::Cart::test_sum[a - b] - assert 1 == 2
==== 1 failed, 2 passed in 0.02s ====
)"},
    {"t.py::test_sum", 12, R"(
==== ERRORS ====
____ ERROR at setup of test_sum ____
E   wrong
==== short test summary info ====
ERROR t.py::test_sum
12 passed, 1 error in 0.02s
)"},
    {"test_sum (t.Cart.test_sum)", 2, R"(
======================================================================
FAIL: test_sum (t.Cart.test_sum)
AssertionError: wrong
Ran 2 tests in 0.001s
)"},
    {"TestSum/big", 0, "--- FAIL: TestSum (0.00s)\n  --- FAIL: TestSum/big (0.00s)\n wrong\nFAIL"},
    {"TestSum", 0, "--- FAIL: TestSum (0.00s)\npanic: wrong [recovered]\ncart.TestSum(0xc0)\nFAIL"},
    {"TestSum", 0, "--- FAIL: TestSum (0.00s)\n wrong\npanic: other\nFAIL"},
    {"TestSum", 0, R"(
=== RUN   TestAdd
    other
--- PASS: TestAdd (0.00s)
=== RUN   TestSum
    wrong
--- FAIL: TestSum (0.00s)
)"},
    {"cart::sum", 2, R"(
test cart::add ... ok
test cart::sum ... FAILED
failures:
---- cart::sum stdout ----
wrong
failures:
test result: FAILED. 1 passed; 1 failed; 1 ignored; 0 measured
)"},
    {"All/Cart.Sum/1", 2, R"(
[ RUN      ] Cart.Add
other[       OK ] Cart.Add (0 ms)
[ RUN      ] All/Cart.Sum/1
wrong
[  FAILED  ] All/Cart.Sum/1, where GetParam() = 4 (0 ms)
[==========] 2 tests from 2 test suites ran. (0 ms total)
[  FAILED  ] 1 test, listed below:
)"},
    {"sum", 2, R"(
    Start 1: sum
1/2 Test #1: sum ..........***Exception: SegFault  0.01 sec
wrong
    Start 2: other
2/2 Test #2: other ........   Passed    0.00 sec
50% tests passed, 1 tests failed out of 2
)"},
    {"cart.test.js › cart › sums", 2, R"(
FAIL ./cart.test.js
  ● Console
    other
  ● cart › sums
    wrong
Tests:       1 failed, 1 skipped, 1 passed, 3 total
)"},
    {"c.test.js > cart > sums", 2, R"(
⎯⎯⎯ Failed Tests 1 ⎯⎯⎯
 FAIL  c.test.js > cart > sums
Error: wrong
⎯⎯⎯[1/1]⎯
      Tests  1 failed | 1 passed | 1 skipped (3)
)"},
    {"cart sums", 3, "  1) sums\n 2 passing (7ms)\n 1 failing\n\n 1) cart\n   sums:\n  wrong\n"},
    {"n.js > sums", 2,
     "ℹ pass 1\nℹ fail 1\n✖ failing tests:\ntest at n.js:2:4\n✖ sums (1.4ms)\n wrong"},
    {"Cart sums", 2, R"(
Pending:
  1) Cart other
Failures:
  1) Cart sums
     wrong
Finished in 0.03 seconds
3 examples, 1 failure, 1 pending
)"},
    {"Cart#test_sum", 3, " 1) Failure:\nCart#test_sum [m.rb:2]:\nwrong\n3 runs, 1 assertions, 1 f"},
    {"sums", 2, "1..3\nnot ok 1 - sums\n# wrong\nok 2 - other\nnot ok 3 - other # TODO\n"},
    {"sums", 0, " not ok 1 - sums\n wrong\nnot ok 1 - cart\n failureType: 'subtestsFailed'\n"},
    {"sums", 4, "#   Failed test 'sums'\n# wrong\nFiles=1, Tests=4,  0 wallclock secs\n"}};

TEST(TestOutput, NamesTheFailedTestWithItsOwnOutput) {
  for (const Sample& sample : kSamples) {
    SCOPED_TRACE(sample.text);
    TestOutput coloured;
    for (const char each : std::string_view(sample.text)) {
      coloured.add(2, each == '\n' ? "\033[0m\r\n\033[31m" : std::string(1, each));
    }
    for (const TestResults& results : {results_of(sample.text), coloured.finish()}) {
      EXPECT_EQ(results.count, sample.count);
      EXPECT_TRUE(results.unfinished.empty());
      ASSERT_EQ(results.failed.size(), 1U);
      EXPECT_EQ(results.failed[0].name, sample.failed);
      EXPECT_THAT(results.failed[0].output, testing::HasSubstr("wrong"));
      EXPECT_THAT(results.failed[0].output, testing::Not(testing::HasSubstr("other")));
    }
  }
}

TEST(TestOutput, NamesTheTestThatDidNotFinish) {
  for (const char* const text :
       {"=== RUN   TestLock\n", "[ RUN      ] A.TestLock\n", "  Start 3: TestLock\n",
        "t.py::TestLock ", "test TestLock has been running for over 60 seconds\n",
        "test TestLock ... ",
        ("--- FAIL: TestA (1s)\npanic: test timed out\n"
         "a/b.TestLock.func1(0x1)\na/b.TestLock(0xc0)\n")}) {
    const TestResults results = results_of(text);
    ASSERT_EQ(results.unfinished.size(), 1U) << text;
    EXPECT_THAT(results.unfinished[0].name, testing::EndsWith("TestLock"));
  }
}

TEST(TestOutput, KeepsTestsWithOneNameApart) {
  const std::array<const char*, 3> table[] = {
      {"a.TestX", "b.TestX",
       "--- FAIL: TestX (0s)\nFAIL\nFAIL\ta\t0.1s\n--- FAIL: TestX (0s)\nFAIL\tb\t0.1s"},
      {"a::x", "b::x",
       "Running tests/a.rs (target/debug/deps/a-1f)\ntest x ... FAILED\n"
       "Running unittests src/lib.rs (target/debug/deps/b-2e)\ntest x ... FAILED"},
      {"a.js › x", "b.js › x", "FAIL ./a.js (5.1 s)\n ● x\nFAIL b.js\n ● x"},
      {"a > x", "b > x", "# Subtest: a\n  not ok 1 - x\n# Subtest: b\n  not ok 1 - x"},
      {"a.js > x", "b.js > x",
       "not ok 1 - x\n location: '/my/a.js:1:2'\nnot ok 2 - x\n location: 'file:///my/b.js:1:2'"},
      {"f.js > a > x", "f.js > b > x",
       "▶ a\n ✖ x (1ms)\n▶ b\n ✖ x (1ms)\n✖ failing tests:\n"
       "test at f.js:1:1\n✖ x (1ms)\ntest at f.js:2:1\n✖ x (1ms)"},
      {"a.t > x", "b.t > x",
       "# Failed test 'x'\n# at a.t line 1.\n# Failed test 'x'\n# at b.t line 1."}};
  for (const auto& [first, second, text] : table) {
    TestOutput output("/my");
    output.add(1, text);
    const TestResults results = output.finish();
    ASSERT_EQ(results.failed.size(), 2U) << text;
    EXPECT_EQ(results.failed[0].name, first);
    EXPECT_EQ(results.failed[1].name, second);
  }
}

TEST(TestOutput, SeesATestThatPassedOnARetry) {
  for (const char* const text :
       {"<testsuite><testcase name='x'><flakyError/></testcase></testsuite>",
        "<testsuite><testcase name='x'><failure/></testcase><testcase name='x'/></testsuite>",
        "t.py::x RERUN [ 50%]\n=== 1 passed, 1 rerun in 0.1s ===", "1 passed, 1 rerun in 0.1s",
        "1/1 Test #1: x ...***Failed 0.0 sec\n Start 1: x\n Test #1: x ...   Passed 0.0 sec",
        "--- FAIL: TestX (0s)\nFAIL\ta\t0.1s\n--- PASS: TestX (0s)", "not ok 1 - x\nok 1 - x",
        "FLAKY 2/3 [ 0.1s] shop x", "//a:x   FLAKY, failed in 1 out of 2 in 0.1s"}) {
    const TestResults results = results_of(text);
    ASSERT_EQ(results.failed.size(), 1U) << text;
    EXPECT_TRUE(results.failed[0].was_retried) << text;
  }
}

TEST(TestOutput, KnowsWhenNoTestRan) {
  const auto says_none = [](const char* text) {
    const TestResults results = results_of(text);
    return results.is_count_known && results.count == 0;
  };
  for (const char* const text :
       {"=== 3 skipped in 0.01s ===", "Ran 0 tests in 0.000s", "ok  \tcart\t(cached)",
        "ok  \tcart\t0.1s [no tests to run]",
        "testing: warning: no tests to run\nPASS\nok  \tcart\t0.1s",
        "test result: ok. 0 passed; 0 failed; 2 ignored", "No tests were found!!!",
        "  0 passing (1ms)", "0 examples, 0 failures", "1..0 # SKIP", "<testsuites/>",
        "Ran 2 tests in 0.0s\nOK (skipped=2)", "2 examples, 0 failures, 2 pending",
        "--- SKIP: TestA (0s)\nok  \ta\t0.1s", "[  SKIPPED ] A.B (0 ms)\n[==========] 1 test ran.",
        "ok 1 - suite\n# pass 0", "<testsuite><testcase status='notrun'/></testsuite>"}) {
    EXPECT_TRUE(says_none(text)) << text;
  }
  for (const char* const text :
       {"", "hello", "?   \ta\t[no test files]\nok  \tb\t0.1s", "ok 1 # SKIP\nok 2"}) {
    EXPECT_FALSE(says_none(text)) << text;
  }
}

TEST(TestOutput, AFileWhoseTestsNodeHasFilteredIsNoTest) {
  const std::pair<const char*, std::uint64_t> rows[] = {
      {"✔ my #1.js (1ms)\nℹ pass 1", 0},
      {"✔ empty suite (1ms)\n✔ a.js (1ms)\nℹ pass 1", 0},
      {"ok 1 - a.js\nok 2 - my \\#1.js\n# pass 2", 0},
      {"<testsuites><testcase name='empty'/><testcase name='a.js'/><!-- pass 1 --></testsuites>",
       0},
      {"<testsuites><testcase name='empty'/><!-- pass 0 --></testsuites>", 0},
      {" loading...✔ a.js (1ms)\nℹ pass 1", 0},
      {"✔ index.js (1ms)\nℹ pass 1", 1},
      {"▶ a.js\n  ✔ adds (1ms)\n✔ a.js (1ms)\nℹ pass 1", 1},
      {"✔ adds (1ms)\n✔ a.js (1ms)\nℹ pass 2", 2},
      {"✔ a.js (1ms)\nℹ pass 1\nRan 1 test in 0.1s", 1},
      {"<testsuites><testcase name='index.js'/><!-- pass 1 --></testsuites>", 1},
      {"<testsuites><testcase name='x'><failure/></testcase><!-- pass 0 --></testsuites>", 1}};
  for (const auto& [text, count] : rows) {
    TestOutput output;
    output.add(1, text);
    output.set_filtered_files({"a.js", "my #1.js"});
    const TestResults results = output.finish();
    EXPECT_TRUE(results.is_count_known) << text;
    EXPECT_EQ(results.count, count) << text;
  }
}

TEST(TestOutput, ReadsJUnitWithoutRepeatingPrintedTests) {
  TestOutput output;
  output.add(1, "not ok 1 - sums\n");
  output.add_file("<project><testcase name='no'><failure/></testcase></project>");
  output.add_file(R"(<testsuites><testsuite><testcase name="adds"/>
    <testcase classname="Cart" name="sums"><failure/></testcase>
    <testcase classname="Cart" name="a &lt; b"><error><![CDATA[wrong]]></error></testcase>
    <testcase name="later"><skipped/></testcase><testca)");
  const TestResults results = output.finish();
  EXPECT_EQ(results.count, 3U);
  ASSERT_EQ(results.failed.size(), 2U);
  EXPECT_EQ(results.failed[1].name, "Cart.a < b");
  EXPECT_EQ(results.failed[1].output, "wrong\n");
}

}  // namespace
}  // namespace keelson::programs
