#include "scenarios/base/faults/calendar.h"

#include <fmt/format.h>

#include "sim/machine.h"

namespace keelson::scenarios {

Calendar::Calendar(sim::World& world, Report& report, std::size_t nodes, bool days_pass)
    : world_(world),
      report_(report),
      days_pass_(days_pass),
      first_day_(world.machine("n1").clock().wall_ms() / kMsPerDay),
      today_(first_day_) {
  if (!days_pass) return;
  sim::ChoiceStream& chance = world.choices().stream("calendar");
  faulty_node_ = 1 + chance.choose(nodes);
  error_ms_ = (chance.choose(3) == 2 ? -365 : 365) * kMsPerDay;
  step_all(kMsPerDay / 2 - world.machine("n1").clock().wall_ms() % kMsPerDay);
}

void Calendar::pass_days(std::int64_t days) {
  today_ += days;
  step_all(days * kMsPerDay);
  world_.trace().remark(fmt::format("it is day {}", today_));
}

void Calendar::disturb(sim::ChoiceStream& chance) {
  if (!days_pass_) return;
  const bool is_new_day = chance.chance(80'000);
  if (is_new_day) pass_days(1 + static_cast<std::int64_t>(chance.choose(2)));
  if (!chance.chance(60'000) || is_wrong_ || error_ms_ == 0) return;
  set_wrong(true);
  const std::chrono::milliseconds span(100 + chance.choose(2900));
  world_.at(world_.now() + span, [this] { set_wrong(false); });
  report_.reached(error_ms_ > 0 ? "calendar: a clock was a year ahead"
                                : "calendar: a clock was a year behind");
}

void Calendar::step_all(std::int64_t ms) {
  for (const auto& machine : world_.machines()) machine->clock().step_wall(ms);
}

void Calendar::set_wrong(bool is_wrong) {
  is_wrong_ = is_wrong;
  sim::Machine& node = world_.machine(fmt::format("n{}", faulty_node_));
  node.clock().step_wall(is_wrong ? error_ms_ : -error_ms_);
}

}  // namespace keelson::scenarios
