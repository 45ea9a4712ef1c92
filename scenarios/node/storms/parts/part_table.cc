// Tested by tests/scenarios/storm_parts_test.cc. docs/reference/storm-parts.md lists them.
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

// No workload needs kKeptWrites: it ends before a loss, or knows what was given up.
// These workloads compare with the logs, or count deliveries, which a recovery may repeat.
constexpr std::uint32_t kWholeLogs = kOneEpoch;
constexpr std::uint32_t kPlainClients = kOpenServices;
constexpr std::uint32_t kJobs = kOpenServices | kNewVersions | kTrueDate;
// Days pass in these workloads, and a majority of the clocks outvotes one that is wrong.
constexpr std::uint32_t kCalendar = kJobs | kThreeVoters | kFixedMembers;
// These episodes follow one row on every replica, so that row must stay where it is.
constexpr std::uint32_t kStableReplicas = kFixedMembers | kNoPlanner | kFixedShards | kNewVersions;
// Two founders are lost. The oracle takes each other founder for a voter with a whole copy.
constexpr std::uint32_t kBeforeLoss = kFaultBudget | kThreeVoters | kFixedMembers | kNewVersions;
constexpr std::uint32_t kLoss = kFaultBudget | kKeptWrites;

std::vector<Odds> with_jobs(std::vector<Odds> odds) {
  for (const char* const part : {"object_jobs", "expiry_jobs", "item_jobs", "table_jobs",
                                 "topic_jobs", "redrive_jobs", "shard_moves"}) {
    odds.push_back({part, 500});
  }
  return odds;
}

// clang-format off
std::vector<StormPart> episode_rows() {
  return {
    // name, function, runs in 1,000, needs, weakens, brings
    // Only a majority can outvote a row.
    {"wrong_row", add_wrong_row, 15, kStableReplicas | kThreeVoters},
    {"tight_disk", nullptr, 10, 0, 0, {{"wrong_row"}}},
    // An operator with a token could cut the logs, which have the last good copy.
    {"fresh_damage", add_fresh_damage, 15, kStableReplicas | kOpenAdmin, 0, {{"one_voter", 400}}},
    {"damaged_values", nullptr, 50, 0, 0, {{"damage"}, {"damaged_pages", 200}}},
    {"damaged_pages", nullptr, 50, 0, kOneEpoch, {{"damage"}, {"placement", 150}}},
    {"damaged_logs", nullptr, 60, 0, 0, {{"damage"}, {"two_voters", 200}}},
    {"damaged_files", nullptr, 20, 0, kOneEpoch, {{"damage"}}},
    {"passing_errors", nullptr, 20, 0, 0, {{"damage"}}},
    // It spends all that a group can lose. Earlier releases repair less.
    {"damage", add_damage, 0, kFaultBudget | kJobs | kNewestVersion, kFaultBudget | kReadableValues,
     {{"one_voter", 150}}},
    // With fewer voters, the machine is no minority.
    {"wiped_machine", add_wiped_machine, 30, kThreeVoters},
    // The operator of members would admit or remove the same machine.
    {"joining_machine", add_joining_machine, 30, kFixedMembers | kNewVersions},
    {"new_peer_secret", add_new_peer_secret, 30, kNewVersions},
    {"lost_keys", add_lost_keys, 30, kNewVersions, 0, {{"keys"}}},
    {"replaced_leader", add_replaced_leader, 250, 0, 0,
     {{"member_changes", 300}, {"transfers", 400}, {"two_cores", 200}, {"shared_port", 400}}},
    {"late_replies", add_late_replies, 100, 0, kRunningClocks},
    {"false_refusals", add_false_refusals, 120},
    {"outage", add_outage, 200, 0, 0,
     {{"placement", 350}, {"three_groups", 900}, {"cycle", 750}, {"appends", 250}}},
    {"drain", add_drain, 30, 0, 0, {{"two_cores", 300}}},
    // It demands that all are served soon, and a megabyte in tiny chunks takes longer.
    {"crowds", add_crowds, 60, kPlainClients | kLargeChunks | kFreeListeners},
    {"full_listener", add_full_listener, 30, 0, kFreeListeners},
    {"recovery", add_disaster, 55, kBeforeLoss, kLoss,
     with_jobs({{"placement", 500}, {"three_groups", 700}})},
    {"restore", add_disaster, 10, kBeforeLoss, kLoss, with_jobs({})},
    {"partial_restore", add_disaster, 10, kBeforeLoss, kLoss, with_jobs({{"placement"}})},
    // It counts as a lost disk. Only peers of this release notice it, if they have been members.
    {"restored_image", add_restored_image, 120,
     kFaultBudget | kThreeVoters | kFixedMembers | kNewestVersion, kFaultBudget},
    // The newest image must have every group. The recovery leaves one voter at first.
    {"cluster_images", add_cluster_images, 30,
     kFaultBudget | kFixedMembers | kNewestVersion | kNoPlanner,
     kFaultBudget | kFixedMembers | kOneEpoch | kThreeVoters, {{"two_voters", 200}}},
    // A copy whose files are damaged may not know that its addresses have changed.
    {"copied_machine", add_copied_machine, 60, kFaultBudget, 0, {{"two_cores", 150}}},
    // The wrong clocks must stay a minority, also after a loss. Earlier releases hide theirs.
    {"wrong_clocks", add_wrong_clocks, 120,
     kTrueDate | kThreeVoters | kFixedMembers | kNewestVersion | kKeptWrites, kCloseClocks,
     {{"dynamodb_expiry", 300}, {"sqs_standard", 200}, {"sqs_fifo", 150}}},
    // Its oracle demands three voters, and a recovery begins with one.
    {"growth_orders", add_growth_orders, 20, kFaultBudget, 0, {{"placement"}}},
  };
}

std::vector<StormPart> shape_rows() {
  return {
    // The planner would undo the changes.
    {"member_changes", add_member_changes, 120, kNoPlanner, kFixedMembers, {{"few_voters", 400}}},
    {"few_voters", add_few_voters, 0, 0, kThreeVoters, {{"member_changes"}}},
    {"transfers", add_transfers, 120},
    {"shard_moves", add_shard_moves, 200, 0, kFixedShards, {{"three_groups", 800}, {"bulk", 100}}},
    // A cluster has one shape.
    {"placement", add_placement, 50, kUsualShape | kNewVersions, kUsualShape | kNoPlanner},
    {"two_cores", add_two_cores, 40, kUsualShape | kNewVersions, kUsualShape | kNoPlanner},
    {"one_voter", add_one_voter, 80, kUsualShape, kUsualShape | kThreeVoters},
    {"two_voters", add_two_voters, 50, kUsualShape, kUsualShape | kThreeVoters},
    {"three_voters", nullptr, 0, kUsualShape, kUsualShape},
    {"four_voters", add_four_voters, 50, kUsualShape, kUsualShape},
    {"five_voters", add_five_voters, 80, kUsualShape, kUsualShape},
    {"three_groups", add_three_groups, 0},
    {"many_groups", add_many_groups, 30},
    {"shared_port", add_shared_port, 200},
    {"mixed_versions", add_mixed_versions, 40, 0, kNewestVersion},
    // It keeps out the parts whose features are newer than the oldest protocol.
    {"old_versions", nullptr, 90, 0, kNewVersions, {{"mixed_versions"}}},
    {"failed_batches", add_failed_batches, 100},
    {"changing_settings", add_changing_settings, 300},
    {"small_knobs", add_small_knobs, 500},
  };
}

std::vector<StormPart> workload_rows() {
  const std::vector<Odds> chunks = {{"small_chunks"}};
  const std::vector<Odds> jobs = {{"small_chunks", 700}, {"stored_rows", 800}};
  const std::vector<Odds> days = {{"passing_days", 800}, {"small_chunks", 900}};
  // These clients sign by their own clocks, and open a connection to each listener.
  constexpr std::uint32_t kAllServices = kCloseClocks | kOpenServices | kTrueDate | kFreeListeners;
  constexpr std::uint32_t kAnyDay = (kCalendar & ~kTrueDate) | kCloseClocks;
  return {
    {"tours", add_tours, 80, kAllServices | kWholeLogs, kOpenAdmin,
     {{"keys", 500}, {"small_chunks", 500}}},
    {"requests", add_requests, 150, kAllServices | kWholeLogs | kNewVersions, 0,
     {{"keys", 600}, {"small_chunks", 500}}},
    // A node with a wrong clock refuses signatures until it has heard a peer.
    {"keys", add_keys, 200, kOpenServices | kTrueDate | kCloseClocks},
    // A node whose clock stands still remembers a revoked user.
    {"s3_permissions", add_s3_permissions, 30, (kAnyDay & ~kOpenServices) | kRunningClocks, 0,
     days},
    {"s3_locks", add_s3_locks, 30, kAnyDay, 0, days},
    {"s3_expiry", add_s3_expiry, 30, kAnyDay, 0, days},
    {"streams", add_streams, 30, kWholeLogs | (kJobs & ~kTrueDate), 0, {{"passing_days", 800}}},
    // Other clients' signatures, tokens and messages would expire.
    {"passing_days", nullptr, 0, 0, kTrueDate},
    {"s3_versions", add_s3_versions, 50, kPlainClients | kJobs, 0, chunks},
    {"s3_full", add_s3_full, 60, kPlainClients | kTrueDate, 0, chunks},
    {"s3_events", add_s3_events, 50, kWholeLogs | kJobs},
    {"cycle", add_cycle, 50},
    {"appends", add_appends, 50},
    {"bulk", add_bulk, 0},
    {"dynamodb_item", add_dynamodb_item, 50, kPlainClients | kTrueDate},
    {"dynamodb_bank", add_dynamodb_bank, 50, kPlainClients | kTrueDate},
    {"dynamodb_append", add_dynamodb_append, 40, kPlainClients | kTrueDate},
    {"dynamodb_index", add_dynamodb_index, 40, kPlainClients},
    {"dynamodb_expiry", add_dynamodb_expiry, 40, kPlainClients | kTrueDate},
    // Their oracle takes its time from the log of one group.
    {"sqs_standard", add_sqs_standard, 50, kWholeLogs | kOpenServices | kTrueDate | kFixedShards},
    {"sqs_fifo", add_sqs_fifo, 50, kWholeLogs | kOpenServices | kTrueDate | kFixedShards},
    {"topics", add_topics, 40, kWholeLogs | kJobs},
    // Its sessions go by the date, and it asks every founder on connections of its own.
    {"admin", add_admin, 40,
     kCloseClocks | kWholeLogs | kTrueDate | kFixedMembers | kFreeListeners,
     kOpenAdmin},
    {"object_jobs", add_object_jobs, 40, kJobs, 0, jobs},
    {"expiry_jobs", add_expiry_jobs, 30, kJobs, 0, jobs},
    {"item_jobs", add_item_jobs, 40, kJobs, 0, jobs},
    {"table_jobs", add_table_jobs, 30, kJobs, 0, jobs},
    {"topic_jobs", add_topic_jobs, 30, kJobs, 0, jobs},
    {"redrive_jobs", add_redrive_jobs, 30, kJobs, 0, jobs},
    {"small_chunks", add_small_chunks, 50, 0, kLargeChunks},
    // The rows of a lost value stay on purpose.
    {"stored_rows", add_stored_rows, 200, kReadableValues | kNewVersions | kTrueDate},
    // It leaves no cluster, so it comes last.
    {"ruin", add_ruin, 40, kOpenServices | kNewestVersion, kKeptWrites},
  };
}
// clang-format on

}  // namespace

const std::vector<StormPart>& storm_parts() {
  static const std::vector<StormPart> parts = [] {
    std::vector<StormPart> all;
    for (const auto& rows : {episode_rows(), shape_rows(), workload_rows()}) {
      all.insert(all.end(), rows.begin(), rows.end());
    }
    return all;
  }();
  return parts;
}

}  // namespace keelson::scenarios
