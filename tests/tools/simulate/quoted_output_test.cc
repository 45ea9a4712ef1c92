#include <sstream>

#include "tools/engine/reports/wording.h"

#include <gtest/gtest.h>

namespace keelson::simulate {
namespace {

// Each line takes two rows of a terminal.
std::string wide_log(const std::string& words, int lines) {
  std::string text;
  for (int i = 0; i < lines; ++i) text += "\n    " + words + std::string(130, '.');
  return text;
}

std::vector<scenarios::Quote> quotes_of(const std::string& log) {
  scenarios::Quote quote{"n1"};
  std::istringstream lines(log);
  for (std::string line; std::getline(lines >> std::ws, line);) quote.lines.push_back(line);
  return {quote};
}

TEST(QuotedOutput, OnlyLongQuotationsChange) {
  for (const std::string& log : {std::string(), wide_log("info", 11)}) {
    const std::string message = "hangs" + wide_log("thread", 40) + "\n  last lines of n1:" + log;
    EXPECT_EQ(with_short_output(message, quotes_of(log)), message);
  }
}

TEST(QuotedOutput, AnExcerptHasTheFirstErrorAndTheLastOnes) {
  const std::string head = "failed\n  output of the test:";
  const std::string tail = "\n  It also fails without any fault.";
  const std::string note = "\n    [an excerpt; --verbose prints more]";
  const std::string cause = wide_log("[ERROR] cause", 1);
  const std::pair<std::string, std::string> logs[] = {
      {wide_log("early", 10) + wide_log("late", 4), wide_log("late", 4)},
      {cause + wide_log("info", 19), cause + wide_log("info", 3)},
      {cause + wide_log("error", 9) + wide_log("panic", 1) + wide_log("info", 9),
       cause + wide_log("error", 2) + wide_log("panic", 1)}};
  const auto message = [&](const std::string& quotation) { return head + quotation + tail; };
  for (const auto& [whole, excerpt] : logs) {
    EXPECT_EQ(with_short_output(message(whole), quotes_of(whole)), message(excerpt + note));
  }
}

}  // namespace
}  // namespace keelson::simulate
