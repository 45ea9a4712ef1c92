// Tested by tests/sim/stream_table_test.cc.
#include "sim/stream_table.h"

#include "core/base/check.h"

namespace keelson::sim {

namespace {

namespace streams {

using enum StreamKind;
using enum StreamRow::Trait;
using enum StreamRow::Need::Sort;

constexpr StreamRow::Need kLongSleeps = {timing, "sleep", "sleeps that last longer than asked"};
constexpr StreamRow::Need kPreempted = {timing, "preemption", "a preempted thread"};
constexpr StreamRow::Need kOwnChoices = {input, "choices", "certain choices of the scenario"};

// Seeds and .repro files know a stream by its name, so no name may change.
constexpr StreamRow kRows[] = {
    {.kind = slot,
     .name = "plan/slot/",
     .family = "timed",
     .traits = of_plan | one_fault | by_slot,
     .length_at = 3},
    {.kind = follow_up,
     .name = "plan/follow/",
     .family = "timed",
     .traits = of_plan | one_fault | by_slot,
     .length_at = 3},
    {.kind = named_fault,
     .name = "plan/named/",
     .family = "timed",
     .traits = of_plan | one_fault,
     .length_at = 2},
    {.kind = operator_fault,
     .name = "plan/operator/",
     .family = "timed",
     .traits = of_plan | one_fault | by_slot},
    {.kind = rolling_isolation,
     .name = "plan/rolling/",
     .family = "timed",
     .traits = of_plan | one_fault},
    {.kind = failover, .name = "plan/failover/", .family = "timed", .traits = of_plan | one_fault},
    {.kind = tour, .name = "plan/tour/", .family = "timed", .traits = of_plan | one_fault},
    {.kind = played_line, .name = "plan/line/", .family = "timed", .traits = of_plan | one_fault},
    {.kind = aimed_fault,
     .name = "plan/aimed/",
     .family = "aimed",
     .traits = of_plan | fault_per_item,
     .length_at = 2},
    {.kind = power_loss,
     .name = "plan/power/",
     .family = "power",
     .traits = of_plan | fault_per_visit},
    {.kind = aws_fault, .name = "aws/", .family = "aws", .traits = of_plan | fault_per_visit},
    {.kind = clocks,
     .name = "plan/clocks",
     .family = "bad_clocks",
     .need = {condition, "bad_clocks", "a wrong clock"}},
    {.kind = midnight,
     .name = "plan/test/midnight",
     .family = "bad_clocks",
     .need = {condition, "bad_clocks", "a start at an unusual time"}},
    {.kind = links,
     .name = "plan/links",
     .family = "bad_network",
     .need = {condition, "bad_network", "a bad network"}},
    {.kind = disks,
     .name = "plan/disks",
     .family = "bad_disk",
     .need = {condition, "bad_disk", "disks that are slow, or keep unsynced data"}},
    {.kind = syncs,
     .name = "plan/syncs",
     .family = "bad_disk",
     .need = {condition, "bad_disk", "slow syncs"}},
    {.kind = lost_data,
     .name = "plan/outcome",
     .need = {condition, "bad_disk", "the loss of certain unsynced data"}},
    {.kind = hearing_order,
     .name = "plan/order/",
     .need = {timing, "order", "connections that learn of a fault out of order"}},
    {.kind = long_sleeps, .name = "plan/tactics/sleep", .need = kLongSleeps},
    {.kind = timer_slack, .name = "plan/tactics/slack", .need = kLongSleeps},
    {.kind = value_sizes, .name = "plan/fit/values/", .need = {input, "values", "large values"}},
    {.kind = processors,
     .name = "plan/fit/processors",
     .need = {condition, "processors", "several processors"}},
    {.kind = resume,
     .name = "resume/",
     .traits = 0,
     .need = {timing, "resume", "a certain order of threads after a pause"}},
    {.kind = delay_at_call,
     .name = "preempt/",
     .family = "preemption",
     .traits = of_plan | preempts,
     .need = kPreempted},
    {.kind = delay_at_place,
     .name = "preempt/at/",
     .family = "preemption",
     .traits = of_plan | preempts,
     .need = kPreempted},
    {.kind = preemption,
     .name = "preemption/",
     .family = "preemption",
     .traits = of_plan | preempts,
     .need = kPreempted},
    {.kind = spurious_wake_up,
     .name = "preemption/wake-up/",
     .family = "preemption",
     .need = {timing, "wake-up", "a wait that ends without a signal"}},
    {.kind = schedule,
     .name = "schedule/",
     .traits = 0,
     .need = {timing, "schedule", "a certain order of ready tasks"}},
    {.kind = network,
     .name = "net/",
     .family = "bad_network",
     .traits = 0,
     .need = {timing, "network", "a late, split or lost message"}},
    {.kind = disk,
     .name = "disk/",
     .family = "bad_disk",
     .traits = 0,
     .need = {timing, "disk", "a slow disk, or the loss of only some unsynced data"}},
    {.kind = uptime, .name = "clock/", .traits = 0, .need = {input, "uptime", "a certain uptime"}},
    {.kind = random,
     .name = "random/",
     .traits = 0,
     .need = {input, "random", "certain random numbers"}},
    {.kind = client,
     .name = "client/",
     .traits = 0,
     .need = {input, "requests", "certain requests"}},
    {.kind = referee, .name = "plan/referee", .need = kOwnChoices},
    {.kind = node_storm, .name = "storm/", .need = kOwnChoices},
    {.kind = swarm, .name = "plan/swarm"},
    {.kind = fit, .name = "plan/fit/"},
    {.kind = calibration, .name = "plan/known/"},
    {.kind = tactics, .name = "plan/tactics/"},
    {.kind = target, .name = "plan/aim/", .traits = of_plan | by_slot},
    {.kind = script_step, .name = "plan/script/"},
    {.kind = aimed_rate, .name = "plan/aimed"},
    {.kind = operator_rate, .name = "plan/operator"},
    {.kind = power_rate, .name = "plan/power"},
    {.kind = preemption_rate, .name = "plan/preemption"},
    {.kind = aws_rates, .name = "plan/aws"},
    {.kind = test_style, .name = "plan/test/"},
    {.kind = place_plan, .name = "plan/places"},
    {.kind = place_tactics, .name = "plan/places/"},
    {.kind = places, .name = "places/"},
    {.kind = wakes, .name = "plan/wakes/"},
    {.kind = waking, .name = "plan/waking/"},
    {.kind = left_out_kinds, .name = "plan/left out/"},
    {.kind = strike, .name = "storm/strike"},
    {.kind = rot, .name = "nemesis/rot", .traits = 0},
    {.kind = shuffle, .name = "world/shuffle", .traits = 0},
    {.kind = control, .name = "given/control"},
    {.kind = no_damage, .name = "given/control without damage"},
    {.kind = former_rules, .name = "given/rules of 0.5"},
    {.kind = rules_of_0_8, .name = "given/rules of 0.8"},
    {.kind = rules_of_0_10, .name = "given/rules of 0.10"},
    {.kind = script_cut, .name = "given/without last line"},
    {.kind = skipped_line, .name = "given/without line/"},
    {.kind = explored_pause, .name = "given/explored pause"},
    {.kind = own, .name = "", .traits = 0, .need = kOwnChoices},
};
static_assert(std::size(kRows) == static_cast<std::size_t>(own) + 1, "each kind has a row");

}  // namespace streams

}  // namespace

std::span<const StreamRow> stream_table() {
  return streams::kRows;
}

std::string stream_name(StreamKind kind, std::string_view which) {
  const StreamRow& row = streams::kRows[static_cast<std::size_t>(kind)];
  CHECK(row.kind == kind);
  CHECK(which.empty() || row.name.ends_with('/'));
  return std::string(row.name).append(which);
}

std::string stream_name(StreamKind kind, std::uint64_t which) {
  return stream_name(kind, std::to_string(which));
}

const StreamRow& row_of_stream(std::string_view name) {
  CHECK(!name.empty());
  const StreamRow* longest = &stream_table().back();
  for (const StreamRow& row : streams::kRows) {
    if (row.name.size() <= longest->name.size() || row.name.front() != name.front()) continue;
    if (row.name.ends_with('/') ? name.starts_with(row.name) : name == row.name) longest = &row;
  }
  return *longest;
}

std::string_view which_stream(std::string_view name) {
  return name.substr(row_of_stream(name).name.size());
}

}  // namespace keelson::sim
