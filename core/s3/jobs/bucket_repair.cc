// Tested by tests/core/s3/repair_test.cc.
#include "core/s3/jobs/bucket_repair.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "core/s3/access/bucket_policy.h"
#include "core/s3/buckets/settings.h"
#include "core/s3/store/outbox.h"
#include "core/s3/store/records.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr Damage kBucketLost{"bucket", "bucket_lost", true, "it was lost with all its objects"};
constexpr Damage kRelisted{"bucket", "listed_again", false,
                           "the list of buckets had lost it, and has it again"};
constexpr Damage kRecordLost{"bucket", "settings_lost", true,
                             "some of its settings were lost: check them all"};

// A lost record may have had such a block, and the policy and the objects' ACLs outlive it.
void block_public_access(BucketRecord& record) {
  XmlWriter xml("PublicAccessBlockConfiguration", kS3Namespace);
  xml.add("IgnorePublicAcls", "true");
  xml.add("RestrictPublicBuckets", "true");
  keep_setting("publicAccessBlock", xml.finish(), record);
}

// The rows that describe one bucket, as they are and as they should be.
class BucketRows {
 public:
  BucketRows(RepairPass& pass, std::string name) : pass_(pass), name_(std::move(name)) {}

  Result<void> repair() {
    TRY(drop_lost_list_of_mirrors());
    TRY(read());
    const bool is_live = wanted_[kRecord] || has_objects_;
    if (is_live) {
      TRY(settle_settings());
      TRY(settle_policy());
    } else {
      // A later bucket of this name must not inherit them.
      for (const Row row : {kVersioning, kLifecycle, kPolicy, kDenials}) wanted_[row].reset();
    }
    TRY(const Damage* const in_list, settle_entry());
    return write(in_list);
  }

 private:
  enum Row : std::uint8_t {
    kRecord,
    kVersioning,
    kLifecycle,
    kPolicy,
    kDenials,
    kMirrors,
    kEntry,
    kEventsInUse,
    kRows
  };

  // No setting can be written while its list of mirrors cannot be read. The pass has removed all
  // mirrors, and none can have been added to a lost list since.
  Result<void> drop_lost_list_of_mirrors() {
    const Bytes key = mirror_list_of(bucket_record_key(name_));
    TRY(const auto list, pass_.get_around_lost({key}));
    if (!list.front() || !is_lost_row(*list.front())) return {};
    return pass_.commit(
        {.conditions = {is_unchanged(key, list.front())}, .mutations = {{key, std::nullopt}}});
  }

  // The rows are read twice, so that they belong with what was found between them.
  Result<void> read() {
    keys_ = {bucket_record_key(name_),    versioning_record_key(name_),
             lifecycle_record_key(name_), policy_record_key(name_),
             denial_mark_key(name_),      mirror_list_of(bucket_record_key(name_)),
             bucket_entry_key(name_),     events_in_use_key()};
    TRY(found_, read_rows());
    TRY(const auto object, pass_.first_key(object_records(name_)));
    TRY(const auto place, pass_.first_key(all_places(name_)));
    TRY(const auto version, pass_.first_key(all_version_records(name_)));
    TRY(const auto event, pass_.first_key(event_rows(name_)));
    has_versions_ = place || version;
    has_objects_ = object || has_versions_;
    TRY(const auto again, read_rows());
    const auto version_of = [](const RepairPass::Value& row) { return row ? row->version : 0; };
    for (std::size_t row = 0; row < kRows; ++row) {
      if (version_of(found_[row]) != version_of(again[row])) return changed_during_repair();
      if (found_[row]) wanted_[row] = found_[row]->value;
    }
    if (event) wanted_[kEventsInUse] = Bytes();
    return {};
  }

  // A lost policy stays until a client replaces it. The other rows are needed.
  Result<std::vector<RepairPass::Value>> read_rows() {
    TRY(auto rows, pass_.get_around_lost(keys_));
    for (const Row row : {kRecord, kVersioning, kEntry}) {
      if (rows[row] && is_lost_row(*rows[row])) return pass_.get(keys_);
    }
    return rows;
  }

  template <typename Record>
  Result<Record> decoded(Row row) const {
    if (!found_[row]) return Record();
    return Record::decode(found_[row]->value);
  }

  // Without the setting, the next write would replace a version that the bucket keeps.
  Result<void> settle_settings() {
    using State = VersioningRecord::State;
    TRY(BucketRecord record, decoded<BucketRecord>(kRecord));
    TRY(VersioningRecord versioning, decoded<VersioningRecord>(kVersioning));
    const bool has_rules = found_[kLifecycle].has_value();
    const bool needs_versions =
        (has_versions_ || record.has_versions) && versioning.state == State::never_set;
    if (needs_versions || versioning.has_rules != has_rules) {
      if (needs_versions) versioning.state = State::enabled;
      versioning.has_rules = has_rules;
      wanted_[kVersioning] = versioning.encode();
    }
    if (!versioning.event_rules.empty()) wanted_[kEventsInUse] = Bytes();
    const bool has_versions = versioning.state != State::never_set;
    if (found_[kRecord] && record.has_versions == has_versions && record.has_rules == has_rules) {
      return {};
    }
    if (!found_[kRecord]) {
      TRY(const BucketEntry entry, decoded<BucketEntry>(kEntry));
      record.created_ms = found_[kEntry] ? entry.created_ms : kv::ms_of(pass_.store().now());
      block_public_access(record);
    }
    record.has_versions = has_versions;
    record.has_rules = has_rules;
    wanted_[kRecord] = record.encode();
    return {};
  }

  // Without the mark, a Deny does not bind root.
  Result<void> settle_policy() {
    if (found_[kPolicy] && is_lost_row(*found_[kPolicy])) {
      // If the mark was lost too, nothing says that the policy denied nothing. But a gap of unknown
      // keys does not show that there was a policy, and must not cost root the whole bucket.
      // A row that only stands for a gap has no time.
      const bool is_stored = kv::ms_of(kv::Timestamp(found_[kPolicy]->version)) > 0;
      const bool had_policy = is_stored || !pass_.has_gaps(only(keys_[kPolicy] + '\0'));
      if (had_policy && pass_.has_gaps(only(keys_[kDenials]))) wanted_[kDenials] = Bytes();
      return {};
    }
    wanted_[kDenials].reset();
    if (!found_[kPolicy]) return {};
    const auto policy = parse_stored_policy(found_[kPolicy]->value);
    if (!policy || policy->has_denials()) wanted_[kDenials] = Bytes();
    return {};
  }

  // A deleted bucket has an entry, too: the collector goes by the list.
  Result<const Damage*> settle_entry() {
    TRY(BucketEntry entry, decoded<BucketEntry>(kEntry));
    const bool is_listed = found_[kEntry] && !entry.is_deleted;
    if (!wanted_[kRecord]) {
      wanted_[kEntry] = BucketEntry{.created_ms = entry.created_ms, .is_deleted = true}.encode();
      return is_listed ? &kBucketLost : nullptr;
    }
    TRY(const BucketRecord record, BucketRecord::decode(*wanted_[kRecord]));
    entry = {.created_ms = record.created_ms,
             .has_versions = record.has_versions,
             .has_rules = record.has_rules};
    wanted_[kEntry] = entry.encode();
    return is_listed ? nullptr : &kRelisted;
  }

  bool differs(std::size_t row) const {
    return found_[row] ? wanted_[row] != found_[row]->value : wanted_[row].has_value();
  }

  // Writing the record also removes the list of its mirrors, which the recovery has dropped, and
  // makes all nodes read the settings again.
  Result<void> write(const Damage* in_list) {
    const bool are_settings_changed =
        std::ranges::any_of(std::array{kRecord, kVersioning, kLifecycle, kPolicy, kDenials},
                            [this](Row row) { return differs(row); });
    kv::Batch batch;
    for (std::size_t row = 0; row < kRows; ++row) {
      const bool is_forced = row == kRecord && (are_settings_changed || found_[kMirrors]);
      if (differs(row) || is_forced) batch.mutations.push_back({keys_[row], wanted_[row]});
      if (row == kMirrors || row == kEventsInUse) continue;
      batch.conditions.push_back(is_unchanged(keys_[row], found_[row]));
    }
    if (batch.mutations.empty()) return {};
    if (in_list != nullptr) TRY(pass_.report(*in_list, name_));
    if (are_settings_changed && wanted_[kRecord]) TRY(pass_.report(kRecordLost, name_));
    return pass_.commit(std::move(batch));
  }

  RepairPass& pass_;
  const std::string name_;
  std::vector<Bytes> keys_;  // These three are in the order of Row.
  std::vector<RepairPass::Value> found_;
  std::array<std::optional<Bytes>, kRows> wanted_;
  bool has_objects_ = false;
  bool has_versions_ = false;
};

// Returns how much of a key is common to all rows of its kind and bucket.
std::size_t size_of_kind(BytesView key) {
  if (key.starts_with(bucket_entries().from)) return bucket_entries().from.size();
  const BytesView bucket = parse_bucket_key(key).bucket;
  if (bucket.empty()) return BytesView::npos;
  return static_cast<std::size_t>(bucket.data() - key.data()) + bucket.size() + 1;
}

}  // namespace

Result<void> repair_bucket(RepairPass& pass, const std::string& name) {
  return pass.attempt("bucket", name, [&] { return BucketRows(pass, name).repair(); });
}

Result<void> repair_buckets(RepairPass& pass) {
  std::set<std::string> names;
  TRY(const std::vector<Bytes> prefixes, pass.prefixes_of("s3/", size_of_kind));
  for (const Bytes& prefix : prefixes) names.emplace(parse_bucket_key(prefix).bucket);
  names.erase("");
  TRY(pass.for_each_row(bucket_entries(), [&](const kv::ScannedRow& row) -> Result<void> {
    names.insert(bucket_of_entry(row.key));
    return {};
  }));
  for (const std::string& name : names) TRY(repair_bucket(pass, name));
  return {};
}

}  // namespace keelson::api::s3
