// Tested by tests/scenarios/protocols/http_client_test.cc.
#include "scenarios/clients/s3_client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <vector>

#include "core/base/check.h"
#include "core/digest/checksums.h"
#include "core/digest/digest.h"
#include "core/http/date.h"
#include "core/http/http.h"

namespace keelson::scenarios {

namespace {

// How S3 says that a condition of a put did not hold. If-Match on an absent object is 404.
bool is_refused_condition(const Call& call, const S3Answer& answer) {
  if (call.kind == Call::Kind::put_if_absent) return answer.status == 412;
  if (call.kind != Call::Kind::put_if_match) return false;
  return answer.status == 412 || (answer.status == 404 && answer.error_code == "NoSuchKey");
}

constexpr const char* kContentHash = "X-Amz-Content-Sha256";

std::string sorted_query(std::string_view query) {
  const auto parameters = api::parse_query(query, false);
  CHECK(parameters.has_value());
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const api::QueryParameter& each : *parameters) {
    pairs.emplace_back(api::percent_encode(each.name), api::percent_encode(each.value));
  }
  std::ranges::sort(pairs);
  std::string text;
  for (const auto& [name, value] : pairs) {
    text += fmt::format("{}{}={}", text.empty() ? "" : "&", name, value);
  }
  return text;
}

// Returns the canonical request, and the names of its headers.
std::pair<std::string, std::string> canonical_request(const HttpRequest& request) {
  std::map<std::string, std::vector<std::string>> values;
  for (const HttpField& field : request.headers) {
    values[api::to_lower(field.name)].push_back(field.value);
  }
  std::string lines, names;
  for (const auto& [name, all] : values) {
    lines += fmt::format("{}:{}\n", name, fmt::join(all, ","));
    names += (names.empty() ? "" : ";") + name;
  }
  const std::string_view target = request.target;
  const std::size_t path_size = std::min(target.find('?'), target.size());
  const std::string query = sorted_query(target.substr(std::min(path_size + 1, target.size())));
  return {fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, target.substr(0, path_size), query,
                      lines, names, values.at(api::to_lower(kContentHash)).front()),
          names};
}

}  // namespace

S3Client::S3Client(Env& env, Address server, std::string bucket, std::optional<S3Keys> keys,
                   HttpClient::Replies replies)
    : env_(env), http_(env.network, env.scheduler, std::move(server), replies),
      bucket_(std::move(bucket)), keys_(std::move(keys)) {}

std::string S3Client::etag_of(BytesView value) {
  return "\"" + to_hex(api::md5(value)) + "\"";
}

S3Answer S3Client::perform(const std::string& key, const Call& call, Deadline deadline,
                           const Manners& manners) {
  HttpResponse response;
  S3Answer answer = exchange(object_request(key, call), deadline, manners, response);
  const bool is_get = call.kind == Call::Kind::get;
  if (is_refused_condition(call, answer)) {
    answer.outcome = Outcome::ok;
    answer.answer.condition_held = false;
  } else if (is_get && answer.status == 404 && answer.error_code == "NoSuchKey") {
    answer.outcome = Outcome::ok;
  } else if (answer.outcome == Outcome::ok && call.kind != Call::Kind::remove) {
    if (is_get) answer.answer.value = response.body;
    const std::string* etag = response.header("ETag");
    const std::string expected = etag_of(is_get ? response.body : call.value);
    if (etag == nullptr || *etag != expected) {
      answer.violation = fmt::format("the ETag of {} is {} and not {}", key,
                                     etag == nullptr ? "missing" : *etag, expected);
    }
  }
  return answer;
}

S3Answer S3Client::head(const std::string& key, Deadline deadline) {
  HttpRequest request = object_request(key, {});
  request.method = "HEAD";
  HttpResponse response;
  S3Answer answer = exchange(std::move(request), deadline, {}, response);
  if (answer.status == 404) {
    // A HEAD has no body to say whether key or bucket is missing.
    answer.outcome = Outcome::ok;
  } else if (answer.outcome == Outcome::ok) {
    const std::string* etag = response.header("ETag");
    if (etag == nullptr) answer.violation = "HEAD " + key + " has no ETag";
    else answer.answer.value = *etag;
  }
  return answer;
}

S3Answer S3Client::create_bucket(Deadline deadline) {
  HttpResponse response;
  S3Answer answer = exchange({.method = "PUT", .target = "/" + bucket_}, deadline, {}, response);
  if (answer.status == 409 && answer.error_code == "BucketAlreadyOwnedByYou") {
    answer.outcome = Outcome::ok;
  }
  return answer;
}

HttpRequest S3Client::object_request(const std::string& key, const Call& call) const {
  HttpRequest request;
  request.target = "/" + bucket_ + "/" + key;
  switch (call.kind) {
    case Call::Kind::get: break;
    case Call::Kind::remove: request.method = "DELETE"; break;
    case Call::Kind::put_if_absent:
      request.headers.push_back({"If-None-Match", "*"});
      [[fallthrough]];
    case Call::Kind::put:
    case Call::Kind::put_if_match:
      request.method = "PUT";
      request.body = call.value;
      if (call.kind == Call::Kind::put_if_match) {
        request.headers.push_back({"If-Match", etag_of(call.expected)});
      }
      break;
  }
  return request;
}

void S3Client::sign(HttpRequest& request) const {
  request.headers.push_back({"Host", http_.server()});
  if (keys_) add_signature(request, *keys_, "s3", env_.clock.wall_ms(), &signing_keys_);
}

S3Answer S3Client::exchange(HttpRequest request, Deadline deadline, const Manners& manners,
                            HttpResponse& response) {
  sign(request);
  const bool is_write = request.method != "GET" && request.method != "HEAD";
  CallResult result = http_.call(request, deadline, manners);
  S3Answer answer;
  answer.why = result.why;
  answer.outcome = classify_call(result, is_write);
  // An answer of which only a part came is none.
  if (result.end != CallResult::End::unknown) answer.status = result.response.status;
  if (result.end == CallResult::End::malformed) answer.violation = "not HTTP/1.1: " + result.why;
  if (result.end == CallResult::End::answered) {
    if (answer.status >= 300) {
      answer.error_code = s3_error_code(result.response.body);
      answer.why = std::to_string(answer.status) + ' ' + answer.error_code;
    }
    if (result.surplus_bytes) answer.violation = "more bytes came than the answer has";
  }
  response = std::move(result.response);
  return answer;
}

Outcome classify_s3(const HttpResponse& response, bool is_write) {
  if (response.status >= 200 && response.status < 300) return Outcome::ok;
  if (!is_write) return Outcome::fail;  // Nothing could have changed.
  if (response.status < 500) return Outcome::fail;
  // A server that failed may have carried the write out, unless it vouches for the opposite: a
  // claim that the history then puts to the test.
  const std::string* outcome = response.header("x-keelson-outcome");
  if (outcome != nullptr && *outcome == "not_applied") return Outcome::fail;
  return response.status == 501 ? Outcome::fail : Outcome::unknown;
}

Outcome classify_call(const CallResult& result, bool is_write) {
  using enum CallResult::End;
  if (result.end == answered) return classify_s3(result.response, is_write);
  const bool had_no_effect = result.end == never_sent || (result.end == unknown && !is_write);
  return had_no_effect ? Outcome::fail : Outcome::unknown;
}

std::string s3_error_code(const Bytes& body) {
  const std::size_t begin = body.find("<Code>");
  const std::size_t end = body.find("</Code>");
  if (begin == Bytes::npos || end == Bytes::npos || end < begin + 6) return {};
  return body.substr(begin + 6, end - begin - 6);
}

// The tester links none of the node's services, so it has its own signer.
// Tested by tests/scenarios/programs/stores_test.py and the scenario s3_rights.

void add_signature(HttpRequest& request, const S3Keys& keys, const std::string& service,
                   std::int64_t wall_ms, SigningKeys* kept) {
  const auto has = [&](const char* name) {
    return std::ranges::any_of(request.headers,
                               [&](const auto& each) { return each.has_name(name); });
  };
  CHECK(has("Host") && !has("X-Amz-Date"));
  const std::string date = api::amz_date(wall_ms);
  request.headers.push_back({"X-Amz-Date", date});
  if (!has(kContentHash)) request.headers.push_back({kContentHash, to_hex(sha256(request.body))});

  const std::string parts[] = {date.substr(0, 8), keys.region, service, "aws4_request"};
  const std::string scope = fmt::format("{}", fmt::join(parts, "/"));
  Bytes used_once;
  Bytes& key = kept != nullptr ? (*kept)[{keys.secret_key, scope}] : used_once;
  if (key.empty()) {
    key = "AWS4" + keys.secret_key;
    for (const std::string& part : parts) key = hmac_sha256(key, part);
  }
  const auto [canonical, names] = canonical_request(request);
  const std::string to_sign =
      fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", date, scope, to_hex(sha256(canonical)));
  request.headers.push_back(
      {"Authorization",
       fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                   keys.access_key, scope, names, to_hex(hmac_sha256(key, to_sign)))});
}

}  // namespace keelson::scenarios
