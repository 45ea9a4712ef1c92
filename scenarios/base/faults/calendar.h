// Calendar: lets days pass within a storm of a few seconds, and sets one node's clock a year wrong.
//
// A day passes when every wall clock steps forward at once. The true time is always near noon, so
// the minutes by which other faults move a clock never change its date.
#pragma once

#include <cstddef>
#include <cstdint>

#include "scenarios/base/report.h"
#include "sim/choices.h"
#include "sim/world.h"

namespace keelson::scenarios {

class Calendar {
 public:
  static constexpr std::int64_t kMsPerDay = 86'400'000;

  // Draws the node whose clock goes wrong, and the direction. REQUIRES: the world has all its
  // machines, n1 to n<nodes> among them, and does not run on after this object is gone.
  // Unless `days_pass`, it leaves all clocks alone.
  Calendar(sim::World& world, Report& report, std::size_t nodes, bool days_pass = true);

  // After either call, it sets no clock wrong. The second says that another fault does.
  void keep_clocks_right() { error_ms_ = 0; }
  void expect_wrong_clocks() {
    keep_clocks_right();
    may_any_be_wrong_ = true;
  }

  // Says that a recovery may leave a group with one voter.
  void expect_only_voter() { expects_only_voter_ = true; }
  bool expects_only_voter() const { return expects_only_voter_; }

  bool days_pass() const { return days_pass_; }

  // Days count from 1970.
  std::int64_t today() const { return today_; }
  // Returns the earliest date that a node may give to something that happens on `day`. A node with
  // a slow clock goes by the other clocks, and may not have heard of the days that just passed.
  std::int64_t earliest_date(std::int64_t day) const {
    return error_ms_ < 0 || may_any_be_wrong_ ? first_day_ : day;
  }
  // Returns the same for the date that a given node may believe it is now.
  std::int64_t earliest_today(std::size_t node) const {
    if (!days_pass_) return today_ - 1;  // It may be just after midnight.
    return node == faulty_node_ || may_any_be_wrong_ ? earliest_date(today_) : today_;
  }
  bool may_be_fast(std::size_t node) const {
    return may_any_be_wrong_ || (node == faulty_node_ && error_ms_ > 0);
  }
  bool expects_wrong_clocks() const { return may_any_be_wrong_; }
  bool has_wrong_clock() const { return is_wrong_; }

  void pass_days(std::int64_t days);
  // Sometimes lets a day or two pass, and sometimes makes the clock wrong for up to three seconds.
  void disturb(sim::ChoiceStream& chance);

 private:
  void step_all(std::int64_t ms);
  void set_wrong(bool is_wrong);

  sim::World& world_;
  Report& report_;
  const bool days_pass_;
  const std::int64_t first_day_;
  std::int64_t today_;
  std::size_t faulty_node_ = 0;
  std::int64_t error_ms_ = 0;
  bool is_wrong_ = false;
  bool may_any_be_wrong_ = false;
  bool expects_only_voter_ = false;
};

}  // namespace keelson::scenarios
