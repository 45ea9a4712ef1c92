// The claim: a leader that has been replaced answers no probe with 200.
#include "scenarios/node/storms/scripts/rows.h"
#include "scenarios/node/workloads/operation_paths.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

// No other fault gets in the way of the parts, and leases stay on while clocks stop.
StormOptions without_random_faults() {
  StormOptions options = small_storm();
  options.safety_span = {};
  options.broken_clocks = true;
  options.s3_clients = 1;
  options.plan = FaultPlan();
  return options;
}

std::vector<Odds> with_shapes(std::vector<Odds> parts) {
  parts.insert(parts.end(), {{"member_changes", 250},
                             {"transfers", 300},
                             {"two_cores", 200},
                             {"five_voters", 200},
                             {"shared_port", 300}});
  return parts;
}

}  // namespace

ScenarioRows stale_leaders_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "leader_probe",
     .promise = "A stale leader never answers 200 on a leader probe, on any listener, by any "
                "spelling of its path, under the whole fault model.",
     .paths = together({"kv: forwarded to the leader", "raft: append rejected, backed up",
                        "raft: conflicting suffix truncated",
                        "raft: leader stepped down without quorum",
                        "raft: older term message answered"},
                       probe_paths()),
     .options = {.profile = whole_fault_model(), .operations = OperatorOptions{},
                 .operations_per_thousand = 400, .joiners = 1, .shards = ShardOperatorOptions{},
                 .shards_per_thousand = 400, .probe_interval = 60ms}},
    {.name = "default_group",
     .promise = "Leading some other group never makes a leader probe answer 200.",
     .paths = {"kv: forwarded to the leader"},
     .options = {.groups = 3, .profile = whole_fault_model(),
                 .operations = OperatorOptions{.transfers_per_thousand = 600},
                 .operations_per_thousand = 400, .joiners = 1, .shards = ShardOperatorOptions{},
                 .shards_per_thousand = 400, .probe_interval = 60ms}},
    {.name = "pause",
     .promise = "A leader that was frozen for longer than its lease wakes up as no leader.",
     .paths = together({"raft: leader stepped down without quorum"}, probe_paths()),
     .options = {.profile = only(
                     {{pause, 1000}, {slow_machine, 600}, {hold_and_release, 300}, {crash, 100}},
                     {.leader_aim_per_thousand = 800, .may_be_calm = false}),
                 .probe_interval = 40ms}},
    // A probe can rely only on its quorum round here: clocks stop, or run at any speed,
    // while answers of followers are stalled on cut links and come late.
    {.name = "broken_clocks",
     .promise = "A leader probe trusts no clock: while clocks stop or race, and leases are on, a "
                "stale leader still never answers 200.",
     .paths = {"probe: a 200 while a newer leader appeared"},
     .options = {.profile = only(
                     {{isolate, 300}, {cut_receives, 300}, {hold_and_release, 300}, {pause, 300},
                      {crash, 200}, {freeze_clock, 700}},
                     {.bad_network_per_thousand = 800, .drift_ppm_most = 300'000,
                      .leader_aim_per_thousand = 900, .may_be_calm = false}),
                 .broken_clocks = true, .stop_clocks_per_thousand = 900, .probe_interval = 20ms,
                 .s3_interval = 100ms}},
    {.name = "stale_leader",
     .promise = "No client gets 200 from a leader that was replaced while it was cut off or "
                "paused.",
     .paths = {"raft: read lost with leadership"},
     .options = {.nodes = 3, .groups = 1,
                 .profile = only(
                     {{isolate, 900}, {pause, 900}},
                     {.leader_aim_per_thousand = 1000, .may_be_calm = false}),
                 .probe_interval = 60ms},
     .without = {{Oracle::model_of_probes,
                  "It would fail a run at an unconfirmed 200 of a leader that is not stale."},
                 {Oracle::new_leaders, "A leader that is too new is not stale."}}},
    {.name = "replaced_leader",
     .promise = "A leader that was replaced while it was paused, or while its clock stood still, "
                "answers no leader probe with 200.",
     .paths = {"stale leader: it was replaced unawares"},
     .options = without_random_faults(),
     .parts = with_shapes({{"replaced_leader"}, {"late_replies", 500}})},
    {.name = "late_replies",
     .promise = "No client gets 200 because replies from before an election reach the old leader "
                "after it.",
     .paths = {"stale leader: replies were held across an election"},
     .options = without_random_faults(),
     .parts = with_shapes({{"late_replies"}}),
     .without = {{Oracle::model, "It would fail a run long before a client is misled."}}},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
