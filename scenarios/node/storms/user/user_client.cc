// Tested by tests/tools/gtest/test_cluster.py.
#include "scenarios/node/storms/user/user_client.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/faults/fault_event.h"
#include "scenarios/faults/fault_names.h"
#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/test_events.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

std::string as_short_line(std::string_view bytes) {
  constexpr std::size_t kLongest = 300;
  std::string text = printable_text(bytes.substr(0, kLongest));
  std::ranges::replace(text, '\n', ' ');
  return bytes.size() > kLongest ? text + "..." : text;
}

}  // namespace

void UserClient::start(std::size_t node) {
  machine_.start([this, node](Env& env) {
    Storm& storm = *ground_.storm;
    ClusterClient client(env, machine_, storm.context().report, storm.cluster().size(), this);
    client.use_node(node);
    // A killed client forgets what the script has captured by value.
    const Script fresh = script_;  // NOLINT(performance-unnecessary-copy-initialization)
    fresh(client);
  });
}

void UserClient::note_activity() {
  const auto count = ground_.counts.find(concat({kCountOfActiveRuns, workload_}));
  if (count != ground_.counts.end()) count->second = 1;
}

void UserClient::before_call(std::string_view operation, const std::string& arguments) {
  operation_ = as_short_line(operation);
  call_ = operation_ + " " + as_short_line(arguments);
  note_activity();
  draw_fault();
  if (is_due(CallFault::pause_before)) pause("before");
  if (is_due(CallFault::kill_before)) kill("before");
  world_.trace().note(0, OwnCallEvent{machine_.name(), call_});
}

// The draws are in the order that the table of streams expects of an aimed fault.
void UserClient::draw_fault() {
  using std::chrono::milliseconds;
  fault_.reset();
  site_.reset();
  if (ground_.faults.empty() || !ground_.storm->is_raging()) return;
  const std::string name =
      stream_name(sim::StreamKind::aimed_fault,
                  fmt::format("{}/{}", machine_.name(), operation_at_ / milliseconds(1)));
  sim::ChoiceStream& stream = world_.choices().stream(name);
  stream.begin_item();
  site_ = ground_.sites->size();
  ground_.sites->push_back(
      {name, ++items_[name], world_.now().ns, operation_, machine_.name() + ": " + call_});
  if (!stream.chance(ground_.faults_per_million)) return;
  fault_ = ground_.faults[stream.choose(ground_.faults.size())];
  const std::uint64_t step_ms = pick<std::uint64_t>(stream, {1, 3, 10, 30});
  fault_length_ = milliseconds(step_ms * (1 + stream.choose(100)));
}

void UserClient::on_answer(const std::string& said) {
  said_ = as_short_line(said);
  if (site_) (*ground_.sites)[*site_].details += " -> " + said_;
}

void UserClient::before_sleep(Duration span) {
  constexpr Duration kShortPause = std::chrono::milliseconds(100);
  if (span > kShortPause && span - kShortPause <= kLongestSleep - slept_)
    slept_ += span - kShortPause;
}

bool UserClient::loses_answer() {
  if (!is_due(CallFault::lost_answer)) return false;
  fault_length_ /= 2;  // The client would not wait longer.
  record(programs::kAimedReset, "it gets no answer to");
  world_.ledger().injected("client.lost_answer");
  world_.ledger().effective("client.lost_answer");
  machine_.scheduler().sleep_for(fault_length_);
  return true;
}

void UserClient::after_call(Outcome outcome, const std::string& refusal, const std::string& value) {
  const std::string_view ending = outcome == Outcome::ok     ? kCallDone
                                  : outcome != Outcome::fail ? kCallUnknown
                                  : refusal.empty()          ? kCallFailed
                                                             : kCallRefused;
  std::string detail = as_short_line(refusal + value);
  if (!refusal.empty() && !said_.empty()) detail += ": " + said_;
  const std::string answer = concat({ending, detail.empty() ? "" : ": ", detail});
  world_.trace().note(0, OwnCallEvent{machine_.name(), call_, answer});
  const auto expected =
      ground_.counts.find(concat({kCountOfExpectedRefusal, refusal.empty() ? ending : refusal}));
  if (expected != ground_.counts.end()) ++expected->second;
  ++ground_.counts[concat({kCountOfCalls, workload_, "|", ending, "|", refusal, "|", operation_})];
  if (is_due(CallFault::pause_after)) pause("after");
  if (is_due(CallFault::kill_after)) kill("after");
}

// The call is only a remark, so a stored failure still has its fault when a fix reorders the calls.
void UserClient::record(const char* fault, std::string_view when) {
  ++world_.ledger().plans().begun[fault];
  record_fault(world_, {.name = fault,
                        .machines = {machine_.name()},
                        .length = fault_length_,
                        .remark = concat({when, " ", operation_})});
}

// A machine pauses or ends as soon as its fiber suspends.
void UserClient::pause(std::string_view when) {
  record(programs::kAimedPause, when);
  world_.at(world_.now() + fault_length_, [this] { machine_.resume(); });
  machine_.pause();
  machine_.scheduler().sleep_for(std::chrono::microseconds(1));
}

void UserClient::kill(std::string_view when) {
  record(programs::kAimedKill, when);
  ++ground_.counts[concat({kCountOfWantedFault, programs::kAimedKill})];
  is_killed_ = true;
  world_.at(world_.now() + fault_length_, [this] {
    is_killed_ = false;
    if (!machine_.is_running()) machine_.restart();
  });
  machine_.kill();
  machine_.scheduler().sleep_for(fault_length_);
}

}  // namespace keelson::scenarios
