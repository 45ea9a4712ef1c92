// Tested by tests/tools/gtest/test_clients.py, test_applications.py and test_placements.py.
#include "scenarios/node/storms/user/user_client.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/base/faults/fault_event.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/oracles/probe_claim.h"
#include "scenarios/node/storms/storm.h"
#include "sim/network/sim_network.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

class UserClient::StruckCall : public Call {
 public:
  StruckCall(UserClient& client, std::string_view its_operation, const std::string& arguments,
             Duration patience)
      : Call(client, its_operation, arguments),
        facts{operation, text, looks_like_read(), patience,
              FaultDraws::lease_in(arguments, client.machine_.clock().wall_ms())},
        client_(client) {}

  Moment moment(const std::string& side) const {
    return {side + " " + operation, side + " " + drawn.name};
  }
  // A line of a script strikes even after the healing, as a placed fault does.
  bool is_due(CallFault kind) const {
    return drawn.fault && drawn.fault->kind == kind &&
           (drawn.fault->on_strike || client_.draws_.may_strike());
  }

  void on_answer(const std::string& said) override {
    Call::on_answer(said);
    if (!drawn.sites.empty()) (*client_.ground_.sites)[drawn.sites[0]].details += " -> " + said_;
  }

  bool loses_answer() override {
    if (!is_due(CallFault::lost_answer)) return false;
    const PlacedFault& fault = drawn.fault.value();
    client_.record(programs::kAimedReset, fault,
                   {"it gets no answer to " + operation, moment("after").aim});
    client_.world_.ledger().injected("client.lost_answer");
    client_.world_.ledger().effective("client.lost_answer");
    client_.machine_.scheduler().sleep_for(fault.length);
    return true;
  }

  void end(Outcome outcome, const std::string& refusal, const std::string& value) override {
    const std::string earlier = client_.last_exchange();
    Call::end(outcome, refusal, value);
    client_.has_news_ = outcome == Outcome::ok && client_.last_exchange() != earlier;
    client_.after_call(*this, outcome);
  }

  // The client's probes count among those that meet a stale leader.
  void before_probe(std::size_t node, const std::string& target, int port) override {
    Storm& storm = *client_.ground_.storm;
    probe_.node = storm.cluster().id_of(1 + (node - 1) % storm.cluster().first_nodes());
    probe_.target = target;
    probe_.start = client_.world_.now();
    probe_number_ = ++client_.probe_number_;
    storm.oracles().stale_probes().on_start(probe_number_, client_.machine_, "GET", probe_, port);
  }

  void after_probe(int status) override {
    probe_.status = status;
    (void)client_.ground_.storm->oracles().stale_probes().on_end(probe_number_, probe_);
  }

  const FaultDraws::Call facts;
  FaultDraws::Drawn drawn;

 private:
  UserClient& client_;
  ProbeObservation probe_;
  std::uint64_t probe_number_ = 0;
};

void UserClient::start(std::size_t node) {
  constexpr Duration kSupervisorDelay = std::chrono::milliseconds(100);
  world_.network().host(name()).before_write = std::bind_front(&UserClient::before_write, this);
  if (role_ == Role::service) {
    machine_.set_on_ended(
        [this, kSupervisorDelay](sim::EndReason reason, const std::string& /*why*/) {
          if (reason == sim::EndReason::returned || reason == sim::EndReason::fail_stopped)
            (void)target_.end_after(kSupervisorDelay, target_.keep_down());
        });
  }
  machine_.start([this, node](Env& env) {
    Storm& storm = *ground_.storm;
    ClusterClient client(env, machine_, storm.context().report, storm.cluster().size(), this);
    client.use_node(node);
    has_news_ = false;
    if (machine_.incarnation() == 1 && ground_.has_rules_of_0_11) maybe_begin_late();
    // A killed client forgets what the script has captured by value.
    const Script fresh = script_;  // NOLINT(performance-unnecessary-copy-initialization)
    fresh(client);
    client.await_fibers();
  });
}

void UserClient::meet_faults() {
  if (ground_.explored_pause || !draws_.may_strike()) return;
  maybe_set_clock_wrong();
  if (role_ == Role::service && !ground_.timed_faults.empty()) on_timer();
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
  draws_.begin_operation(at);
}

void UserClient::renew_time_limit() {
  time_limit_begins_ = world_.now();
  forget_waits();
}

// --- the moments at which faults strike ---

std::unique_ptr<WatchedCall> UserClient::begin_call(std::string_view operation,
                                                    const std::string& arguments,
                                                    Duration patience) {
  auto call = std::make_unique<StruckCall>(*this, operation, arguments, patience);
  // A pause just before a write finds the most, because the client has checked its lease by then.
  std::optional<LongPause> pause = std::exchange(pause_of_next_call_, std::nullopt);
  if (!pause) pause = draws_.pause_in_lease(call->facts);
  if (!pause) pause = draw_long_pause("before " + call->operation, call->facts.is_read ? 8 : 1);
  if (pause && draws_.may_strike())
    pause_long(*pause,
               {"before " + call->operation, "before " + draws_.name_of_next(call->operation)});
  call->drawn = draws_.for_call(call->facts);
  strike_if_due(call->drawn.fault, /*is_after=*/false, call->moment("before"));
  call->show();
  return call;
}

void UserClient::after_call(StruckCall& call, Outcome outcome) {
  has_slept_since_call_ = false;
  const Moment moment = after_last_call_ = call.moment("after");
  if (const auto woken = draws_.after_call(call.facts, call.drawn, outcome, last_exchange()))
    wake(*woken, moment);
  strike_if_due(call.drawn.fault, /*is_after=*/true, moment);
  if (call.is_due(CallFault::clock_step)) step_clock(call.drawn.fault.value().clock_offset);
  if (const auto pause = draw_long_pause(moment.when, 16)) pause_long(*pause, moment);
}

void UserClient::before_sleep(Duration span) {
  CallRecorder::before_sleep(span);
  if (std::exchange(has_slept_since_call_, true)) return;
  // Long work may outlast the faults, so the healing waits for the call that follows it.
  if (span >= ground_.storm->options().safety_span / 2 && span <= std::chrono::minutes(1)) {
    pause_of_next_call_ = draw_long_pause("after its sleep", 1);
    if (pause_of_next_call_) ground_.put_off_healing(world_.now() + span + span / 8);
  }
  const Moment moment{"in its sleep " + after_last_call_.when, after_last_call_.aim};
  if (const auto pause = draw_long_pause(moment.when, 2)) pause_long(*pause, moment);
}

void UserClient::after_serving(const std::string& request) {
  const FaultDraws::Drawn drawn = draws_.for_answer(request);
  strike_if_due(drawn.fault, /*is_after=*/true,
                {"after its answer to " + request, "after " + drawn.name});
}

// A late read could change nothing. The client gives up on a late write before it is released.
void UserClient::before_write(sim::Pipe& out, const sim::Machine& to) {
  auto* const call = static_cast<StruckCall*>(present_call());
  if (out.is_held() || target_.takes_request(out, to, call != nullptr ? call->text : "its bytes"))
    return;
  if (call == nullptr || !call->is_due(CallFault::late_request)) return;
  if (call->facts.is_read && !call->drawn.fault.value().on_strike) return;
  const PlacedFault fault = std::exchange(call->drawn.fault, std::nullopt).value();
  const std::string_view name = name_of(FaultKind::hold_and_release);
  record(name, fault, {"the network holds its " + call->operation, call->moment("before").aim});
  // A client that calls until the healing must not put that off for ever.
  if (world_.now() < ground_.faults_end + ground_.put_off_by)
    ground_.put_off_healing(world_.now() + fault.length + kTimeToLand);
  suspend(name, fault, target_.hold_request(out, to, call->text));
}

// A service that answers by itself, or writes to its disk, does much between its calls.
void UserClient::on_timer() {
  constexpr Duration kPeriod =
      std::chrono::milliseconds(293);  // It is in step with no timer of a test.
  world_.at(world_.now() + kPeriod, [this] {
    if (world_.now() >= ground_.faults_end) return;
    const std::optional<FaultAction> fault =
        draws_.may_strike() ? draws_.for_timer() : std::nullopt;
    if (fault && machine_.is_running()) target_.strike(*fault);
    on_timer();
  });
}

// Only stored runs up to 0.11.0 have this, where it lets stop_all_clients() catch a short client.
void UserClient::maybe_begin_late() {
  if (!ground_.awaits_long_pause || !draws_.may_strike()) return;
  sim::ChoiceStream& stream =
      world_.choices().stream(stream_name(sim::StreamKind::aimed_fault, name() + "/start"));
  if (stream.chance(ground_.long_pauses_per_million))
    pause_here({CallFault::pause_before, ground_.storm->options().safety_span / 30},
               {"before it begins", ""});
}

std::optional<UserClient::LongPause> UserClient::draw_long_pause(const std::string& when,
                                                                 std::uint32_t rarity) {
  return has_news_ ? draws_.long_pause(when, last_exchange(), rarity) : std::nullopt;
}

void UserClient::maybe_set_clock_wrong() {
  const ClientClocks& most = ground_.clocks;
  if (most.drift_ppm_most == 0 && most.skew_most == Duration::zero()) return;
  sim::ChoiceStream& stream =
      world_.choices().stream(stream_name(sim::StreamKind::aimed_fault, name() + "/clock"));
  if (const std::int64_t drift_ppm = FaultDraws::deviation(stream, most.drift_ppm_most)) {
    ++world_.ledger().plans().begun["bad_clocks"];
    record_fault(world_, {.name = "bad_clocks",
                          .machines = {name()},
                          .remark = fmt::format("its clock drifts by {:+} ppm", drift_ppm)});
    machine_.clock().set_drift_ppm(static_cast<std::int32_t>(drift_ppm));
  }
  stream.begin_item();
  step_clock(Duration(FaultDraws::deviation(stream, most.skew_most.count())));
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

void UserClient::strike_if_due(const std::optional<PlacedFault>& fault, bool is_after,
                               const Moment& moment) {
  using enum CallFault;
  if (!fault || (!fault->on_strike && !draws_.may_strike())) return;
  if (fault->kind == (is_after ? kill_after : kill_before) ||
      fault->kind == (is_after ? crash_after : crash_before))
    end_here(*fault, moment);
  if (fault->kind != (is_after ? pause_after : pause_before)) return;
  if (!fault->puts_off_operations) return pause_here(*fault, moment);
  PlacedFault longer = *fault;
  ground_.put_off_by = fault->length;
  ground_.put_off_from = world_.now();
  longer.length += ground_.storm->options().safety_span;
  pause_here(longer, moment);
}

// The call is only a remark, so a stored failure still has its fault when a fix reorders the calls.
void UserClient::record(std::string_view name, const PlacedFault& fault, const Moment& moment) {
  ++world_.ledger().plans().begun[name];
  record_fault(world_, {.name = std::string(name),
                        .machines = {machine_.name()},
                        .length = fault.length,
                        .remark = moment.when,
                        .aim = moment.aim});
  if (!fault.on_strike) return;
  fault.on_strike();
  ground_.put_off_healing(world_.now() + fault.length + kTimeToLand);
}

void UserClient::suspend(std::string_view name, const PlacedFault& fault, UserMachine::End end,
                         Duration ripe_in) {
  UserMachine::End end_now = target_.end_after(fault.length, std::move(end));
  if (fault.waking == Waking::never && ripe_in == Duration::zero()) return;
  const sim::TrueTime until = world_.now() + fault.length;
  ground_.suspensions.push_back(
      {machine_.name(), name, fault.waking, until, std::move(end_now), world_.now() + ripe_in});
  ground_.last_change = world_.now();
  if (ground_.explored_pause) ground_.put_off_healing(until + kTimeToLand);
}

// The woken one goes first, or the order of the next two calls would be left to the network.
void UserClient::wake(std::size_t position, const Moment& moment) {
  const Suspension woken = std::move(ground_.suspensions[position]);
  ground_.suspensions.erase(ground_.suspensions.begin() + static_cast<std::ptrdiff_t>(position));
  world_.trace().note(0, WakingEvent{woken.client, woken.fault, name(), moment.aim});
  if (ground_.explored_pause) {
    // The rest of the pause would only make each of many runs slower.
    ground_.healing_not_before = world_.now() + kTimeToLand;
    for (const Suspension& other : ground_.suspensions)
      ground_.put_off_healing(other.until + kTimeToLand);
  }
  // A fiber may not start a machine, so the world ends the fault.
  world_.at(world_.now(), woken.end);
  machine_.scheduler().sleep_for(WakingEvent::kHeadStart);
}

// A machine pauses or ends as soon as its fiber suspends.
void UserClient::pause_here(const PlacedFault& fault, const Moment& moment, Duration ripe_in) {
  record(programs::kAimedPause, fault, moment);
  suspend(programs::kAimedPause, fault, target_.begin_pause(), ripe_in);
  machine_.scheduler().sleep_for(std::chrono::microseconds(1));
}

void UserClient::pause_long(const LongPause& pause, const Moment& moment) {
  constexpr Duration kAgeOfLease = std::chrono::seconds(2);  // It was taken before the pause.
  // A second pause begins during the first, or after it.
  const bool is_first = ground_.put_off_by == Duration::zero();
  const Duration earlier =
      std::clamp(world_.now() - ground_.put_off_from, Duration::zero(), ground_.put_off_by);
  ground_.put_off_by = std::max(ground_.put_off_by, earlier + pause.still);
  ground_.put_off_healing(world_.now() + pause.still + ground_.storm->options().safety_span);
  if (ground_.has_rules_of_0_11) return stop_all_clients(pause, moment);
  // A client that must see the lease both before and after its end needs an early operation, too.
  if (is_first) ground_.put_off_from = world_.now() + pause.head_start / 10;
  pause_here({CallFault::pause_before, pause.still + pause.head_start, pause.waking}, moment,
             pause.timeout - kAgeOfLease);
}

void UserClient::stop_all_clients(const LongPause& pause, const Moment& moment) {
  ground_.still_until = world_.now() + pause.still;
  for (UserClient* const other : ground_.under_faults) {
    if (other != this && other->is_busy())
      world_.at(ground_.still_until, other->target_.begin_pause());
  }
  pause_here({CallFault::pause_before, pause.still + pause.head_start},
             {fmt::format("{}; the other clients stand still until {} before its end", moment.when,
                          say(pause.head_start)),
              moment.aim});
}

void UserClient::end_here(const PlacedFault& fault, const Moment& moment) {
  const bool loses_power =
      fault.kind == CallFault::crash_before || fault.kind == CallFault::crash_after;
  const std::string_view name = loses_power ? programs::kAimedCrash : programs::kAimedKill;
  // The service's other fibers first send the answers that they have made.
  if (role_ == Role::service) machine_.scheduler().sleep_for(std::chrono::microseconds(1));
  record(name, fault, moment);
  const auto wanted = ground_.totals.counts.find(concat({kCountOfWantedFault, name}));
  if (wanted != ground_.totals.counts.end()) ++wanted->second;
  suspend(name, fault, target_.keep_down());
  loses_power ? machine_.crash() : machine_.kill();
  machine_.scheduler().sleep_for(fault.length);
}

}  // namespace keelson::scenarios
