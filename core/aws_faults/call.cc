// Tested by tests/real/aws_faults/test_faults.py.
#include "core/aws_faults/call.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws/content_encoding.h"
#include "core/aws/service_of_request.h"
#include "core/base/number.h"
#include "core/base/text.h"
#include "core/http/json.h"
#include "core/http/xml.h"
#include "core/s3/buckets/tags.h"
#include "core/s3/wire/api_table.h"
#include "core/sqs/wire/protocols.h"

namespace keelson::aws_faults {

namespace json = boost::json;

namespace {

constexpr std::size_t kDocumentBytesMax = 16 << 20;
constexpr std::size_t kDocumentLevelsMax = 100;
constexpr std::size_t kDetailBytesMax = 60;

const json::value* member_in(const json::value& owner, std::string_view name) {
  if (!owner.is_object()) return nullptr;
  return owner.get_object().if_contains(json::string_view(name.data(), name.size()));
}

std::string after_last(char separator, std::string_view text) {
  return std::string(text.substr(text.rfind(separator) + 1));
}

bool is_named_like_a_read(std::string_view operation) {
  constexpr std::string_view kReads[] = {"BatchGet", "Check", "Describe", "Get",
                                         "List",     "Query", "Scan",     "TransactGet"};
  return std::ranges::any_of(kReads, [&](auto start) { return operation.starts_with(start); });
}

void use_plain_s3_domain(api::HttpRequest& request) {
  const std::string host = "." + to_lower(request.headers.get("Host"));
  const std::string name = host.substr(0, host.rfind(':'));
  if (!name.ends_with(".amazonaws.com") && !name.ends_with(".localstack.cloud") &&
      !name.ends_with(".localhost")) {
    return;
  }
  // The last such label counts, because a bucket's name may have one too.
  const std::size_t at = host.rfind(".s3");
  if (at == std::string::npos || host.substr(at).starts_with(".s3-control.")) return;
  if (host[at + 3] != '.' && host[at + 3] != '-') return;
  request.headers.set("Host", host.substr(1, at) + kS3Domain);
}

// Returns the region of the signature, or else that of a host such as sqs.eu-west-1.amazonaws.com.
std::string region_named_by(const api::HttpRequest& request) {
  std::string region = api::signed_region(request);
  const std::string host = to_lower(request.headers.get("Host"));
  const std::size_t end = std::min(host.find(".amazonaws.com"), host.find(".localhost.localstack"));
  if (region.empty() && end != std::string::npos) region = after_last('.', host.substr(0, end));
  return std::ranges::count(region, '-') >= 2 ? to_lower(region) : "";
}

void parse_s3(Call& call, const std::vector<std::string>& domains) {
  if (api::s3::tagged_resource(call.http)) return;
  const auto request = api::s3::parse_s3_request(call.http, call.parameters, domains);
  if (!request) return;
  call.resource = request->key.empty() ? request->bucket : request->bucket + "/" + request->key;
  call.operation = api::s3::row_of(*request).name;
  call.service = Service::s3;
  // The node reads a request for an operation that it lacks as the nearest one that it has.
  using api::s3::ResourceLevel;
  const auto level = request->key.empty() ? ResourceLevel::bucket : ResourceLevel::object;
  for (const api::s3::OperationRow& row : api::s3::operation_rows(level, call.http.method)) {
    if (row.operation || request->parameter(row.selector) == nullptr) continue;
    call.operation = row.name;
    call.service = Service::other;
  }
  call.is_write = api::s3::is_write(request->operation);
  call.is_conditional = call.is_write && (call.http.headers.find("If-None-Match") != nullptr ||
                                          call.http.headers.find("If-Match") != nullptr);
  call.detail = api::percent_decode(call.http.headers.get("x-amz-copy-source")).value_or("");
  if (call.detail.starts_with('/')) call.detail.erase(0, 1);
  if (!call.is("DeleteObjects")) return;
  const std::vector<std::string> keys = keys_to_delete(call);
  if (!keys.empty()) call.detail = keys.front();
  if (keys.size() > 1) call.detail += " and " + std::to_string(keys.size() - 1) + " more";
}

void parse_dynamodb(Call& call) {
  const json::value document = object_of(call.document);
  call.service = Service::dynamodb;
  call.resource = table_name(text_in(document, "TableName"));
  for (const auto& table : object_in(document, "RequestItems")) {
    call.resource += (call.resource.empty() ? "" : ", ") + table_name(table.key_c_str());
  }
  if (has_member(document, "Key")) call.detail = json::serialize(object_in(document, "Key"));
  if (has_member(document, "Item")) call.detail = json::serialize(object_in(document, "Item"));
  if (call.detail.size() > kDetailBytesMax) {
    std::size_t end = kDetailBytesMax;
    while ((call.detail[end] & 0xC0) == 0x80) --end;  // This keeps UTF-8 characters whole.
    call.detail.replace(end, std::string::npos, "...");
  }
  call.is_write = !is_named_like_a_read(call.operation) && !is_select(document);
  const json::array& statements =
      array_in(document, call.is_transaction() ? "TransactStatements" : "Statements");
  call.only_selects = !statements.empty() && is_select(statements.front());
  call.is_conditional =
      has_member(document, "ConditionExpression") || has_member(document, "Expected");
}

void parse_queues_and_topics(Call& call) {
  call.is_write = !is_named_like_a_read(call.operation);
  if (call.parameter("Version") == "2010-03-31" || api::named_service(call.http) == "sns") {
    call.service = Service::sns;
    call.resource = after_last(':', call.parameter("TopicArn"));
    return;
  }
  if (!call.speaks_json) {
    const auto request = api::sqs::request_of_form(call.parameters);
    if (!request) return;
    call.document = json::serialize(*request);
  }
  const json::value document = object_of(call.document);
  call.service = Service::sqs;
  const std::string url = text_in(document, "QueueUrl");
  call.resource = after_last('/', url.empty() ? call.http.raw_path : url);
  if (call.resource.empty()) call.resource = text_in(document, "QueueName");
}

// Reads the operation and the body of the JSON protocol or the query protocol.
void parse_action(Call& call) {
  Bytes room;
  const auto body = api::unpack_body(call.http, kDocumentBytesMax, room);
  if (!body) return;
  const std::string_view target = call.http.headers.get("X-Amz-Target");
  call.speaks_json = !target.empty();
  if (call.speaks_json) {
    call.document = *body;
    call.operation = after_last('.', target);
    return;
  }
  if (const auto form = api::parse_query(*body, /*plus_is_space=*/true)) {
    call.parameters.insert(call.parameters.end(), form->begin(), form->end());
  }
  call.operation = call.parameter("Action");
}

}  // namespace

std::string_view Call::parameter(std::string_view name) const {
  const auto found = std::ranges::find(parameters, name, &api::QueryParameter::name);
  return found == parameters.end() ? std::string_view() : found->value;
}

bool Call::creates_or_deletes_resource() const {
  constexpr std::string_view kOperations[] = {
      "CreateBucket", "CreateQueue", "CreateTable", "CreateTopic", "Subscribe",
      "DeleteBucket", "DeleteQueue", "DeleteTable", "DeleteTopic", "Unsubscribe"};
  return std::ranges::count(kOperations, std::string_view(operation)) > 0;
}

std::string Call::label() const {
  std::string text = operation;
  if (is("DeleteObjects") && !detail.empty()) return text + " " + resource + "/" + detail;
  if (service == Service::s3 && !detail.empty()) return text + " " + detail + " to " + resource;
  if (!resource.empty()) text += " " + resource;
  if (!detail.empty()) text += " " + detail;
  return text;
}

Call parse_call(const api::HttpRequest& request, const std::vector<std::string>& s3_domains) {
  Call call{.http = request, .client = request.peer.substr(0, request.peer.rfind(':'))};
  call.parameters = api::parse_query(request.query, /*plus_is_space=*/true)
                        .value_or(std::vector<api::QueryParameter>());
  call.region = region_named_by(request);
  if (!s3_domains.empty()) use_plain_s3_domain(call.http);
  const std::string named = api::named_service(call.http);
  const api::Service adapter =
      api::service_of(call.http, api::s3::host_is_bucket(call.http, s3_domains));
  if (adapter != api::Service::s3) {
    parse_action(call);
    if (!call.operation.empty() && adapter == api::Service::dynamodb) parse_dynamodb(call);
    if (!call.operation.empty() && adapter == api::Service::sqs) parse_queues_and_topics(call);
  } else if (!named.empty() && named != "s3") {
    parse_action(call);
    call.operation = named + " " + (call.operation.empty() ? request.method : call.operation);
  } else if (!api::is_for_console(request)) {
    parse_s3(call, s3_domains);
  }
  if (call.operation.empty()) call.operation = request.method;
  return call;
}

json::object object_of(std::string_view text) {
  auto parsed = api::parse_json(text, kDocumentLevelsMax);
  return parsed && parsed->is_object() ? std::move(parsed->get_object()) : json::object();
}

const json::object& object_in(const json::value& owner, std::string_view name) {
  static const json::object kNone;
  const json::value* const member = member_in(owner, name);
  return member != nullptr && member->is_object() ? member->get_object() : kNone;
}

const json::array& array_in(const json::value& owner, std::string_view name) {
  static const json::array kNone;
  const json::value* const member = member_in(owner, name);
  return member != nullptr && member->is_array() ? member->get_array() : kNone;
}

std::string text_in(const json::value& owner, std::string_view name) {
  const json::value* const member = member_in(owner, name);
  return member != nullptr && member->is_string() ? std::string(member->get_string()) : "";
}

std::int64_t number_in(const json::value& owner, std::string_view name, std::int64_t otherwise) {
  const json::value* const member = member_in(owner, name);
  if (member != nullptr && member->is_int64()) return member->get_int64();
  return parse_number<std::int64_t>(text_in(owner, name)).value_or(otherwise);
}

bool has_member(const json::value& owner, std::string_view name) {
  const json::value* const member = member_in(owner, name);
  return member != nullptr && !member->is_null();
}

bool is_select(const json::value& statement) {
  const std::string text = to_lower(text_in(statement, "Statement"));
  const std::size_t found = text.find("select");
  return found != std::string::npos && found == text.find_first_not_of(" \t\r\n");
}

std::vector<std::string> keys_to_delete(const Call& call) {
  std::vector<std::string> keys;
  const auto asked = api::parse_xml(call.http.body);
  if (!asked) return keys;
  for (const api::XmlElement& entry : asked->children) {
    if (entry.name == "Object") keys.emplace_back(entry.get("Key"));
  }
  return keys;
}

std::string table_name(std::string_view name_or_arn) {
  return after_last('/', name_or_arn);
}

}  // namespace keelson::aws_faults
