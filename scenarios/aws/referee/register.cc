// Tested by tests/scenarios/aws/test_referee.py.
#include "scenarios/aws/referee/register.h"

#include <algorithm>

namespace keelson::scenarios::referee {

void Register::write(int value, const Answer& answer) {
  forget_the_past();
  if (answer.kind == Answer::Kind::unknown)
    open_.push_back({value, client_->now() + kLateWithin, answer.status == 500});
  if (!answer.is_ok()) return;
  narrow_to({value});
  for (OpenWrite& older : open_) older.is_overtaken = true;
}

void Register::reset() {
  forget_the_past();
  possible_ = {kAbsent};
  replaced_by_.clear();
}

bool Register::read(const Fits& fits, bool is_consistent) {
  forget_the_past();
  std::set<int> fitting = possible_;
  std::erase_if(fitting, std::not_fn(fits));
  const bool needs_open_write = fitting.empty();
  for (const OpenWrite& each : open_) {
    if (fits(each.value)) fitting.insert(each.value);
  }
  if (!is_consistent) {
    client_->require(std::ranges::any_of(recent_values(), fits),
                     "an old read shows a recent state");
    return fitting.empty();
  }
  client_->require(!fitting.empty(), "a consistent read shows the last write");
  if (needs_open_write && std::ranges::count_if(open_, fits, &OpenWrite::value) == 1) {
    const auto landed = std::ranges::find_if(open_, fits, &OpenWrite::value);
    client_->observe(landed->got_500, "a write that got a 500 has happened");
    client_->observe(!landed->got_500, "a write that got no answer has happened");
    client_->observe(landed->is_overtaken, "a write happens after a newer one");
    open_.erase(landed);  // It happens only once.
  }
  narrow_to(std::move(fitting));
  return false;
}

std::set<int> Register::present_values() {
  forget_the_past();
  std::set<int> values = possible_;
  for (const OpenWrite& each : open_) values.insert(each.value);
  return values;
}

std::set<int> Register::recent_values() {
  std::set<int> values = present_values();
  for (const auto& [value, time] : replaced_by_) values.insert(value);
  return values;
}

bool Register::has_write_under_way() {
  forget_the_past();
  return !open_.empty();
}

// A request may have been served at any time since its step began.
void Register::forget_the_past() {
  const Instant began = client_->step_began();
  std::erase_if(replaced_by_, [&](const auto& each) { return each.second + kOldWithin < began; });
  std::erase_if(open_, [&](const OpenWrite& each) {
    if (each.lands_by < began) possible_.insert(each.value);
    return each.lands_by < began;
  });
}

void Register::narrow_to(std::set<int> values) {
  for (const int value : possible_) replaced_by_[value] = client_->now();
  possible_ = std::move(values);
}

}  // namespace keelson::scenarios::referee
