#include "scenarios/node/storms/s3_storms.h"

#include "scenarios/node/storms/parts/draft.h"
#include "scenarios/node/storms/s3_upgrade.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

void s3_full(RunContext& context) {
  StormOptions options = beside_workload();
  options.shards = {.interval = milliseconds(100), .splits_per_thousand = 500};
  options.shards_per_thousand = 600;
  run_preset(context, options, {{"s3_full"}});
}

std::vector<Odds> with_days(std::string_view part) {
  if (part == "s3_versions") return {{part}};
  return {{part}, {"small_chunks"}, {"passing_days"}};
}

void s3_versions(RunContext& context) {
  const auto part =
      pick<std::string_view>(context.choices.stream("s3_versions/workload"),
                             {"s3_versions", "s3_locks", "s3_expiry", "s3_permissions"});
  run_preset(context, beside_workload(), with_days(part));
}

// The operator cuts a bucket's objects off from its settings, while clients change both.
void split_bucket(RunContext& context) {
  const bool has_versions = context.choices.stream("split_bucket/workload").choose(2) == 0;
  StormOptions options = beside_workload(3);
  options.shards = {.interval = milliseconds(60), .splits_per_thousand = 400, .shards_most = 7};
  run_preset(context, options, with_days(has_versions ? "s3_versions" : "s3_permissions"));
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
                      "s3 rights: a Deny bound root", "s3 rights: a deleted key was refused"},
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
