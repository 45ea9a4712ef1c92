// Tested by tests/core/sns/topics_test.cc.
#include "core/sns/topic.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws/characters.h"
#include "core/aws/keys.h"
#include "core/base/packed.h"
#include "core/digest/checksums.h"
#include "core/http/json.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_policy.h"
#include "core/sqs/wire/members.h"

namespace keelson::api::sns {

auto members_of(Any<Subscription> auto& each) {
  return members(each.endpoint, each.queue, each.is_raw, each.filter_policy);
}

namespace {

constexpr char kFirstFormat = 1;
constexpr char kSecondFormat = 2;
constexpr std::size_t kTopicNameBytesMax = 256;
// Every Publish reads the row. This is room for about 30,000 subscriptions without filters.
constexpr std::size_t kTopicBytesMax = 4 << 20;

auto first_members(Any<Topic> auto& topic) {
  return members(topic.name, topic.display_name, topic.policy, topic.tags, topic.subscriptions);
}

auto later_members(Any<Subscription> auto& each) {
  return members(each.scope, each.redrive_policy, each.delivery_policy, each.user);
}

}  // namespace

std::string Subscription::dead_letter_queue() const {
  const auto policy = parse_json(redrive_policy);
  if (!policy || !policy->is_object()) return "";
  const auto name =
      sqs::queue_of_arn(sqs::text_member(policy->get_object(), "deadLetterTargetArn"));
  return name ? *name : "";
}

Bytes Topic::encode() const {
  const Subscription plain;
  bool is_plain = settings.empty() && id.empty();
  Bytes later = packed(settings, id);
  for (const auto& entry : subscriptions) {
    is_plain = is_plain && later_members(entry.second) == later_members(plain);
    append_packed(later, later_members(entry.second));
  }
  if (is_plain) return packed(kFirstFormat, first_members(*this));
  return packed(kSecondFormat, first_members(*this)) + later;
}

Outcome<Topic> Topic::decode(const kv::VersionedValue& row) {
  char format = 0;
  Topic topic{.version = row.version};
  BytesView rest = row.value;
  bool is_whole = take_packed(rest, format, first_members(topic));
  if (format == kSecondFormat) {
    is_whole = is_whole && take_packed(rest, topic.settings, topic.id);
    for (auto& entry : topic.subscriptions) {
      is_whole = is_whole && take_packed(rest, later_members(entry.second));
    }
  }
  if (is_whole && rest.empty() && (format == kFirstFormat || format == kSecondFormat)) return topic;
  return sqs::internal_failure("The record of a topic cannot be read.");
}

Bytes topic_key(std::string_view name) {
  return sqs::topic_catalogue_key("topic/") + Bytes(name);
}

std::string topic_arn(const Context& context, std::string_view name) {
  return "arn:aws:sns:" + context.options.region + ":" + std::string(sqs::kAccount) + ":" +
         std::string(name);
}

bool is_topic_name(std::string_view name) {
  if (name.size() > kTopicNameBytesMax) return false;
  if (sqs::Queue::is_fifo_name(name)) name = name.substr(0, name.rfind('.'));
  return !name.empty() && has_only_letters_digits_and("-_", name);
}

Outcome<std::string> topic_of_arn(std::string_view arn, const std::string& parameter) {
  const auto elements = std::ranges::count(arn, ':') + 1;
  if (elements < 6) {
    return invalid(parameter + " Reason: An ARN must have at least 6 elements, not " +
                   std::to_string(elements));
  }
  const std::string_view name = arn.substr(arn.rfind(':') + 1);
  if (!arn.starts_with("arn:aws:sns:") || elements > 6 || !is_topic_name(name)) {
    return invalid(parameter);
  }
  return std::string(name);
}

Outcome<std::string> topic_name_of(const Call& call, const std::string& parameter) {
  TRY(const std::string arn, call.request.required_text(parameter));
  return topic_of_arn(arn, parameter);
}

Outcome<std::optional<Topic>> load_topic(const Context& context, const std::string& name,
                                         Deadline deadline) {
  TRY(const auto found, context.store.get({topic_key(name)}, deadline));
  if (!found[0]) return std::optional<Topic>();
  TRY(Topic topic, Topic::decode(*found[0]));
  return std::optional(std::move(topic));
}

Outcome<std::optional<Topic>> find_topic(const Context& context, const Call& call,
                                         const std::string& name) {
  TRY(auto topic, load_topic(context, name, call.deadline));
  TRY(sqs::check_right(context, call, call.right, topic_arn(context, name),
                       topic ? topic->policy : ""));
  return topic;
}

Outcome<Topic> read_topic(const Context& context, const Call& call, const std::string& name) {
  TRY(auto topic, find_topic(context, call, name));
  if (topic) return *std::move(topic);
  const std::string what = call.right.ends_with("Resource") ? "Resource" : "Topic";
  return Refusal{ErrorType::resource_not_found, what + " does not exist"};
}

Outcome<void> change_topic(const Context& context, const Call& call, const std::string& name,
                           const std::function<Outcome<void>(Topic&)>& change) {
  while (context.clock.now() < call.deadline.at) {
    TRY(Topic topic, read_topic(context, call, name));
    const Bytes before = topic.encode();
    TRY(change(topic));
    kv::Batch batch{.conditions = {version_is(topic_key(name), topic.version)},
                    .mutations = {{topic_key(name), topic.encode()}}};
    if (batch.mutations[0].value == before) return {};
    if (batch.mutations[0].value->size() > std::max(before.size(), kTopicBytesMax)) {
      return Refusal{ErrorType::over_limit,
                     "A topic with its subscriptions and their filters may take 4 MiB."};
    }
    TRY(const auto outcome, context.store.execute(std::move(batch), call.deadline));
    if (outcome.applied) return {};
  }
  return sqs::Refusal{sqs::ErrorType::service_unavailable, "The topic is too busy; try again."};
}

Outcome<kv::KeyRange> topics_to_list(const Context& context, const Call& call) {
  TRY(const auto token, call.request.text("NextToken"));
  TRY(sqs::check_right(context, call, call.right, topic_arn(context, "*")));
  kv::KeyRange range = beginning_with(topic_key({}));
  if (!token || token->empty()) return range;
  const Bytes from = base64_decode(*token).value_or("");
  if (!range.contains(from)) return invalid("NextToken");
  range.from = from;
  return range;
}

}  // namespace keelson::api::sns
