// Queue: what is known of a queue, and the rules of its attributes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/sqs/wire/refusal.h"

namespace keelson::api::sqs {

// Whom queues belong to: there is one account.
inline constexpr std::string_view kAccount = "000000000000";

struct RedrivePolicy {
  std::string dead_letter_queue;  // Its name.
  std::int64_t receive_count_max = 0;
};

// By name, as clients set them and read them back.
using Attributes = std::map<std::string, std::string, std::less<>>;

struct Queue {
  std::string name;
  Bytes id;       // 16 octets, for as long as the queue lives.
  Bytes content;  // 8 octets that the keys of its messages begin with; a purge takes new ones.
  std::int64_t created_ms = 0;
  std::int64_t modified_ms = 0;
  std::int64_t purged_ms = 0;
  Attributes attributes = {};  // Those that were set; valid.
  Attributes tags = {};
  std::uint64_t version = 0;  // Of its record, and of its mark.
  // False if an earlier release stored the policy (queue_policy.h).
  bool enforces_policy = false;

  bool is_fifo() const { return is_fifo_name(name); }
  static bool is_fifo_name(std::string_view any) { return any.ends_with(".fifo"); }

  // What was set, or else the default; empty if there is neither.
  std::string attribute(std::string_view which) const;
  // REQUIRES: it is a number's.
  std::int64_t number(std::string_view which) const;
  bool flag(std::string_view which) const { return attribute(which) == "true"; }
  std::optional<RedrivePolicy> redrive_policy() const;
  // Returns the policy that decides requests, or "".
  std::string_view enforced_policy() const;
  // Whether deduplication ids and the limit of speed are each group's own.
  bool deduplicates_by_group() const { return attribute("DeduplicationScope") == "messageGroup"; }

  Bytes encode() const;
  // Errors: corrupt.
  static Result<Queue> decode(BytesView record, std::uint64_t version);
};

// Errors: InvalidParameterValue.
Outcome<void> validate_queue_name(std::string_view name);

// Makes the attributes those of the queue, whose type is that of its name; what is "" is cleared.
// Errors, and nothing has changed: InvalidAttributeName, InvalidAttributeValue.
Outcome<void> set_attributes(Queue& queue, const std::map<std::string, std::string>& attributes);

// The name of the queue that an ARN is of. Errors: InvalidParameterValue: it is of none here.
Outcome<std::string> queue_of_arn(std::string_view arn);

// Whether a queue lets another be its source, as its RedriveAllowPolicy says.
bool allows_source(const Queue& dead_letter_queue, std::string_view source);

// Adds tags to those of a queue or topic, which has at most 50. Errors: InvalidParameterValue.
Outcome<void> set_tags(Attributes& kept, const std::map<std::string, std::string>& tags);

}  // namespace keelson::api::sqs
