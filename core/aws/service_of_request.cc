#include "core/aws/service_of_request.h"

#include <optional>

namespace keelson::api {

namespace {

// Of "KEY/20130524/us-east-1/s3/aws4_request", and what follows. A key may contain slashes.
std::optional<Service> service_of_scope(std::string_view credential) {
  constexpr std::string_view kEnd = "/aws4_request";
  const std::string_view scope = credential.substr(0, credential.find(kEnd));
  const std::string_view name = scope.substr(scope.rfind('/') + 1);
  if (scope.size() == credential.size()) return std::nullopt;
  if (name == "s3" || name == "sts") return Service::s3;  // Which begins sessions, too.
  if (name == "dynamodb") return Service::dynamodb;
  if (name == "sqs" || name == "sns") return Service::sqs;
  return std::nullopt;
}

bool is_form(const HttpRequest& head) {
  const std::string_view type = head.headers.get("Content-Type");
  return equal_without_case(trim(type.substr(0, type.find(';'))),
                            "application/x-www-form-urlencoded");
}

}  // namespace

Service service_of(const HttpRequest& head) {
  const std::string_view target = head.headers.get("X-Amz-Target");
  if (!target.empty()) return target.starts_with("AmazonSQS") ? Service::sqs : Service::dynamodb;
  if (const auto signed_for = service_of_scope(head.headers.get("Authorization"))) {
    return *signed_for;
  }
  if (head.query.empty()) {
    return head.method == "POST" && is_form(head) ? Service::sqs : Service::s3;
  }
  for (const auto& [name, value, _] :
       parse_query(head.query, false).value_or(std::vector<QueryParameter>())) {
    if (name == "X-Amz-Credential") return service_of_scope(value).value_or(Service::s3);
    if (name == "Action") return Service::sqs;
  }
  return Service::s3;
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
