// Faults of links and clocks, and the leases that rest on both.
#include "scenarios/node/storms/scripts/rows.h"
#include "scenarios/node/workloads/operation_paths.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

ScenarioRows links_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "one_way_partition",
     .promise = "A node that can only send, or only receive, breaks no promise and does not stall "
                "the others for long.",
     .paths = {"raft: leader stepped down without quorum",
               "storm: the leader stayed although a follower did not hear it"},
     .options = {.profile = only(
                     {{cut_sends, 800}, {cut_receives, 800}, {cut_one_way, 800},
                      {hold_and_release, 500}, {crash, 100}},
                     {.leader_aim_per_thousand = 600, .may_be_calm = false})}},
    // At four in a hundred, two clocks part by less than the tenth that a lease allows.
    {.name = "clock_drift",
     .promise = "Reads stay linearizable, transactions over several groups serializable, and "
                "probes honest when clocks drift, step and stop.",
     .paths = {"raft: read under a lease", "list append: over several groups"},
     .options = {.groups = 3,
                 .profile = FaultProfile{.bad_clocks_per_thousand = 1000, .drift_ppm_most = 40'000}
                     .set(step_wall_clock, 1000).set(freeze_clock, 800),
                 .s3_clients = 3},
     .parts = {{"appends"}}},
    // Leaders are frozen while answers of followers wait for them, and cut off before they hear of
    // their successors. There are no probes, whose rounds would renew the lease.
    {.name = "lease_edges",
     .promise = "Reads under a lease stay linearizable when leaders are frozen and cut off at the "
                "worst of times.",
     .paths = together({"raft: read under a lease"}, s3_paths()),
     .options = {.profile = only(
                     {{pause, 900}, {crash, 200}, {isolate, 900}, {cut_receives, 500},
                      {hold_and_release, 300}},
                     {.bad_network_per_thousand = 800, .drift_ppm_most = 40'000,
                      .leader_aim_per_thousand = 900, .may_be_calm = false, .slot = 150ms}),
                 .probes = false, .s3_clients = 4, .s3_interval = 15ms,
                 .adjust = [](NodeConfig& config) {
                   config.lease = config.election_timeout * 9 / 10;
                 }}},
    {.name = "false_refusals",
     .promise = "A connection that is refused while the leader runs cuts no lease short, and lets "
                "no single follower depose the leader.",
     .paths = {"model: suspect", "false refusals: one follower was refused",
               "false refusals: a running leader was replaced"},
     .options = small_storm(),
     .parts = {{"false_refusals"}, {"member_changes", 200}, {"transfers", 200},
               {"five_voters", 300}}},
    {.name = "swizzle",
     .promise = "Links that go one by one and come back in another order break no promise.",
     .paths = {"raft: leader stepped down without quorum"},
     .options = {.nodes = 5,
                 .profile = only(
                     {{swizzle, 1000}, {hold_and_release, 300}, {crash, 200}},
                     {.may_be_calm = false}),
                 .operations = OperatorOptions{.interval = 250ms, .transfers_per_thousand = 500},
                 .joiners = 1}},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
