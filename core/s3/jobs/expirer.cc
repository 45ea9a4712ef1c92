// Tested by tests/core/s3/lifecycle_test.cc.
#include "core/s3/jobs/expirer.h"

#include <algorithm>
#include <utility>

#include "core/aws/bulk_removal.h"
#include "core/runtime/knob.h"
#include "core/s3/access/bucket_policy.h"
#include "core/s3/store/log_time.h"
#include "core/s3/store/versions.h"

namespace keelson::api::s3 {

namespace {

constexpr Knob<std::size_t> kExpiryRowsAtOnce{"s3.expirer.expiry_rows_at_once", 1000, 2};
// Removals that run together share a sync of the log. More of them would slow clients down.
constexpr Knob<std::size_t> kRemovalsAtOnce{"s3.expirer.removals_at_once", 8, 1};
constexpr const char* kLifecycleJob = "The expiry by lifecycle rules";

// True if what has this date has lived through that many whole days. 0 days are no rule.
bool is_older(const date::Ages& ages, std::int64_t date_ms, std::uint32_t days) {
  return days > 0 && midnight_after(ages.since_date(date_ms), days) <= ages.now_ms();
}

bool is_expired(const date::Ages& ages, const LifecycleRule& rule, std::int64_t date_ms) {
  return (rule.date_ms && *rule.date_ms <= ages.now_ms()) || is_older(ages, date_ms, rule.days);
}

}  // namespace

struct Expirer::Bucket {
  std::string name;
  LifecycleRules rules;
  std::uint64_t rules_version = 0;
  ExpiryRecord progress;
  date::Ages ages;
};

Expirer::Expirer(const Context& context, const kv::Leadership& leadership, JanitorOptions options)
    : context_(context),
      leadership_(leadership),
      options_(options),
      health_(context.clock),
      fibers_(context.scheduler) {}

void Expirer::start() {
  fibers_.spawn("s3 lifecycle", [this] {
    repeat_job(context_.scheduler, leadership_, health_, kLifecycleJob, options_.interval,
               [this] { return expire(); });
  });
}

Outcome<void> Expirer::expire() {
  kv::KeyRange range = bucket_entries();
  JobPass<Refusal> pass(leadership_, health_, kLifecycleJob);
  while (range.from != range.to) {
    TRY(kv::ScanReply reply,
        context_.store.scan({.from = range.from, .to = range.to, .rows_limit = kExpiryRowsAtOnce()},
                            deadline()));
    for (const kv::ScannedRow& row : reply.rows) {
      TRY(const BucketEntry entry, decode_record<BucketEntry>(row.value.value));
      if (!entry.has_rules) continue;
      const std::string bucket = bucket_of_entry(row.key);
      TRY(pass.add("bucket " + bucket, expire_bucket(bucket)));
    }
    range.from = std::move(reply.covered_to);
  }
  return pass.result();
}

// Each midnight, and whenever the rules have changed, everything is looked at once.
Outcome<void> Expirer::expire_bucket(const std::string& name) {
  TRY(const std::int64_t now_ms, log_time(context_, deadline()));
  TRY(const auto found,
      context_.store.get({lifecycle_record_key(name), expiry_record_key(name)}, deadline()));
  if (!found[0]) return {};
  Bucket bucket{.name = name,
                .rules = {},
                .rules_version = found[0]->version,
                .progress = {.rules_version = found[0]->version,
                             .day = static_cast<std::uint64_t>(now_ms / kDayMs)},
                .ages = date::Ages(now_ms)};
  if (found[1]) {
    TRY(ExpiryRecord before, decode_record<ExpiryRecord>(found[1]->value));
    // A pass goes on over midnight, or a long one would never reach the last keys.
    const bool is_over =
        before.stage == ExpiryRecord::Stage::done && before.day != bucket.progress.day;
    if (before.rules_version == bucket.rules_version && !is_over)
      bucket.progress = std::move(before);
  }
  using Stage = ExpiryRecord::Stage;
  if (bucket.progress.stage == Stage::done) return {};
  TRY(const LifecycleRecord record, decode_record<LifecycleRecord>(found[0]->value));
  TRY(bucket.rules, rules_of(record));
  const auto finish_stage = [&](Stage next) {
    bucket.progress.stage = next;
    bucket.progress.from.clear();
  };
  if (bucket.progress.stage == Stage::objects) {
    TRY(expire_objects(bucket));
    finish_stage(Stage::versions);
  }
  if (bucket.progress.stage == Stage::versions) {
    TRY(expire_versions(bucket));
    finish_stage(Stage::uploads);
  }
  TRY(expire_uploads(bucket));
  finish_stage(Stage::done);
  return save(bucket);
}

// Fails if the rules are others by now: they are judged anew the next time.
Outcome<void> Expirer::save(Bucket& bucket) {
  JobBatch batch(version_is(lifecycle_record_key(bucket.name), bucket.rules_version),
                 {{expiry_record_key(bucket.name), bucket.progress.encode()}});
  batch.allow_on_full_disk();
  TRY(const kv::BatchOutcome outcome, context_.store.execute(batch.take(), deadline()));
  return outcome.applied ? Outcome<void>() : Refusal{error::operation_aborted};
}

template <typename Visit>
Outcome<void> Expirer::go_on(Bucket& bucket, const kv::KeyRange& range, std::size_t value_octets,
                             const Visit& visit) {
  Bytes from = std::max(range.from, bucket.progress.from);
  while (from != range.to) {
    TRY(kv::ScanReply reply, context_.store.scan_around_lost({.from = std::move(from),
                                                              .to = range.to,
                                                              .rows_limit = kExpiryRowsAtOnce(),
                                                              .value_octets = value_octets},
                                                             deadline()));
    if (!reply.rows.empty()) {
      TRY(bucket.ages, context_.store.ages(bucket.ages.now_ms(), deadline()));
    }
    bucket.progress.from = reply.covered_to;
    if (value_octets > 0)
      std::erase_if(reply.rows, [](const auto& row) { return is_lost_row(row.value); });
    // A version is judged by the versions before it, so those go one by one.
    const bool is_ordered = bucket.progress.stage == ExpiryRecord::Stage::versions;
    TRY(for_each_at_once(context_.scheduler, reply.rows.size(), is_ordered ? 1 : kRemovalsAtOnce(),
                         [&](std::size_t i) { return visit(reply.rows[i]); }));
    from = std::move(reply.covered_to);
    if (from != range.to) TRY(save(bucket));
  }
  return {};
}

// On condition that the rules are as they were judged, and what `as_judged` says. Locked versions
// stay until another day.
Outcome<bool> Expirer::remove(Bucket& bucket, const std::string& key,
                              const std::optional<VersionId>& id,
                              std::vector<kv::Condition> as_judged) {
  RemovalOptions options{.conditions = std::move(as_judged)};
  options.conditions.push_back(version_is(lifecycle_record_key(bucket.name), bucket.rules_version));
  const auto removed = remove_object(context_, deadline(), bucket.name, key, id, options);
  if (removed) return removed->condition_held;
  const bool is_locked = removed.error().error.code == error::access_denied.code;
  return is_locked ? Outcome<bool>(false) : removed.error();
}

// --- current objects ---

Outcome<void> Expirer::expire_objects(Bucket& bucket) {
  const std::size_t root = object_record_prefix(bucket.name).size();
  return go_on(bucket, object_records(bucket.name), ObjectHead::kBytesMax,
               [&](const kv::ScannedRow& row) -> Outcome<void> {
                 const std::string key = row.key.substr(root);
                 // The head rules most objects out. Tags are in the rest of the record.
                 TRY(const ObjectHead head, decode_record<ObjectHead>(row.value.value));
                 const auto may_be_due = [&](const LifecycleRule& rule) {
                   return is_expired(bucket.ages, rule, head.modified_ms) &&
                          rule.may_match(key, head.size);
                 };
                 if (std::none_of(bucket.rules.begin(), bucket.rules.end(), may_be_due)) return {};
                 return expire_object(bucket, key, row.value.version);
               });
}

Outcome<void> Expirer::expire_object(Bucket& bucket, const std::string& key,
                                     std::uint64_t scanned) {
  const Bytes row = object_record_key(bucket.name, key);
  TRY(const auto found, context_.store.get({row}, deadline()));
  if (!found[0]) return {};
  TRY(const ObjectRecord object, decode_record<ObjectRecord>(found[0]->value));
  // A write since the scan may be in a doubt that is newer than those that were read with it.
  date::Ages ages = bucket.ages;
  if (found[0]->version != scanned) {
    TRY(ages, context_.store.ages(bucket.ages.now_ms(), deadline()));
  }
  const auto is_due = [&](const LifecycleRule& rule) {
    return is_expired(ages, rule, object.head.modified_ms) && rule.matches(key, object);
  };
  if (std::ranges::none_of(bucket.rules, is_due)) return {};
  TRY(remove(bucket, key, {}, {version_is(row, found[0]->version)}));
  return {};
}

// --- old versions and delete markers ---

// The versions of one key, the newest first.
struct Expirer::KeyInProgress {
  std::string key = {};
  std::optional<ObjectHead> newer = {};   // The one before.
  std::optional<ObjectHead> marker = {};  // On top.
  // For each of the newest versions that stay, the condition that it is still there.
  std::vector<kv::Condition> staying = {};
};

Outcome<void> Expirer::expire_versions(Bucket& bucket) {
  KeyInProgress now;
  const auto judge = [&](const kv::ScannedRow& row) -> Outcome<void> {
    auto name = place_of_key(bucket.name, row.key);
    if (!name) return Refusal{error::internal_error, name.error().message};
    TRY(ObjectHead head, decode_record<ObjectHead>(row.value.value));
    bool is_removed = false;
    if (name->object != now.key || now.staying.empty()) {
      TRY(expire_marker(bucket, now));
      now = {.key = std::move(name->object)};
      if (head.is_marker) now.marker = head;
    } else {
      TRY(is_removed, expire_version(bucket, now, head));
    }
    if (!is_removed && now.staying.size() <= kNewerVersionsMax) {
      now.staying.push_back(version_is(row.key, row.value.version));
    }
    // A new leader begins with the first version of this key.
    bucket.progress.from = places_of(bucket.name, now.key).from;
    now.newer = std::move(head);
    return {};
  };
  TRY(go_on(bucket, all_places(bucket.name), ObjectHead::kBytesMax, judge));
  return expire_marker(bucket, now);
}

Outcome<bool> Expirer::expire_version(Bucket& bucket, const KeyInProgress& now,
                                      const ObjectHead& head) {
  const std::size_t newer = now.staying.size() - 1;  // Old ones that are newer than this.
  const auto is_over = [&](const LifecycleRule& rule) {
    return newer >= rule.newer_versions_kept &&
           is_older(bucket.ages, now.newer->modified_ms, rule.noncurrent_days) &&
           rule.may_match(now.key, head.size);
  };
  if (std::none_of(bucket.rules.begin(), bucket.rules.end(), is_over)) return false;
  const Bytes row = version_record_key(bucket.name, now.key, head.write);
  TRY(const auto found, context_.store.get({row}, deadline()));
  if (!found[0]) return true;
  TRY(const ObjectRecord object, decode_record<ObjectRecord>(found[0]->value));
  const auto due = std::ranges::find_if(bucket.rules, [&](const LifecycleRule& rule) {
    return is_over(rule) && rule.matches(now.key, object);
  });
  // The version "null" may have been written anew since the scan.
  if (due == bucket.rules.end() || object.head.place != head.place) return false;
  // If a client removes the current version or one that the rule keeps, this one moves up.
  std::vector as_judged(now.staying.begin(), now.staying.begin() + 1 + due->newer_versions_kept);
  as_judged.push_back(version_is(row, found[0]->version));
  return remove(bucket, now.key, VersionId::of(head), std::move(as_judged));
}

// A delete marker with nothing under it: either it is asked for, or it is as old as objects get.
Outcome<void> Expirer::expire_marker(Bucket& bucket, const KeyInProgress& now) {
  if (!now.marker || now.staying.size() > 1) return {};
  const auto is_due = [&](const LifecycleRule& rule) {
    const bool is_old = is_expired(bucket.ages, rule, now.marker->modified_ms);
    return (rule.removes_lone_markers || is_old) && rule.tags.empty() && rule.may_match(now.key, 0);
  };
  if (std::none_of(bucket.rules.begin(), bucket.rules.end(), is_due)) return {};
  // A client may put an object on top of it meanwhile, or another marker.
  const kv::Condition& is_there = now.staying.front();
  std::vector as_judged{is_there};
  as_judged.push_back(is_absent(object_record_key(bucket.name, now.key)));
  as_judged.push_back(kv::nothing_between(places_of(bucket.name, now.key).from, is_there.key));
  TRY(remove(bucket, now.key, VersionId::of(*now.marker), std::move(as_judged)));
  return {};
}

// --- uploads ---

Outcome<void> Expirer::expire_uploads(Bucket& bucket) {
  return go_on(bucket, upload_records(bucket.name), SIZE_MAX,
               [&](const kv::ScannedRow& row) -> Outcome<void> {
                 const auto name = upload_of_record(bucket.name, row.key);
                 if (!name) return Refusal{error::internal_error, name.error().message};
                 TRY(const UploadRecord upload, decode_record<UploadRecord>(row.value.value));
                 const auto is_due = [&](const LifecycleRule& rule) {
                   return rule.is_enabled && name->object.starts_with(rule.prefix) &&
                          is_older(bucket.ages, upload.created_ms, rule.upload_days);
                 };
                 if (std::none_of(bucket.rules.begin(), bucket.rules.end(), is_due)) return {};
                 JobBatch batch(version_is(lifecycle_record_key(bucket.name), bucket.rules_version),
                                {{row.key, std::nullopt}});
                 batch.require(version_is(row.key, row.value.version));
                 TRY(context_.store.execute(batch.take(), deadline()));
                 return {};
               });
}

}  // namespace keelson::api::s3
