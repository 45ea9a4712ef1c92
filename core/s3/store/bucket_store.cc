// Tested by tests/core/s3/s3_adapter_test.cc.
#include "core/s3/store/bucket_store.h"

#include <utility>

namespace keelson::api::s3 {

namespace {

constexpr const char* kOutcome = "x-keelson-outcome";

}  // namespace

Refusal Refusal::of(const StoreFailure& failure) {
  const HttpHeaders try_again{{"Retry-After", "1"}};
  switch (failure.kind) {
    case StoreFailure::Kind::nothing_done:
      return {error::service_unavailable,
              std::string(error::service_unavailable.message) + " (" + failure.why + ")",
              try_again,
              {},
              failure.is_outdated};
    case StoreFailure::Kind::too_large:
      return {error::entity_too_large, {}, {{kOutcome, "not_applied"}}};
    case StoreFailure::Kind::damaged:
      return {error::internal_error, failure.message()};
    case StoreFailure::Kind::unknown:
      break;
  }
  Refusal refusal{error::service_unavailable, failure.message(), try_again};
  refusal.headers.add(kOutcome, "unknown");
  return refusal;
}

bool Refusal::says_unknown() const {
  return headers.get(kOutcome) == "unknown";
}

Outcome<FoundBucket> BucketStore::find_bucket(std::string_view bucket, Deadline deadline) {
  if (!is_valid_bucket_name(bucket)) return Refusal{error::invalid_bucket_name};
  TRY(const auto found, get({bucket_record_key(bucket)}, deadline));
  if (!found[0]) return Refusal{error::no_such_bucket};
  TRY(BucketRecord record, decode_record<BucketRecord>(found[0]->value));
  return FoundBucket{std::move(record), found[0]->version};
}

Outcome<FoundObject> BucketStore::find_object(std::string_view bucket, std::string_view key,
                                              Deadline deadline) {
  if (!is_valid_bucket_name(bucket)) return Refusal{error::invalid_bucket_name};
  TRY(const auto found, get({bucket_record_key(bucket), object_record_key(bucket, key)}, deadline));
  if (!found[0]) return Refusal{error::no_such_bucket};
  if (!found[1]) return Refusal{error::no_such_key};
  TRY(ObjectRecord record, decode_record<ObjectRecord>(found[1]->value));
  return FoundObject{std::move(record), found[1]->version};
}

const WriteSettings& BucketStore::known_settings(std::string_view bucket) const {
  const WriteSettings* const known = memory_.settings.find(bucket);
  return known == nullptr ? memory_.no_settings : *known;
}

Outcome<WriteSettings> BucketStore::read_settings(const std::string& bucket, Deadline deadline) {
  TRY(const auto found, get({versioning_record_key(bucket)}, deadline));
  return remember_settings(bucket, found[0]);
}

Outcome<WriteSettings> BucketStore::remember_settings(
    const std::string& bucket, const std::optional<kv::VersionedValue>& row) {
  if (!row) {
    memory_.settings.erase(bucket);
  } else if (row->version != known_settings(bucket).version) {
    TRY(VersioningRecord record, decode_record<VersioningRecord>(row->value));
    memory_.settings.set(bucket, {std::move(record), row->version});
  }
  return known_settings(bucket);
}

Outcome<std::uint64_t> BucketStore::plain_version(const std::string& bucket, Deadline deadline) {
  if (known_settings(bucket).version != 0) return std::uint64_t{0};
  if (const std::uint64_t* const known = memory_.plain_versions.find(bucket)) return *known;
  TRY(const auto found, get({bucket_record_key(bucket), versioning_record_key(bucket)}, deadline));
  if (!found[0]) return Refusal{error::no_such_bucket};
  TRY(remember_settings(bucket, found[1]));
  if (found[1]) return std::uint64_t{0};
  memory_.plain_versions.set(bucket, found[0]->version);
  return found[0]->version;
}

kv::Condition WriteSettings::are_current(std::string_view bucket, SourceLine site) const {
  Bytes row = versioning_record_key(bucket);
  return version == 0 ? is_absent(std::move(row), site) : version_is(std::move(row), version, site);
}

kv::Condition bucket_exists(std::string_view bucket, SourceLine site) {
  return exists(bucket_record_key(bucket), site);
}

}  // namespace keelson::api::s3
