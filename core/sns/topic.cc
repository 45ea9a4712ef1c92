// Tested by tests/core/sns/topics_test.cc.
#include "core/sns/topic.h"

#include <algorithm>

#include "core/aws/characters.h"
#include "core/aws/digest.h"
#include "core/aws/keys.h"
#include "core/base/packed.h"
#include "core/kv/spread.h"
#include "core/sqs/rights.h"

namespace keelson::api::sns {

auto members_of(Any<Subscription> auto& each) {
  return members(each.endpoint, each.queue, each.is_raw, each.filter_policy);
}

auto members_of(Any<Topic> auto& topic) {
  return members(topic.name, topic.display_name, topic.policy, topic.tags, topic.subscriptions);
}

namespace {

constexpr char kTopicFormat = 1;
constexpr std::size_t kTopicNameBytesMax = 256;

}  // namespace

Bytes Topic::encode() const {
  return packed(kTopicFormat, *this);
}

Outcome<Topic> Topic::decode(const kv::VersionedValue& row) {
  char format = 0;
  Topic topic{.version = row.version};
  if (unpack(row.value, format, topic) && format == kTopicFormat) return topic;
  return sqs::internal_failure("The record of a topic cannot be read.");
}

Bytes topic_key(std::string_view name) {
  return kv::spread("sns") + "sns/topic/" + Bytes(name);
}

std::string topic_arn(const Context& context, std::string_view name) {
  return "arn:aws:sns:" + context.options.region + ":" + std::string(sqs::kAccount) + ":" +
         std::string(name);
}

Outcome<void> validate_topic_name(std::string_view name) {
  if (name.ends_with(".fifo")) return invalid_parameter("FIFO topics are not supported.");
  if (name.empty() || name.size() > kTopicNameBytesMax ||
      !has_only_letters_digits_and("-_", name)) {
    return invalid_parameter(
        "A topic's name has 1 to 256 letters, digits, hyphens or underscores.");
  }
  return {};
}

Outcome<std::string> topic_of_arn(std::string_view arn) {
  if (!arn.starts_with("arn:aws:sns:") || std::ranges::count(arn, ':') != 5) {
    return invalid_parameter("\"" + std::string(arn) + "\" is not the ARN of a topic.");
  }
  arn.remove_prefix(arn.rfind(':') + 1);
  TRY(validate_topic_name(arn));
  return std::string(arn);
}

Outcome<std::string> topic_name_of(const Call& call, std::string_view parameter) {
  TRY(const std::string arn, call.request.required_text(parameter));
  return topic_of_arn(arn);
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
  return sqs::Refusal{sqs::ErrorType::resource_not_found, "Topic does not exist: " + name};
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
  if (!range.contains(from)) return invalid_parameter("The NextToken is not valid.");
  range.from = from;
  return range;
}

}  // namespace keelson::api::sns
