// Tested by tests/core/aws/service_of_request_test.cc.
#include "core/aws/service_of_request.h"

#include <algorithm>
#include <utility>

#include "core/aws/page_access.h"
#include "core/aws/region.h"
#include "core/http/json.h"
#include "core/http/xml.h"

namespace keelson::api {

namespace {

constexpr std::string_view kStsActions[] = {
    "AssumeRole",        "AssumeRoleWithSAML",         "AssumeRoleWithWebIdentity",
    "AssumeRoot",        "DecodeAuthorizationMessage", "GetAccessKeyInfo",
    "GetCallerIdentity", "GetFederationToken",         "GetSessionToken"};

// The names of tools for our services, where they differ from the names in signatures.
constexpr std::pair<std::string_view, std::string_view> kToolNames[] = {
    {"s3api", "s3"},
    {"s3control", "s3"},
    {"s3-control", "s3"},
    {"ddb", "dynamodb"},
    {"dynamodbstreams", "dynamodb"},
    {"dynamodb-streams", "dynamodb"},
    // These commands of the CLI upload to S3, so their names prove nothing.
    {"cloudformation", ""},
    {"deploy", ""}};

struct SigningScope {
  std::string region;
  std::string service;
};

std::string query_value(std::string_view query, std::string_view name) {
  if (query.find(name) == std::string_view::npos) return {};
  for (auto& parameter : parse_query(query, false).value_or(std::vector<QueryParameter>())) {
    if (parameter.name == name) return std::move(parameter.value);
  }
  return {};
}

// Parses "KEY/20130524/us-east-1/s3/aws4_request" from its end, as a key may contain slashes.
SigningScope parse_scope(std::string_view credential) {
  const std::size_t end = credential.find("/aws4_request");
  if (end == std::string_view::npos) return {};
  const std::size_t slash = credential.substr(0, end).rfind('/');
  if (slash == std::string_view::npos) return {};
  const std::string_view before = credential.substr(0, slash);
  return {std::string(before.substr(before.rfind('/') + 1)),
          std::string(credential.substr(slash + 1, end - slash - 1))};
}

SigningScope signing_scope(const HttpRequest& head) {
  SigningScope scope = parse_scope(head.headers.get("Authorization"));
  return scope.service.empty() ? parse_scope(query_value(head.query, "X-Amz-Credential")) : scope;
}

std::string service_of_target(std::string_view target) {
  if (target.starts_with("AmazonSQS")) return "sqs";
  if (target.starts_with("DynamoDB")) return "dynamodb";
  return std::string(target.substr(0, target.rfind('.')));
}

// The CLI sends "command/s3.cp" or "md/command#s3.cp", and SDKs send "api/s3#1.2.3".
std::string service_of_user_agent(std::string_view agent) {
  if (!agent.starts_with("aws-cli/") && !agent.starts_with("aws-sdk-")) return {};
  for (const std::string_view marker : {" command/", " md/command#", " api/"}) {
    const std::size_t at = agent.find(marker);
    if (at == std::string_view::npos) continue;
    const std::string_view rest = agent.substr(at + marker.size());
    std::string name = to_lower(rest.substr(0, rest.find_first_of("./# ")));
    std::ranges::replace(name, '_', '-');
    for (const auto& [of_tool, service] : kToolNames) {
      if (name == of_tool) return std::string(service);
    }
    return name;
  }
  return {};
}

bool has_content_type(const HttpRequest& head, std::string_view expected) {
  const std::string_view type = head.headers.get("Content-Type");
  return equal_without_case(trim(type.substr(0, type.find(';'))), expected);
}

bool is_form(const HttpRequest& head) {
  return has_content_type(head, "application/x-www-form-urlencoded");
}

// Returns true for "/" and for "/000000000000/queue". Clients may double the first slash.
bool is_endpoint_or_queue(std::string_view path) {
  constexpr std::size_t kAccountDigits = 12;
  while (path.starts_with('/')) path.remove_prefix(1);
  return path.empty() ||
         (path.find_first_not_of("0123456789") == kAccountDigits && path[kAccountDigits] == '/');
}

bool has_query_protocol_shape(const HttpRequest& head, bool may_be_queue) {
  if (head.query.empty()) return head.method == "POST" && is_form(head);
  if (query_value(head.query, "Action").empty() || has_sts_action(head.query)) return false;
  if (head.method == "POST") return !has_content_type(head, "multipart/form-data");
  return head.method == "GET" && may_be_queue;
}

}  // namespace

std::string named_service(const HttpRequest& head) {
  if (SigningScope scope = signing_scope(head); !scope.service.empty()) {
    return std::move(scope.service);
  }
  const std::string_view target = head.headers.get("X-Amz-Target");
  if (!target.empty()) return service_of_target(target);
  return service_of_user_agent(head.headers.get("User-Agent"));
}

std::string signed_region(const HttpRequest& head) {
  const SigningScope scope = signing_scope(head);
  return is_region_name(scope.region) ? scope.region : std::string();
}

Service service_of(const HttpRequest& head, bool host_is_bucket) {
  const std::string name = named_service(head);
  if (name == "dynamodb" || name == "sqs" || name == "sns") {
    // The action counts before the signature, as the client expects an answer to that.
    const std::string of_target = service_of_target(head.headers.get("X-Amz-Target"));
    return (of_target.empty() ? name : of_target) == "dynamodb" ? Service::dynamodb : Service::sqs;
  }
  if (!name.empty()) return Service::s3;
  const bool may_be_queue = !host_is_bucket && is_endpoint_or_queue(head.raw_path);
  if (head.method == "OPTIONS") {
    const bool has_target =
        head.headers.has_token("Access-Control-Request-Headers", "x-amz-target");
    return may_be_queue || has_target ? Service::sqs : Service::s3;
  }
  return has_query_protocol_shape(head, may_be_queue) ? Service::sqs : Service::s3;
}

bool has_sts_action(std::string_view form) {
  return std::ranges::count(kStsActions, std::string_view(query_value(form, "Action"))) > 0;
}

HttpResponse refuse_service(const HttpRequest& head, const std::string& service,
                            const std::string& request_id) {
  const std::string code = "UnsupportedService";
  const std::string message =
      "The service " + percent_encode(service) +
      " is not supported at this address. Keelson serves S3, DynamoDB, SQS, SNS and STS. Nothing "
      "was changed.";
  HttpResponse response{.status = 400, .headers = {{"x-amzn-RequestId", request_id}}};
  const bool reads_xml = is_form(head) || !query_value(head.query, "Action").empty() ||
                         service == "route53" || service == "cloudfront" ||
                         service.starts_with("s3-") || service == "s3express";
  if (reads_xml) {
    response.headers.add("Content-Type", "text/xml");
    response.body = sqs_error_xml("Sender", code, message, request_id);
  } else {
    response.headers.add("Content-Type", "application/json");
    response.headers.add("x-amzn-ErrorType", code);
    response.body = "{\"__type\":" + json_quote(code) + ",\"message\":" + json_quote(message) + "}";
  }
  allow_pages(head, response);
  return response;
}

bool is_for_console(const HttpRequest& head) {
  const std::string_view path = head.raw_path;
  if (path != "/admin" && !path.starts_with("/admin/")) return false;
  const std::string_view authorization = head.headers.get("Authorization");
  if (authorization.starts_with("AWS") || !head.headers.get("X-Amz-Target").empty()) return false;
  for (const auto& [name, value, _] :
       parse_query(head.query, false).value_or(std::vector<QueryParameter>())) {
    if (name == "X-Amz-Credential" || name == "AWSAccessKeyId") return false;
  }
  return true;
}

}  // namespace keelson::api
