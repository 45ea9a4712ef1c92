// Tested by tests/core/sqs/queues_test.cc.
#include "core/sqs/store/queue.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws/characters.h"
#include "core/base/check.h"
#include "core/digest/checksums.h"
#include "core/http/http.h"
#include "core/http/json.h"
#include "core/sqs/wire/members.h"
#include "core/sqs/wire/settings.h"

namespace keelson::api::sqs {

namespace {

namespace json = boost::json;

constexpr std::size_t kQueueNameOctetsMax = 80;
constexpr std::size_t kTagsMax = 50;
constexpr std::size_t kSourcesMax = 10;
constexpr std::size_t kPolicyOctetsMax = 64 << 10;
constexpr std::string_view kArnBeginning = "arn:aws:sqs:";

enum class AttributeKind { number, flag, choice, redrive, redrive_allow, policy, key, fifo };

struct AttributeRule {
  std::string_view name;
  AttributeKind kind;
  std::string_view otherwise;  // The default; empty: none.
  std::int64_t least = 0;
  std::int64_t most = 0;
  bool is_for_fifo = false;
  std::string_view choices[2] = {};
};

using Attribute = AttributeKind;
constexpr AttributeRule kRules[] = {
    {"ContentBasedDeduplication", Attribute::flag, "false", 0, 0, true},
    {"DeduplicationScope", Attribute::choice, "queue", 0, 0, true, {"queue", "messageGroup"}},
    {"DelaySeconds", Attribute::number, "0", 0, 900},
    {"FifoQueue", Attribute::fifo, "true", 0, 0, true},
    {"FifoThroughputLimit",
     Attribute::choice,
     "perQueue",
     0,
     0,
     true,
     {"perQueue", "perMessageGroupId"}},
    {"KmsDataKeyReusePeriodSeconds", Attribute::number, "", 60, 86'400},
    {"KmsMasterKeyId", Attribute::key, ""},
    {"MaximumMessageSize", Attribute::number, "1048576", 1024, 1'048'576},
    {"MessageRetentionPeriod", Attribute::number, "345600", 60, 1'209'600},
    {"Policy", Attribute::policy, ""},
    {"ReceiveMessageWaitTimeSeconds", Attribute::number, "0", 0, 20},
    {"RedriveAllowPolicy", Attribute::redrive_allow, ""},
    {"RedrivePolicy", Attribute::redrive, ""},
    {"SqsManagedSseEnabled", Attribute::flag, "false"},
    {"VisibilityTimeout", Attribute::number, "30", 0, 43'200},
};

const AttributeRule* find_rule(std::string_view name) {
  const auto found = std::find_if(std::begin(kRules), std::end(kRules),
                                  [&](const AttributeRule& rule) { return rule.name == name; });
  return found == std::end(kRules) ? nullptr : &*found;
}

Outcome<std::string> valid_redrive(const std::string& text, const json::object& policy) {
  const auto refused = [&](std::string_view reason) {
    return invalid_parameter("Value " + text + " for parameter RedrivePolicy is invalid. Reason: " +
                             std::string(reason));
  };
  const std::string arn = text_member(policy, "deadLetterTargetArn");
  if (!queue_of_arn(arn)) return refused("Invalid value for deadLetterTargetArn.");
  const auto count = number_member(policy, "maxReceiveCount");
  if (!count || *count < 1 || *count > 1000) {
    return refused("Invalid value for maxReceiveCount: it must be between 1 and 1000.");
  }
  return json::serialize(json::object{{"deadLetterTargetArn", arn}, {"maxReceiveCount", *count}});
}

Outcome<std::string> valid_redrive_allow(std::string_view name, const json::object& policy) {
  const std::string permission = text_member(policy, "redrivePermission");
  const json::value* const sources = member_of(policy, "sourceQueueArns");
  if (permission == "allowAll" || permission == "denyAll") {
    if (sources == nullptr) return json::serialize(policy);
    return invalid_attribute_value(name,
                                   "sourceQueueArns belongs to the redrivePermission byQueue.");
  }
  if (permission != "byQueue") {
    return invalid_attribute_value(name, "redrivePermission must be allowAll, denyAll or byQueue.");
  }
  if (sources == nullptr || !sources->is_array() || sources->get_array().empty() ||
      sources->get_array().size() > kSourcesMax) {
    return invalid_attribute_value(name, "byQueue needs 1 to 10 sourceQueueArns.");
  }
  for (const json::value& source : sources->get_array()) {
    if (!source.is_string() || !queue_of_arn(std::string_view(source.get_string()))) {
      return invalid_attribute_value(name, "sourceQueueArns must be ARNs of queues.");
    }
  }
  return json::serialize(policy);
}

Outcome<std::string> valid_document(const AttributeRule& rule, const std::string& value) {
  if (value.size() > kPolicyOctetsMax) return invalid_attribute_value(rule.name, "It is too long.");
  const auto parsed = parse_json(value);
  if (!parsed || !parsed->is_object())
    return invalid_attribute_value(rule.name, "It must be a JSON object.");
  const json::object& document = parsed->get_object();
  if (rule.kind == Attribute::redrive) return valid_redrive(value, document);
  if (rule.kind == Attribute::redrive_allow) return valid_redrive_allow(rule.name, document);
  return value;  // enforce_policy() checks the statements of a policy.
}

// As it is kept.
Outcome<std::string> valid_value(const AttributeRule& rule, const std::string& value) {
  switch (rule.kind) {
    case Attribute::number: {
      const auto number = parse_whole_number(value);
      if (number && *number >= rule.least && *number <= rule.most) return std::to_string(*number);
      return invalid_attribute_value(rule.name, "It must be a number from " +
                                                    std::to_string(rule.least) + " to " +
                                                    std::to_string(rule.most) + ".");
    }
    case Attribute::flag:
      if (const auto flag = parse_flag(value)) return std::string(*flag ? "true" : "false");
      return invalid_attribute_value(rule.name, "It must be true or false.");
    case Attribute::fifo:
      if (parse_flag(value) == true) return std::string("true");
      return invalid_attribute_value(rule.name, "Modifying queue type is not supported.");
    case Attribute::choice:
      for (const std::string_view choice : rule.choices) {
        if (equal_without_case(trim(value), choice)) return std::string(choice);
      }
      return invalid_attribute_value(rule.name, "It must be " + std::string(rule.choices[0]) +
                                                    " or " + std::string(rule.choices[1]) + ".");
    case Attribute::key: {
      // An alias may come as an ARN.
      const std::string_view alias = trim(value).substr(trim(value).rfind(':') + 1);
      if (treat(kEncryptionKeys, rule.name, alias) == Treatment::accept) return std::string(value);
      return invalid_attribute_value(rule.name,
                                     "Messages are not encrypted by keys of your own here.");
    }
    case Attribute::redrive:
    case Attribute::redrive_allow:
    case Attribute::policy:
      return valid_document(rule, value);
  }
  CHECK(false);
  return std::string();
}

// Checks an attribute that this queue does not have.
Outcome<void> check_further_attribute(const std::string& name, std::string_view value) {
  switch (treat(kFurtherQueueAttributes, name, trim(value))) {
    case Treatment::accept:
      return {};
    case Treatment::refuse:
      return Refusal{ErrorType::invalid_attribute_name,
                     "You can specify the " + name + " only when FifoQueue is set to true."};
    case Treatment::ignore:
      break;
  }
  return Refusal{ErrorType::invalid_attribute_name, "Unknown Attribute " + name + "."};
}

constexpr std::int64_t kRecordVersion = 1;

json::object record_of_map(const Attributes& map) {
  json::object record;
  for (const auto& [name, value] : map) record.emplace(name, value);
  return record;
}

Outcome<Attributes> map_of_record(const Members& record, std::string_view name) {
  TRY(const auto map, record.text_map(name));
  return Attributes(map.begin(), map.end());
}

Outcome<Queue> read_record(const json::value& parsed) {
  TRY(const Members record, Members::of(parsed, "The record"));
  TRY(const auto version, record.integer("RecordVersion"));
  if (version != kRecordVersion) return internal_failure("another version");
  Queue queue;
  TRY(queue.name, record.required_text("QueueName"));
  TRY(const std::string id, record.required_text("QueueId"));
  TRY(const std::string content, record.required_text("Content"));
  queue.id = base64_decode(id).value_or("");
  queue.content = base64_decode(content).value_or("");
  if (queue.id.size() != 16 || queue.content.size() != 8) return internal_failure("no ids");
  TRY(const auto created, record.integer("Created"));
  TRY(const auto modified, record.integer("Modified"));
  TRY(const auto purged, record.integer("Purged"));
  queue.created_ms = created.value_or(0);
  queue.modified_ms = modified.value_or(0);
  queue.purged_ms = purged.value_or(0);
  TRY(queue.attributes, map_of_record(record, "Attributes"));
  TRY(queue.tags, map_of_record(record, "Tags"));
  queue.enforces_policy = record.has("EnforcesPolicy");
  return queue;
}

}  // namespace

std::string Queue::attribute(std::string_view which) const {
  const auto set = attributes.find(which);
  if (set != attributes.end()) return set->second;
  const AttributeRule* const rule = find_rule(which);
  if (rule == nullptr || (rule->is_for_fifo && !is_fifo())) return {};
  return std::string(rule->otherwise);
}

std::int64_t Queue::number(std::string_view which) const {
  const auto value = parse_whole_number(attribute(which));
  CHECK(value.has_value());
  return *value;
}

std::string_view Queue::enforced_policy() const {
  const auto set = enforces_policy ? attributes.find("Policy") : attributes.end();
  return set == attributes.end() ? std::string_view() : std::string_view(set->second);
}

std::optional<RedrivePolicy> Queue::redrive_policy() const {
  const auto set = attributes.find("RedrivePolicy");
  if (set == attributes.end()) return std::nullopt;
  const auto parsed = parse_json(set->second);
  CHECK(parsed && parsed->is_object());
  const json::object& policy = parsed->get_object();
  const auto queue = queue_of_arn(text_member(policy, "deadLetterTargetArn"));
  const auto count = number_member(policy, "maxReceiveCount");
  CHECK(queue && count);
  return RedrivePolicy{*queue, *count};
}

Outcome<void> validate_queue_name(std::string_view name) {
  const std::string_view stem = name.substr(0, name.size() - (Queue::is_fifo_name(name) ? 5 : 0));
  const bool is_valid = !stem.empty() && name.size() <= kQueueNameOctetsMax &&
                        has_only_letters_digits_and("-_", stem);
  if (is_valid) return {};
  return invalid_parameter(
      "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length, and "
      "the name of a FIFO queue ends in .fifo.");
}

Outcome<void> set_attributes(Queue& queue, const std::map<std::string, std::string>& attributes) {
  Attributes changed = queue.attributes;
  for (const auto& [name, value] : attributes) {
    const AttributeRule* const rule = find_rule(name);
    if (rule == nullptr || (rule->is_for_fifo && !queue.is_fifo())) {
      TRY(check_further_attribute(name, value));
      continue;
    }
    const bool can_be_cleared = rule->otherwise.empty();
    if (trim(value).empty() && can_be_cleared) {
      changed.erase(name);
      continue;
    }
    TRY(changed[name], valid_value(*rule, value));
  }
  const auto value_of = [&](const std::string& name) {
    const auto found = changed.find(name);
    return found == changed.end() ? std::string() : found->second;
  };
  if (value_of("FifoThroughputLimit") == "perMessageGroupId" &&
      value_of("DeduplicationScope") != "messageGroup") {
    return invalid_attribute_value("FifoThroughputLimit",
                                   "perMessageGroupId needs the DeduplicationScope messageGroup.");
  }
  queue.attributes = std::move(changed);
  return {};
}

Outcome<std::string> queue_of_arn(std::string_view arn) {
  Refusal none = invalid_parameter("\"" + std::string(arn) + "\" is no ARN of a queue.");
  if (!arn.starts_with(kArnBeginning)) return none;
  arn.remove_prefix(kArnBeginning.size());
  const std::size_t account = arn.find(':');
  const std::size_t name = account == arn.npos ? arn.npos : arn.find(':', account + 1);
  if (name == arn.npos || !validate_queue_name(arn.substr(name + 1))) return none;
  return std::string(arn.substr(name + 1));
}

bool allows_source(const Queue& dead_letter_queue, std::string_view source) {
  const std::string text = dead_letter_queue.attribute("RedriveAllowPolicy");
  if (text.empty()) return true;
  const auto parsed = parse_json(text);
  CHECK(parsed && parsed->is_object());
  const std::string permission = text_member(parsed->get_object(), "redrivePermission");
  if (permission != "byQueue") return permission == "allowAll";
  const json::value* const sources = member_of(parsed->get_object(), "sourceQueueArns");
  CHECK(sources != nullptr && sources->is_array());
  return std::any_of(sources->get_array().begin(), sources->get_array().end(),
                     [&](const json::value& arn) {
                       const auto name = queue_of_arn(std::string_view(arn.get_string()));
                       return name && *name == source;
                     });
}

Outcome<void> set_tags(Attributes& kept, const std::map<std::string, std::string>& tags) {
  Attributes changed = kept;
  for (const auto& [key, value] : tags) {
    if (key.empty() || count_characters(key) > 128 || count_characters(value) > 256) {
      return invalid_parameter(
          "Tag keys must be between 1 and 128 characters in length, and tag "
          "values at most 256.");
    }
    changed.insert_or_assign(key, value);
  }
  if (changed.size() > kTagsMax) return invalid_parameter("Too many tags: at most 50.");
  kept = std::move(changed);
  return {};
}

// Queue's record in the store.

Bytes Queue::encode() const {
  json::object record{{"RecordVersion", kRecordVersion},
                      {"QueueName", name},
                      {"QueueId", base64_encode(id)},
                      {"Content", base64_encode(content)},
                      {"Created", created_ms},
                      {"Modified", modified_ms},
                      {"Purged", purged_ms},
                      {"Attributes", record_of_map(attributes)},
                      {"Tags", record_of_map(tags)}};
  if (enforces_policy) record["EnforcesPolicy"] = true;
  return json::serialize(record);
}

Result<Queue> Queue::decode(BytesView record, std::uint64_t version) {
  TRY(const json::value parsed, parse_json(record));
  auto queue = read_record(parsed);
  if (!queue) return Error{ErrorCode::corrupt, "a queue's record: " + queue.error().message};
  queue->version = version;
  return *std::move(queue);
}

}  // namespace keelson::api::sqs
