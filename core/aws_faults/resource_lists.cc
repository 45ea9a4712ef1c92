// The layer cuts the node's page, and adds the token that the node would have given at that place.
// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/resource_lists.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws_faults/replies.h"
#include "core/digest/checksums.h"
#include "core/s3/wire/page.h"
#include "core/s3/wire/xml.h"
#include "core/sns/topic.h"

namespace keelson::aws_faults {

namespace {

using api::XmlElement;

// Returns how many entries the page keeps.
std::size_t draw_page_length(Exchange& exchange, std::size_t count) {
  auto dice = count > 1 ? exchange.draw(Fault::short_page) : std::nullopt;
  if (!dice) return count;
  const std::size_t kept = dice->fewer(1, count);
  exchange.strike(Fault::short_page,
                  "the page has " + say_share(kept, count) + " entries, and a token for the rest");
  return kept;
}

XmlElement* child_named(XmlElement* parent, std::string_view name) {
  if (parent == nullptr) return nullptr;
  const auto found = std::ranges::find(parent->children, name, &XmlElement::name);
  return found == parent->children.end() ? nullptr : &*found;
}

// Returns the first entry that it has removed from the list, if any.
std::optional<XmlElement> shorten_list(Exchange& exchange, XmlElement* list) {
  if (list == nullptr) return std::nullopt;
  const std::size_t kept = draw_page_length(exchange, list->children.size());
  if (kept == list->children.size()) return std::nullopt;
  XmlElement next = list->children[kept];
  list->children.resize(kept);
  return next;
}

// Returns the token of a page of SNS that begins with `entry`.
std::string sns_token_of(const Call& call, const XmlElement& entry) {
  const auto last_part = [&](std::string_view member) {
    const std::string_view arn = entry.get(member);
    return std::string(arn.substr(arn.rfind(':') + 1));
  };
  const Bytes topic = api::sns::topic_key(last_part("TopicArn"));
  if (call.is("ListTopics")) return api::base64_encode(topic);
  const std::string id = last_part("SubscriptionArn");
  return api::base64_encode(call.is("ListSubscriptions") ? topic + ' ' + id : id);
}

api::HttpResponse list_in_xml(Exchange& exchange, const Upstream& node) {
  const Call& call = exchange.call;
  api::HttpResponse reply = node.send(call.http);
  auto root = api::parse_xml(reply.body);
  if (reply.status != 200 || !root) return reply;
  if (call.service == Service::s3) {
    const auto next = shorten_list(exchange, child_named(&*root, "Buckets"));
    if (!next) return reply;
    set_child(*root, "ContinuationToken", api::s3::page_token(std::string(next->get("Name"))));
    reply.body = document_of(*root, api::s3::kS3Namespace);
    return reply;
  }
  XmlElement* const result = child_named(&*root, call.operation + "Result");
  const char* const list = call.is("ListTopics") ? "Topics" : "Subscriptions";
  if (const auto next = shorten_list(exchange, child_named(result, list))) {
    set_child(*result, "NextToken", sns_token_of(call, *next));
    reply.body = document_of(*root, kSnsNamespace);
  }
  return reply;
}

api::HttpResponse list_queues(Exchange& exchange, const Upstream& node) {
  const Call& call = exchange.call;
  api::HttpResponse reply = node.ask(call, call.operation, object_of(call.document));
  const char* const member = call.is("ListQueues") ? "QueueUrls" : "queueUrls";
  boost::json::array urls = array_in(object_of(reply.body), member);
  const std::size_t kept = draw_page_length(exchange, urls.size());
  if (kept == urls.size()) return in_protocol_of(call, std::move(reply));
  urls.resize(kept);
  const std::string last(urls.back().as_string());
  boost::json::object page;
  page[member] = std::move(urls);
  page["NextToken"] = api::base64_encode(last.substr(last.rfind('/') + 1));
  return result_reply(call, page);
}

}  // namespace

api::HttpResponse list_resources(Exchange& exchange, const Upstream& node) {
  const Call& call = exchange.call;
  // S3 and SQS give a token only to a client that has set a limit.
  if (call.service == Service::sns || !call.parameter("max-buckets").empty()) {
    return list_in_xml(exchange, node);
  }
  if (has_member(object_of(call.document), "MaxResults")) return list_queues(exchange, node);
  return node.send(call.http);
}

}  // namespace keelson::aws_faults
