// Lifecycle rules of a bucket: when its objects, old versions, delete markers and unfinished
// uploads go by themselves. Here rules are read, kept and judged; expirer.h acts on them.
//
// Objects carry no date of expiry: each is judged when the rules act, by the rules of that moment.
// Days end at the next midnight (UTC); of several rules the earliest counts.
// Transitions to other storage classes are kept and shown, and have no effect: all storage is
// alike.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/http/xml.h"
#include "core/s3/store/call.h"
#include "core/s3/store/records.h"

namespace keelson::api::s3 {

inline constexpr std::int64_t kDayMs = 86'400'000;
inline constexpr std::size_t kNewerVersionsMax = 100;  // The most old versions that a rule keeps.

struct LifecycleRule {
  std::string id = {};
  bool is_enabled = false;
  // Which objects. Fields that are missing mean all.
  std::string prefix = {};
  Fields tags = {};
  std::optional<std::uint64_t> size_over = {};
  std::optional<std::uint64_t> size_under = {};
  // What becomes of them; 0 and nothing: nothing.
  std::uint32_t days = 0;
  std::optional<std::int64_t> date_ms = {};
  bool removes_lone_markers = false;  // Delete markers with nothing under them.
  std::uint32_t noncurrent_days = 0;
  std::uint32_t newer_versions_kept = 0;
  std::uint32_t upload_days = 0;

  // What is known of an object before its whole record is read.
  bool may_match(std::string_view key, std::uint64_t size) const;
  bool matches(std::string_view key, const ObjectRecord& object) const;
};

using LifecycleRules = std::vector<LifecycleRule>;

// Errors: InvalidArgument, InvalidRequest, MalformedXML.
Outcome<LifecycleRules> parse_lifecycle(const XmlElement& configuration);
// Of a document that was kept.
Outcome<LifecycleRules> rules_of(const LifecycleRecord& record);

// The midnight at which so many days are over.
std::int64_t midnight_after(std::int64_t since_ms, std::uint32_t days);

struct Expiry {
  std::int64_t at_ms = 0;
  std::string rule = {};
};
// When the current object goes, if it does.
std::optional<Expiry> expiry_of(const LifecycleRules& rules, std::string_view key,
                                const ObjectRecord& object);

// Tells a client when the object goes ("x-amz-expiration"). Rules that are lost expire nothing, and
// add nothing. Suspends. Errors: those of the store. REQUIRES: the bucket has rules, or may have.
Outcome<void> add_expiration(const Context& context, Deadline deadline, const std::string& bucket,
                             const std::string& key, const ObjectRecord& object,
                             HttpHeaders& headers);
// The same for an upload in parts ("x-amz-abort-date").
Outcome<void> add_abort_date(const Context& context, Deadline deadline, const std::string& bucket,
                             const std::string& key, std::int64_t created_ms, HttpHeaders& headers);
// The same for the object that the call has written. Without `object`, the current one is read, and
// counts if it has this ETag. Errors: those of the store. REQUIRES: the store knows the bucket's
// settings.
Outcome<void> add_expiration_of_write(const Context& context, const Call& call,
                                      std::string_view etag, const ObjectRecord* object,
                                      HttpHeaders& headers);

// GET returns the version of the rules in this header. A PUT or DELETE that has it changes only
// that version; "0" stands for no rules.
inline constexpr const char* kRulesVersionHeader = "x-keelson-rules-version";

// All suspend, on the store only. Errors besides those of the store and of parse_lifecycle():
// NoSuchBucket, InvalidBucketName, NoSuchLifecycleConfiguration, OperationAborted,
// PreconditionFailed, ServiceUnavailable.
Answer get_lifecycle(const Context& context, const Call& call);
Answer put_lifecycle(const Context& context, const Call& call);
Answer delete_lifecycle(const Context& context, const Call& call);

// Checks of a lifecycle configuration that a client sends. Stored configurations are not checked
// again, because earlier releases accepted more.
// Refuses what S3 refuses, and unknown elements that might narrow a rule. `rules` are those of
// `configuration`. Errors: MalformedXML, InvalidArgument, InvalidRequest, NotImplemented.
Outcome<void> check_new_lifecycle(const XmlElement& configuration, const LifecycleRules& rules);

}  // namespace keelson::api::s3
