// Tested by tests/core/sns/topics_test.cc.
#include "core/sns/envelope.h"

#include <boost/json.hpp>

#include "core/digest/checksums.h"
#include "core/http/date.h"
#include "core/sns/attributes.h"
#include "core/sqs/wire/documents.h"

namespace keelson::api::sns {

namespace {

namespace json = boost::json;

// Parsers require a certificate's URL at AWS's host. AWS has no certificate of this name, so a
// client that verifies signatures refuses the message.
constexpr const char* kCertificatePath =
    "/SimpleNotificationService-00000000000000000000000000000000.pem";

std::string endpoint_at_aws(const std::string& arn) {
  const std::size_t region = std::string_view("arn:aws:sns:").size();
  return "https://sns." + arn.substr(region, arn.find(':', region) - region) + ".amazonaws.com";
}

void add_signature(const Publication& publication, json::object& envelope) {
  std::string text;
  for (const char* name : {"Message", "MessageId", "Subject", "Timestamp", "TopicArn", "Type"}) {
    if (!envelope.contains(name)) continue;
    text += std::string(name) + '\n' + sqs::text_member(envelope, name) + '\n';
  }
  const std::string version = topic_attribute(publication.topic, "SignatureVersion");
  envelope["SignatureVersion"] = version;
  envelope["Signature"] = base64_encode(version == "1" ? sha1(text) : sha256(text));
  envelope["SigningCertURL"] = endpoint_at_aws(publication.arn) + kCertificatePath;
}

}  // namespace

Publication new_publication(const Context& context, Topic topic) {
  std::string arn = topic_arn(context, topic.name);
  return {std::move(topic), std::move(arn), context.options.public_url, context.store.now_ms()};
}

std::string envelope_of(const Publication& publication, const Notification& notification,
                        const std::string& subscription_id) {
  const sqs::Message& message = notification.message;
  const bool is_fifo = publication.topic.is_fifo();
  json::object envelope{{"Type", "Notification"}, {"MessageId", sqs::to_uuid(message.id)}};
  if (is_fifo) envelope["SequenceNumber"] = notification.sequence_number;
  envelope["TopicArn"] = publication.arn;
  if (!notification.subject.empty()) envelope["Subject"] = notification.subject;
  envelope["Message"] = message.body;
  envelope["Timestamp"] = iso_date(publication.time_ms);
  if (!is_fifo) add_signature(publication, envelope);  // AWS does not sign for FIFO topics.
  envelope["UnsubscribeURL"] =
      (publication.endpoint.empty() ? endpoint_at_aws(publication.arn) : publication.endpoint) +
      "/?Action=Unsubscribe&SubscriptionArn=" + publication.arn + ":" + subscription_id;
  json::object attributes;
  for (const auto& [name, attribute] : message.attributes) {
    attributes[name] = {
        {"Type", attribute.type},
        {"Value", attribute.is_binary() ? base64_encode(attribute.value) : attribute.value}};
  }
  if (!attributes.empty()) envelope["MessageAttributes"] = std::move(attributes);
  return json::serialize(envelope);
}

}  // namespace keelson::api::sns
