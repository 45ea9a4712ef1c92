// Tested by tests/tools/gtest/test_clients.py.
#include "scenarios/node/storms/user/user_client.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/base/faults/fault_event.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/storms/storm.h"
#include "sim/network/sim_network.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

// The healing may kill a minority of the nodes, so it leaves them this time for a late request.
constexpr Duration kTimeToLand = std::chrono::milliseconds(100);

// Each range just outlasts a timeout that applications commonly have. Long ones make a run dear.
Duration draw_long_time(sim::ChoiceStream& stream) {
  constexpr int kSeconds[] = {11, 31, 61, 121, 301};
  const Duration least = std::chrono::seconds(kSeconds[stream.choose_weighted({2, 24, 6, 2, 1})]);
  return least + least / 500 * static_cast<std::int64_t>(stream.choose(100));
}

// Returns a value from -most to most. The two ends find the most bugs, so they are more likely.
std::int64_t draw_deviation(sim::ChoiceStream& stream, std::int64_t most) {
  return most * pick<std::int64_t>(stream, {0, 4, -4, 4, -4, 3, -3, 2, -2, 1, -1}) / 4;
}

}  // namespace

void UserClient::start(std::size_t node) {
  if (is_raging()) maybe_set_clock_wrong();
  world_.network().host(name()).before_write = std::bind_front(&UserClient::before_write, this);
  machine_.start([this, node](Env& env) {
    Storm& storm = *ground_.storm;
    ClusterClient client(env, machine_, storm.context().report, storm.cluster().size(), this);
    client.use_node(node);
    has_news_ = false;
    if (machine_.incarnation() == 1 && ground_.has_rules_of_0_11) maybe_begin_late();
    // A killed client forgets what the script has captured by value.
    const Script fresh = script_;  // NOLINT(performance-unnecessary-copy-initialization)
    fresh(client);
  });
}

void UserClient::await_operation(sim::TrueTime faults_began, Duration at) {
  // A long pause of another client may put the operation off meanwhile.
  const auto put_off_by = [&] {
    return faults_began + at >= ground_.put_off_from ? ground_.put_off_by : Duration::zero();
  };
  for (std::optional<Duration> delay; delay != put_off_by();) {
    delay = put_off_by();
    const Duration left = std::max(faults_began + at + *delay - world_.now(), Duration::zero());
    CallRecorder::before_sleep(left);
    machine_.scheduler().sleep_for(left);
  }
  operation_at_ = at;
}

void UserClient::renew_time_limit() {
  time_limit_begins_ = world_.now();
  forget_waits();
}

// --- the faults that a script names ---

bool UserClient::can_suffer(FaultKind kind) {
  using enum FaultKind;
  constexpr FaultKind kKinds[] = {
      pause,        kill,        crash,           isolate,      cut_sends,
      cut_receives, cut_clients, step_wall_clock, freeze_clock, hold_and_release};
  return std::ranges::count(kKinds, kind) > 0;
}

void UserClient::strike(const FaultAction& action) {
  announce(action, "");
  if (action.kind != FaultKind::step_wall_clock) put_off_healing(action.duration);
  if (action.kind == FaultKind::hold_and_release) put_off_healing(action.duration + kTimeToLand);
  if (End end = begin_fault(action)) end_after(action.duration, std::move(end));
}

UserClient::End UserClient::strike_until(const FaultAction& action, const std::string& until) {
  announce(action, until);
  open_faults_.push_back(begin_fault(action));
  return [this, position = open_faults_.size() - 1] {
    if (const End end = std::exchange(open_faults_[position], nullptr)) end();
  };
}

void UserClient::end_open_faults() {
  for (End& open : open_faults_) {
    if (const End end = std::exchange(open, nullptr)) end();
  }
}

void UserClient::end_all_faults() {
  end_open_faults();
  for (End& timed : timed_faults_) {
    if (const End end = std::exchange(timed, nullptr)) end();
  }
}

void UserClient::announce(const FaultAction& action, const std::string& until) {
  CHECK(is_busy() && can_suffer(action.kind));
  FaultEvent event = event_of(action, {});
  event.machines.front() = name();
  if (!until.empty() || action.kind == FaultKind::step_wall_clock) event.length.reset();
  event.remark = until;
  ++world_.ledger().plans().begun[name_of(action.kind)];
  record_fault(world_, std::move(event));
}

// Returns null for a fault that ends by itself.
UserClient::End UserClient::begin_fault(const FaultAction& action) {
  using enum FaultKind;
  if (action.kind == pause) return begin_pause();
  if (action.kind == hold_and_release) return begin_hold(action);
  if (action.kind == kill || action.kind == crash) {
    action.kind == kill ? machine_.kill() : machine_.crash();
    return keep_down();
  }
  if (action.kind == step_wall_clock) {
    machine_.clock().step_wall(action.amount / std::chrono::milliseconds(1));
  } else if (action.kind == freeze_clock) {
    machine_.clock().freeze(action.duration);
  } else {
    return begin_cut(action.kind);
  }
  return nullptr;
}

UserClient::End UserClient::begin_cut(FaultKind kind) {
  Nemesis& nemesis = ground_.storm->nemesis();
  std::vector<End> ends;
  for (const sim::Machine* const node : ground_.storm->cluster().machines()) {
    if (kind != FaultKind::cut_receives) ends.push_back(nemesis.cut_link(machine_, *node));
    if (kind != FaultKind::cut_sends) ends.push_back(nemesis.cut_link(*node, machine_));
  }
  return [ends] {
    for (const End& end : ends) end();
  };
}

UserClient::End UserClient::begin_hold(const FaultAction& action) {
  const auto hold = holds_.emplace(holds_.end());
  if (action.targets.size() > 1)
    hold->node = ground_.storm->cluster().machines()[action.targets[1]];
  return [this, hold] {
    if (hold->release) hold->release();
    holds_.erase(hold);
  };
}

// --- the moments at which random faults strike ---

void UserClient::before_call(std::string_view operation, const std::string& arguments) {
  prepare_call(operation, arguments);
  const std::string when = "before " + this->operation();
  // A pause just before a write finds the most, because the client has checked its lease by then.
  std::optional<LongPause> pause = std::exchange(pause_of_next_call_, std::nullopt);
  if (!pause) pause = draw_long_pause(when, looks_like_read() ? 8 : 1);
  if (pause && is_raging()) pause_long(*pause, when);
  draw_fault();
  if (is_due(CallFault::pause_before)) pause_here(fault_length_, when);
  if (is_due(CallFault::kill_before)) kill_here(fault_length_, when);
  show_call();
}

void UserClient::on_answer(const std::string& said) {
  CallRecorder::on_answer(said);
  if (site_) (*ground_.sites)[*site_].details += " -> " + this->said();
}

bool UserClient::loses_answer() {
  if (!is_due(CallFault::lost_answer)) return false;
  const Duration length = fault_length_ / 2;  // The client would not wait longer.
  record(programs::kAimedReset, length, "it gets no answer to " + operation());
  world_.ledger().injected("client.lost_answer");
  world_.ledger().effective("client.lost_answer");
  machine_.scheduler().sleep_for(length);
  return true;
}

void UserClient::after_call(Outcome outcome, const std::string& refusal, const std::string& value) {
  const std::string earlier = last_exchange();
  CallRecorder::after_call(outcome, refusal, value);
  has_news_ = outcome == Outcome::ok && last_exchange() != earlier;
  has_slept_since_call_ = false;
  const std::string when = "after " + operation();
  if (is_due(CallFault::pause_after)) pause_here(fault_length_, when);
  if (is_due(CallFault::kill_after)) kill_here(fault_length_, when);
  if (is_due(CallFault::clock_step)) step_clock(next_clock_offset_);
  if (const auto pause = draw_long_pause(when, 16)) pause_long(*pause, when);
}

void UserClient::before_sleep(Duration span) {
  CallRecorder::before_sleep(span);
  if (std::exchange(has_slept_since_call_, true)) return;
  // Long work may outlast the faults, so the healing waits for the call that follows it.
  if (span >= ground_.storm->options().safety_span / 2 && span <= std::chrono::minutes(1)) {
    pause_of_next_call_ = draw_long_pause("after its sleep", 1);
    if (pause_of_next_call_) put_off_healing(span + span / 8);
  }
  const std::string when = "in its sleep after " + operation();
  if (const auto pause = draw_long_pause(when, 2)) pause_long(*pause, when);
}

// A late read could change nothing. The client gives up on a late write before it is released.
void UserClient::before_write(sim::Pipe& out, const sim::Machine& node) {
  if (out.is_held()) return;
  const auto named = std::ranges::find_if(holds_, [&](const Hold& hold) {
    return !hold.release && (hold.node == nullptr || hold.node == &node);
  });
  if (named != holds_.end()) {
    named->release = hold_request(out, node);
  } else if (is_due(CallFault::late_request) && !looks_like_read()) {
    fault_.reset();
    const Duration length = ClusterClient::kPatience + fault_length_;
    record(name_of(FaultKind::hold_and_release), length, "the network holds its " + operation());
    // A client that calls until the healing must not put that off for ever.
    if (world_.now() < ground_.faults_end + ground_.put_off_by)
      put_off_healing(length + kTimeToLand);
    end_after(length, hold_request(out, node));
  }
}

// --- the client's probes count among those that meet a stale leader ---

void UserClient::before_probe(std::size_t node, const std::string& target, int port) {
  Cluster& cluster = ground_.storm->cluster();
  probe_.node = cluster.id_of(1 + (node - 1) % cluster.first_nodes());
  probe_.target = target;
  probe_.start = world_.now();
  ground_.storm->oracles().stale_probes().on_start(++probe_number_, machine_, "GET", probe_, port);
}

void UserClient::after_probe(int status) {
  probe_.status = status;
  (void)ground_.storm->oracles().stale_probes().on_end(probe_number_, probe_);
}

// --- the draws. They are in the order that the table of streams expects of an aimed fault ---

bool UserClient::is_raging() const {
  return ground_.storm->is_raging();
}

std::string UserClient::stream_of_operation() const {
  return fmt::format("{}/{}", name(), operation_at_ / std::chrono::milliseconds(1));
}

sim::ChoiceStream& UserClient::add_site(const std::string& stream, const std::string& operation,
                                        const std::string& details) {
  const std::string full_name = stream_name(sim::StreamKind::aimed_fault, stream);
  ground_.sites->push_back(
      {full_name, ++items_[full_name], world_.now().ns, operation, name() + ": " + details});
  sim::ChoiceStream& draws = world_.choices().stream(full_name);
  draws.begin_item();
  return draws;
}

void UserClient::draw_fault() {
  fault_.reset();
  site_.reset();
  if (ground_.faults.empty() || !is_raging()) return;
  site_ = ground_.sites->size();
  sim::ChoiceStream& stream = add_site(stream_of_operation(), operation(), call());
  if (!stream.chance(ground_.faults_per_million)) return;
  fault_ = ground_.faults[stream.choose(ground_.faults.size())];
  const auto step_ms = pick<std::uint64_t>(stream, {1, 3, 10, 30});
  fault_length_ = std::chrono::milliseconds(step_ms * (1 + stream.choose(100)));
  if (fault_ == CallFault::clock_step)
    next_clock_offset_ = Duration(draw_deviation(stream, ground_.clocks.skew_most.count()));
}

// Only stored runs up to 0.11.0 have this, where it lets stop_all_clients() catch a short client.
void UserClient::maybe_begin_late() {
  if (!ground_.awaits_long_pause || !is_raging()) return;
  sim::ChoiceStream& stream =
      world_.choices().stream(stream_name(sim::StreamKind::aimed_fault, name() + "/start"));
  if (stream.chance(ground_.long_pauses_per_million))
    pause_here(ground_.storm->options().safety_span / 30, "before it begins");
}

std::optional<UserClient::LongPause> UserClient::draw_long_pause(const std::string& when,
                                                                 std::uint32_t rarity) {
  if (!ground_.awaits_long_pause || !has_news_ || !is_raging()) return std::nullopt;
  sim::ChoiceStream& stream = add_site(stream_of_operation() + "/long", when, last_exchange());
  if (!stream.chance(ground_.long_pauses_per_million / rarity)) return std::nullopt;
  ground_.awaits_long_pause = false;
  const auto tenths = static_cast<std::int64_t>(10 - stream.choose(10));
  return LongPause{ground_.storm->options().safety_span / 10 * tenths, draw_long_time(stream)};
}

void UserClient::maybe_set_clock_wrong() {
  const ClientClocks& most = ground_.clocks;
  if (most.drift_ppm_most == 0 && most.skew_most == Duration::zero()) return;
  sim::ChoiceStream& stream =
      world_.choices().stream(stream_name(sim::StreamKind::aimed_fault, name() + "/clock"));
  if (const std::int64_t drift_ppm = draw_deviation(stream, most.drift_ppm_most)) {
    ++world_.ledger().plans().begun["bad_clocks"];
    record_fault(world_, {.name = "bad_clocks",
                          .machines = {name()},
                          .remark = fmt::format("its clock drifts by {:+} ppm", drift_ppm)});
    machine_.clock().set_drift_ppm(static_cast<std::int32_t>(drift_ppm));
  }
  stream.begin_item();
  step_clock(Duration(draw_deviation(stream, most.skew_most.count())));
}

// --- the effects ---

void UserClient::step_clock(Duration offset) {
  const auto step = std::chrono::duration_cast<std::chrono::milliseconds>(offset) -
                    std::chrono::duration_cast<std::chrono::milliseconds>(clock_offset_);
  clock_offset_ = offset;
  if (step.count() == 0) return;
  const std::string_view fault = name_of(FaultKind::step_wall_clock);
  ++world_.ledger().plans().begun[fault];
  record_fault(world_, {.name = std::string(fault), .machines = {name()}, .amount = step});
  machine_.clock().step_wall(step.count());
}

// The call is only a remark, so a stored failure still has its fault when a fix reorders the calls.
void UserClient::record(std::string_view fault, Duration length, const std::string& remark) {
  ++world_.ledger().plans().begun[fault];
  record_fault(
      world_,
      {.name = std::string(fault), .machines = {name()}, .length = length, .remark = remark});
}

// A machine pauses or ends as soon as its fiber suspends.
void UserClient::pause_here(Duration length, const std::string& remark) {
  record(programs::kAimedPause, length, remark);
  end_after(length, begin_pause());
  machine_.scheduler().sleep_for(std::chrono::microseconds(1));
}

void UserClient::pause_long(const LongPause& pause, const std::string& when) {
  ground_.put_off_by = pause.still;
  put_off_healing(pause.still + ground_.storm->options().safety_span);
  if (ground_.has_rules_of_0_11) return stop_all_clients(pause, when);
  // A client that must see the lease both before and after its end needs an early operation, too.
  ground_.put_off_from = world_.now() + pause.head_start / 10;
  pause_here(pause.still + pause.head_start, when);
}

void UserClient::stop_all_clients(const LongPause& pause, const std::string& when) {
  ground_.still_until = world_.now() + pause.still;
  for (UserClient* const other : ground_.under_faults) {
    if (other != this && other->is_busy()) world_.at(ground_.still_until, other->begin_pause());
  }
  pause_here(pause.still + pause.head_start,
             fmt::format("{}; the other clients stand still until {} before its end", when,
                         say(pause.head_start)));
}

void UserClient::put_off_healing(Duration span) {
  ground_.healing_not_before = std::max(ground_.healing_not_before, world_.now() + span);
}

UserClient::End UserClient::hold_request(sim::Pipe& out, const sim::Machine& node) {
  return out.hold_alone([&world = world_, client = name(), call = call(), node = node.name()] {
    world.trace().note(0, LateRequestEvent{client, call, node});
  });
}

void UserClient::end_after(Duration length, End end) {
  timed_faults_.push_back(std::move(end));
  world_.at(world_.now() + length, [this, position = timed_faults_.size() - 1] {
    if (const End due = std::exchange(timed_faults_[position], nullptr)) due();
  });
}

void UserClient::kill_here(Duration length, const std::string& remark) {
  record(programs::kAimedKill, length, remark);
  ++ground_.totals.counts[concat({kCountOfWantedFault, programs::kAimedKill})];
  end_after(length, keep_down());
  machine_.kill();
  machine_.scheduler().sleep_for(length);
}

// Pauses and kills may overlap. The client goes on when the last of them has ended.
UserClient::End UserClient::begin_pause() {
  ++pauses_;
  machine_.pause();
  return [this] {
    if (--pauses_ == 0) machine_.resume();
    restart_if_free();
  };
}

UserClient::End UserClient::keep_down() {
  is_killed_ = true;
  ++kills_;
  return [this] {
    --kills_;
    restart_if_free();
  };
}

void UserClient::restart_if_free() {
  if (!is_killed_ || kills_ > 0 || pauses_ > 0) return;
  is_killed_ = false;
  if (!machine_.is_running()) machine_.restart();
}

}  // namespace keelson::scenarios
