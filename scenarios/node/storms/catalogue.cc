// Every scenario over Keelson's node is one row of the table below. START HERE.
// docs/internals/how-to-add.md shows how to add one. Tested by tests/scenarios/script_test.cc.
#include "scenarios/node/storms/catalogue.h"

#include <algorithm>

#include "scenarios/base/canary.h"
#include "scenarios/node/model/model.h"
#include "scenarios/node/storms/repairs/repair_walk.h"
#include "scenarios/node/storms/scripts/scripts.h"
#include "scenarios/node/walk/walk.h"
#include "scenarios/node/workloads/operation_paths.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

// These oracles can be switched off. The logs' oracles go on until the script calls end_logs().
enum class Oracle : std::uint8_t { model, model_of_probes, new_leaders, logs };

struct OracleOff {
  Oracle oracle;
  std::string_view reason;
};

struct ScenarioRow {
  std::string_view name;
  std::string_view promise;  // One sentence that is true of every run.
  Paths paths;               // Some seed of a gate must reach each of these.
  StormOptions options = {};
  std::vector<Odds> parts = {};
  bool draws_parts = false;  // A seed adds any other parts that fit, and a gate deals them out.
  // It lets a seed choose other options or parts.
  void (*vary)(sim::Choices& choices, ScenarioRow& row) = nullptr;
  // Without one, the storm starts, rages and finishes.
  std::function<void(ClusterScript&)> script = {};
  std::vector<OracleOff> without = {};
};

// --- short scripts ---

// The cut falls anywhere between the first entry of the change and its commit.
void cut_while_adding(ClusterScript& s) {
  s.start();
  s.sleep_up_to(500ms);
  const std::size_t leader = s.leader();
  bool is_added = false;
  s.after(1us * s.choices().choose(3000), [&] {
    if (!is_added) s.reached("members: the leader was cut off during a change");
    s.strike(FaultKind::isolate, {leader}, 2s);
  });
  s.set_role(GroupId(0), 4, MemberRole::voter);
  is_added = true;
  s.sleep(2s);
  s.hand_over(GroupId(0), 4);  // Only a voter can lead.
  s.finish();
}

// --- faults ---

// Each kind is on in so many runs of a thousand.
using FaultShares = std::initializer_list<std::pair<FaultKind, std::uint32_t>>;

FaultProfile only(FaultShares kinds, FaultProfile profile) {
  profile.none();
  for (const auto& [kind, per_thousand] : kinds) profile.set(kind, per_thousand);
  return profile;
}

// Faults of the disk alone, and what makes them matter: the ends of processes.
FaultProfile of_disks(FaultShares kinds, FaultProfile profile = {},
                      std::uint32_t bad_network = 200) {
  profile.bad_network_per_thousand = bad_network;
  profile.bad_clocks_per_thousand = 0;
  profile.bad_disk_per_thousand = 1000;
  profile.may_be_calm = false;
  return only(kinds, std::move(profile));
}

// --- settings of the nodes ---

// Segments, logs and chunks are outgrown all the time.
void small_logs(NodeConfig& config) {
  config.wal_segment_bytes = 4 << 10;
  config.wal_bytes_max = 12 << 10;
  config.log_bytes_max = 2 << 10;
}

// Most disks that fill up leave some of the reserve, for deletes.
void small_logs_and_reserve(NodeConfig& config) {
  small_logs(config);
  config.disk_reserve_bytes = 48 << 10;
}

void small_logs_and_chunks(NodeConfig& config) {
  small_logs(config);
  config.snapshot_chunk_bytes = 400;
}

// Entries come and are acknowledged singly, and elections are quick.
void single_entries(NodeConfig& config) {
  config.append_bytes_max = 1;
  config.election_timeout = 150ms;
  config.heartbeat_interval = 30ms;
}

// The state is written to its place often. The log keeps enough for a node that was away.
void many_pages(NodeConfig& config) {
  config.election_timeout = 150ms;
  config.heartbeat_interval = 30ms;
  config.wal_segment_bytes = 4 << 20;
  config.wal_bytes_max = 64 << 20;
  config.log_bytes_max = 64 << 10;
  config.state_unsaved_bytes_limit = 0;
}

// --- options, parts and paths that rows share ---

// The scenario is about one workload, beside which little else goes on.
StormOptions beside_workload(StormOptions options = {}, Duration s3_interval = 200ms) {
  options.nodes = 3;
  options.probes = false;
  options.s3_clients = 1;
  options.s3_interval = s3_interval;
  return options;
}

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

// One run in five moves hundreds of rows instead, which a copy needs several commands for.
void sometimes_move_bulk(sim::Choices& choices, ScenarioRow& row) {
  if (!choices.stream("shards/bulk").chance(200'000)) return;
  row.options = beside_workload({.groups = 3, .profile = row.options.profile});
  row.options.nodes = 0;
  row.options.shards = {.interval = 100ms, .splits_per_thousand = 100};
  row.parts = {{"bulk"}};
}

std::vector<Odds> with_days(std::string_view part) {
  if (part == "s3_versions") return {{part}};
  return {{part}, {"small_chunks"}, {"passing_days"}};
}

void draw_bucket_workload(sim::Choices& choices, ScenarioRow& row) {
  row.parts =
      with_days(pick<std::string_view>(choices.stream("s3_versions/workload"),
                                       {"s3_versions", "s3_locks", "s3_expiry", "s3_permissions"}));
}

void draw_settings_workload(sim::Choices& choices, ScenarioRow& row) {
  const bool has_versions = choices.stream("split_bucket/workload").choose(2) == 0;
  row.parts = with_days(has_versions ? "s3_versions" : "s3_permissions");
}

constexpr const char* kRepeatedItem =
    "dynamodb: a request of unknown outcome was answered through another node";

Paths queue_paths(const Paths& own) {
  return together(
      {"sqs: a message was received again", "sqs: others received while a message was hidden",
       "sqs: a receipt deleted its message", "sqs: a message went to the dead letters",
       "sqs: a batch with an invalid entry was refused",
       "sqs: a receive that waits was answered in a cluster at rest",
       "sqs: a send of unknown outcome was answered through another node"},
      own);
}

// --- the table, in the order in which it is listed to people ---

std::vector<ScenarioRow> scenario_rows() {
  using enum FaultKind;
  using Fate = scripts::GrowthStory::Fate;
  using Groups = scripts::GrowthStory::Groups;
  const StormOptions beside_filler{.nodes = 3,
                                   .probe_interval = 500ms,
                                   .s3_clients = 1,
                                   .s3_interval = 500ms,
                                   .plan = FaultPlan()};
  const StormOptions beside_transactions{.groups = 3,
                                         .profile = {.leader_aim_per_thousand = 600},
                                         .probes = false,
                                         .s3_clients = 1,
                                         .s3_interval = 150ms};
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
    {.name = "s3_register",
     .promise = "S3 objects are linearizable through retries to other nodes, whatever fails.",
     .paths = together({"s3: a client moved on to another node"}, s3_paths()),
     .options = {.profile = whole_fault_model(), .probes = false, .s3_clients = 4,
                 .s3_interval = 25ms}},
    {.name = "election_storm",
     .promise = "Leaders that die as soon as they win lose nothing and never share a term.",
     .paths = {"raft: conflicting suffix truncated"},
     .options = {.profile = only(
                     {{isolate, 700}, {crash, 900}, {kill, 500}, {partition, 500}},
                     {.leader_aim_per_thousand = 1000, .may_be_calm = false, .slot = 200ms}),
                 .leases = false}},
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
    {.name = "pause",
     .promise = "A leader that was frozen for longer than its lease wakes up as no leader.",
     .paths = together({"raft: leader stepped down without quorum"}, probe_paths()),
     .options = {.profile = only(
                     {{pause, 1000}, {slow_machine, 600}, {hold_and_release, 300}, {crash, 100}},
                     {.leader_aim_per_thousand = 800, .may_be_calm = false}),
                 .probe_interval = 40ms}},
    // Nothing but quorum rounds may stand behind a probe here: clocks stop, or run at any speed,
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
    // Figure 8 of the Raft paper: leaders are struck as soon as they begin to replicate, entries of
    // old terms wait in logs, and each goes by itself.
    {.name = "figure_eight",
     .promise = "An entry of an earlier term is never taken for committed by counting its copies, "
                "however leaders come and go.",
     .paths = {"raft: conflicting suffix truncated"},
     .options = {.nodes = 3, .groups = 1, .safety_span = 10s,
                 .profile = only(
                     {{slow_disk, 800}},
                     {.bad_network_per_thousand = 900, .leader_aim_per_thousand = 0,
                      .strike_leaders_per_thousand = 950, .may_be_calm = false}),
                 .leases = false, .probes = false, .s3_clients = 4, .s3_interval = 5ms,
                 .adjust = single_entries}},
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
    {.name = "split_votes",
     .promise = "Nodes that restart around a split vote never cut a lease short.",
     .paths = together({"storm: two nodes stood in one term",
                        "storm: the loser of an election restarted",
                        "raft: the last leader leads again at once"},
                       {model::kStepPaths.begin(), model::kStepPaths.end()}),
     .options = {.groups = 1,
                 .profile = only(
                     {{hold_and_release, 500}, {cut_one_way, 500}, {slow_disk, 400},
                      {wiped_disk, 200}},
                     {.drift_ppm_most = 40'000}),
                 .operations = OperatorOptions{.interval = 200ms}, .probe_interval = 800ms,
                 .s3_interval = 150ms},
     .script = scripts::split_votes},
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
    {.name = "false_refusals",
     .promise = "A connection that is refused while the leader runs cuts no lease short, and lets "
                "no single follower depose the leader.",
     .paths = {"model: suspect", "false refusals: one follower was refused",
               "false refusals: a running leader was replaced"},
     .options = small_storm(),
     .parts = {{"false_refusals"}, {"member_changes", 200}, {"transfers", 200},
               {"five_voters", 300}}},
    {.name = "torn_write",
     .promise = "A power loss in the middle of a write tears only data that was not synced.",
     .paths = {"wal: torn tail cut"},
     .options = {.profile = of_disks(
                     {{crash, 1000}, {crash_all, 700}, {slow_disk, 500}}, {.slot = 150ms}),
                 .probes = false, .s3_clients = 4, .s3_interval = 15ms}},
    // Writes take as long as elections do: a leader whose disk stalls is replaced while entries
    // that no other node has wait for it, and those of its successor come before they are written.
    {.name = "slow_disks",
     .promise = "No write is acknowledged before it is durable, however slow the disks are and "
                "however often the leader changes.",
     .paths = {"raft: conflicting suffix truncated"},
     .options = {.nodes = 3, .groups = 1,
                 .profile = of_disks(
                     {{slow_disk, 1000}, {isolate, 300}, {crash, 300}},
                     {.sync_latency_most = 70ms, .leader_aim_per_thousand = 1000, .slot = 150ms}),
                 .leases = false, .probes = false, .s3_clients = 6, .s3_interval = 5ms,
                 .adjust = single_entries}},
    {.name = "lost_sync",
     .promise = "A node whose sync fails ends rather than try again, and what was acknowledged is "
                "still there.",
     .paths = {"node: ended itself when its disk failed"},
     .options = {.profile = of_disks(
                     {{sync_error, 1000}, {write_error, 600}, {read_error, 300}, {crash, 700},
                      {crash_all, 300}},
                     {.leader_aim_per_thousand = 700, .slot = 150ms}),
                 .probes = false, .s3_clients = 4, .s3_interval = 15ms}},
    {.name = "disk_full",
     .promise = "A node without space acknowledges nothing, hands leadership to a node that has "
                "space, and takes writes again when there is space.",
     .paths = {"raft: leader without space handed over", "raft: space returned",
               "raft: a full disk took what frees space"},
     .options = {.profile = of_disks(
                     {{full_disk, 1000}, {crash, 300}, {isolate, 300}},
                     {.leader_aim_per_thousand = 600}),
                 .s3_clients = 4, .s3_interval = 20ms, .adjust = small_logs_and_reserve}},
    {.name = "rot",
     .promise = "Corrupt or misdirected data on a minority of disks is detected before it is used, "
                "and is restored from the peers.",
     .paths = {"node: refused to start on a harmed disk", "node: damaged state put aside",
               "raft: lost disk admitted as learner"},
     .options = {.safety_span = 5s,
                 .profile = of_disks(
                     {{rot, 1000}, {misdirected_write, 500}, {crash, 500}, {crash_all, 200}}),
                 .probes = false, .s3_clients = 3, .s3_interval = 20ms}},
    {.name = "misplaced_pages",
     .promise = "A page of the state that lies in the place of another is found before anybody "
                "relies on it, and the state comes back from the peers.",
     .paths = {"node: damaged state put aside"},
     .options = {.nodes = 3, .groups = 1,
                 .profile = of_disks(
                     {{misplaced_block, 1000}, {crash, 300}},
                     {.leader_aim_per_thousand = 300, .slot = 200ms}),
                 .leases = false, .probes = false, .s3_clients = 6, .s3_interval = 5ms,
                 .s3_keys_a_bucket = 100, .s3_value_bytes_most = 600, .adjust = many_pages}},
    {.name = "wiped_disk",
     .promise = "A node that comes back with an empty disk has no vote before the others have "
                "admitted it and it has caught up.",
     .paths = {"node: came back without its disk", "raft: learner promoted",
               "raft: message of another data directory refused"},
     .options = {.safety_span = 5s,
                 .profile = of_disks(
                     {{wiped_disk, 1000}, {crash, 500}, {isolate, 500}, {partition, 300}}),
                 .s3_clients = 3, .s3_interval = 30ms}},
    // Followers that come back find that what they need is gone everywhere.
    {.name = "snapshot_catch_up",
     .promise = "A follower that needs what every log has forgotten is brought up to date by a "
                "snapshot, while writes go on.",
     .paths = {"raft: log compacted", "raft: snapshot installed",
               "raft: snapshot chunk sent again"},
     .options = {.profile = of_disks(
                     {{isolate, 1000}, {crash, 800}, {kill, 500}, {reset_connections, 500},
                      {slow_disk, 300}},
                     {.leader_aim_per_thousand = 200}, /*bad_network=*/600),
                 .probes = false, .s3_clients = 4, .s3_interval = 10ms,
                 .adjust = small_logs_and_chunks}},
    {.name = "crash_loop",
     .promise = "A node that loses power again and again, in the middle of its recovery too, "
                "forgets nothing.",
     .paths = {"wal: torn tail cut"},
     .options = {.profile = of_disks({{crash_loop, 1000}, {crash, 500}, {slow_disk, 500}}),
                 .s3_clients = 3, .s3_interval = 20ms, .adjust = small_logs}},
    {.name = "membership_change",
     .promise = "Nodes join, vote, are demoted, replaced and removed under faults, and nothing "
                "that was acknowledged is lost.",
     .paths = {"operator: learner added", "operator: learner promoted", "operator: voter demoted",
               "operator: member removed", "operator: voter replaced",
               "raft: configuration rolled back", "raft: log of a group forgotten after a removal",
               "kv: served for a group that the node does not belong to"},
     .options = {.nodes = 3, .safety_span = 5s, .profile = whole_fault_model(),
                 .operations = OperatorOptions{.interval = 120ms, .transfers_per_thousand = 100},
                 .joiners = 3}},
    // Nothing but replacements, by joint consensus. Leaders are cut off on either side of the line
    // between the old members and the new, and nodes lose their disks, which replacements are for.
    {.name = "replace_node",
     .promise = "While one node takes another's place, what is decided has the majority of both "
                "configurations.",
     .paths = {"operator: voter replaced"},
     .options = {.nodes = 3, .safety_span = 5s,
                 .profile = only(
                     {{partition, 700}, {isolate, 500}, {crash, 700}, {kill, 300},
                      {hold_and_release, 300}, {slow_disk, 300}, {wiped_disk, 300}},
                     {.leader_aim_per_thousand = 700}),
                 .operations = OperatorOptions{
                     .interval = 80ms, .transfers_per_thousand = 0, .voters_most = 3},
                 .joiners = 2}},
    {.name = "transfer",
     .promise = "Leadership that is handed over, or meant to be, leaves no stale leader behind "
                "that answers reads or probes.",
     .paths = {"operator: leadership handed over"},
     .options = {.profile = {.leader_aim_per_thousand = 700, .slot = 300ms},
                 .operations = OperatorOptions{
                     .interval = 60ms, .transfers_per_thousand = 1000, .changes_membership = false},
                 .probe_interval = 30ms}},
    {.name = "rolling_restart",
     .promise = "Nodes that stop gracefully, one after another, break no promise, and their probes "
                "fail from the moment they are told to stop.",
     .paths = {"kv: forwarded to the leader"},
     .options = {.profile = only(
                     {{stop, 1000}},
                     {.leader_aim_per_thousand = 600, .may_be_calm = false, .slot = 500ms})}},
    // A rolling upgrade, and one that is taken back, while members change and leadership is handed
    // over.
    {.name = "mixed_version",
     .promise = "Nodes of different versions make one cluster, in which nothing is said that one "
                "of them could not read.",
     .paths = {"operator: leadership handed over", "operator: learner promoted"},
     .options = {.profile = only(
                     {{stop, 900}, {kill, 700}, {crash, 500}, {isolate, 300}},
                     {.may_be_calm = false}),
                 .operations = OperatorOptions{.interval = 100ms}, .joiners = 2,
                 .versions_change = true}},
    {.name = "swizzle",
     .promise = "Links that go one by one and come back in another order break no promise.",
     .paths = {"raft: leader stepped down without quorum"},
     .options = {.nodes = 5,
                 .profile = only(
                     {{swizzle, 1000}, {hold_and_release, 300}, {crash, 200}},
                     {.may_be_calm = false}),
                 .operations = OperatorOptions{.interval = 250ms, .transfers_per_thousand = 500},
                 .joiners = 1}},
    {.name = "swarm",
     .promise = "Every fault and every change of membership at once break no promise.",
     .paths = {"operator: leadership handed over", "operator: learner promoted"},
     .options = {.safety_span = 6s, .profile = whole_fault_model(), .operations = OperatorOptions{},
                 .joiners = 2, .shards = ShardOperatorOptions{}, .probe_interval = 60ms,
                 .s3_clients = 3}},
    {.name = "cut_while_adding",
     .promise = "A node that is added while its leader is cut off becomes a voter, and no promise "
                "breaks.",
     .paths = {"members: the leader was cut off during a change"},
     .options = {.nodes = 3, .groups = 1, .joiners = 1, .plan = FaultPlan(),
                 .has_old_nodes = false},
     .script = cut_while_adding},
    // Buckets with many objects, and lists that are scanned, are cut into pieces that change their
    // groups.
    {.name = "split_under_load",
     .promise = "Shards that are split and moved while they are written to and read lose nothing "
                "and answer with nothing old.",
     .paths = {"shards: split", "shards: began to move", "kv: a shard has moved",
               "kv: a batch over several groups", "kv: a read over several groups",
               "kv: a key changed while its shard was copied",
               "kv: a batch came after its shard had moved", "kv: a mirror decided a condition",
               "kv: a mirror was read"},
     .options = {.groups = 2, .safety_span = 5s, .profile = {.leader_aim_per_thousand = 600},
                 .shards = ShardOperatorOptions{.interval = 120ms, .splits_per_thousand = 500},
                 .probes = false, .s3_clients = 4, .s3_interval = 30ms, .s3_keys_a_bucket = 8},
     .parts = {{"appends"}},
     .vary = sometimes_move_bulk},
    {.name = "move_range",
     .promise = "Transactions are serializable while the shards of their keys move from group to "
                "group, whichever node crashes.",
     .paths = {"kv: a shard has moved", "kv: a move waited for a transaction",
               "kv: a transaction came after a shard had moved", "cycle: the ring was permuted",
               "bulk: rows changed while their shard moved"},
     .options = {.groups = 3, .safety_span = 5s, .profile = {.leader_aim_per_thousand = 600},
                 .shards = ShardOperatorOptions{.interval = 150ms, .splits_per_thousand = 200},
                 .probes = false},
     .parts = {{"cycle"}},
     .vary = sometimes_move_bulk},
    {.name = "grow",
     .promise = "New machines take their share of the groups under faults, and nothing is lost.",
     .paths = {"growth: a replica was replaced", "kv: a shard has moved"},
     .script = scripts::growth({.joiners = 2})},
    {.name = "machine_lost",
     .promise = "The replicas of a machine that never comes back are rebuilt on the others.",
     .paths = {"growth: a replica was replaced"},
     .script = scripts::growth({.founders = 5, .fate = Fate::is_lost})},
    {.name = "machine_leaves",
     .promise = "A machine that is told to leave gives away all its replicas under faults.",
     .paths = {"growth: a replica was replaced"},
     .script = scripts::growth({.joiners = 1, .fate = Fate::leaves})},
    {.name = "nine_to_three",
     .promise = "Nine copies become three under faults, one in each zone.",
     .paths = {"raft: log of a group forgotten after a removal",
               "kv: stamped without the default group"},
     .script = scripts::growth({.founders = 9, .has_zones = true})},
    {.name = "split_and_merge",
     .promise = "Groups are created, split and merged under faults until each machine has one.",
     .paths = {"growth: a group was created", "growth: two groups were merged",
               "node: added a group while it ran"},
     .script = scripts::growth({.joiners = 1, .groups = Groups::follow_machines})},
    {.name = "hot_key",
     .promise = "Busy groups are split between buckets, never inside one, and come to rest.",
     .paths = {"growth: a busy group was split at a bucket"},
     .script = scripts::growth({.groups = Groups::follow_load})},
    {.name = "nearly_full",
     .promise = "A machine with a small disk gets no more replicas than it has room for.",
     .paths = {"growth: a small disk took what it had room for"},
     .script = scripts::growth({.joiners = 2, .has_small_disk = true})},
    {.name = "shared_port",
     .promise = "Any node answers the leader probe for its machine, never 200 for a stale one.",
     .paths = {"growth: a replica went to a sibling", "probe: a sibling answered 200"},
     .script = scripts::growth({.has_zones = true, .cores = 2})},
    {.name = "wandering_groups",
     .promise = "Every node finds every leader, however often the groups have moved.",
     .paths = {"kv: a hint was corrected for an admin request",
               "kv: served for a group that the node does not belong to"},
     .options = {.nodes = 6, .groups = 3, .safety_span = 2s,
                 .profile = only(
                     {{partition, 500}, {isolate, 500}, {crash, 500}, {pause, 500},
                      {reset_connections, 500}},
                     {.bad_network_per_thousand = 0}),
                 .probes = false, .s3_interval = 4s,
                 .adjust = [](NodeConfig& config) { config.balance_interval = {}; },
                 .places_groups = true},
     .script = scripts::wandering_groups},
    {.name = "lost_disks",
     .promise = "A minority of lost disks costs nothing that was acknowledged; when a majority is "
                "lost, no node answers rather than one wrongly.",
     .paths = {"budget: a minority of the disks was lost and replaced",
               "budget: no answer after a majority of the disks was lost"},
     .options = {.s3_clients = 3, .plan = FaultPlan()},
     .script = scripts::lost_disks},
    {.name = "lost_majority",
     .promise = "A recovery keeps all that healthy groups and surviving replicas have, and "
                "replicas that return never serve as the old group.",
     .paths = {"recovery: a healthy group kept serving",
               "recovery: the old majority acknowledged a write",
               "recovery: a partial backup was taken", "recovery: it was interrupted",
               "recovery: of the default group", "recovery: during a move",
               "recovery: of a group without a replica",
               "recovery: a returned machine answered a read",
               "recovery: an old replica was overwritten",
               "recovery: one surviving replica was behind another",
               "recovery: a survivor still led a lost group"},
     .options = {.probe_interval = 400ms, .keeps_writes = false},
     .script = scripts::lost_majority},
    {.name = "lost_writes",
     .promise = "A node whose disk has dropped writes to its state serves no old rows after a "
                "restart, and gets the state back from its peers.",
     .paths = {"storm: a node restarted with a lost write that it had not found",
               "node: damaged state put aside", "raft: snapshot installed", "scrub: replicas agree",
               "scrub: found damage"},
     .options = {.nodes = 3, .groups = 1, .leases = false, .probes = false, .s3_clients = 4,
                 .s3_interval = 8ms, .s3_keys_a_bucket = 40, .s3_value_bytes_most = 1500,
                 .plan = FaultPlan()},
     .script = scripts::lost_writes},
    {.name = "all_protocols",
     .promise = "When all protocols meet faults, moves, recoveries and restores, every job "
                "finishes, every copy of a fact agrees, and only the writes that the operator gave "
                "up are lost.",
     .paths = {"shape: placement", "shape: two cores", "kv: a shard has moved",
               "all protocols: an object was copied", "all protocols: objects expired",
               "all protocols: a transaction was read whole",
               "all protocols: an index and a stream agreed with their table",
               "all protocols: an item expired, and an index was filled",
               "all protocols: a topic's queues had all its messages",
               "all protocols: dead letters were redriven",
               "all protocols: the store failed a batch",
               "all protocols: a wiped machine started with the same flags",
               "all protocols: a machine joined", "all protocols: some groups were recovered",
               "all protocols: all groups were recovered",
               "all protocols: a whole backup was restored",
               "all protocols: no stray row was stored"},
     .options = small_storm(),
     .parts = {{"object_jobs"}, {"expiry_jobs"}, {"item_jobs"}, {"table_jobs"}, {"topic_jobs"},
               {"redrive_jobs"}, {"small_chunks"}, {"stored_rows"}, {"wiped_machine", 250},
               {"joining_machine", 250}, {"recovery", 550}, {"restore", 200},
               {"partial_restore", 250}, {"shard_moves", 500}, {"bulk", 100}, {"placement", 450},
               {"two_cores", 400}, {"failed_batches", 650}}},
    {.name = "tours",
     .promise = "Through any node, each operation of the services answers as documented, and a "
                "refused request changes nothing.",
     .paths = {"tours: a whole tour was checked in a storm", "tours: a repeated step was checked",
               "tours: a write had an unknown outcome", "tours: a malformed write was refused"},
     .options = small_storm(),
     .parts = {{"tours"}, {"keys", 500}, {"small_chunks", 500}}},
    {.name = "requests",
     .promise = "Through any node, every drawn request gets the answer that a model predicts, and "
                "a write of unknown outcome takes effect wholly or not at all.",
     .paths = {"requests: a write had an unknown outcome",
               "requests: a read was checked against both outcomes of a write"},
     .options = small_storm(),
     .parts = {{"requests"}, {"keys", 700}, {"small_chunks", 500}, {"failed_batches", 300}}},
    {.name = "crowds",
     .promise = "Large requests and bursts are all served, slow clients delay only themselves, and "
                "no node works for long between two turns of Raft.",
     .paths = {"crowds: a request waited for memory", "crowds: bytes waited on the disk",
               "transport: call waited for its turn"},
     .options = small_storm(),
     .parts = {{"crowds"}}},
    {.name = "damaged_values",
     .promise = "A large value is served while any disk has a good copy. Otherwise only its key "
                "fails, and no node stops.",
     .paths = {"kv: a value was repaired from a peer", "damage: a value had no good copy",
               "kv: a snapshot had a lost value"},
     .options = small_storm(),
     .parts = {{"damaged_values"}, {"one_voter", 250}}},
    {.name = "damaged_pages",
     .promise = "Every row that some disk can read outlasts damaged pages on all nodes, and a "
                "recovery lists the others.",
     .paths = {"recovery: rows were salvaged", "damage: a row had no good copy",
               "node: a damaged state was given up for a checked one"},
     .options = small_storm(),
     .parts = {{"damaged_pages"}, {"one_voter", 250}}},
    {.name = "damaged_disks",
     .promise = "No acknowledged write is lost while one good copy exists, whichever files are "
                "damaged or cannot be read for a while.",
     .paths = {"damage: it struck a node that was down"},
     .options = small_storm(),
     .parts = {{"damage"}, {"damaged_values", 350}, {"damaged_pages", 300}, {"damaged_logs", 500},
               {"damaged_files", 300}, {"passing_errors", 300}, {"member_changes", 150},
               {"placement", 150}, {"two_voters", 150}, {"lost_logs", 200}, {"ruin", 250},
               {"one_voter", 250}}},
    {.name = "last_copy",
     .promise = "A follower gives up its state only for a snapshot that is readable and fits.",
     .paths = {"raft: a snapshot could not fit", "raft: state dropped to make room for a snapshot"},
     .options = {.keeps_writes = false},
     .script = scripts::last_copy},
    {.name = "foreign_directory",
     .promise = "A node with the directory of another cluster of the same name is refused: nothing "
                "that was acknowledged is lost, and nothing strange appears.",
     .paths = {"transport: data directory of another cluster refused",
               "raft: lost disk admitted as learner"},
     .options = {.probes = false},
     .script = scripts::foreign_directory,
     .without = {{Oracle::logs,
                  "Once there are two clusters, a node may have the log of either cluster."}}},
    // Every fault ends within its spell, and only founders lose data.
    {.name = "bootstrap_again",
     .promise = "Founders that lose their disks rejoin the cluster that they grew into. If no "
                "member reaches them and they bootstrap again, the younger cluster stops, never "
                "the older.",
     .paths = {"bootstrap: only one member could call",
               "bootstrap: the first node was admitted again",
               "bootstrap: the first cluster serves again"},
     .options = {.nodes = 1, .safety_span = 2s,
                 .profile = only(
                     {{partition, 500}, {isolate, 500}, {cut_one_way, 500}, {crash, 500},
                      {crash_all, 500}, {kill, 500}, {pause, 500}, {slow_disk, 500},
                      {reset_connections, 500}},
                     {.bad_network_per_thousand = 0}),
                 .joiners = 2, .has_old_nodes = false},
     .script = scripts::bootstrap_again,
     .without = {{Oracle::logs, "In half of the runs two clusters come to run side by side."}}},
    {.name = "probe_bounds",
     .promise = "A probe costs a follower nothing and a leader a shared round, is answered within "
                "its budget whatever is stuck, and is red from the moment of a drain.",
     .paths = {"bounds: a follower was asked by many", "bounds: a leader was asked by many",
               "bounds: a disk was stuck", "bounds: no peer was reachable",
               "bounds: stopped with probes in flight", "bounds: red before it stopped serving"},
     .options = {.nodes = 3, .probe_interval = 300ms, .s3_clients = 1, .plan = FaultPlan()},
     .script = scripts::probe_bounds},
    {.name = "without_leader",
     .promise = "After a short partition, and when a leader stops or runs out of space, there is a "
                "leader within half an election timeout, unless votes are split.",
     .paths = {"without leader: a cut was over", "without leader: a disk was full",
               "without leader: one was stopped", "raft: heard that the leader gave up",
               "raft: leader without space handed over"},
     .options = {.groups = 1, .probe_interval = 300ms, .s3_clients = 1, .plan = FaultPlan()},
     .script = scripts::without_leader},
    {.name = "deleted_space",
     .promise = "What is deleted gives its space back to all disks soon, and waits for no snapshot "
                "and no unfinished upload.",
     .paths = {"deleted space: the disks have it back"},
     .options = beside_filler,
     .script = scripts::deleted_space},
    {.name = "full_disks",
     .promise = "Whatever frees space can always be written: when everything is deleted from disks "
                "that are full, they have the space back, and small writes succeed again.",
     .paths = {"deleted space: a full disk refused a write",
               "deleted space: nothing at all was free", "deleted space: the disks have it back"},
     .options = beside_filler,
     .script = scripts::full_disks},
    {.name = "liveness",
     .promise = "While clients write and a minority stays broken, replicas catch up over slow "
                "links and on small disks, deleted data frees its space, and the leaders stay.",
     .paths = {"liveness: a replica caught up under load", "liveness: space returned under load",
               "raft: entries sent from a backlog",
               "raft: state dropped to make room for a snapshot"},
     .options = {.safety_span = 1s,
                 .profile = only({{crash, 500}, {partition, 500}}, {.bad_clocks_per_thousand = 0}),
                 .leases = false, .probes = false, .s3_clients = 1, .s3_interval = 200ms},
     .script = scripts::liveness},
    {.name = "cross_group_cycle",
     .promise = "Transactions over several groups are serializable, happen wholly or not at all, "
                "and leave no lock behind, whichever node crashes.",
     .paths = {"cycle: the ring was permuted", "entries: a commit was checked",
               "cycle: the ring was read beside those who permute it",
               "cycle: a transaction of unknown outcome",
               "kv: a lock was resolved by somebody else", "kv: a transaction was rolled forward",
               "kv: an expired transaction was rolled back"},
     .options = beside_transactions,
     .parts = {{"cycle"}}},
    {.name = "list_append",
     .promise = "Of transactions that read and append to lists of several groups, what each has "
                "read has an explanation by some serial order, and writers keep to real time.",
     .paths = {"list append: over several groups", "list append: an unknown outcome",
               "list append: what was unknown was seen",
               "kv: a lock was resolved by somebody else"},
     .options = beside_transactions,
     .parts = {{"appends"}}},
    // A coordinator waits for its answers while others roll its transaction back and forget it.
    // Silence of four seconds ends a connection, and with it what was held back.
    {.name = "late_messages",
     .promise = "A request that arrives when its transaction was long rolled back changes nothing, "
                "though its coordinator still waits.",
     .paths = {"list append: over several groups", "kv: prepared after the decision",
               "kv: an expired transaction was rolled back"},
     .options = {.nodes = 3, .groups = 3, .safety_span = 8s,
                 .profile = only(
                     {{hold_and_release, 1000}, {pause, 300}},
                     {.hold_most = 4s, .leader_aim_per_thousand = 300}),
                 .probes = false, .s3_clients = 1, .s3_interval = 150ms,
                 .transaction_clients = {.patience = 6s}},
     .parts = {{"appends"}}},
    {.name = "s3_full",
     .promise = "A bucket is linearizable as a whole: objects, conditions, copies, uploads in "
                "parts whose answers get lost, and listings whose pages come from any node.",
     .paths = {"s3 full: a condition was refused", "s3 full: two objects were deleted at once",
               "s3 full: an object was copied", "s3 full: an object was tagged",
               "s3 full: a page was listed", "s3 full: what a slow client had sent was collected",
               "s3 full: a copy failed after its 200", "s3 full: a listing went on elsewhere",
               "s3 full: an upload was completed", "s3 full: an upload was completed again",
               "s3 full: an upload was aborted"},
     .options = beside_workload({
                                    .shards = ShardOperatorOptions{
                                        .interval = 100ms, .splits_per_thousand = 500},
                                    .shards_per_thousand = 600}),
     .parts = {{"s3_full"}}},
    {.name = "s3_versions",
     .promise = "An acknowledged version keeps its content and its order until a client deletes it "
                "by its id or a rule expires it. Locks hold against a wrong clock, and a revoked "
                "permission cannot be used.",
     .paths = {"s3 versions: they were switched on", "s3 versions: a delete marker was made",
               "s3 versions: one was removed", "s3 versions: one was read by its id",
               "s3 versions: an old one was copied", "s3 versions: a listing went on",
               "calendar: a clock was a year ahead", "calendar: a clock was a year behind",
               "s3 locks: a shorter retention was refused",
               "s3 locks: a lock held against a wrong clock",
               "s3 locks: a version went after its date",
               "s3 expiry: an object expired in the storm",
               "s3 expiry: a key was overwritten while the expirer was held",
               "s3 expiry: an old version went in the storm", "s3 rights: a session ended",
               "s3 rights: a session was let in", "s3 rights: a user lost one",
               "s3 rights: a Deny bound root", "s3 rights: a deleted key was refused"},
     .options = beside_workload(),
     .vary = draw_bucket_workload},
    // The operator cuts a bucket's objects off from its settings, while clients change both.
    {.name = "split_bucket",
     .promise = "A bucket's policy and versioning bind all its objects, in whichever group.",
     .paths = {"kv: a mirror decided a condition", "kv: a mirror was read",
               "kv: a change removes mirrors"},
     .options = beside_workload({
                                    .groups = 3,
                                    .shards = ShardOperatorOptions{
                                        .interval = 60ms, .splits_per_thousand = 400,
                                        .shards_most = 7}}),
     .vary = draw_settings_workload},
    {.name = "s3_upgrade",
     .promise = "Settings that an older node would violate are refused until it is upgraded.",
     .paths = {"s3 upgrade: refused settings were accepted in the end"},
     .options = {.probe_interval = 400ms},
     .script = scripts::s3_upgrade},
    {.name = "dynamodb_item",
     .promise = "Items are linearizable with their conditions, and each step of a counter counts "
                "once, however often it is asked for.",
     .paths = {"dynamodb: a condition was refused", kRepeatedItem},
     .options = beside_workload(),
     .parts = {{"dynamodb_item"}}},
    {.name = "dynamodb_bank",
     .promise = "Transactions over tables and groups are serializable, and a token that is sent "
                "again through other nodes acts once.",
     .paths = {"dynamodb: a transaction over several tables was committed",
               "dynamodb: a transaction was cancelled by a condition",
               "dynamodb: all accounts were read at one moment", kRepeatedItem},
     .options = beside_workload({.groups = 3}),
     .parts = {{"dynamodb_bank"}}},
    {.name = "dynamodb_append",
     .promise = "Transactions that append to lists in several groups and read others are "
                "serializable, even when a token is retried at another node.",
     .paths = {"dynamodb: a transaction appended to lists and read others",
               "dynamodb: a list had changed since it was read",
               "dynamodb: a token was known again at another node", kRepeatedItem},
     .options = beside_workload({.groups = 3}),
     .parts = {{"dynamodb_append"}}},
    {.name = "dynamodb_index",
     .promise = "An index has what its table has, though it was filled while items changed.",
     .paths = {"dynamodb: an index was added", "dynamodb: an index was dropped",
               "dynamodb: an index was compared with its table"},
     .options = beside_workload({.groups = 3}),
     .parts = {{"dynamodb_index"}}},
    {.name = "dynamodb_expiry",
     .promise = "An item that is given more time before it was removed stays, one that has expired "
                "goes; and a batch with an invalid entry writes nothing.",
     .paths = {"dynamodb: a lease was renewed after it had ended",
               "dynamodb: an item had expired and was removed",
               "dynamodb: a batch with an invalid entry was refused",
               "dynamodb: a client's leases were queried", kRepeatedItem},
     .options = beside_workload(),
     .parts = {{"dynamodb_expiry"}}},
    {.name = "streams",
     .promise = "Every reader of a table's stream gets each committed change once, in order and "
                "without delay, or is told that it was trimmed after 24 hours.",
     .paths = {"streams: a transaction was read", "streams: an expiry was read",
               "streams: a reader resumed from its last number",
               "streams: a closed shard was read to its end", "streams: one was enabled again",
               "streams: an iterator expired", "streams: a reader was told of trimmed records",
               kRepeatedItem},
     .options = beside_workload({
                                    .groups = 3, .profile = {.bad_clocks_per_thousand = 800},
                                    .shards = ShardOperatorOptions(), .shards_per_thousand = 500},
                                400ms),
     .parts = {{"streams"}, {"passing_days"}}},
    // A message stays hidden for a second at least, so the storms of queues are long.
    {.name = "sqs_standard",
     .promise = "An acknowledged message is delivered until its latest receipt deletes it, is not "
                "delivered while it is hidden, and becomes a dead letter after as many receives as "
                "the queue allows.",
     .paths = queue_paths({"sqs: a message was received after its delay",
                           "sqs: an older receipt deleted nothing"}),
     .options = beside_workload({.safety_span = 6s}),
     .parts = {{"sqs_standard"}}},
    {.name = "sqs_fifo",
     .promise = "A group's messages come in their order, one batch at a time, and each once, "
                "however often it is sent.",
     .paths = queue_paths({"sqs: a late receipt was refused",
                           "sqs: a message followed another of its group",
                           "sqs: what was acknowledged was sent again and known",
                           "sqs: a receive was tried again under its attempt's id"}),
     .options = beside_workload({.safety_span = 6s}),
     .parts = {{"sqs_fifo"}}},
    {.name = "topics",
     .promise = "A published message reaches all queues of its topic or none, each once, and those "
                "of a FIFO topic in order.",
     .paths = {"topics: a message reached both queues",
               "topics: a publish of unknown outcome arrived",
               "topics: a FIFO message was published again",
               "storm: a batch was held after its read"},
     .options = beside_workload(),
     .parts = {{"topics"}}},
    {.name = "s3_events",
     .promise = "Each change of an object becomes one message for each rule that matches, and "
                "sequencers give the order of a key's changes.",
     .paths = {"s3 events: a put of unknown outcome had an event",
               "s3 events: a put of unknown outcome had none",
               "s3 events: a conditional put was refused",
               "s3 events: deleting nothing had no event",
               "s3 events: one change reached two queues", "s3 events: the rules were replaced",
               "kv: a shard has moved", "kv: a batch over several groups"},
     .options = beside_workload({
                                    .shards = ShardOperatorOptions{.splits_per_thousand = 400},
                                    .shards_per_thousand = 700}),
     .parts = {{"s3_events"}}},
    {.name = "admin",
     .promise = "What operators write through any node acts once and on the rightful leader, is in "
                "the audit once, and is refused as soon as their session or role is over.",
     .paths = {"admin: a write was forwarded and carried out",
               "admin: a write was known by its token", "admin: a write of unknown outcome",
               "admin: a record outlived the node that was asked",
               "admin: an ended session was refused",
               "admin: a role that was taken away was refused",
               "admin: a node still granted what the leader refused",
               "admin: a forged write was refused"},
     .options = beside_workload({.profile = {.strike_leaders_per_thousand = 300}}),
     .parts = {{"admin"}}},
    {.name = "calm_requests",
     .promise = "Between restarts, moves and repairs, every drawn request of every caller gets the "
                "whole answer that a model predicts. A recovery leaves data that agrees.",
     .paths = {"requests: all clocks leapt", "requests: a node restarted",
               "requests: a shard was split at a stored row, and moved",
               "requests: a repair had findings", "requests: a write overtook a lifecycle rule",
               "requests: a write overtook a backfill"},
     .options = {.probes = false},
     .script = scripts::calm_requests},
    {.name = "calm_tours",
     .promise = "Without faults, every step of every tour gets its documented answer.",
     .paths = {"tours: every tour has passed"},
     .options = {.probes = false},
     .script = scripts::calm_tours},
    {.name = "planned_operations",
     .promise = "A planned operation costs no request, and what it revokes opens nothing.",
     .paths = {"planned: a secret was replaced"},
     .options = {.joiners = 1, .probes = false},
     .script = scripts::planned_operations},
    {.name = "lost_settings",
     .promise = "The loss of all logs costs only the unsaved writes, brings no old value back, and "
                "lifts no protection of a bucket, table or queue.",
     .paths = {"manual: lost settings were checked"},
     .options = {.probes = false, .keeps_writes = false},
     .script = scripts::lost_settings},
    {.name = "restored_cluster",
     .promise = "A cluster that starts from images goes on from the newest, and refuses a machine "
                "that remembers more.",
     .paths = {"manual: a cluster served from its images"},
     .options = {.joiners = 1, .probes = false, .keeps_writes = false},
     .script = scripts::restored_cluster,
     .without = {{Oracle::logs, "After the restore, one index may have two committed entries."},
                 {Oracle::model, "The model assumes that a majority keeps its promises."}}},
    {.name = "watched_cluster",
     .promise = "While machines move, drain and die, the metrics and the probes say what the "
                "clients see.",
     .paths = {"manual: the metrics were checked"},
     .options = {.probes = false},
     .script = scripts::watched_cluster},
    {.name = "storm",
     .promise = "Whichever shape, workloads, faults, damage and operator a seed draws, the node "
                "keeps every promise that those do not weaken.",
     .paths = {"stale leader: it was replaced unawares", "outage: it began at any time",
               "outage: a group was away during shared work"},
     .options = small_storm(),
     .draws_parts = true},
  };
  // clang-format on
}

void run_row(ScenarioRow row, RunContext& context) {
  if (row.vary != nullptr) row.vary(context.choices, row);
  const auto is_off = [&row](Oracle oracle) {
    return std::ranges::count(row.without, oracle, &OracleOff::oracle) > 0;
  };
  row.options.has_model = !is_off(Oracle::model);
  row.options.model_sees_probes = !is_off(Oracle::model_of_probes);
  StormDraft draft(context, row.options,
                   row.draws_parts ? wishes_of_storm() : PartWishes{.odds = row.parts});
  draft.may_end_logs = is_off(Oracle::logs);
  if (is_off(Oracle::new_leaders)) draft.storm().claim().demand_own_entry({});
  if (row.draws_parts) draft.storm().limit_work();
  draft.run(row.script);
}

}  // namespace

const std::vector<Scenario>& all_scenarios() {
  static const std::vector<Scenario> scenarios = [] {
    std::vector<Scenario> all;
    for (const ScenarioRow& row : scenario_rows()) {
      all.push_back({row.name, row.promise, row.paths, std::bind_front(run_row, row)});
      if (row.draws_parts) all.back().deck = storm_deck;
    }
    all.push_back(repair_walk());
    // These two have no cluster.
    all.push_back(raft_walk());
    all.push_back(canary());
    return all;
  }();
  return scenarios;
}

const Scenario* find_scenario(std::string_view name) {
  const auto found = std::ranges::find(all_scenarios(), name, &Scenario::name);
  return found == all_scenarios().end() ? nullptr : &*found;
}

}  // namespace keelson::scenarios
