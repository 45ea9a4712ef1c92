// Tested by tests/admin/operator_api_test.cc and tests/admin/buckets_api_test.cc.
#include "admin/requests/answers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/base/text.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr std::string_view kUnknownOutcome = R"("outcome":"unknown")";

}  // namespace

api::HttpResponse answer_of_type(std::string content_type) {
  api::HttpResponse response;
  response.headers.add("Content-Type", std::move(content_type));
  response.headers.add("X-Content-Type-Options", "nosniff");
  response.headers.add("Cache-Control", "no-store");
  return response;
}

api::HttpResponse json_answer(int status, std::string body) {
  api::HttpResponse response = answer_of_type("application/json; charset=utf-8");
  response.status = status;
  response.body = std::move(body);
  return response;
}

api::HttpResponse json_answer(int status, const json::object& body) {
  return json_answer(status, to_valid_utf8(json::serialize(body)));
}

api::HttpResponse no_content() {
  api::HttpResponse response{.status = 204};
  response.headers.add("Cache-Control", "no-store");
  return response;
}

api::HttpResponse invalid_request(std::string_view message) {
  return api::json_error(400, "invalid_request", message);
}

api::HttpResponse invalid_body(std::string_view message) {
  return api::json_error(400, "invalid_body", message);
}

api::HttpResponse unavailable(std::string_view code, std::string_view message) {
  api::HttpResponse response = api::json_error(503, code, message);
  response.headers.add("Retry-After", "1");
  return response;
}

api::HttpResponse leader_unavailable(std::string_view message, bool may_have_happened) {
  api::HttpResponse response = unavailable("leader_unavailable", message);
  if (may_have_happened) {
    response.body.back() = ',';
    response.body.append(kUnknownOutcome) += '}';
  }
  return response;
}

// A message cannot look like the field: its quotation marks are escaped.
api::HttpResponse explain_error(const Error& error) {
  switch (error.code) {
    case ErrorCode::not_found:
      return api::json_error(404, "not_found", error.message);
    case ErrorCode::conflict:
      return api::json_error(409, "conflict", error.message);
    case ErrorCode::invalid_argument:
      return invalid_request(error.message);
    case ErrorCode::unavailable:
    case ErrorCode::not_leader:
      return leader_unavailable(error.message, false);
    default:
      return leader_unavailable(error.message, true);
  }
}

bool is_of_unknown_outcome(const api::HttpResponse& response) {
  return response.status >= 500 && response.body.find(kUnknownOutcome) != Bytes::npos;
}

bool is_read(const api::HttpRequest& request) {
  return request.method == "GET" || request.method == "HEAD";
}

OrRefusal<void> expect_method(const api::HttpRequest& request,
                              std::initializer_list<std::string_view> allowed,
                              std::string_view message) {
  if (std::find(allowed.begin(), allowed.end(), request.method) != allowed.end()) return {};
  api::HttpResponse refused = api::json_error(405, "method_not_allowed", message);
  refused.headers.add("Allow", fmt::format("{}", fmt::join(allowed, ", ")));
  return refused;
}

OrRefusal<void> expect_json(const api::HttpRequest& request) {
  const std::string_view type = request.headers.get("Content-Type");
  if (api::equal_without_case(api::trim(type.substr(0, type.find(';'))), "application/json")) {
    return {};
  }
  return api::json_error(415, "unsupported_media_type", "Content-Type must be application/json");
}

OrRefusal<void> expect_full(const Caller& caller) {
  if (caller.role == AdminRole::full) return {};
  return api::json_error(403, "forbidden", "this takes the role full; yours is read_only");
}

OrRefusal<void> expect_allowed(const api::HttpRequest& request, const Caller& caller) {
  return is_read(request) ? OrRefusal<void>() : expect_full(caller);
}

}  // namespace keelson::admin
