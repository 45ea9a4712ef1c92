#include "scenarios/base/printed_text.h"

#include <gtest/gtest.h>

#include <array>
#include <boost/json.hpp>
#include <set>
#include <utility>

#include "scenarios/base/fingerprint.h"
#include "scenarios/base/stated_reason.h"

namespace keelson::scenarios {
namespace {

TEST(FactsInOutput, TheReasonAndThePlaceComeApart) {
  const std::string rust = "thread 'adds' panicked at till.rs:11:5:\nassertion failed: is_even\n";
  const std::array<std::string, 3> table[] = {
      {rust, "assertion failed: is_even", "till.rs:11"},
      {rust + "stack backtrace:\n  0: std::panic::catch_unwind\n...\n     at "
              "/std/panicking.rs:689:5\n",
       "assertion failed: is_even", "till.rs:11"},
      {"Traceback (most recent call last):\n  File \"/a/b.py\", line 4, in f\n    d[k]\nKeyError: "
       "1",
       "KeyError: 1", "b.py:4"},
      {"panic: no\n\nmain.f()\n\t/src/main.go:7 +0x1d\n", "panic: no", "main.go:7"},
      {"    sum_test.go:12: got 3\n", "sum_test.go:12: got 3", "sum_test.go:12"},
      {"starting\ngiving up\n", "giving up", ""}};
  for (const auto& [output, reason, place] : table) {
    EXPECT_EQ(scenarios::facts_in(output).reason, reason);
    EXPECT_EQ(scenarios::facts_in(output).place, place);
  }
}

TEST(PrintedTextTest, AnyBytesBecomePrintable) {
  const std::pair<std::string_view, std::string_view> table[] = {
      {"caf\xc3\xa9 \xf0\x9f\x8c\x8a\ta\nb", "caf\xc3\xa9 \xf0\x9f\x8c\x8a\ta\nb"},
      {"caf\xe9 is closed", "caf\\xe9 is closed"},
      {"cut \xe2\x82", "cut \\xe2\\x82"},
      {"\xed\xa0\x80 \xc0\x80", "\\xed\\xa0\\x80 \\xc0\\x80"},  // A surrogate, and too long.
      {"\xef\xbf\xbf", "\\xef\\xbf\\xbf"},
      {std::string_view("a\0b\a", 4), "a\\x00b\\x07"},
      {"\x1b[1;31mFATAL\x1b[0m\x1b[K\x1b(B x", "FATAL x"},
      {"\x1b]8;;link\x1b\\text\x1b]0;title\a", "text"},
      {"cut \x1b[31", "cut \\x1b[31"},
      {"dos\r\nline\r", "dos\nline"}};
  for (const auto& [bytes, text] : table) EXPECT_EQ(printable_text(bytes), text);
}

TEST(PrintedTextTest, EveryPairOfBytesSurvivesJson) {
  for (int pair = 0; pair < 0x10000; pair += 7) {
    const std::string text = printable_text(std::string{char(pair >> 8), char(pair)});
    boost::system::error_code failed;
    (void)boost::json::parse(boost::json::serialize(boost::json::string(text)), failed);
    ASSERT_FALSE(failed) << pair;
    ASSERT_EQ(printable_text(text), text) << pair;
  }
}

TEST(PrintedTextTest, TheReasonIsFoundInTheLastWordsOfEachLanguage) {
  const std::pair<std::string_view, std::string_view> table[] = {
      {"up\nserver: src/a.c:5: check: Assertion `n > 0' failed.\n",
       ": server: check: Assertion `n > 0' failed."},
      {"terminate called after throwing an instance of 'E'\n  what():  no index\n",
       ": what(): no index"},
      {"panic: index out of range [5]\n\ngoroutine 1 [running]:\n\t/go/src/runtime/panic.go:9\n"
       "main.f()\n\t/src/shop.go:12 +0x1d\nexit status 2\n",
       ": panic: index out of range at main.f"},
      {"thread 'main' panicked at src/main.rs:2:5:\nno index\nnote: run with a backtrace\n",
       ": thread panicked at main.rs:*:5 no index"},
      {"Traceback (most recent call last):\n  File \"/a/b.py\", line 9, in <module>\n    f()\n"
       "  File \"/a/b.py\", line 3, in f\n    d[k]\n    ~^^^\nKeyError: 'abc'\nbye\n",
       ": KeyError: at f `d[k]`"},
      {"Traceback (most recent call last):\n  File \"b.py\", line 4, in f\n    assert x\n"
       "AssertionError\n",
       ": AssertionError at f `assert x`"},
      {"Exception in thread \"main\" java.lang.IllegalStateException: full\n"
       "\tat Shop.add(Shop.java:7)\n\tat Shop.main(Shop.java:2)\n",
       ": Exception in thread java.lang.IllegalStateException: full at Shop.add"},
      {"starting\n12:00:01 cannot reach 10.0.0.2:80\n\n", ": cannot reach"},
      {"42\n", ""},
      {"", ""}};
  for (const auto& [output, suffix] : table) EXPECT_EQ(reason_suffix(output), suffix);
}

TEST(PrintedTextTest, AGistKeepsWhatTellsBugsApartAndNothingElse) {
  EXPECT_EQ(gist_of("2026-01-02T03:04:05Z [41] FATAL key 'abc' at 0x7f3a is lost"),
            gist_of("2026-01-02T03:09:11Z [7] \x1b[31mFATAL\x1b[0m key 'x' at 0x11 is lost"));
  std::set<std::string> gists;
  const char* const lines[] = {
      "a.c:5: Assertion `n > 0' failed.", "a.c:6: Assertion `n > 1' failed.",
      "Assertion 'left' failed",          "Assertion 'right' failed",
      R"(level=fatal msg="no index")",    R"(level=fatal msg="no cache")",
      R"({"time":1,"msg":"full"})",       R"({"time":1,"msg":"empty"})"};
  for (const char* const line : lines) EXPECT_TRUE(gists.insert(gist_of(line)).second) << line;
}

}  // namespace
}  // namespace keelson::scenarios
