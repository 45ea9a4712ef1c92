#include "tools/show/own_calls.h"

#include <gtest/gtest.h>

namespace keelson::show {
namespace {

// Each word is a call and its answer, such as "a1". A capital letter is a write.
std::string folded_words(const std::vector<std::string>& words) {
  Timeline timeline;
  std::int64_t now = 0;
  for (const std::string_view word : words) {
    const std::string_view call = word.substr(0, 1);
    add_own_call({"u", call}, ++now, timeline);
    add_own_call({"u", call, word.substr(1), /*is_poll=*/call >= "a"}, now, timeline);
  }
  std::string text;
  for (const OwnCall& call : calls_and_faults(timeline)) text += call.text.substr(3) + "; ";
  return text;
}

TEST(OwnCalls, PollsAreFoldedBetweenNews) {
  const std::pair<std::vector<std::string>, const char*> cases[] = {
      {{"a1", "a1", "a1"}, "a -> 1 (3 times); "},
      {{"a1", "b1", "a1", "b1", "b1", "a1"}, "a -> 1; b -> 1 (3 times); a -> 1 (2 times); "},
      // The first poll after a change shows that its answer has stayed.
      {{"a1", "b1", "a1", "b2", "a1"}, "a -> 1; b -> 1; a -> 1; b -> 2; a -> 1; "},
      {{"a1", "a2", "a1"}, "a -> 1; a -> 2; a -> 1; "},
      {{"A1", "A1"}, "A -> 1 (2 times); "},
      // The order of writes matters, however often they come.
      {{"A1", "B1", "A1", "B1"}, "A -> 1; B -> 1; A -> 1; B -> 1; "}};
  for (const auto& [words, expected] : cases) EXPECT_EQ(folded_words(words), expected);
}

}  // namespace
}  // namespace keelson::show
