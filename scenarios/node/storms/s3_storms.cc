#include "scenarios/node/storms/s3_storms.h"

#include <utility>

#include "core/s3/store/records.h"
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/storms/s3_upgrade.h"
#include "scenarios/node/storms/staged_storm.h"
#include "scenarios/node/workloads/s3_expiry_workload.h"
#include "scenarios/node/workloads/s3_full_workload.h"
#include "scenarios/node/workloads/s3_locks_workload.h"
#include "scenarios/node/workloads/s3_rights_workload.h"
#include "scenarios/node/workloads/s3_versions_workload.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

// Bodies of some hundred octets lie in several chunks, and what nobody refers to is collected
// within the run.
void use_small_bodies(NodeConfig& config) {
  config.s3_inline_bytes_max = 16;
  config.s3_chunk_bytes = 64;
  config.s3_worker_bytes_least = 32;
  config.s3_part_bytes_min = 32;
  config.s3_collect_interval = milliseconds(300);
  config.s3_collect_grace = config.request_timeout;
}

void s3_full(RunContext& context) {
  const S3FullOptions full_options;
  // Pages are to be put together of what several groups have.
  ShardOperatorOptions shards{.interval = milliseconds(100), .splits_per_thousand = 500};
  shards.keys = {api::s3::object_record_key(full_options.bucket, "a/1"),
                 api::s3::object_record_key(full_options.bucket, "b"),
                 api::s3::object_record_key(full_options.bucket, "c")};
  run_staged_storm(context,
                   {.storm = {.nodes = full_options.nodes,
                              .shards = std::move(shards),
                              .shards_per_thousand = 600,
                              .probes = false,
                              .s3_clients = 1,
                              .s3_interval = milliseconds(200),
                              .adjust = use_small_bodies},
                    .protocol = "s3",
                    .no_set_up = "a healthy cluster made no bucket",
                    .no_end = "not all objects were read and listed"},
                   [&] { return S3FullWorkload(context.world, full_options, context.report); });
}

// Runs one of the workloads of s3_versions. `more` goes to its constructor.
template <typename Clients, typename... More>
void run_bucket_storm(RunContext& context, StormOptions options, const std::string& no_end,
                      const More&... more) {
  const StagedStorm staged{.storm = std::move(options),
                           .protocol = "s3",
                           .no_set_up = "a healthy cluster made no bucket",
                           .no_end = no_end};
  run_staged_storm(context, staged, [&](Storm& storm) {
    // Beside an older node every setting would be refused; s3_upgrade checks that.
    for (std::size_t node = 1; node <= storm.cluster().size(); ++node) {
      storm.cluster().set_protocol_version(node, raft::kProtocolVersionMax);
    }
    if constexpr (std::is_same_v<Clients, S3ExpiryWorkload>) {
      return Clients(context.world, context.report, storm.holds());
    } else {
      return Clients(context.world, context.report, more...);
    }
  });
}

StormOptions bucket_storm_options() {
  return {.nodes = 3,
          .probes = false,
          .s3_clients = 1,
          .s3_interval = milliseconds(200),
          .adjust = use_small_bodies};
}

void run_rights_storm(RunContext& context, StormOptions options) {
  const S3Keys root{kRootKey, "the secret of root"};
  options.adjust = [&](NodeConfig& config) {
    use_small_bodies(config);
    config.credentials.add(root.access_key, root.secret_key);
  };
  // A node remembers a user for half a second of its monotonic clock, so that clock has to run.
  options.profile.set(FaultKind::freeze_clock, 0);
  run_bucket_storm<S3RightsWorkload>(context, options, "no new session worked", root);
}

void s3_versions(RunContext& context) {
  const StormOptions options = bucket_storm_options();
  switch (context.choices.stream("s3_versions/workload").choose(4)) {
    case 0:
      return run_bucket_storm<S3VersionsWorkload>(context, options, "not all versions were read");
    case 1:
      return run_bucket_storm<S3LocksWorkload>(context, options, "not all locks were read");
    case 2:
      return run_bucket_storm<S3ExpiryWorkload>(context, options, "what was due did not go");
    default:
      return run_rights_storm(context, options);
  }
}

// The operator cuts a bucket's objects off from its settings, while clients change both.
void split_bucket(RunContext& context) {
  const bool has_versions = context.choices.stream("split_bucket/workload").choose(2) == 0;
  const char* const bucket = has_versions ? S3VersionsWorkload::kBucket : "shared";
  StormOptions options = bucket_storm_options();
  options.groups = 3;
  options.shards = {.interval = milliseconds(60), .splits_per_thousand = 400, .shards_most = 7};
  // The storm adds the keys of its own clients, so these need more weight.
  options.shards->keys.assign(16, api::s3::object_record_prefix(bucket));
  options.shards->keys.resize(24, api::s3::versioning_record_key(bucket));
  if (!has_versions) return run_rights_storm(context, options);
  run_bucket_storm<S3VersionsWorkload>(context, options, "not all versions were read");
}

}  // namespace

std::vector<Scenario> s3_storms() {
  return {
      {.name = "s3_full",
       .promise = "A bucket is linearizable as a whole: objects, conditions, copies, uploads in "
                  "parts whose answers get lost, and listings whose pages come from any node.",
       .must_reach = {"s3 full: a condition was refused",
                      "s3 full: two objects were deleted at once", "s3 full: an object was copied",
                      "s3 full: an object was tagged", "s3 full: a page was listed",
                      "s3 full: what a slow client had sent was collected",
                      "s3 full: a copy failed after its 200",
                      "s3 full: a listing went on elsewhere", "s3 full: an upload was completed",
                      "s3 full: an upload was completed again", "s3 full: an upload was aborted"},
       .run = s3_full},
      {.name = "s3_versions",
       .promise = "An acknowledged version keeps its content and its order until a client deletes "
                  "it by its id or a rule expires it. Locks hold against a wrong clock, and a "
                  "revoked permission cannot be used.",
       .must_reach = {"s3 versions: they were switched on", "s3 versions: a delete marker was made",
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
                      "s3 rights: a Deny bound root"},
       .run = s3_versions},
      {.name = "split_bucket",
       .promise = "A bucket's policy and versioning bind all its objects, in whichever group.",
       .must_reach = {"kv: a mirror decided a condition", "kv: a mirror was read",
                      "kv: a change removes mirrors"},
       .run = split_bucket},
      s3_upgrade(),
  };
}

}  // namespace keelson::scenarios
