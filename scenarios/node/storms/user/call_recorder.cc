// Tested by tests/tools/gtest/test_clients.py.
#include "scenarios/node/storms/user/call_recorder.h"

#include <algorithm>

#include "core/base/text.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/test_events.h"
#include "scenarios/base/words.h"

namespace keelson::scenarios {

namespace {

std::string as_short_line(std::string_view bytes) {
  constexpr std::size_t kLongest = 300;
  std::string text = printable_text(bytes.substr(0, kLongest));
  std::ranges::replace(text, '\n', ' ');
  return bytes.size() > kLongest ? text + "..." : text;
}

}  // namespace

void CallRecorder::note_activity() {
  const auto count = totals_.counts.find(concat({kCountOfActiveRuns, workload_}));
  if (count != totals_.counts.end()) count->second = 1;
}

std::string CallRecorder::say_last_call() const {
  if (is_repeating_ && !last_exchange_.empty())
    return concat({client_, " is still in until_done, and last got: ", last_exchange_, cause_});
  if (last_exchange_.empty()) return client_ + " has ended no call";
  return concat({client_, " last got: ", last_exchange_});
}

void CallRecorder::before_call(std::string_view operation, const std::string& arguments) {
  prepare_call(operation, arguments);
  show_call();
}

void CallRecorder::prepare_call(std::string_view operation, const std::string& arguments) {
  operation_ = as_short_line(operation);
  call_ = operation_ + " " + as_short_line(arguments);
  said_.clear();
  poll_ends_ = {};
  note_activity();
}

bool CallRecorder::looks_like_read() const {
  const std::string name = to_lower(operation_);
  constexpr const char* kWords[] = {"get", "head", "list", "scan", "query", "receive", "probe"};
  return std::ranges::any_of(kWords, [&](const char* word) { return name.contains(word); });
}

void CallRecorder::show_call() const {
  world_.trace().note(0, OwnCallEvent{client_, call_});
}

// The whole wait is granted now, and after_call() takes back what the poll has not used.
Duration CallRecorder::wait_of(std::string_view operation, const std::string& json) {
  if (!totals_.awaits_long_polls) return {};
  const Duration wait = totals_.long_polls.wait_of(operation, json);
  poll_ends_ = world_.now() + grant_wait(wait);
  return wait;
}

void CallRecorder::on_answer(const std::string& said) {
  said_ = as_short_line(said);
}

void CallRecorder::after_call(Outcome outcome, const std::string& refusal,
                              const std::string& value) {
  const std::string_view ending = outcome == Outcome::ok     ? kCallDone
                                  : outcome != Outcome::fail ? kCallUnknown
                                  : refusal.empty()          ? kCallFailed
                                                             : kCallRefused;
  std::string detail = as_short_line(refusal + value);
  if (!refusal.empty() && !said_.empty()) detail += ": " + said_;
  const std::string answer = concat({ending, detail.empty() ? "" : ": ", detail});
  const bool is_poll = outcome == Outcome::fail || looks_like_read();
  world_.trace().note(0, OwnCallEvent{client_, call_, answer, is_poll});
  last_exchange_ = concat({call_, " -> ", answer});
  cause_.clear();
  was_refused_ = !refusal.empty();
  if (outcome == Outcome::ok) is_repeating_ = false;
  if (poll_ends_ > world_.now()) waited_ -= poll_ends_ - world_.now();

  Evidence::Counts& counts = totals_.counts;
  const auto expected =
      counts.find(concat({kCountOfExpectedRefusal, refusal.empty() ? ending : refusal}));
  if (expected != counts.end()) ++expected->second;
  ++counts[concat({kCountOfCalls, workload_, "|", ending, "|", refusal, "|", operation_})];
}

void CallRecorder::before_sleep(Duration span) {
  constexpr Duration kShortPause = std::chrono::milliseconds(100);
  if (span > kShortPause) (void)grant_wait(span - kShortPause);
}

void CallRecorder::before_repeat(const std::string& last_answer) {
  is_repeating_ = true;
  if (!was_refused_) cause_ = concat({" (", as_short_line(last_answer), ")"});
}

// A client that waits for ever must meet its limit. SQS can delay a message for 15 minutes.
Duration CallRecorder::grant_wait(Duration span) {
  constexpr Duration kLongestWait = std::chrono::minutes(20);
  if (span > kLongestWait - waited_) return {};
  waited_ += span;
  return span;
}

}  // namespace keelson::scenarios
