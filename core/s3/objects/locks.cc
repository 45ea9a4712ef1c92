// Tested by tests/core/s3/locks_test.cc.
#include "core/s3/objects/locks.h"

#include <chrono>
#include <utility>

#include "core/aws/sigv4.h"
#include "core/date/dates.h"
#include "core/http/date.h"
#include "core/s3/buckets/lifecycle.h"
#include "core/s3/buckets/versioning.h"
#include "core/s3/store/log_time.h"
#include "core/s3/store/versions.h"
#include "core/s3/wire/checksum.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr std::string_view kGovernance = "GOVERNANCE";
constexpr std::string_view kCompliance = "COMPLIANCE";
constexpr const char* kLockMode = "x-amz-object-lock-mode";
constexpr const char* kLockUntil = "x-amz-object-lock-retain-until-date";
constexpr const char* kLockHold = "x-amz-object-lock-legal-hold";
constexpr std::uint64_t kLockDaysMax = 36'500;
constexpr std::uint64_t kLockYearsMax = 100;

// Says what is so anyway, with locks or without.
const ObjectLock kNoHold{.hold = "OFF"};

constexpr ErrorType kNoLockConfiguration{
    "ObjectLockConfigurationNotFoundError", 404,
    "Object Lock configuration does not exist for this bucket"};

bool is_mode(std::string_view text) {
  return text == kGovernance || text == kCompliance;
}
bool is_switch(std::string_view text) {
  return text == "ON" || text == "OFF";
}

Refusal has_no_locks() {
  return {error::invalid_request, "Bucket is missing Object Lock Configuration"};
}

// The date by which locks end would not do here, because it may be held back for days.
Outcome<void> require_future(const Context& context, std::int64_t until_ms) {
  if (until_ms > date::to_show(context.clock)) return {};
  return Refusal{error::invalid_argument, "The retain until date must be in the future!"};
}

// A digest or the signature vouches for the octets of the body.
bool has_digest(const HttpHeaders& headers) {
  const PayloadKind payload = payload_kind(headers.get("x-amz-content-sha256"));
  return headers.find("Content-MD5") != nullptr || payload == PayloadKind::whole ||
         payload == PayloadKind::chunks_signed || payload == PayloadKind::chunks_signed_trailer ||
         brings_checksum(headers);
}

// The same day some years later; the day after it where that year has none.
std::int64_t years_later(std::int64_t ms, std::uint32_t years) {
  using namespace std::chrono;
  const sys_days day = floor<days>(sys_time<milliseconds>(milliseconds(ms)));
  year_month_day date = year_month_day(day) + std::chrono::years(static_cast<int>(years));
  if (!date.ok()) date = date.year() / March / 1;
  return ms + milliseconds(sys_days(date) - day).count();
}

// The settings of the bucket. Errors: NoSuchBucket; InvalidRequest, if it has no locks.
Outcome<void> require_locks(const Context& context, const Call& call) {
  const std::string& bucket = call.request.bucket;
  TRY(context.store.find_bucket(bucket, call.deadline()));
  TRY(const auto found, context.store.get({versioning_record_key(bucket)}, call.deadline()));
  if (!found[0]) return has_no_locks();
  TRY(const VersioningRecord settings, decode_record<VersioningRecord>(found[0]->value));
  return settings.has_locks ? Outcome<void>() : has_no_locks();
}

}  // namespace

// --- uploads ---

Outcome<std::optional<ObjectLock>> asked_lock(const HttpHeaders& headers) {
  const std::string* const until = headers.find(kLockUntil);
  if (until == nullptr && headers.get(kLockMode).empty() && headers.get(kLockHold).empty()) {
    return std::optional<ObjectLock>();
  }
  ObjectLock lock{.mode = std::string(headers.get(kLockMode)),
                  .hold = std::string(headers.get(kLockHold))};
  if (lock.mode.empty() != (until == nullptr)) {
    return Refusal{error::invalid_argument,
                   "x-amz-object-lock-retain-until-date and x-amz-object-lock-mode must both be "
                   "supplied"};
  }
  if (!lock.mode.empty() && !is_mode(lock.mode)) {
    return Refusal{error::invalid_argument, "Unknown wormMode directive"};
  }
  if (!lock.hold.empty() && !is_switch(lock.hold)) {
    return Refusal{error::invalid_argument, "Legal hold must be either of 'ON' or 'OFF'"};
  }
  if (until != nullptr) {
    const auto date = parse_iso_date(*until);
    if (!date) {
      return Refusal{error::invalid_argument,
                     "The retain until date must be provided in ISO 8601 format"};
    }
    lock.until_ms = *date;
  }
  if (lock == ObjectLock()) return std::optional<ObjectLock>();
  return std::optional(std::move(lock));
}

Outcome<std::optional<ObjectLock>> asked_lock_of_put(const HttpHeaders& headers) {
  TRY(auto lock, asked_lock(headers));
  if (lock && *lock != kNoHold && !has_digest(headers)) {
    return Refusal{error::invalid_request,
                   "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests "
                   "with Object Lock parameters"};
  }
  return lock;
}

Outcome<void> lock_new_version(const Context& context, Deadline deadline,
                               const VersioningRecord& settings, std::optional<ObjectLock>& lock) {
  if (!settings.has_locks) {
    if (lock && *lock != kNoHold) return has_no_locks();
    lock.reset();
    return {};
  }
  if (lock && !lock->mode.empty()) return require_future(context, lock->until_ms);
  if (settings.default_mode.empty()) return {};
  TRY(const std::int64_t since_ms, date_of_write(context, deadline));
  if (!lock) lock.emplace();
  lock->mode = settings.default_mode;
  lock->until_ms = settings.default_years > 0
                       ? years_later(since_ms, settings.default_years)
                       : since_ms + std::int64_t{settings.default_days} * 86'400'000;
  return {};
}

Outcome<void> check_lock_early(const Context& context, const Call& call,
                               std::optional<ObjectLock> lock) {
  if (!lock) return {};
  TRY(const WriteSettings settings,
      context.store.read_settings(call.request.bucket, call.deadline()));
  return lock_new_version(context, call.deadline(), settings.record, lock);
}

// --- what is locked ---

bool bypasses_governance(const HttpHeaders& headers) {
  return equal_without_case(headers.get("x-amz-bypass-governance-retention"), "true");
}

namespace {

// Returns the date by which the lock of a version that was written at that date ends.
Outcome<std::int64_t> date_for_lock(const Context& context, Deadline deadline,
                                    const ObjectLock& lock, std::int64_t written_ms) {
  constexpr std::int64_t kWritingMsMax = 60'000;
  TRY(const std::int64_t now_ms, log_time(context, deadline));
  // A default retention is an age of whole days. A date that a client has named stands as it is.
  const bool is_age = (lock.until_ms - written_ms + kWritingMsMax) % kDayMs <= 2 * kWritingMsMax;
  if (lock.mode.empty() || lock.until_ms > now_ms || !is_age) return now_ms;
  TRY(const date::Ages ages, context.store.ages(now_ms, deadline));
  return now_ms - (ages.since_date(written_ms) - written_ms);
}

}  // namespace

Outcome<void> check_removal(const Context& context, Deadline deadline,
                            const std::optional<ObjectLock>& lock, bool bypasses,
                            std::int64_t written_ms) {
  if (!lock) return {};
  Refusal refusal{error::access_denied, "Access Denied because object protected by object lock."};
  if (lock->hold == "ON") return refusal;
  if (lock->mode.empty() || (lock->mode == kGovernance && bypasses)) return {};
  TRY(const std::int64_t now_ms, date_for_lock(context, deadline, *lock, written_ms));
  return lock->until_ms > now_ms ? refusal : Outcome<void>();
}

void add_lock(const std::optional<ObjectLock>& lock, HttpHeaders& headers) {
  if (!lock) return;
  if (!lock->mode.empty()) {
    headers.set(kLockMode, lock->mode);
    headers.set(kLockUntil, iso_date(lock->until_ms));
  }
  if (!lock->hold.empty()) headers.set(kLockHold, lock->hold);
}

// --- the setting of a bucket ---

namespace {

// Errors: MalformedXML, InvalidRetentionPeriod.
Outcome<VersioningRecord> parse_configuration(const Call& call) {
  TRY(const XmlElement root, parse_body(call, "ObjectLockConfiguration"));
  TRY(check_children(root, {"ObjectLockEnabled", "Rule"}));
  VersioningRecord asked;
  if (trim(root.get("ObjectLockEnabled")) != "Enabled") return Refusal{error::malformed_xml};
  const XmlElement* const rule = root.find("Rule");
  if (rule == nullptr) return asked;
  const XmlElement* const retention = rule->find("DefaultRetention");
  if (retention == nullptr) return Refusal{error::malformed_xml};
  TRY(check_children(*rule, {"DefaultRetention"}));
  TRY(check_children(*retention, {"Mode", "Days", "Years"}));
  asked.default_mode = trim(retention->get("Mode"));
  const XmlElement* const days = retention->find("Days");
  const XmlElement* const years = retention->find("Years");
  if (!is_mode(asked.default_mode) || (days == nullptr) == (years == nullptr)) {
    return Refusal{error::malformed_xml};
  }
  const auto span = parse_count(trim((days == nullptr ? years : days)->text));
  if (!span || *span == 0 || *span > (days == nullptr ? kLockYearsMax : kLockDaysMax)) {
    return Refusal{error::invalid_retention_period};
  }
  (days == nullptr ? asked.default_years : asked.default_days) = static_cast<std::uint32_t>(*span);
  return asked;
}

}  // namespace

Answer get_object_lock_configuration(const Context& context, const Call& call) {
  const std::string& bucket = call.request.bucket;
  TRY(context.store.find_bucket(bucket, call.deadline()));
  TRY(const auto found, context.store.get({versioning_record_key(bucket)}, call.deadline()));
  if (!found[0]) return Refusal{kNoLockConfiguration};
  TRY(const VersioningRecord settings, decode_record<VersioningRecord>(found[0]->value));
  if (!settings.has_locks) return Refusal{kNoLockConfiguration};
  XmlWriter xml("ObjectLockConfiguration", kS3Namespace);
  xml.add("ObjectLockEnabled", "Enabled");
  if (!settings.default_mode.empty()) {
    xml.begin("Rule");
    xml.begin("DefaultRetention");
    xml.add("Mode", settings.default_mode);
    if (settings.default_days > 0) xml.add("Days", std::to_string(settings.default_days));
    if (settings.default_years > 0) xml.add("Years", std::to_string(settings.default_years));
    xml.end();
    xml.end();
  }
  return xml_answer(xml);
}

Answer put_object_lock_configuration(const Context& context, const Call& call) {
  TRY(const VersioningRecord asked, parse_configuration(call));
  TRY(change_versioning(context, call, [&](VersioningRecord& record) -> Outcome<void> {
    if (record.state != VersioningRecord::State::enabled) {
      return Refusal{error::invalid_bucket_state,
                     "Versioning must be 'Enabled' on the bucket to apply a Object Lock "
                     "configuration"};
    }
    record.has_locks = true;
    record.default_mode = asked.default_mode;
    record.default_days = asked.default_days;
    record.default_years = asked.default_years;
    return {};
  }));
  return HttpResponse{};
}

// --- the lock of a version ---

namespace {

// What the body of a PutObjectRetention asks for: none if it has neither mode nor date.
Outcome<ObjectLock> parse_retention(const Call& call) {
  TRY(const XmlElement root, parse_body(call, "Retention"));
  TRY(check_children(root, {"Mode", "RetainUntilDate"}));
  ObjectLock lock{.mode = std::string(trim(root.get("Mode")))};
  const std::string_view until = trim(root.get("RetainUntilDate"));
  if (lock.mode.empty() && until.empty()) return lock;
  const auto date = parse_iso_date(until);
  if (!is_mode(lock.mode) || !date) return Refusal{error::malformed_xml};
  lock.until_ms = *date;
  return lock;
}

// Whether the retention may become another one.
bool may_replace(const ObjectLock& present, const ObjectLock& next, std::int64_t now_ms,
                 bool bypasses) {
  if (present.mode.empty() || present.until_ms <= now_ms) return true;
  if (next.mode == present.mode && next.until_ms >= present.until_ms) return true;
  return present.mode == kGovernance && bypasses;
}

}  // namespace

Outcome<ObjectLock> lock_of_body(const Call& call) {
  if (call.request.operation == Operation::put_object_retention) return parse_retention(call);
  TRY(const XmlElement root, parse_body(call, "LegalHold"));
  TRY(check_children(root, {"Status"}));
  ObjectLock lock{.hold = std::string(trim(root.get("Status")))};
  if (!is_switch(lock.hold)) return Refusal{error::malformed_xml};
  return lock;
}

Answer get_object_retention(const Context& context, const Call& call) {
  TRY(require_locks(context, call));
  TRY(const FoundVersion found, find_version(context, call));
  const auto& lock = found.record.lock;
  if (!lock || lock->mode.empty()) return Refusal{error::no_such_object_lock};
  XmlWriter xml("Retention", kS3Namespace);
  xml.add("Mode", lock->mode);
  xml.add("RetainUntilDate", iso_date(lock->until_ms));
  return xml_answer(xml);
}

Answer put_object_retention(const Context& context, const Call& call) {
  TRY(const ObjectLock asked, parse_retention(call));
  TRY(require_locks(context, call));
  if (!asked.mode.empty()) TRY(require_future(context, asked.until_ms));
  const bool bypasses = bypasses_governance(call.http.headers);
  TRY(change_version(context, call, [&](ObjectRecord& record) -> Outcome<void> {
    ObjectLock lock = record.lock.value_or(ObjectLock());
    TRY(const std::int64_t its_ms,
        date_for_lock(context, call.deadline(), lock, record.head.modified_ms));
    if (!may_replace(lock, asked, its_ms, bypasses)) {
      return Refusal{error::access_denied,
                     "Access Denied because object protected by object lock."};
    }
    lock.mode = asked.mode;
    lock.until_ms = asked.until_ms;
    record.lock = std::move(lock);
    return {};
  }));
  return HttpResponse{};
}

Answer get_object_legal_hold(const Context& context, const Call& call) {
  TRY(require_locks(context, call));
  TRY(const FoundVersion found, find_version(context, call));
  const auto& lock = found.record.lock;
  if (!lock || lock->hold.empty()) return Refusal{error::no_such_object_lock};
  XmlWriter xml("LegalHold", kS3Namespace);
  xml.add("Status", lock->hold);
  return xml_answer(xml);
}

Answer put_object_legal_hold(const Context& context, const Call& call) {
  TRY(const ObjectLock asked, lock_of_body(call));
  TRY(require_locks(context, call));
  TRY(change_version(context, call, [&](ObjectRecord& record) -> Outcome<void> {
    if (!record.lock) record.lock.emplace();
    record.lock->hold = asked.hold;
    return {};
  }));
  return HttpResponse{};
}

}  // namespace keelson::api::s3
