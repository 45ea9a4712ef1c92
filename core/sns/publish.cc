// Publish and PublishBatch. One batch writes to all queues, so all get a message or none does.
// Tested by tests/core/sns/topics_test.cc.
#include <boost/json.hpp>

#include "core/aws/characters.h"
#include "core/http/json.h"
#include "core/sns/actions.h"
#include "core/sns/fan_out.h"
#include "core/sqs/batch_entries.h"
#include "core/sqs/documents.h"
#include "core/sqs/sends.h"

namespace keelson::api::sns {

namespace {

constexpr std::size_t kPublishedBytesMax = 256 << 10;
constexpr std::size_t kSubjectCharactersMax = 100;

// With MessageStructure "json" the message has a text for each protocol.
Outcome<std::string> body_for_queues(const sqs::Members& entry) {
  TRY(std::string text, entry.required_text("Message"));
  TRY(const auto structure, entry.text("MessageStructure"));
  if (structure != "json") return text;
  const auto texts = parse_json(text);
  if (!texts || !texts->is_object() || sqs::text_member(texts->get_object(), "default").empty()) {
    return invalid_parameter("With MessageStructure json, the Message needs a \"default\" text.");
  }
  const std::string own = sqs::text_member(texts->get_object(), "sqs");
  return own.empty() ? sqs::text_member(texts->get_object(), "default") : own;
}

Outcome<Notification> parse_notification(const Call& call, const sqs::Members& entry) {
  sqs::Message message{.id = {}, .sender = call.sender};
  TRY(message.body, body_for_queues(entry));
  if (message.body.empty()) return invalid_parameter("The Message is empty.");
  TRY(sqs::check_characters(message.body));
  TRY(message.attributes, sqs::parse_attributes(entry, "MessageAttributes"));
  if (message.size() > kPublishedBytesMax) {
    return invalid_parameter("The message and its attributes are longer than 256 KiB.");
  }
  sqs::add_trace(message.system_attributes, call.trace);
  TRY(message.group, sqs::optional_id(entry, "MessageGroupId"));
  TRY(const std::string deduplication_id, sqs::optional_id(entry, "MessageDeduplicationId"));
  if (!deduplication_id.empty()) {
    return invalid_parameter("MessageDeduplicationId is for FIFO topics only.");
  }
  TRY(const auto subject, entry.text("Subject"));
  if (subject &&
      (count_characters(*subject) > kSubjectCharactersMax || !sqs::check_characters(*subject))) {
    return invalid_parameter("The Subject must be a text of at most 100 characters.");
  }
  return Notification{std::move(message), subject.value_or("")};
}

// A request that an SDK repeats has the same token. The store then applies its batch once, provided
// that all the queues are in one group.
Outcome<void> deliver(const Context& context, const Call& call, const Topic& topic,
                      const std::vector<Notification>& notifications, const Bytes& token) {
  for (std::size_t attempt = 0; context.clock.now() < call.deadline.at; ++attempt) {
    TRY(const FanOut fan_out, FanOut::of_topic(context, topic, call.deadline));
    sqs::Delivery delivery(context);
    for (const Notification& each : notifications) TRY(fan_out.add(each, delivery));
    if (delivery.batch().mutations.empty()) return {};
    delivery.batch().token = sqs::part_of_token(token, "attempt", attempt);
    TRY(const bool is_delivered, delivery.commit(call.deadline));
    if (is_delivered) return {};
  }
  return sqs::Refusal{sqs::ErrorType::service_unavailable, "A queue is being changed; try again."};
}

Outcome<std::vector<sqs::EntryAnswer>> publish_entries(const Context& context, const Call& call,
                                                       const std::vector<sqs::Members>& entries) {
  if (call.request.has("PhoneNumber")) return invalid_parameter("PhoneNumber is not supported.");
  TRY(const std::string name,
      topic_name_of(call, call.request.has("TargetArn") ? "TargetArn" : "TopicArn"));
  TRY(const Topic topic, read_topic(context, call, name));
  const Bytes token = call.token.empty() ? context.store.new_identifier() : call.token;
  std::vector<sqs::EntryAnswer> answers;
  std::vector<Notification> notifications;
  std::size_t bytes = 0;
  for (const sqs::Members& entry : entries) {
    Outcome<Notification> parsed = parse_notification(call, entry);
    if (!parsed) {
      answers.emplace_back(parsed.error());
      continue;
    }
    parsed->message.id = sqs::as_uuid(sqs::part_of_token(token, "message", answers.size()));
    answers.emplace_back(boost::json::object{{"MessageId", sqs::to_uuid(parsed->message.id)}});
    bytes += parsed->message.size();
    notifications.push_back(*std::move(parsed));
  }
  if (bytes > kPublishedBytesMax) {
    return sqs::Refusal{sqs::ErrorType::batch_request_too_long,
                        "The messages of a batch are longer than 256 KiB together."};
  }
  TRY(deliver(context, call, topic, notifications, token));
  return answers;
}

}  // namespace

Answer publish(const Context& context, const Call& call) {
  return sqs::answer_single(call,
                            [&](const auto& all) { return publish_entries(context, call, all); });
}

Answer publish_batch(const Context& context, const Call& call) {
  return sqs::answer_batch(call,
                           [&](const auto& all) { return publish_entries(context, call, all); });
}

}  // namespace keelson::api::sns
