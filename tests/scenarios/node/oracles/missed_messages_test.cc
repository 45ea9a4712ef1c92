#include "scenarios/node/oracles/missed_messages.h"

#include <gtest/gtest.h>

#include <string_view>

namespace keelson::scenarios {
namespace {

// Each letter is one operation, after the last has returned. a and b send that message, and w sends
// a with a delay. A and B receive it for the first time, and d deletes a. The other receives get
// nothing (.), no answer (?) or a refusal (!).
checker::MessageHistory history_of_letters(std::string_view letters, const std::string& group) {
  using enum checker::MessageAct;
  checker::MessageHistory history;
  std::uint64_t events = 0;
  for (const char letter : letters) {
    checker::MessageOperation step{.queue = "q", .act = receive, .outcome = checker::Outcome::ok};
    step.called = ++events;
    step.returned = ++events;
    const std::string value = letter == 'b' || letter == 'B' ? "b" : "a";
    if (letter == 'a' || letter == 'b' || letter == 'w') {
      step.act = send;
      step.value = value;
      step.group = group;
      step.hidden_ms = letter == 'w' ? 1000 : 0;
    } else if (letter == 'A' || letter == 'B') {
      step.received = {{.value = value, .id = value, .receipt = "of " + value, .count = 1}};
    } else if (letter == 'd') {
      step.act = remove;
      step.receipt = "of a";
    } else if (letter == '!') {
      step.outcome = checker::Outcome::fail;
    } else if (letter == '?') {
      step.outcome = checker::Outcome::unknown;
      step.returned = checker::kNever;
    }
    history.operations.push_back(step);
  }
  return history;
}

TEST(MissedMessagesTest, AnEmptyReceiveIsWrongOnlyIfAMessageWasThereForCertain) {
  const struct {
    const char* letters;
    bool misses_if_standard;
    bool misses_if_fifo;
  } rows[] = {{"a.A", true, true},    {".aA.", false, false}, {"w.A", false, false},
              {"a?.A", false, false}, {"a.?A", true, true},   {"a.", false, false},
              {"a!A", false, false},  {"a!.A", true, true},   {"abA.B", true, false},
              {"abAd.B", true, true}, {"ab.AdB", true, true}};
  for (const auto& row : rows) {
    const auto has_miss = [&](const char* group) {
      return !find_misses(history_of_letters(row.letters, group), "q").first.empty();
    };
    EXPECT_EQ(has_miss(""), row.misses_if_standard) << row.letters;
    EXPECT_EQ(has_miss("g"), row.misses_if_fifo) << row.letters;
  }
}

}  // namespace
}  // namespace keelson::scenarios
