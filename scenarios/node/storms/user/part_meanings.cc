// Tested by tests/tools/test_chosen_storm.py, which demands a row for each of part_table.cc.
#include "scenarios/node/storms/user/part_meanings.h"

#include <utility>

namespace keelson::scenarios {

namespace {

constexpr std::pair<std::string_view, std::string_view> kMeaningsOfParts[] = {
    {"wrong_row", "One replica has a wrong row under right checksums"},
    {"tight_disk", "The disk of that wrong row has no room for two states"},
    {"fresh_damage", "A new value is damaged on every disk, and is good only in memory"},
    {"damaged_values", "Stored values are damaged, on any number of disks"},
    {"damaged_pages", "Pages of the state are damaged, on any number of disks"},
    {"damaged_logs", "Logs are damaged, on any number of disks"},
    {"damaged_files", "Whole files are damaged, on any number of disks"},
    {"passing_errors", "Disks give errors that pass"},
    {"damage", "Disks are damaged at any moment, in the ways that other parts choose"},
    {"wiped_machine", "A machine returns with an empty disk"},
    {"joining_machine", "A new machine joins"},
    {"new_peer_secret", "The peers' secret is replaced"},
    {"lost_keys", "A machine starts without its credentials"},
    {"replaced_leader", "The leader is replaced without knowing it, and is probed"},
    {"late_replies", "The leader is replaced, and old replies reach it afterwards"},
    {"false_refusals", "A firewall refuses connections between the leader and some followers"},
    {"outage", "Nodes or a group are away for longer than the node's fixed timeouts"},
    {"drain", "An operator stops a node in an orderly way"},
    {"crowds", "Large and slow requests use up the memory"},
    {"full_listener", "Idle clients use up the connections of a listener"},
    {"recovery", "Machines are lost for good, and the operator forces a recovery"},
    {"restore", "Machines are lost for good, and the operator restores a backup"},
    {"partial_restore",
     "Machines are lost for good, and the operator restores only some of the data"},
    {"restored_image", "A machine starts from an old image of its disks"},
    {"cluster_images", "All machines start from images that were taken one after the other"},
    {"copied_machine", "A copy of a machine starts beside the cluster, and is recovered"},
    {"wrong_clocks", "The clocks of a minority step by hours or years"},
    {"growth_orders", "An operator changes zones and replicas, pins groups and undoes moves"},
    {"member_changes", "An operator adds and removes members"},
    {"few_voters", "Those changes of members go down to one voter"},
    {"transfers", "An operator hands leadership over"},
    {"shard_moves", "An operator splits and moves shards"},
    {"placement", "A planner places the groups on five machines"},
    {"two_cores", "Three machines run two nodes each, with a planner"},
    {"one_voter", "The cluster has one voter"},
    {"two_voters", "The cluster has two voters"},
    {"three_voters", "The cluster has three voters"},
    {"four_voters", "The cluster has four voters"},
    {"five_voters", "The cluster has five voters"},
    {"three_groups", "The cluster has three Raft groups"},
    {"many_groups", "The cluster has six Raft groups"},
    {"shared_port", "Clients use and probe the one port of --listen"},
    {"mixed_versions", "Some nodes speak older peer protocols"},
    {"old_versions", "Some nodes speak a peer protocol from before 0.8.0"},
    {"failed_batches", "The store fails some batches, before or after they take effect"},
    {"changing_settings", "A node may have other settings at each start"},
    {"small_knobs", "Internal pages and timeouts are small"},
    {"shared_victims", "Episodes, operators and faults mostly strike the same node and row"},
    {"tours", "Clients follow scripts through the operations of all services"},
    {"requests", "Clients draw requests to all services, and a model checks the answers"},
    {"keys", "The cluster has a root key, with which clients sign"},
    {"s3_permissions", "Clients test the permissions of S3"},
    {"s3_locks", "Clients test the object locks of S3"},
    {"s3_expiry", "Clients test the expiry of S3 objects"},
    {"streams", "Clients test the streams of DynamoDB"},
    {"passing_days", "All clocks leap by days under a workload that waits for dates"},
    {"s3_versions", "Clients test the versions of S3 objects"},
    {"s3_full", "Clients test many operations of S3 on objects of several chunks"},
    {"s3_events", "Clients test the event notifications of S3"},
    {"cycle", "Transactions of the store must keep a cycle of keys whole"},
    {"appends", "Transactions of the store append to lists"},
    {"bulk", "A moving shard has many rows"},
    {"dynamodb_item", "Clients test single items of DynamoDB"},
    {"dynamodb_bank", "Transactions of DynamoDB move money between accounts"},
    {"dynamodb_append", "Transactions of DynamoDB append to lists"},
    {"dynamodb_index", "Clients test the indexes of DynamoDB"},
    {"dynamodb_expiry", "Clients test the expiry of DynamoDB items"},
    {"sqs_standard", "Clients test a standard queue of SQS"},
    {"sqs_fifo", "Clients test a FIFO queue of SQS"},
    {"topics", "Clients test the topics of SNS"},
    {"admin", "Clients test the admin API"},
    {"object_jobs", "Clients start background jobs on objects"},
    {"expiry_jobs", "Clients start background jobs of expiry"},
    {"item_jobs", "Clients start background jobs on items"},
    {"table_jobs", "Clients start background jobs on tables"},
    {"topic_jobs", "Clients start background jobs on topics"},
    {"redrive_jobs", "Clients start background jobs that redrive messages"},
    {"small_chunks", "Objects lie in chunks of 64 bytes"},
    {"stored_rows", "At the end, the disks must show that every background job has finished"},
    {"lost_logs", "At the end, all machines lose the logs that have the latest overwrites"},
    {"ruin", "At the end, the power fails in a checkpoint, and last copies are damaged"},
};

}  // namespace

std::string_view meaning_of_part(std::string_view part) {
  for (const auto& [name, meaning] : kMeaningsOfParts) {
    if (name == part) return meaning;
  }
  return {};
}

}  // namespace keelson::scenarios
