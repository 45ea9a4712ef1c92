// The parts that add clients, each with the settings and the oracles that its clients need.
#include "core/kv/spread.h"
#include "core/s3/store/outbox.h"
#include "core/s3/store/records.h"
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/oracles/log_clock.h"
#include "scenarios/node/requests/request_workload.h"
#include "scenarios/node/routines/routines.h"
#include "scenarios/node/storms/parts/adders.h"
#include "scenarios/node/tours/tour_workload.h"
#include "scenarios/node/workloads/admin_workload.h"
#include "scenarios/node/workloads/append_workload.h"
#include "scenarios/node/workloads/bulk_workload.h"
#include "scenarios/node/workloads/cycle_workload.h"
#include "scenarios/node/workloads/dynamodb_append_workload.h"
#include "scenarios/node/workloads/dynamodb_bank_workload.h"
#include "scenarios/node/workloads/dynamodb_index_workload.h"
#include "scenarios/node/workloads/dynamodb_item_workload.h"
#include "scenarios/node/workloads/dynamodb_lease_workload.h"
#include "scenarios/node/workloads/s3_events_workload.h"
#include "scenarios/node/workloads/s3_expiry_workload.h"
#include "scenarios/node/workloads/s3_full_workload.h"
#include "scenarios/node/workloads/s3_locks_workload.h"
#include "scenarios/node/workloads/s3_rights_workload.h"
#include "scenarios/node/workloads/s3_versions_workload.h"
#include "scenarios/node/workloads/sqs_workload.h"
#include "scenarios/node/workloads/streams_workload.h"
#include "scenarios/node/workloads/topics_workload.h"

namespace keelson::scenarios {

namespace {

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
void add_table_clients(StormDraft& draft, std::string no_end) {
  add_clients<Clients>(draft, {"dynamodb", "a healthy cluster made no table", std::move(no_end)},
                       StagedOptions());
}

template <typename Clients, typename Options>
void add_transactions(StormDraft& draft) {
  std::ranges::copy(Clients::keys(Options()), std::back_inserter(draft.shard_keys));
  draft.add_workload({"transactions", "a healthy cluster committed no transaction",
                      "no transaction over all keys was committed"},
                     [&draft](Storm& storm) {
                       const Options options{.clients = draft.transaction_clients};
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
  constexpr std::string_view kCounting[] = {"s3_permissions", "s3_locks", "s3_expiry", "streams"};
  return draft.has("passing_days") &&
         std::ranges::count_if(kCounting, std::bind_front(&StormDraft::has, &draft)) == 1;
}

void report_clocks_often(StormDraft& draft) {
  draft.configure([](NodeConfig& config) {
    config.s3_collect_interval = std::min<Duration>(config.s3_collect_interval, milliseconds(300));
  });
}

void require_admin_token(StormDraft& draft) {
  draft.configure([](NodeConfig& config) {
    if (config.admin_token.empty()) config.admin_token = kAdminToken;
  });
}

template <typename Clients>
void add_clients_of_all_services(StormDraft& draft, WorkloadDemands demands) {
  draft.configure([](NodeConfig& config) { config.s3_part_bytes_min = 32; });
  draft.add_workload(std::move(demands), [&draft](Storm& storm) {
    TourOptions options{.nodes = storm.cluster().size(),
                        .root = draft.access.keys,
                        .admin_token = storm.config().admin_token,
                        .has_small_parts = true,
                        .do_shards_move = storm.options().shards.has_value()};
    if (draft.access.uses_shared_port) options.shared_port = kSharedPort;
    return std::make_unique<Clients>(draft.context.world, draft.context.report, options);
  });
}

void add_queue_clients(StormDraft& draft, SqsKind kind) {
  const auto clock = std::make_shared<LogClock>();
  draft.follow_logs(std::bind_front(&LogClock::on_applied, clock));
  add_clients<SqsWorkload>(
      draft, {"sqs", "a healthy cluster made no queue", "the queues were not emptied"}, kind,
      std::ref(*clock));
}

void add_routine(StormDraft& draft, std::unique_ptr<Routine> (*make)(const RoutineGround&),
                 const char* service) {
  draft.shard_keys.push_back(kv::spread(service));
  // An upload must end within the collector's grace, and those of slow clients take 3 s.
  const Duration longest_upload = std::chrono::seconds(draft.has("crowds") ? 10 : 0);
  draft.configure([longest_upload](NodeConfig& config) {
    config.request_timeout = std::max<Duration>(config.request_timeout, milliseconds(800));
    config.s3_collect_interval = milliseconds(500);
    config.s3_collect_grace = longest_upload + 2 * config.request_timeout;
    config.dynamodb_upkeep_interval = milliseconds(250);
    config.dynamodb_sweep_interval =
        std::min<Duration>(config.dynamodb_sweep_interval, milliseconds(1000));
  });
  // This is rare, because the sweep of queues comes only once a minute.
  const bool lets_expire = draft.stream("fading messages").chance(20'000);
  // Each step of a routine has its own, shorter bound.
  draft.add_workload({service, "a healthy cluster did not set up a client", "an audit did not end",
                      std::chrono::seconds(200), /*outlasts_loss=*/true},
                     [&draft, make, lets_expire](Storm& storm) {
                       return make({draft.context.world, draft.context.report, draft.loss,
                                    storm.cluster().size(), lets_expire});
                     });
}

}  // namespace

// --- the store ---

void add_cycle(StormDraft& draft) {
  add_transactions<CycleWorkload, CycleOptions>(draft);
}

void add_appends(StormDraft& draft) {
  add_transactions<AppendWorkload, AppendOptions>(draft);
}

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
  report_clocks_often(draft);
  draft.add_workload(of_bucket("not all locks were read"), [&draft](Storm&) {
    return std::make_unique<S3LocksWorkload>(draft.context.world, draft.context.report,
                                             lets_days_pass(draft));
  });
}

void add_s3_expiry(StormDraft& draft) {
  report_clocks_often(draft);
  draft.add_workload(of_bucket("what was due did not go"), [&draft](Storm& storm) {
    return std::make_unique<S3ExpiryWorkload>(draft.context.world, draft.context.report,
                                              storm.holds(), lets_days_pass(draft));
  });
}

// A node remembers a user for half a second of its monotonic clock, so that clock has to run.
void add_s3_permissions(StormDraft& draft) {
  report_clocks_often(draft);
  prefer_to_split_bucket(draft, "shared");
  if (!draft.has("keys")) add_keys(draft);
  // Other clients do not sign again when a day has passed during their request.
  const bool days_pass = lets_days_pass(draft) && !draft.needs(kOpenServices);
  if (days_pass) draft.access.keys.reset();
  draft.add_workload(of_bucket("no new session worked"), [days_pass](Storm& storm) {
    return std::make_unique<S3RightsWorkload>(
        storm.context().world, storm.context().report,
        root_keys(storm.config().credentials).value_or(S3Keys()), days_pass,
        storm.config().admin_token);
  });
}

void add_s3_events(StormDraft& draft) {
  // The splits part objects from their outboxes, and one outbox from the other.
  for (const char* const bucket : S3EventsWorkload::kBuckets) {
    draft.shard_keys.push_back(api::s3::object_record_key(bucket, S3EventsWorkload::kKeys[1]));
    const api::s3::Outbox outbox{bucket, {.name = S3EventsWorkload::kQueues[1]}};
    draft.shard_keys.push_back(outbox.rows().from);
  }
  add_clients<S3EventsWorkload>(draft, {"s3", "a healthy cluster took no notification rules",
                                        "the queues of events were not emptied"});
}

// --- DynamoDB ---

void add_dynamodb_item(StormDraft& draft) {
  add_table_clients<DynamoDbItemWorkload>(draft, "no item was read");
}

void add_dynamodb_bank(StormDraft& draft) {
  add_table_clients<DynamoDbBankWorkload>(draft, "the accounts were not read");
}

void add_dynamodb_append(StormDraft& draft) {
  add_table_clients<DynamoDbAppendWorkload>(draft, "no transaction over all lists came through");
}

void add_dynamodb_index(StormDraft& draft) {
  add_table_clients<DynamoDbIndexWorkload>(draft, "the index did not have what its table has");
}

void add_dynamodb_expiry(StormDraft& draft) {
  draft.configure([](NodeConfig& config) { config.dynamodb_sweep_interval = milliseconds(100); });
  add_table_clients<DynamoDbLeaseWorkload>(draft, "leases that had ended were still there");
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

void add_sqs_standard(StormDraft& draft) {
  add_queue_clients(draft, SqsKind::standard);
}

void add_sqs_fifo(StormDraft& draft) {
  add_queue_clients(draft, SqsKind::fifo);
}

void add_topics(StormDraft& draft) {
  add_clients<TopicsWorkload>(draft, {"sns", "a healthy cluster made no topic",
                                      "the queues of the topics were not emptied"});
}

void add_admin(StormDraft& draft) {
  require_admin_token(draft);
  draft.configure([](NodeConfig& config) { config.admin_keys = admin_operators(); });
  draft.add_workload({"admin", "a healthy cluster let no client make a bucket",
                      "the audit and the ended sessions were not looked at"},
                     [](Storm& storm) {
                       return std::make_unique<AdminWorkload>(
                           storm.context().world, storm.cluster(), storm.claim(),
                           storm.nemesis().disturbances(), storm.context().report,
                           storm.config().admin_token);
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
  add_routine(draft, object_routine, "s3");
}

void add_expiry_jobs(StormDraft& draft) {
  add_routine(draft, expiry_routine, "s3");
}

void add_item_jobs(StormDraft& draft) {
  add_routine(draft, item_routine, "dynamodb");
}

void add_table_jobs(StormDraft& draft) {
  add_routine(draft, table_routine, "dynamodb");
}

void add_topic_jobs(StormDraft& draft) {
  for (const char* const queue : kRoutineQueues) draft.shard_keys.push_back(kv::spread(queue));
  add_routine(draft, topic_routine, "sqs");
}

void add_redrive_jobs(StormDraft& draft) {
  add_routine(draft, redrive_routine, "sqs");
}

}  // namespace keelson::scenarios
