// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/replies.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/check.h"
#include "core/digest/checksums.h"
#include "core/sqs/wire/protocols.h"

namespace keelson::aws_faults {

namespace json = boost::json;

namespace {

api::HttpResponse reply_of_type(int status, const char* content_type, std::string body) {
  return {.status = status,
          .headers = {{"Content-Type", content_type},
                      {"x-amzn-RequestId", std::string(kRequestId)},
                      {"x-amz-request-id", std::string(kRequestId)}},
          .body = std::move(body)};
}

void write_children(api::XmlWriter& xml, const api::XmlElement& parent) {
  for (const api::XmlElement& child : parent.children) {
    if (child.children.empty()) {
      xml.add(child.name, child.text);
      continue;
    }
    xml.begin(child.name);
    write_children(xml, child);
    xml.end();
  }
}

}  // namespace

std::string document_of(const api::XmlElement& root, std::string_view xmlns) {
  api::XmlWriter xml(root.name, xmlns);
  write_children(xml, root);
  return xml.finish();
}

void set_child(api::XmlElement& parent, const std::string& name, std::string text) {
  const auto found = std::ranges::find(parent.children, name, &api::XmlElement::name);
  if (found == parent.children.end()) return parent.children.push_back({name, std::move(text), {}});
  found->text = std::move(text);
}

api::HttpResponse error_reply(const Call& call, int status, std::string_view code,
                              std::string_view message) {
  CHECK(call.service != Service::other);
  if (call.service == Service::s3) {
    return reply_of_type(status, "application/xml",
                         api::s3_error_xml(code, message, call.http.raw_path, kRequestId));
  }
  const std::string blamed = status < 500 ? "Sender" : "Receiver";
  if (!call.speaks_json || call.service == Service::sns) {
    return reply_of_type(status, "text/xml", api::sqs_error_xml(blamed, code, message, kRequestId));
  }
  const bool is_sqs = call.service == Service::sqs;
  const std::string prefix = is_sqs ? "com.amazonaws.sqs#" : "com.amazonaws.dynamodb.v20120810#";
  api::HttpResponse reply = result_reply(
      call, {{"__type", prefix + std::string(code)}, {"message", std::string(message)}}, status);
  if (is_sqs) reply.headers.add("x-amzn-query-error", std::string(code) + ";" + blamed);
  return reply;
}

api::HttpResponse internal_error_reply(const Call& call) {
  const char* const code = call.service == Service::dynamodb ? "InternalServerError"
                           : call.service == Service::sqs    ? "InternalFailure"
                                                             : "InternalError";
  return error_reply(call, 500, code, kTryAgainMessage);
}

api::HttpResponse throttled_reply(const Call& call) {
  if (call.service == Service::s3) {
    return error_reply(call, 503, "SlowDown", "Please reduce your request rate.");
  }
  return error_reply(call, 400, call.service == Service::sns ? "Throttling" : "ThrottlingException",
                     "Rate exceeded");
}

api::HttpResponse over_quota_reply(const Call& call) {
  if (!call.is_on_items() && !call.is("GetRecords")) return throttled_reply(call);
  return error_reply(call, 400,
                     call.is_on_items() ? "RequestLimitExceeded" : "LimitExceededException",
                     "Throughput exceeds the limit of your account.");
}

std::vector<PassingError> other_passing_errors(const Call& call) {
  std::vector<PassingError> errors = {
      {503, "ServiceUnavailable", "The service is unavailable. Please try again."}};
  if (call.service == Service::sqs) errors.push_back({403, "RequestThrottled", "Rate exceeded"});
  if (call.is_on_items() && !call.is("BatchExecuteStatement")) {
    errors.push_back({400, "ProvisionedThroughputExceededException",
                      "Throughput exceeds the capacity of the table."});
  }
  return errors;
}

api::HttpResponse result_reply(const Call& call, const json::object& result, int status) {
  CHECK(call.service == Service::dynamodb || call.service == Service::sqs);
  if (!call.speaks_json) {
    return reply_of_type(status, "text/xml", api::sqs::to_xml(call.operation, &result, kRequestId));
  }
  const bool is_sqs = call.service == Service::sqs;
  api::HttpResponse reply =
      reply_of_type(status, "application/x-amz-json-1.0",
                    is_sqs ? api::sqs::to_json(result) : json::serialize(result));
  if (!is_sqs) reply.headers.add("x-amz-crc32", std::to_string(api::crc32(reply.body)));
  return reply;
}

api::HttpResponse in_protocol_of(const Call& call, api::HttpResponse reply) {
  if (call.speaks_json) return reply;
  const json::value result = object_of(reply.body);
  if (reply.status == 200) return result_reply(call, result.get_object());
  const std::string_view error = reply.headers.get("x-amzn-query-error");
  if (error.empty()) return internal_error_reply(call);
  return error_reply(call, reply.status, error.substr(0, error.find(';')),
                     text_in(result, "message"));
}

bool says_unsupported(const api::HttpResponse& reply) {
  constexpr std::string_view kMarks[] = {"UnsupportedService", "UnknownOperationException",
                                         "InvalidAction", "NotImplemented"};
  return reply.status >= 400 && std::ranges::any_of(kMarks, [&](std::string_view mark) {
           return reply.body.contains(mark);
         });
}

}  // namespace keelson::aws_faults
