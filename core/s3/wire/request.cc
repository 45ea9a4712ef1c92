// Tested by tests/core/s3/request_test.cc.
#include "core/s3/wire/request.h"

#include <algorithm>

#include "core/base/number.h"
#include "core/base/text.h"
#include "core/s3/buckets/tags.h"
#include "core/s3/store/versions.h"
#include "core/s3/wire/api_table.h"
#include "core/s3/wire/query.h"

namespace keelson::api::s3 {

namespace {

constexpr std::size_t kKeyBytesMax = 1024;

// The bucket that the host names, or nothing.
std::optional<std::string> bucket_of_host(const HttpRequest& http,
                                          const std::vector<std::string>& domains) {
  if (domains.empty()) return std::nullopt;
  const std::string_view host = http.headers.get("Host");
  const std::string name = to_lower(host.substr(0, host.rfind(':')));
  for (const std::string& domain : domains) {
    const std::string suffix = "." + to_lower(domain);
    if (name.size() > suffix.size() && name.ends_with(suffix)) {
      return name.substr(0, name.size() - suffix.size());
    }
  }
  return std::nullopt;
}

// --- operations ---

ResourceLevel level_of(const Request& request) {
  if (request.bucket.empty()) return ResourceLevel::service;
  return request.key.empty() ? ResourceLevel::bucket : ResourceLevel::object;
}

// Returns the supported operation that fits best, if there is one for the method and the resource.
// check_supported() refuses the request if its parameters select another.
std::optional<Operation> find_operation(std::string_view method, const Request& request) {
  for (const OperationRow& row : operation_rows(level_of(request), method)) {
    if (!row.operation) continue;
    if (row.selector.empty()) return row.operation;
    if (request.parameters.empty()) continue;
    const std::string* const given = request.parameter(row.selector);
    if (given != nullptr && (row.selector != "list-type" || *given == "2")) return row.operation;
  }
  return std::nullopt;
}

Operation with_source(Operation operation, const HttpHeaders& headers) {
  if (headers.find("x-amz-copy-source") == nullptr) return operation;
  if (operation == Operation::put_object) return Operation::copy_object;
  if (operation == Operation::upload_part) return Operation::upload_part_copy;
  return operation;
}

// --- parameters ---

// Returns true if the parameter selects an operation, or the version or part that it works on.
bool is_selector(const QueryParameter& parameter, ResourceLevel level) {
  // Pages ask for objects with a "?session=..." of their own.
  if (parameter.name == "session") return level != ResourceLevel::object;
  if (parameter.name == "list-type")
    return level != ResourceLevel::object && parameter.value != "1";
  return parameter.name == "versionId" ||
         std::ranges::any_of(operation_rows(), [&](const OperationRow& row) {
           return !row.selector.empty() && row.selector == parameter.name;
         });
}

// Returns true for parameters that are known to change nothing about a write.
bool is_harmless_on_write(std::string_view sent) {
  // Presigners of Signature Version 2 and of older SDKs add these to their URLs.
  constexpr std::string_view kOfPresigners[] = {
      "awsaccesskeyid",      "signature",        "expires",          "cache-control",
      "content-disposition", "content-encoding", "content-language", "content-length",
      "content-md5",         "content-type",     "x-amz-security-token"};
  const std::string name = to_lower(sent);
  // S3 leaves names with "x-" to clients. SDKs send x-id.
  if (name.starts_with("x-") && !name.starts_with("x-amz-")) return true;
  return !overridden_header(name).empty() ||
         std::ranges::count(kOfPresigners, std::string_view(name)) > 0;
}

// The refusal of a method that the resource does not have. It names the parameter that selects an
// unsupported operation, if there is one.
Refusal not_allowed(const Request& request) {
  for (const QueryParameter& parameter : request.parameters) {
    if (is_selector(parameter, level_of(request))) {
      return not_supported("parameter", parameter.name);
    }
  }
  return {error::method_not_allowed};
}

}  // namespace

const std::string* Request::parameter(std::string_view name) const {
  for (const QueryParameter& parameter : parameters) {
    if (parameter.name == name) return &parameter.value;
  }
  return nullptr;
}

std::string_view Request::get(std::string_view name) const {
  const std::string* const found = parameter(name);
  return found == nullptr ? std::string_view() : *found;
}

Outcome<void> check_key(std::string_view key) {
  if (key.size() > kKeyBytesMax) return Refusal{error::key_too_long};
  if (!is_utf8(key) || key.find('\0') != std::string_view::npos) {
    return Refusal{error::invalid_uri, "The key is not UTF-8."};
  }
  return {};
}

bool host_is_bucket(const HttpRequest& http, const std::vector<std::string>& domains) {
  return bucket_of_host(http, domains).has_value();
}

namespace {

Outcome<void> read_resource(const HttpRequest& http, const std::vector<std::string>& domains,
                            Request& request) {
  std::string_view path = http.raw_path;
  std::optional<std::string> decoded;
  if (path.find('%') != std::string_view::npos || path.find('\0') != std::string_view::npos) {
    decoded = http.path();
    path = decoded ? *decoded : std::string_view();
  }
  if (!path.starts_with('/')) return Refusal{error::invalid_uri};
  const std::string_view resource = path.substr(1);
  if (auto bucket = bucket_of_host(http, domains)) {
    request.bucket = *std::move(bucket);
    request.key = resource;
    return {};
  }
  const std::size_t slash = std::min(resource.find('/'), resource.size());
  request.bucket += resource.substr(0, slash);
  request.key = std::string(resource.substr(std::min(slash + 1, resource.size())));
  if (request.bucket.empty() && !request.key.empty()) return Refusal{error::invalid_bucket_name};
  return {};
}

// A request of S3 Control: its bucket is in an ARN.
Outcome<Request> parse_tagging(const std::string& method, std::string_view arn,
                               std::vector<QueryParameter> parameters) {
  TRY(std::string bucket, bucket_of_arn(arn));
  Request request{.bucket = std::move(bucket), .key = {}, .parameters = std::move(parameters)};
  if (method == "GET") {
    request.operation = Operation::list_tags_for_resource;
  } else if (method == "POST") {
    request.operation = Operation::tag_resource;
  } else if (method == "DELETE") {
    request.operation = Operation::untag_resource;
  } else {
    return Refusal{error::method_not_allowed};
  }
  return request;
}

bool is_of_control(Operation operation) {
  return operation == Operation::list_tags_for_resource || operation == Operation::tag_resource ||
         operation == Operation::untag_resource;
}

Outcome<void> read_request(const HttpRequest& http, const std::vector<std::string>& domains,
                           Request& request) {
  if (const auto arn = tagged_resource(http)) {
    TRY(request, parse_tagging(http.method, *arn, std::move(request.parameters)));
    return {};
  }
  // S3 Control is signed like S3, and its paths look like keys in a bucket "v20180820".
  if (http.raw_path.starts_with("/v20180820/") &&
      http.headers.find("x-amz-account-id") != nullptr) {
    return not_supported("S3 Control path", http.raw_path);
  }
  TRY(read_resource(http, domains, request));
  TRY(check_key(request.key));
  const std::optional<Operation> operation = find_operation(http.method, request);
  if (!operation) return not_allowed(request);
  request.operation = with_source(*operation, http.headers);
  return {};
}

}  // namespace

Outcome<Request> parse_resource(const HttpRequest& http, const std::vector<std::string>& domains) {
  Request request;
  TRY(read_resource(http, domains, request));
  return request;
}

Outcome<Request> parse_s3_request(const HttpRequest& http, std::vector<QueryParameter> parameters,
                                  const std::vector<std::string>& domains) {
  Outcome<Request> request(std::in_place);  // A request is costly to move.
  request->parameters = std::move(parameters);
  if (auto read = read_request(http, domains, *request); !read) request = std::move(read).error();
  return request;
}

namespace {

Outcome<void> check_parameters(const OperationRow& row, const Request& request) {
  const bool writes = is_write(request.operation);
  for (const QueryParameter& parameter : request.parameters) {
    const auto& [name, value, has_value] = parameter;
    if (is_of_signature(name)) continue;
    if (!row.takes_parameter(name)) {
      const bool is_refused =
          writes ? !is_harmless_on_write(name) : is_selector(parameter, row.level);
      if (is_refused) return not_supported("parameter", name);
    } else if (name == "versionId" && !VersionId::parse(value)) {
      return Refusal{error::invalid_argument, "Invalid version id specified"};
    } else if (writes && value != request.get(name)) {
      return Refusal{error::invalid_argument, "The parameter " + name + " has two values."};
    }
  }
  return {};
}

}  // namespace

Outcome<void> check_supported(const HttpRequest& http, const Request& request) {
  if (is_of_control(request.operation)) return {};
  const OperationRow& row = row_of(request);
  TRY(check_parameters(row, request));
  return check_headers(http.headers, row);
}

bool is_write(Operation operation) {
  switch (operation) {
    case Operation::list_buckets:
    case Operation::head_bucket:
    case Operation::get_bucket_location:
    case Operation::get_bucket_setting:
    case Operation::get_bucket_policy:
    case Operation::get_bucket_policy_status:
    case Operation::get_bucket_acl:
    case Operation::get_bucket_tagging:
    case Operation::list_tags_for_resource:
    case Operation::get_bucket_versioning:
    case Operation::get_bucket_lifecycle:
    case Operation::get_bucket_notification:
    case Operation::get_object_lock_configuration:
    case Operation::get_object_retention:
    case Operation::get_object_legal_hold:
    case Operation::get_bucket_cors:
    case Operation::preflight:
    case Operation::list_objects:
    case Operation::list_objects_v2:
    case Operation::list_object_versions:
    case Operation::get_object:
    case Operation::head_object:
    case Operation::get_object_acl:
    case Operation::get_object_attributes:
    case Operation::get_object_tagging:
    case Operation::list_parts:
    case Operation::list_multipart_uploads: return false;
    default: return true;
  }
}

bool has_checksum_of_body(Operation operation) {
  switch (operation) {
    case Operation::copy_object:
    case Operation::upload_part_copy:
    case Operation::create_multipart_upload:
    case Operation::complete_multipart_upload:
    case Operation::abort_multipart_upload:
    case Operation::delete_object:
    case Operation::delete_object_tagging:
    case Operation::delete_bucket:
    case Operation::delete_bucket_cors:
    case Operation::delete_bucket_policy:
    case Operation::delete_bucket_lifecycle:
    case Operation::delete_bucket_setting:
    case Operation::delete_bucket_tagging:
    case Operation::untag_resource:
      return false;
    default: return is_write(operation);
  }
}

bool has_object_body(Operation operation) {
  return operation == Operation::put_object || operation == Operation::upload_part;
}

std::optional<std::uint64_t> parse_count(std::string_view text) {
  return parse_number(text);
}

}  // namespace keelson::api::s3
