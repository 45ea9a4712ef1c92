// Tested by tests/core/s3/versions_test.cc.
#include "core/s3/buckets/versioning.h"

#include <utility>

#include "core/runtime/knob.h"
#include "core/s3/access/bucket_policy.h"
#include "core/s3/buckets/settings.h"
#include "core/s3/wire/api_table.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr std::string_view kVersioningSetting = "versioning";

constexpr Knob<int> kSwitchAttemptsMax{"refusal.s3.switch_attempts", 8, 2};

// Whether versions are to be kept from now on. Errors: MalformedXML, NotImplemented.
Outcome<bool> parse_status(const Call& call) {
  TRY(const XmlElement root, parse_body(call, "VersioningConfiguration"));
  const std::string_view mfa = trim(root.get("MfaDelete"));
  if (mfa == "Enabled") return not_supported("setting", "MfaDelete=Enabled");
  const std::string_view status = trim(root.get("Status"));
  const bool is_known = status == "Enabled" || status == "Suspended";
  if (!is_known || (!mfa.empty() && mfa != "Disabled")) return Refusal{error::malformed_xml};
  return status == "Enabled";
}

}  // namespace

Answer get_versioning(const Context& context, const Call& call) {
  TRY(const FoundBucket found, context.store.find_bucket(call.request.bucket, call.deadline()));
  XmlWriter xml("VersioningConfiguration", kS3Namespace);
  if (found.record.has_versions) {
    TRY(const auto row,
        context.store.get({versioning_record_key(call.request.bucket)}, call.deadline()));
    if (!row[0]) return Refusal{error::no_such_bucket};  // It was deleted in between.
    TRY(const VersioningRecord record, decode_record<VersioningRecord>(row[0]->value));
    xml.add("Status", record.state == VersioningRecord::State::enabled ? "Enabled" : "Suspended");
  } else if (find_setting(found.record, kVersioningSetting) != nullptr) {
    // From a release without versions, which accepted nothing else.
    xml.add("Status", "Suspended");
  }
  return xml_answer(xml);
}

Outcome<void> change_versioning(const Context& context, const Call& call,
                                const VersioningChange& change,
                                const std::vector<kv::Mutation>& others) {
  const std::string& bucket = call.request.bucket;
  const Bytes row = versioning_record_key(bucket);
  for (int attempt = 0; attempt < kSwitchAttemptsMax(); ++attempt) {
    TRY(FoundBucket found, context.store.find_bucket(bucket, call.deadline()));
    TRY(const auto before, context.store.get({row}, call.deadline()));
    VersioningRecord record;
    if (before[0]) {
      TRY(record, decode_record<VersioningRecord>(before[0]->value));
    }
    TRY(change(record));
    // A bucket without any of these settings has no row, which makes its writes cheaper.
    std::optional<Bytes> after = record.encode();
    if (after == VersioningRecord().encode()) after.reset();
    const bool is_same = before[0] ? before[0]->value == after : !after;
    if (is_same && others.empty()) return {};
    kv::Batch batch;
    batch.conditions.push_back(version_is(bucket_record_key(bucket), found.version));
    batch.conditions.push_back(before[0] ? version_is(row, before[0]->version) : is_absent(row));
    batch.mutations.push_back({row, std::move(after)});
    batch.mutations.insert(batch.mutations.end(), others.begin(), others.end());
    const bool has_versions = record.state != VersioningRecord::State::never_set;
    // The first settings always rewrite the record: see BucketStore::plain_version().
    if (!before[0] || found.record.has_versions != has_versions ||
        found.record.has_rules != record.has_rules) {
      found.record.has_versions = has_versions;
      found.record.has_rules = record.has_rules;
      if (has_versions) keep_setting(kVersioningSetting, {}, found.record);
      batch.mutations.push_back({bucket_record_key(bucket), found.record.encode()});
      const BucketEntry entry{.created_ms = found.record.created_ms,
                              .has_versions = has_versions,
                              .has_rules = record.has_rules};
      batch.mutations.push_back({bucket_entry_key(bucket), entry.encode()});
    }
    TRY(const kv::BatchOutcome outcome, context.store.execute(std::move(batch), call.deadline()));
    if (outcome.applied) return {};
  }
  return Refusal{error::operation_aborted};
}

Answer put_versioning(const Context& context, const Call& call) {
  TRY(const bool is_enabled, parse_status(call));
  TRY(change_versioning(context, call, [&](VersioningRecord& record) -> Outcome<void> {
    if (record.has_locks && !is_enabled) {
      return Refusal{error::invalid_bucket_state,
                     "An Object Lock configuration is present on this bucket, so the versioning "
                     "state cannot be changed"};
    }
    using State = VersioningRecord::State;
    record.state = is_enabled ? State::enabled : State::suspended;
    return {};
  }));
  return HttpResponse{};
}

}  // namespace keelson::api::s3
