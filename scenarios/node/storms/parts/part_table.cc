// Tested by tests/scenarios/storm_parts_test.cc. docs/reference/storm-parts.md lists them.
#include "core/kv/spread.h"
#include "core/s3/store/outbox.h"
#include "core/s3/store/records.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/cluster/drawn_knobs.h"
#include "scenarios/node/oracles/log_clock.h"
#include "scenarios/node/oracles/message_ages.h"
#include "scenarios/node/requests/request_workload.h"
#include "scenarios/node/routines/routine.h"
#include "scenarios/node/storms/parts/adders.h"
#include "scenarios/node/tours/tour_workload.h"
#include "scenarios/node/workloads/admin_workload.h"
#include "scenarios/node/workloads/bulk_workload.h"
#include "scenarios/node/workloads/dynamodb_workload.h"
#include "scenarios/node/workloads/s3_calendar_workload.h"
#include "scenarios/node/workloads/s3_events_workload.h"
#include "scenarios/node/workloads/s3_full_workload.h"
#include "scenarios/node/workloads/s3_versions_workload.h"
#include "scenarios/node/workloads/sqs_workload.h"
#include "scenarios/node/workloads/streams_workload.h"
#include "scenarios/node/workloads/topics_workload.h"
#include "scenarios/node/workloads/transaction_workload.h"

namespace keelson::scenarios {

namespace {

// --- the parts that say what the cluster is like ---

template <std::size_t voters>
void add_voters(StormDraft& draft) {
  draft.options.nodes = voters;
}

template <StormOptions::Spread spread>
void add_spread(StormDraft& draft) {
  draft.options.spread = spread;
}

template <std::size_t groups>
void add_groups(StormDraft& draft) {
  draft.options.groups = groups;
}

void add_shared_port(StormDraft& draft) {
  draft.access.uses_shared_port = true;
  draft.configure(
      [](NodeConfig& config) { config.shared_listen = Cluster::address(1, kSharedPort); });
}

void add_mixed_versions(StormDraft& draft) {
  draft.options.has_old_nodes = true;
  draft.options.versions_change = true;
}

// An upload must end within the collector's grace, and those of slow clients take 3 s.
Duration longest_upload(const StormDraft& draft) {
  return std::chrono::seconds(draft.has("crowds") ? 10 : 0);
}

// Bodies of some hundred bytes lie in several chunks, and unused ones are collected within the run.
void add_small_chunks(StormDraft& draft) {
  draft.configure([&draft](NodeConfig& config) {
    config.s3_inline_bytes_max = 16;
    config.s3_chunk_bytes = draft.has("crowds") ? 4 << 10 : 64;  // A crowd sends a megabyte.
    config.s3_worker_bytes_least = 32;
    config.s3_part_bytes_min = 32;
    config.s3_collect_interval = std::chrono::milliseconds(300);
    config.s3_collect_grace = longest_upload(draft) + config.request_timeout;
  });
}

// The store may fail any batch, before or after it has taken effect. Faults of machines seldom hit
// the few batches of a job.
void add_failed_batches(StormDraft& draft) {
  sim::ChoiceStream& chance = draft.stream("failed batches");
  const auto per_million = pick<std::uint32_t>(chance, {20'000, 80'000});
  draft.configure([&draft, &chance, per_million](NodeConfig& config) {
    config.batch_hook = [&draft, &chance, per_million, held = config.batch_hook](
                            Scheduler& scheduler, kv::Batch batch,
                            const auto& execute) -> Result<kv::BatchOutcome> {
      if (!draft.made_storm->is_raging() || !chance.chance(per_million)) {
        return held(scheduler, std::move(batch), execute);
      }
      draft.context.report.reached("all protocols: the store failed a batch");
      if (chance.choose(2) == 0) return Error{ErrorCode::unavailable, "a fault of the storm"};
      (void)held(scheduler, std::move(batch), execute);
      return Error{ErrorCode::timed_out, "a fault of the storm"};
    };
  });
}

class SmallKnobs : public Episode {
 public:
  explicit SmallKnobs(StormDraft& draft)
      : knobs_(draft.context, draft.has("changing_settings"),
               {.refusals = draft.options.draws_refusals,
                .losses = !draft.has("damage"),
                .forgotten_retries = draft.options.draws_refusals}) {}

 private:
  DrawnKnobs knobs_;
};

// It comes first, because some episodes draw their victims when they are made.
void add_shared_victims(StormDraft& draft) {
  draft.additions.emplace(draft.additions.begin(), [](Storm& storm) { storm.victims().turn_on(); });
}

void add_changing_settings(StormDraft& draft) {
  draft.flags.emplace_back([&draft](NodeConfig& config) {
    sim::ChoiceStream& chance = draft.stream("settings/" + to_string(config.node_id));
    if (!chance.chance(600'000)) return;
    redraw_settings(chance, draft.options, config);
    draft.context.report.reached("storm: a node started with other settings");
  });
}

// --- the parts that add clients, with the settings and the oracles that those need ---

using std::chrono::milliseconds;

// `before` are the constructor's arguments between the world and the report.
template <typename Clients, typename... Before>
void add_clients(StormDraft& draft, WorkloadDemands demands, Before... before) {
  draft.add_workload(std::move(demands), [=](Storm& storm) {
    return std::make_unique<Clients>(storm.context().world, before..., storm.context().report);
  });
}

WorkloadDemands of_bucket(std::string no_end) {
  return {"s3", "a healthy cluster made no bucket", std::move(no_end)};
}

template <typename Clients>
auto table_clients(const char* no_end) {
  return [no_end](StormDraft& draft) {
    draft.add_workload({"dynamodb", "a healthy cluster made no table", no_end}, [&draft](Storm&) {
      auto clients =
          std::make_unique<Clients>(draft.context.world, StagedOptions(), draft.context.report);
      if (draft.has("passing_days")) clients->expect_passing_days();
      return clients;
    });
  };
}

template <typename Clients, typename Options>
void add_transactions(StormDraft& draft) {
  std::ranges::copy(Clients::keys(Options()), std::back_inserter(draft.shard_keys));
  draft.add_workload({"transactions", "a healthy cluster committed no transaction",
                      "no transaction over all keys was committed"},
                     [](Storm& storm) {
                       const Options options{.clients = storm.options().transaction_clients};
                       return std::make_unique<Clients>(storm.context().world, storm.cluster(),
                                                        options, storm.context().report);
                     });
}

// The storm adds the keys of its own clients, so these need more weight.
void prefer_shard_key(StormDraft& draft, const Bytes& key, std::size_t weight) {
  draft.shard_keys.insert(draft.shard_keys.end(), weight, key);
}

// Splits part the bucket's objects from its settings.
void prefer_to_split_bucket(StormDraft& draft, const char* bucket) {
  prefer_shard_key(draft, api::s3::object_record_prefix(bucket), 16);
  prefer_shard_key(draft, api::s3::versioning_record_key(bucket), 8);
}

// A workload that lets days pass must be the only one that counts them.
bool lets_days_pass(const StormDraft& draft) {
  if (draft.has_rules_of_0_10 && draft.has("s3_permissions") && draft.needs(kOpenServices))
    return false;
  return draft.has("passing_days") && count_calendars(draft) == 1;
}

// A calendar sets a clock wrong only if the others can outvote it.
template <typename Clients, typename... Arguments>
std::unique_ptr<Clients> make_calendar_clients(StormDraft& draft, const Arguments&... arguments) {
  auto clients = std::make_unique<Clients>(draft.context.world, draft.context.report, arguments...);
  const auto has_few_voters = [](const StormPart* part) { return part->weakens & kThreeVoters; };
  if (std::ranges::any_of(draft.parts, has_few_voters)) clients->calendar().keep_clocks_right();
  if (draft.has("wrong_clocks")) clients->calendar().expect_wrong_clocks();
  if (draft.has("recovery") || draft.has("partial_restore") ||
      std::ranges::any_of(draft.parts, has_few_voters))
    clients->calendar().expect_only_voter();
  return clients;
}

void collect_often(StormDraft& draft) {
  draft.configure([](NodeConfig& config) {
    config.s3_collect_interval = std::min<Duration>(config.s3_collect_interval, milliseconds(300));
  });
}

void require_admin_token(StormDraft& draft) {
  draft.configure([](NodeConfig& config) {
    if (config.admin_token.empty()) config.admin_token = kAdminToken;
  });
}

// Without a token, a node that has lost its keys refuses the storm's operators too.
void add_lost_keys_with_token(StormDraft& draft) {
  require_admin_token(draft);
  add_lost_keys(draft);
}

template <typename Clients>
void add_clients_of_all_services(StormDraft& draft, WorkloadDemands demands) {
  draft.configure([](NodeConfig& config) { config.s3_part_bytes_min = 32; });
  draft.add_workload(std::move(demands), [&draft](Storm& storm) {
    TourOptions options{.nodes = storm.cluster().size(),
                        .root = draft.access.keys,
                        .admin_token = storm.config().admin_token,
                        .has_small_parts = true,
                        .do_shards_move = storm.options().shards.has_value(),
                        .has_outvoted_clocks = draft.has("wrong_clocks"),
                        .do_days_pass = draft.has("passing_days"),
                        .has_old_nodes = storm.options().has_old_nodes};
    options.longest_lag = [&storm] { return storm.oracles().watch().longest_lag(); };
    if (draft.access.uses_shared_port) options.shared_port = kSharedPort;
    return std::make_unique<Clients>(draft.context.world, draft.context.report, options);
  });
}

// Returns null unless days pass.
std::shared_ptr<const MessageAges> follow_message_ages(StormDraft& draft) {
  if (!draft.has("passing_days")) return nullptr;
  auto ages = std::make_shared<MessageAges>();
  draft.follow_logs(
      [&draft, ages](GroupId, const raft::Entry&) { ages->note_date(draft.context.world); });
  return ages;
}

template <typename Clients>
void add_subscribers(StormDraft& draft, WorkloadDemands demands) {
  draft.add_workload(std::move(demands), [&draft, ages = follow_message_ages(draft)](Storm&) {
    auto clients = std::make_unique<Clients>(draft.context.world, draft.context.report);
    if (ages) clients->expect_passing_days(*ages);
    return clients;
  });
}

Duration widest_gap_of_times(Storm& storm) {
  std::int64_t earliest_ms = 0;
  std::int64_t latest_ms = 0;
  for (const NodeClock& clock : storm.nemesis().plan().conditions.clocks) {
    earliest_ms = std::min(earliest_ms, clock.wall_offset_ms);
    latest_ms = std::max(latest_ms, clock.wall_offset_ms);
  }
  return milliseconds(latest_ms - earliest_ms) + storm.oracles().watch().longest_lag();
}

template <SqsKind kind>
void add_queue_clients(StormDraft& draft) {
  prefer_shard_key(draft, kv::spread(kind == SqsKind::fifo ? "orders.fifo" : "orders"), 8);
  const auto clock = std::make_shared<LogClock>();
  draft.follow_logs(std::bind_front(&LogClock::on_applied, clock));
  draft.add_workload({"sqs", "a healthy cluster made no queue", "the queues were not emptied"},
                     [&draft, clock](Storm& storm) {
                       auto clients = std::make_unique<SqsWorkload>(draft.context.world, kind,
                                                                    *clock, draft.context.report);
                       if (draft.has("passing_days")) clients->expect_passing_days();
                       clients->demand_no_misses([&storm] { return widest_gap_of_times(storm); });
                       return clients;
                     });
}

void add_routine(std::unique_ptr<Routine> (*make)(const RoutineGround&), const char* service,
                 StormDraft& draft) {
  draft.shard_keys.push_back(kv::spread(service));
  draft.configure([&draft](NodeConfig& config) {
    config.request_timeout = std::max<Duration>(config.request_timeout, milliseconds(800));
    config.s3_collect_interval = milliseconds(500);
    config.s3_collect_grace = longest_upload(draft) + 2 * config.request_timeout;
    config.dynamodb_upkeep_interval = milliseconds(250);
    config.dynamodb_sweep_interval =
        std::min<Duration>(config.dynamodb_sweep_interval, milliseconds(1000));
  });
  // This is rare, because the sweep of queues comes only once a minute.
  const bool lets_expire = draft.stream("fading messages").chance(20'000);
  // Each step of a routine has its own, shorter bound.
  draft.add_workload(
      {service, "a healthy cluster did not set up a client", "an audit did not end",
       std::chrono::seconds(200), /*outlasts_loss=*/true},
      [&draft, make, lets_expire, ages = follow_message_ages(draft)](Storm& storm) {
        return make({draft.context.world, draft.context.report, draft.loss, storm.cluster().size(),
                     lets_expire, draft.has("passing_days"), ages.get()});
      });
}

void add_keys(StormDraft& draft) {
  const S3Keys root{kRootKey, kRootSecret};
  draft.access.keys = root;
  draft.configure(
      [root](NodeConfig& config) { config.credentials.add(root.access_key, root.secret_key); });
}

// --- the store ---

void add_bulk(StormDraft& draft) {
  prefer_shard_key(draft, BulkWorkload::first_key(), 24);
  draft.add_workload(
      {"shards", "a healthy cluster took no rows", "the rows that had moved were not read",
       std::chrono::seconds(20), /*outlasts_loss=*/true},
      [&draft](Storm& storm) {
        return std::make_unique<BulkWorkload>(draft.context.world, storm.cluster(),
                                              draft.context.report,
                                              draft.loss.among(keys_of("bulk")));
      });
}

// --- S3 ---

void add_s3_full(StormDraft& draft) {
  const S3FullOptions options;
  // A page of a listing then has keys of several groups.
  for (const char* const key : {"a/1", "b", "c"}) {
    draft.shard_keys.push_back(api::s3::object_record_key(options.bucket, key));
  }
  add_clients<S3FullWorkload>(draft, of_bucket("not all objects were read and listed"), options);
}

void add_s3_versions(StormDraft& draft) {
  prefer_to_split_bucket(draft, S3VersionsWorkload::kBucket);
  add_clients<S3VersionsWorkload>(draft, of_bucket("not all versions were read"));
}

void add_s3_locks(StormDraft& draft) {
  collect_often(draft);
  draft.add_workload(of_bucket("not all locks were read"), [&draft](Storm&) {
    return make_calendar_clients<S3LocksWorkload>(draft, lets_days_pass(draft));
  });
}

void add_s3_expiry(StormDraft& draft) {
  collect_often(draft);
  draft.add_workload(of_bucket("what was due did not go"), [&draft](Storm& storm) {
    return make_calendar_clients<S3ExpiryWorkload>(draft, storm.holds(), lets_days_pass(draft));
  });
}

void add_s3_permissions(StormDraft& draft) {
  collect_often(draft);
  prefer_to_split_bucket(draft, "shared");
  if (!draft.has("keys")) add_keys(draft);
  // The workload notices the long stops of a clock that episodes cause, but not the short ones.
  draft.options.profile.set(FaultKind::freeze_clock, 0);
  draft.add_workload(of_bucket("no new session worked"), [&draft](Storm& storm) {
    auto clients = make_calendar_clients<S3RightsWorkload>(
        draft, root_keys(storm.config().credentials).value_or(S3Keys()), lets_days_pass(draft),
        storm.config().admin_token);
    if (draft.has("late_replies") || draft.has("replaced_leader")) clients->watch_stopped_clocks();
    return clients;
  });
}

void add_s3_events(StormDraft& draft) {
  // The splits part objects from their outboxes, and one outbox from the other.
  for (const char* const bucket : S3EventsWorkload::kBuckets) {
    draft.shard_keys.push_back(api::s3::object_record_key(bucket, S3EventsWorkload::kKeys[1]));
    const api::s3::Outbox outbox{bucket, {.name = S3EventsWorkload::kQueues[1]}};
    draft.shard_keys.push_back(outbox.rows().from);
  }
  add_subscribers<S3EventsWorkload>(draft, {"s3", "a healthy cluster took no notification rules",
                                            "the queues of events were not emptied"});
}

// --- DynamoDB ---

void add_dynamodb_expiry(StormDraft& draft) {
  draft.configure([](NodeConfig& config) { config.dynamodb_sweep_interval = milliseconds(100); });
  table_clients<DynamoDbLeaseWorkload>("leases that had ended were still there")(draft);
}

void add_streams(StormDraft& draft) {
  const auto log = std::make_shared<ItemLog>();
  draft.follow_logs(std::bind_front(&ItemLog::on_applied, log));
  draft.configure([](NodeConfig& config) {
    config.dynamodb_upkeep_interval = milliseconds(150);
    config.dynamodb_sweep_interval = milliseconds(1000);
  });
  draft.add_workload({"dynamodb", "a healthy cluster made no table with a stream",
                      "the streams were not read to their ends"},
                     [&draft, log](Storm& storm) {
                       std::vector<sim::Machine*> leaping;
                       if (lets_days_pass(draft)) leaping = storm.cluster().machines();
                       return std::make_unique<StreamsWorkload>(
                           storm.context().world, storm.context().report, *log, leaping);
                     });
}

// --- SQS, SNS and the admin API ---

void add_topics(StormDraft& draft) {
  add_subscribers<TopicsWorkload>(draft, {"sns", "a healthy cluster made no topic",
                                          "the queues of the topics were not emptied"});
}

bool may_disks_forget(const StormDraft& draft, Storm& storm) {
  constexpr std::string_view kParts[] = {"damage",         "wiped_machine",  "restored_image",
                                         "cluster_images", "copied_machine", "file_errors"};
  const auto strikes_disk = [](const auto& begun) {
    return begun.first == FaultKind::full_disk || row_of(begun.first).has(FaultRow::damages);
  };
  const auto is_error = [](const auto& count) {
    return count.first.starts_with("disk.eio") || count.first == "disk.no_space";
  };
  return has_disaster(draft) ||
         std::ranges::any_of(kParts, std::bind_front(&StormDraft::has, &draft)) ||
         std::ranges::any_of(storm.nemesis().begun(), strikes_disk) ||
         std::ranges::any_of(draft.context.world.ledger().counts(), is_error);
}

void add_admin(StormDraft& draft) {
  require_admin_token(draft);
  draft.configure([](NodeConfig& config) {
    config.admin_keys = admin_operators();
    config.stores_audit = true;
  });
  draft.add_workload({"admin", "a healthy cluster let no client make a bucket",
                      "the audit and the ended sessions were not looked at"},
                     [&draft](Storm& storm) {
                       auto clients = std::make_unique<AdminWorkload>(
                           storm.context().world, storm.cluster(), storm.claim(),
                           storm.nemesis().disturbances(), storm.context().report,
                           storm.config().admin_token);
                       if (draft.has("passing_days")) clients->expect_passing_days();
                       clients->checks().demand_stored_audit(
                           [&draft, &storm] { return may_disks_forget(draft, storm); });
                       return clients;
                     });
}

void add_tours(StormDraft& draft) {
  require_admin_token(draft);
  add_clients_of_all_services<TourWorkload>(draft, {"tours", "no tour began", "no tour passed"});
}

void add_requests(StormDraft& draft) {
  add_clients_of_all_services<requests::RequestWorkload>(
      draft, {"requests", "no request was drawn", "a drawn request did not end"});
}

// --- routines ---

void add_object_jobs(StormDraft& draft) {
  for (const char* const bucket : kRoutineBuckets)
    draft.shard_keys.push_back(api::s3::object_record_prefix(bucket));
  // This key lies between the objects of the bucket with versions and their old versions.
  prefer_shard_key(draft, api::s3::object_records(kRoutineBuckets[0]).to, 4);
  add_routine(object_routine, "s3", draft);
}

void add_topic_jobs(StormDraft& draft) {
  for (const char* const queue : kRoutineQueues) draft.shard_keys.push_back(kv::spread(queue));
  add_routine(topic_routine, "sqs", draft);
}

// --- the table ---

// No workload needs kKeptWrites: it ends before a loss, or knows what was given up.
// A run has one loss of machines, so the parts that weaken kKeptMajority also need it.
constexpr std::uint32_t kLoss = kFaultBudget | kKeptWrites | kKeptMajority;

std::vector<Odds> with_jobs(std::vector<Odds> odds) {
  for (const char* const part : {"object_jobs", "expiry_jobs", "item_jobs", "table_jobs",
                                 "topic_jobs", "redrive_jobs", "shard_moves"}) {
    odds.push_back({part, 500});
  }
  return odds;
}

StormPart upheaval(std::uint32_t weight, StormPart part) {
  part.upheaval_weight = weight;
  return part;
}

StormPart workload(StormPart part) {
  part.is_workload = true;
  return part;
}

// clang-format off
std::vector<StormPart> episode_rows() {
  return {
    // name, meaning, function, runs in 1,000, needs, weakens, brings
    // Only a majority can outvote a row.
    upheaval(1, {"wrong_row", "One replica has a wrong row under right checksums",
     add_wrong_row, 15, kThreeVoters}),
    {"tight_disk", "The disk of that wrong row has no room for two states",
     nullptr, 10, 0, 0, {{"wrong_row"}}},
    upheaval(1, {"fresh_damage", "A new value is damaged on every disk, and is good only in memory",
     add_fresh_damage, 15, 0, 0, {{"one_voter", 400}}}),
    upheaval(6, {"damaged_values", "Stored values are damaged, on any number of disks",
     nullptr, 50, 0, 0, {{"damage"}, {"damaged_pages", 200}}}),
    upheaval(6, {"damaged_pages", "Pages of the state are damaged, on any number of disks",
     nullptr, 50, 0, kOneEpoch, {{"damage"}, {"placement", 150}}}),
    upheaval(6, {"damaged_logs", "Logs are damaged, on any number of disks",
     nullptr, 60, 0, 0, {{"damage"}, {"two_voters", 200}}}),
    upheaval(1, {"damaged_files", "Whole files are damaged, on any number of disks",
     nullptr, 20, 0, kOneEpoch, {{"damage"}}}),
    upheaval(1, {"passing_errors", "Disks give errors that pass", nullptr, 20, 0, 0, {{"damage"}}}),
    // It spends all that a group can lose.
    {"damage", "Disks are damaged at any moment, in the ways that other parts choose",
     add_damage, 0, kOpenServices, kFaultBudget | kReadableValues,
     {{"one_voter", 150}}},
    // With fewer voters, the machine is no minority.
    upheaval(1, {"wiped_machine", "A machine returns with an empty disk",
     add_wiped_machine, 30, kThreeVoters, 0, {{"file_errors", 500}}}),
    upheaval(1, {"joining_machine", "A new machine joins",
     add_joining_machine, 30, 0, 0, {{"file_errors", 500}}}),
    {"new_peer_secret", "The peers' secret is replaced", add_new_peer_secret, 30},
    {"lost_keys", "A machine starts without its credentials",
     add_lost_keys_with_token, 30, 0, 0, {{"keys"}}},
    {"replaced_leader", "The leader is replaced without knowing it, and is probed",
     add_replaced_leader, 250, 0, 0,
     {{"member_changes", 300}, {"transfers", 400}, {"two_cores", 200}, {"shared_port", 400}}},
    {"late_replies", "The leader is replaced, and old replies reach it afterwards",
     add_late_replies, 100, 0, kRunningClocks},
    {"false_refusals", "A firewall refuses connections between the leader and some followers",
     add_false_refusals, 120},
    {"outage", "Nodes or a group are away for longer than the node's fixed timeouts",
     add_outage, 200, 0, 0,
     {{"placement", 350}, {"three_groups", 900}, {"cycle", 750}, {"appends", 250}}},
    upheaval(1, {"drain", "An operator stops a node in an orderly way",
     add_drain, 30, 0, 0, {{"two_cores", 300}}}),
    workload({"crowds", "Large and slow requests use up the memory",
     add_crowds, 60, kOpenServices, 0, {{"file_errors", 500}}}),
    {"full_listener", "Idle clients use up the connections of a listener", add_full_listener, 30},
    upheaval(12, {"recovery", "Machines are lost for good, and the operator forces a recovery",
     add_disaster, 55, kKeptMajority | kThreeVoters, kLoss,
     with_jobs({{"placement", 500}, {"three_groups", 700}})}),
    upheaval(6, {"restore", "Machines are lost for good, and the operator restores a backup",
     add_disaster, 10, kKeptMajority, kLoss, with_jobs({})}),
    upheaval(6, {"partial_restore",
     "Machines are lost for good, and the operator restores a partial backup",
     add_disaster, 10, kKeptMajority | kThreeVoters, kLoss, with_jobs({{"placement"}})}),
    // It counts as a lost disk. Only peers that have been members notice it.
    upheaval(1, {"restored_image", "A machine starts from an old image of its disks",
     add_restored_image, 120, kThreeVoters | kFixedMembers, kFaultBudget,
     {{"file_errors", 400}}}),
    upheaval(6, {"cluster_images",
     "All machines start from images that were taken one after the other",
     add_cluster_images, 30, 0, kFaultBudget | kOneEpoch,
     {{"placement", 200}, {"two_voters", 200}}}),
    // A copy whose files are damaged may not know that its addresses have changed.
    upheaval(1, {"copied_machine",
     "A copy of a machine starts beside the cluster, and is recovered",
     add_copied_machine, 60, kFaultBudget, 0, {{"two_cores", 150}}}),
    upheaval(6, {"wrong_clocks", "The clocks of a minority step by hours or years",
     add_wrong_clocks, 120, kThreeVoters, 0,
     {{"dynamodb_expiry", 300}, {"sqs_standard", 200}, {"sqs_fifo", 150}}}),
    // It unpins the groups, and the planner then undoes the changes of members.
    upheaval(1, {"growth_orders",
     "An operator changes zones and replicas, pins groups and undoes moves",
     add_growth_orders, 20, kFixedMembers, 0, {{"placement"}}}),
  };
}

std::vector<StormPart> shape_rows() {
  using enum StormOptions::Spread;
  return {
    upheaval(6, {"member_changes", "An operator adds and removes members",
     add_member_changes, 120, 0, kFixedMembers, {{"few_voters", 400}, {"stalls", 700}}}),
    upheaval(6, {"few_voters", "Those changes of members go down to one voter",
     add_few_voters, 0, 0, kThreeVoters, {{"member_changes"}}}),
    {"transfers", "An operator hands leadership over", add_transfers, 120},
    {"shard_moves", "An operator splits and moves shards",
     add_shard_moves, 200, 0, kFixedShards, {{"three_groups", 800}, {"bulk", 100}}},
    // A cluster has one shape.
    upheaval(6, {"placement", "A planner places the groups on five machines",
     add_spread<placement>, 50, kUsualShape, kUsualShape | kNoPlanner}),
    upheaval(6, {"two_cores", "Three machines run two nodes each, with a planner",
     add_spread<two_cores>, 40, kUsualShape, kUsualShape | kNoPlanner}),
    {"one_voter", "The cluster has one voter",
     add_voters<1>, 80, kUsualShape, kUsualShape | kThreeVoters, {{"lone_clock", 400}}},
    {"two_voters", "The cluster has two voters",
     add_voters<2>, 50, kUsualShape, kUsualShape | kThreeVoters},
    {"three_voters", "The cluster has three voters", nullptr, 0, kUsualShape, kUsualShape},
    {"four_voters", "The cluster has four voters", add_voters<4>, 50, kUsualShape, kUsualShape},
    {"five_voters", "The cluster has five voters", add_voters<5>, 80, kUsualShape, kUsualShape},
    {"three_groups", "The cluster has three Raft groups", add_groups<3>, 0},
    {"many_groups", "The cluster has six Raft groups", add_groups<6>, 30},
    {"shared_port", "Clients use and probe the one port of --listen", add_shared_port, 200},
    {"mixed_versions", "Some nodes speak the peer protocol of the previous release",
     add_mixed_versions, 40, 0, kNewestVersion},
    {"failed_batches", "The store fails some batches, before or after they take effect",
     add_failed_batches, 100},
    {"lost_answers", "Faults are aimed at forwarded writes and their answers",
     add_lost_answers, 250, 0, 0, {{"small_knobs", 900}}},
    {"changing_settings", "A node may have other settings at each start",
     add_changing_settings, 300},
    {"small_knobs", "Internal pages and timeouts are small",
     &StormDraft::add_episode<SmallKnobs>, 500},
    {"shared_victims", "Episodes, operators and faults mostly strike the same node and row",
     add_shared_victims, 400},
    {"monitor", "An operator reads what the nodes say of themselves, and checks each answer",
     add_monitor, 500},
    {"needed_machine", "A minority is away, and an operator gives orders that would need it",
     add_needed_machine, 120},
    {"file_errors", "Any file of a node may give an error", add_file_errors, 200},
    {"step_faults", "Long faults begin at steps of a node", add_step_faults, 200},
    {"stalls", "Single fibers stall at their waits, while their node goes on", add_stalls, 250},
  };
}

std::vector<StormPart> workload_rows() {
  const std::vector<Odds> chunks = {{"small_chunks"}};
  const std::vector<Odds> days = {{"passing_days", 800}, {"small_chunks", 900}};
  return {
    workload({"tours", "Clients follow scripts through the operations of all services",
     add_tours, 80, kOpenServices, 0, {{"keys", 500}, {"small_chunks", 500}}}),
    workload({"requests", "Clients draw requests to all services, and a model checks the answers",
     add_requests, 150, kOpenServices, 0, {{"keys", 600}, {"small_chunks", 500}}}),
    {"keys", "The cluster has a root key, with which clients sign", add_keys, 200, kOpenServices},
    workload({"s3_permissions", "Clients test the permissions of S3",
     add_s3_permissions, 30, 0, 0, days}),
    workload({"s3_locks", "Clients test the object locks of S3",
     add_s3_locks, 30, kOpenServices, 0, days}),
    workload({"s3_expiry", "Clients test the expiry of S3 objects",
     add_s3_expiry, 30, kOpenServices, 0, days}),
    workload({"streams", "Clients test the streams of DynamoDB",
     add_streams, 30, kOpenServices, 0, {{"passing_days", 800}}}),
    upheaval(6, {"passing_days", "All clocks leap by days", add_passing_days, 0, 0, kTrueDate}),
    workload({"s3_versions", "Clients test the versions of S3 objects",
     add_s3_versions, 50, kOpenServices, 0, chunks}),
    workload({"s3_full", "Clients test many operations of S3 on objects of several chunks",
     add_s3_full, 60, kOpenServices, 0, chunks}),
    workload({"s3_events", "Clients test the event notifications of S3",
     add_s3_events, 50, kOpenServices}),
    workload({"cycle", "Transactions of the store must keep a cycle of keys whole",
     add_transactions<CycleWorkload, CycleOptions>, 50}),
    workload({"appends", "Transactions of the store append to lists",
     add_transactions<AppendWorkload, AppendOptions>, 50}),
    workload({"bulk", "A moving shard has many rows", add_bulk, 0}),
    workload({"dynamodb_item", "Clients test single items of DynamoDB",
     table_clients<DynamoDbItemWorkload>("no item was read"), 50, kOpenServices}),
    workload({"dynamodb_bank", "Transactions of DynamoDB move money between accounts",
     table_clients<DynamoDbBankWorkload>("the accounts were not read"),
     50, kOpenServices}),
    workload({"dynamodb_append", "Transactions of DynamoDB append to lists",
     table_clients<DynamoDbAppendWorkload>("no transaction over all lists came through"),
     40, kOpenServices}),
    workload({"dynamodb_index", "Clients test the indexes of DynamoDB",
     table_clients<DynamoDbIndexWorkload>("the index did not have what its table has"),
     40, kOpenServices}),
    workload({"dynamodb_expiry", "Clients test the expiry of DynamoDB items",
     add_dynamodb_expiry, 40, kOpenServices}),
    workload({"sqs_standard", "Clients test a standard queue of SQS",
     add_queue_clients<SqsKind::standard>, 50, kOpenServices}),
    workload({"sqs_fifo", "Clients test a FIFO queue of SQS",
     add_queue_clients<SqsKind::fifo>, 50, kOpenServices}),
    workload({"topics", "Clients test the topics of SNS", add_topics, 40, kOpenServices}),
    workload({"admin", "Clients test the admin API", add_admin, 40}),
  };
}

std::vector<StormPart> job_and_final_rows() {
  const std::vector<Odds> jobs = {{"small_chunks", 700}, {"stored_rows", 800}};
  return {
    workload({"object_jobs", "Clients start background jobs on objects",
     add_object_jobs, 40, kOpenServices, 0, jobs}),
    workload({"expiry_jobs", "Clients start background jobs of expiry",
     std::bind_front(add_routine, expiry_routine, "s3"), 30, kOpenServices, 0, jobs}),
    workload({"item_jobs", "Clients start background jobs on items",
     std::bind_front(add_routine, item_routine, "dynamodb"), 40, kOpenServices, 0, jobs}),
    workload({"table_jobs", "Clients start background jobs on tables",
     std::bind_front(add_routine, table_routine, "dynamodb"), 30, kOpenServices, 0, jobs}),
    workload({"topic_jobs", "Clients start background jobs on topics",
     add_topic_jobs, 30, kOpenServices, 0, jobs}),
    workload({"redrive_jobs", "Clients start background jobs that redrive messages",
     std::bind_front(add_routine, redrive_routine, "sqs"), 30, kOpenServices, 0, jobs}),
    {"small_chunks", "Objects lie in chunks of 64 bytes", add_small_chunks, 50, 0, kLargeChunks},
    {"stored_rows", "At the end, the disks must show that every background job has finished",
     add_stored_rows, 200},
    upheaval(3, {"slow_start",
     "At the end, all machines are off for days, and one starts with a wrong clock",
     add_slow_start, 30, kThreeVoters | kOpenServices}),
    upheaval(1, {"lone_clock", "At the end, the clock of a cluster's only machine steps",
     add_lone_clock, 0, kOpenServices, 0, {{"one_voter"}}}),
    upheaval(6, {"full_damage",
     "At the end, every voter has a bad page, and little room for a recovery",
     add_full_damage, 40, kThreeVoters, kOneEpoch}),
    upheaval(6, {"full_images",
     "At the end, nearly full disks start from images, and one is lost or damaged",
     add_full_images, 40, kThreeVoters, kKeptWrites}),
    // Each leaves no cluster, so it comes last.
    upheaval(1, {"lost_logs",
     "At the end, all machines lose the logs that have the latest overwrites",
     add_lost_logs, 30, kOpenServices, kKeptWrites}),
    upheaval(1, {"ruin", "At the end, the power fails in a checkpoint, and last copies are damaged",
     add_ruin, 40, kOpenServices, kKeptWrites}),
  };
}
// clang-format on

}  // namespace

const std::vector<StormPart>& storm_parts() {
  static const std::vector<StormPart> parts = [] {
    std::vector<StormPart> all;
    for (const auto& rows : {episode_rows(), shape_rows(), workload_rows(), job_and_final_rows()}) {
      all.insert(all.end(), rows.begin(), rows.end());
    }
    return all;
  }();
  return parts;
}

}  // namespace keelson::scenarios
