// Tested by tests/tools/gtest/test_clients.py and test_applications.py.
#include "scenarios/node/storms/user/user_machine.h"

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/base/faults/fault_event.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/storms/storm.h"
#include "scenarios/node/storms/user/user_client.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

bool UserMachine::can_suffer(FaultKind kind) {
  using enum FaultKind;
  constexpr FaultKind kKinds[] = {
      pause,        kill,        crash,           isolate,      cut_sends,
      cut_receives, cut_clients, step_wall_clock, freeze_clock, hold_and_release};
  return std::ranges::count(kKinds, kind) > 0;
}

void UserMachine::strike(const FaultAction& action) {
  announce(action, "");
  if (action.kind != FaultKind::step_wall_clock)
    ground_.put_off_healing(world_.now() + action.duration);
  if (action.kind == FaultKind::hold_and_release)
    ground_.put_off_healing(world_.now() + action.duration + kTimeToLand);
  if (End end = begin_fault(action)) (void)end_after(action.duration, std::move(end));
}

UserMachine::End UserMachine::strike_until(const FaultAction& action, const std::string& until) {
  announce(action, until);
  open_faults_.push_back(begin_fault(action));
  return [this, position = open_faults_.size() - 1] {
    if (const End end = std::exchange(open_faults_[position], nullptr)) end();
  };
}

void UserMachine::end_open_faults() {
  for (End& open : open_faults_) {
    if (const End end = std::exchange(open, nullptr)) end();
  }
}

void UserMachine::end_all_faults() {
  end_open_faults();
  for (End& timed : timed_faults_) {
    if (const End end = std::exchange(timed, nullptr)) end();
  }
}

void UserMachine::stop() {
  machine_.set_on_ended({});
  is_killed_ = false;
  end_process(machine_);
}

void UserMachine::announce(const FaultAction& action, const std::string& until) {
  CHECK(is_busy() && can_suffer(action.kind));
  FaultEvent event = event_of(action, {});
  event.machines.front() = name();
  if (!until.empty() || action.kind == FaultKind::step_wall_clock) event.length.reset();
  event.remark = until;
  ++world_.ledger().plans().begun[name_of(action.kind)];
  record_fault(world_, std::move(event));
}

// Returns null for a fault that ends by itself.
UserMachine::End UserMachine::begin_fault(const FaultAction& action) {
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

UserMachine::End UserMachine::begin_cut(FaultKind kind) {
  Nemesis& nemesis = ground_.storm->nemesis();
  std::vector<End> ends;
  const Cluster& cluster = ground_.storm->cluster();
  // A client has only servers to talk to, but any machine may call one of the others.
  const bool is_client = !std::ranges::contains(ground_.servers, &machine_) &&
                         std::ranges::contains(ground_.under_faults, name(), &UserClient::name);
  for (const auto& other : world_.machines()) {
    const bool serves =
        cluster.number_of(*other) > 0 || std::ranges::contains(ground_.servers, other.get());
    if (other.get() == &machine_ || (is_client && !serves)) continue;
    if (kind != FaultKind::cut_receives) ends.push_back(nemesis.cut_link(machine_, *other));
    if (kind != FaultKind::cut_sends) ends.push_back(nemesis.cut_link(*other, machine_));
  }
  return [ends] {
    for (const End& end : ends) end();
  };
}

UserMachine::End UserMachine::begin_hold(const FaultAction& action) {
  const auto hold = holds_.emplace(holds_.end());
  if (action.targets.size() > 1)
    hold->node = ground_.storm->cluster().machines()[action.targets[1]];
  return [this, hold] {
    if (hold->release) hold->release();
    holds_.erase(hold);
  };
}

bool UserMachine::takes_request(sim::Pipe& out, const sim::Machine& to, const std::string& call) {
  const auto named = std::ranges::find_if(holds_, [&](const Hold& hold) {
    return !hold.release && (hold.node == nullptr || hold.node == &to);
  });
  if (named == holds_.end() || out.is_held()) return false;
  named->release = hold_request(out, to, call);
  return true;
}

UserMachine::End UserMachine::hold_request(sim::Pipe& out, const sim::Machine& to,
                                           const std::string& call) {
  return out.hold_alone([&world = world_, client = name(), call, server = to.name()] {
    world.trace().note(0, LateRequestEvent{client, call, server});
  });
}

UserMachine::End UserMachine::end_after(Duration length, End end) {
  timed_faults_.push_back(std::move(end));
  const auto end_once = [this, position = timed_faults_.size() - 1] {
    if (const End due = std::exchange(timed_faults_[position], nullptr)) due();
  };
  world_.at(world_.now() + length, end_once);
  return end_once;
}

UserMachine::End UserMachine::begin_pause() {
  ++pauses_;
  machine_.pause();
  return [this] {
    if (--pauses_ == 0) machine_.resume();
    restart_if_free();
  };
}

UserMachine::End UserMachine::keep_down() {
  is_killed_ = true;
  ++kills_;
  return [this] {
    --kills_;
    restart_if_free();
  };
}

void UserMachine::restart_if_free() {
  if (!is_killed_ || kills_ > 0 || pauses_ > 0) return;
  is_killed_ = false;
  if (!machine_.is_running()) machine_.restart();
}

}  // namespace keelson::scenarios
