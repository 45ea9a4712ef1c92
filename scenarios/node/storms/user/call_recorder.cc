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
    return concat({name_, " is still in until_done, and last got: ", last_exchange_, cause_});
  if (last_exchange_.empty()) return name_ + " has ended no call";
  return concat({name_, " last got: ", last_exchange_});
}

void CallRecorder::on_client(ClusterClient* client) {
  client_ = client;
  if (client == nullptr) return;
  const sim::Machine& machine = *world_.running();
  incarnation_ = machine.incarnation();
  open_calls_.clear();
  if (totals_.by_machine.size() <= machine.index()) totals_.by_machine.resize(machine.index() + 1);
  totals_.by_machine[machine.index()] = this;
}

ClusterClient* CallRecorder::client_outside_call() const {
  const bool is_present = world_.running()->incarnation() == incarnation_;
  return is_present && present_call() == nullptr ? client_ : nullptr;
}

CallRecorder::Call* CallRecorder::present_call() const {
  const auto call = std::ranges::find(open_calls_, Fiber::current(), &Call::fiber);
  return call == open_calls_.end() ? nullptr : *call;
}

std::unique_ptr<WatchedCall> CallRecorder::begin_call(std::string_view operation,
                                                      const std::string& arguments,
                                                      Duration /*patience*/) {
  auto call = std::make_unique<Call>(*this, operation, arguments);
  call->show();
  return call;
}

CallRecorder::Call::Call(CallRecorder& recorder, std::string_view its_operation,
                         const std::string& arguments)
    : operation(as_short_line(its_operation)),
      text(operation + " " + as_short_line(arguments)),
      recorder_(recorder),
      number_(++recorder.totals_.calls) {
  recorder.open_calls_.push_back(this);
  recorder.note_activity();
}

CallRecorder::Call::~Call() {
  std::erase(recorder_.open_calls_, this);
}

bool CallRecorder::Call::looks_like_read() const {
  const std::string name = to_lower(operation);
  constexpr const char* kWords[] = {"get",   "head",    "list",  "scan",
                                    "query", "receive", "probe", "describe"};
  return std::ranges::any_of(kWords, [&](const char* word) { return name.contains(word); });
}

void CallRecorder::Call::show() const {
  recorder_.world_.trace().note(0, OwnCallEvent{recorder_.name_, text, {}, false, number_});
}

// The whole wait is granted now, and end() takes back what the poll has not used.
Duration CallRecorder::Call::wait_of(std::string_view sqs_operation, const std::string& json) {
  if (!recorder_.totals_.awaits_long_polls) return {};
  const Duration wait = recorder_.totals_.long_polls.wait_of(sqs_operation, json);
  poll_ends_ = recorder_.world_.now() + recorder_.grant_wait(wait);
  return wait;
}

void CallRecorder::Call::on_answer(const std::string& said) {
  said_ = as_short_line(said);
}

void CallRecorder::Call::end(Outcome outcome, const std::string& refusal,
                             const std::string& value) {
  const std::string_view ending = outcome == Outcome::ok     ? kCallDone
                                  : outcome != Outcome::fail ? kCallUnknown
                                  : refusal.empty()          ? kCallFailed
                                                             : kCallRefused;
  std::string detail = as_short_line(refusal + value);
  if (!refusal.empty() && !said_.empty()) detail += ": " + said_;
  const std::string answer = concat({ending, detail.empty() ? "" : ": ", detail});
  const bool is_poll = outcome == Outcome::fail || looks_like_read();
  sim::World& world = recorder_.world_;
  world.trace().note(0, OwnCallEvent{recorder_.name_, text, answer, is_poll, number_});
  recorder_.last_exchange_ = concat({text, " -> ", answer});
  recorder_.cause_.clear();
  recorder_.was_refused_ = !refusal.empty();
  if (outcome == Outcome::ok) recorder_.is_repeating_ = false;
  if (poll_ends_ > world.now()) recorder_.waited_ -= poll_ends_ - world.now();

  Evidence::Counts& counts = recorder_.totals_.counts;
  const auto expected =
      counts.find(concat({kCountOfExpectedRefusal, refusal.empty() ? ending : refusal}));
  if (expected != counts.end()) ++expected->second;
  ++counts[concat({kCountOfCalls, recorder_.workload_, "|", ending, "|", refusal, "|", operation})];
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
