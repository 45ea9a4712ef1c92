// Tested by tests/core/s3/refusals_test.cc.
#include "core/s3/buckets/lifecycle_checks.h"

#include <algorithm>
#include <set>

#include "core/http/date.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace {

constexpr std::string_view kTransitionClasses[] = {
    "DEEP_ARCHIVE", "GLACIER", "GLACIER_IR", "INTELLIGENT_TIERING", "ONEZONE_IA", "STANDARD_IA"};

Outcome<void> check_transition_date(const XmlElement& transition, const LifecycleRule& rule) {
  const auto date = parse_iso_date(trim(transition.get("Date")));
  if (!date || transition.find("Days") != nullptr) return Refusal{error::malformed_xml};
  if (*date % kDayMs != 0)
    return Refusal{error::invalid_argument, "'Date' must be at midnight GMT"};
  if (rule.days > 0 || (rule.date_ms && *rule.date_ms <= *date)) {
    return Refusal{error::invalid_request,
                   "With a transition by 'Date', the expiration needs a later 'Date'."};
  }
  return {};
}

Outcome<void> check_transition(const XmlElement& transition, const LifecycleRule& rule) {
  if (std::ranges::count(kTransitionClasses, trim(transition.get("StorageClass"))) == 0) {
    return Refusal{error::malformed_xml, "A transition needs a StorageClass that S3 allows."};
  }
  if (transition.find("Date") != nullptr) return check_transition_date(transition, rule);
  const bool is_current = transition.name == "Transition";
  const XmlElement* const element = transition.find(is_current ? "Days" : "NoncurrentDays");
  const auto days = parse_count(element == nullptr ? "0" : trim(element->text));
  if (!days) return Refusal{error::invalid_argument, "The days of a transition must be 0 or more."};
  const std::uint32_t expires = is_current ? rule.days : rule.noncurrent_days;
  if ((expires > 0 && expires <= *days) || (is_current && rule.date_ms)) {
    return Refusal{error::invalid_argument,
                   "With a transition by days, the expiration needs a greater number of days."};
  }
  return {};
}

Outcome<void> check_lifecycle_actions(const XmlElement& element, const LifecycleRule& rule) {
  TRY(check_children(element, {"ID", "Status", "Prefix", "Filter", "Expiration", "Transition",
                               "NoncurrentVersionExpiration", "NoncurrentVersionTransition",
                               "AbortIncompleteMultipartUpload"}));
  std::set<std::string> seen;
  for (const XmlElement& action : element.children) {
    if (action.name.ends_with("Transition")) {
      TRY(check_transition(action, rule));
    } else if (action.name == "Expiration") {
      TRY(check_children(action, {"Date", "Days", "ExpiredObjectDeleteMarker"}));
    } else if (action.name == "NoncurrentVersionExpiration") {
      TRY(check_children(action, {"NoncurrentDays", "NewerNoncurrentVersions"}));
    }
    if (!seen.insert(action.name + std::string(trim(action.get("StorageClass")))).second) {
      return Refusal{error::invalid_request, "A rule has the same " + action.name + " twice."};
    }
  }
  return {};
}

Outcome<void> check_lifecycle_filter(const LifecycleRule& rule) {
  if (rule.size_over && rule.size_under && *rule.size_over >= *rule.size_under) {
    return Refusal{error::invalid_request,
                   "ObjectSizeLessThan must be greater than ObjectSizeGreaterThan."};
  }
  std::set<std::string_view> keys;
  for (const auto& tag : rule.tags) {
    if (keys.insert(tag.name).second) continue;
    return Refusal{error::invalid_request, "Duplicate Tag Keys are not allowed."};
  }
  return {};
}

}  // namespace

Outcome<void> check_new_lifecycle(const XmlElement& configuration, const LifecycleRules& rules) {
  std::size_t position = 0;
  for (const XmlElement& element : configuration.children) {
    if (element.name != "Rule") continue;
    const LifecycleRule& rule = rules.at(position++);
    TRY(check_lifecycle_filter(rule));
    TRY(check_lifecycle_actions(element, rule));
  }
  return {};
}

}  // namespace keelson::api::s3
