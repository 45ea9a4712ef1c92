#include "tools/show/own_calls.h"

#include <gtest/gtest.h>

namespace keelson::show {
namespace {

// Each word is a call and its answer, such as "a1". A capital letter is a write.
std::string folded_words(const std::vector<std::string>& words) {
  Timeline timeline;
  std::int64_t now = 0;
  std::uint64_t number = 0;
  for (const std::string_view word : words) {
    const std::string_view call = word.substr(0, 1);
    add_own_call({"u", call, {}, false, ++number}, ++now, timeline);
    add_own_call({"u", call, word.substr(1), /*is_poll=*/call >= "a", number}, now, timeline);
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

TEST(OwnCalls, AnAnswerStandsAfterACallThatMayHaveCausedIt) {
  for (const bool is_poll : {true, false}) {
    Timeline timeline;
    add_own_call({"u", "take", {}, false, 1}, 1, timeline);
    add_own_call({"v", "send", {}, false, 2}, 2, timeline);
    add_own_call({"v", "send", "done", false, 2}, 3, timeline);
    add_own_call({"u", "take", "cat", is_poll, 1}, 4, timeline);
    std::string text;
    for (const OwnCall& call : calls_and_faults(timeline)) text += call.text + "; ";
    EXPECT_EQ(text,
              std::string(is_poll ? "" : "u: take ...; ") + "v: send -> done; u: take -> cat; ");
  }
}

}  // namespace
}  // namespace keelson::show
