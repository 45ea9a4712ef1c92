// Tested by tests/core/s3/form_post_test.cc.
#include "core/s3/objects/form_post.h"

#include <algorithm>
#include <boost/json.hpp>
#include <iterator>
#include <utility>

#include "core/access/condition_keys.h"
#include "core/base/text.h"
#include "core/date/dates.h"
#include "core/http/date.h"
#include "core/http/json.h"
#include "core/s3/access/judge.h"
#include "core/s3/access/request_facts.h"
#include "core/s3/buckets/encryption.h"
#include "core/s3/buckets/tags.h"
#include "core/s3/objects/objects.h"
#include "core/s3/wire/body.h"
#include "core/s3/wire/form.h"
#include "core/s3/wire/xml.h"

namespace keelson::api::s3 {

namespace json = boost::json;

namespace {

Refusal denied(std::string message) {
  return {error::access_denied, std::move(message)};
}

std::string text_of(const json::value& value) {
  return value.is_string() ? std::string(value.get_string()) : json::serialize(value);
}

// "2026-12-18T12:00:00.000Z" as "20261218T120000Z".
std::optional<std::int64_t> policy_expiry(std::string_view text) {
  std::string plain;
  for (const char c : text.substr(0, text.find('.'))) {
    if (c != '-' && c != ':') plain += c;
  }
  if (!plain.ends_with('Z')) plain += 'Z';
  return parse_amz_date(plain);
}

// What a policy demands of a form.
class Policy {
 public:
  static Outcome<Policy> parse(const std::string& base64, std::int64_t now_ms) {
    Refusal malformed{error::invalid_policy};
    const auto text = base64_decode(base64);
    const auto document = text ? parse_json(*text) : Result<json::value>(Error{});
    if (!document || !document->is_object()) return malformed;
    const json::value* const expiration = document->get_object().if_contains("expiration");
    const json::value* const conditions = document->get_object().if_contains("conditions");
    if (expiration == nullptr || conditions == nullptr || !conditions->is_array()) return malformed;
    const auto until = policy_expiry(text_of(*expiration));
    if (!until) return malformed;
    if (*until <= now_ms) return denied("Invalid according to Policy: Policy expired.");
    Policy policy;
    for (const json::value& condition : conditions->get_array()) {
      if (!policy.take(condition)) return malformed;
    }
    return policy;
  }

  Outcome<void> check(const Fields& fields) const {
    for (const Condition& wanted : conditions_) {
      const auto found = std::find_if(fields.begin(), fields.end(),
                                      [&](const auto& field) { return field.name == wanted.name; });
      if (found == fields.end() || !holds(wanted, found->value)) {
        return denied("Invalid according to Policy: Policy Condition failed: " + wanted.name);
      }
    }
    for (const auto& field : fields) {
      const bool is_named =
          std::any_of(conditions_.begin(), conditions_.end(),
                      [&](const Condition& condition) { return condition.name == field.name; });
      if (is_named || is_exempt(field.name)) continue;
      return denied("Invalid according to Policy: Extra input fields: " + field.name);
    }
    return {};
  }

  std::uint64_t bytes_min() const { return bytes_min_; }
  std::uint64_t bytes_max() const { return bytes_max_; }

 private:
  enum class Kind { equal, starts_with };
  struct Condition {
    Kind kind;
    std::string name;
    std::string value;
  };

  static bool holds(const Condition& wanted, std::string_view given) {
    if (wanted.kind == Kind::equal) return given == wanted.value;
    // Browsers use the last type of a list such as "image/png, text/html", so each type counts.
    while (wanted.name == "content-type" && given.contains(',')) {
      if (!given.starts_with(wanted.value)) return false;
      given = trim(given.substr(given.find(',') + 1));
    }
    return given.starts_with(wanted.value);
  }

  static bool is_exempt(std::string_view name) {
    return name == "x-amz-signature" || name == "policy" || name.starts_with("x-ignore-");
  }

  bool take(const json::value& condition) {
    if (condition.is_object()) {
      for (const auto& [name, value] : condition.get_object()) {
        conditions_.push_back(
            {Kind::equal, to_lower(std::string_view(name.data(), name.size())), text_of(value)});
      }
      return true;
    }
    if (!condition.is_array() || condition.get_array().size() != 3) return false;
    const json::array& parts = condition.get_array();
    const std::string operation = to_lower(text_of(parts[0]));
    if (operation == "content-length-range") return take_range(parts);
    std::string name = to_lower(text_of(parts[1]));
    if (!name.starts_with('$') || (operation != "eq" && operation != "starts-with")) return false;
    conditions_.push_back(
        {operation == "eq" ? Kind::equal : Kind::starts_with, name.substr(1), text_of(parts[2])});
    return true;
  }

  bool take_range(const json::array& parts) {
    const auto least = parse_count(text_of(parts[1]));
    const auto most = parse_count(text_of(parts[2]));
    if (!least || !most) return false;
    bytes_min_ = std::max(bytes_min_, *least);
    bytes_max_ = std::min(bytes_max_, *most);
    return true;
  }

  std::vector<Condition> conditions_;
  std::uint64_t bytes_min_ = 0;
  std::uint64_t bytes_max_ = UINT64_MAX;
};

// The file, which must have so many octets at least.
class FileBody : public CheckedSource {
 public:
  FileBody(Body& body, std::uint64_t bytes_min) : body_(body), bytes_min_(bytes_min) {}

  Outcome<Bytes> next(Deadline deadline) override {
    TRY(Bytes piece, body_.next(deadline));
    bytes_ += piece.size();
    if (piece.empty() && bytes_ < bytes_min_) return Refusal{error::entity_too_small};
    return piece;
  }
  Outcome<void> expect_checksum(const ChecksumChoice& choice) override {
    return body_.expect_checksum(choice);
  }
  Bytes md5() const override { return body_.md5(); }
  Fields checksums() const override { return body_.checksums(); }

 private:
  Body& body_;
  const std::uint64_t bytes_min_;
  std::uint64_t bytes_ = 0;
};

std::string value_in(const Form& form, std::string_view name) {
  const std::string* const found = form.find(name);
  return found == nullptr ? std::string() : *found;
}

// Who has signed the form's policy. A form without one is everyone's.
Outcome<access::Identity> identify(const Form& form, access::Callers& callers, Deadline deadline) {
  if (form.find("policy") == nullptr) return access::Identity();
  auto identified = callers.identify({.algorithm = value_in(form, "x-amz-algorithm"),
                                      .credential = value_in(form, "x-amz-credential"),
                                      .date = value_in(form, "x-amz-date"),
                                      .policy = value_in(form, "policy"),
                                      .signature = value_in(form, "x-amz-signature")},
                                     value_in(form, "x-amz-security-token"), deadline);
  const auto* const failure = std::get_if<AuthFailure>(&identified);
  if (failure == nullptr) return std::get<access::Identity>(std::move(identified));
  switch (failure->error) {
    case AuthError::mismatch:
      return Refusal{error::signature_does_not_match, failure->message};
    case AuthError::unknown_key:
      return Refusal{error::invalid_access_key_id, failure->message};
    case AuthError::wrong_token:
      return Refusal{error::invalid_token, failure->message};
    case AuthError::ended_session:
      return Refusal{error::expired_token, failure->message};
    case AuthError::store_failed:
      return Refusal{error::service_unavailable, failure->message};
    default:
      return Refusal{error::access_denied, failure->message};
  }
}

// Fields that describe the form itself. All others become headers of a PUT.
constexpr std::string_view kOfForm[] = {"key",
                                        "policy",
                                        "redirect",
                                        "success_action_redirect",
                                        "success_action_status",
                                        "x-amz-algorithm",
                                        "x-amz-credential",
                                        "x-amz-date",
                                        "x-amz-security-token",
                                        "x-amz-signature"};

// Turns the form into the PUT with the same meaning, so that one piece of code checks both.
Outcome<HttpRequest> as_put(const Call& call, const Form& form, BodySource& file) {
  HttpRequest put = call.http;
  put.method = "PUT";
  put.headers.clear();
  put.body_source = &file;
  for (const auto& [name, value] : form.fields()) {
    const bool is_of_form =
        std::find(std::begin(kOfForm), std::end(kOfForm), name) != std::end(kOfForm);
    if (is_of_form || name.starts_with("x-ignore-")) continue;
    // Only one of two spellings would be written, and the policy may restrict only the other.
    if ((name == "acl" || name == "tagging") && form.find("x-amz-" + name) != nullptr) {
      return Refusal{error::invalid_argument, "The form has both " + name + " and x-amz-" + name};
    }
    if (name == "acl") {
      put.headers.add("x-amz-acl", value);
    } else if (name == "tagging") {
      TRY(std::string tags, tagging_header(value));
      put.headers.add("x-amz-tagging", std::move(tags));
    } else {
      put.headers.add(name, value);
    }
  }
  return put;
}

HttpResponse answer(const Call& call, const Form& form, const std::string& key,
                    const std::string& etag) {
  const std::string& bucket = call.request.bucket;
  const std::string location = call.http.scheme() + std::string(call.http.headers.get("Host")) +
                               "/" + bucket + "/" + percent_encode(key, /*keep_slash=*/true);
  std::string redirect = value_in(form, "success_action_redirect");
  if (redirect.empty()) redirect = value_in(form, "redirect");
  if (redirect.starts_with("http://") || redirect.starts_with("https://")) {
    const char joint = redirect.contains('?') ? '&' : '?';
    return {.status = 303,
            .headers = {{"Location", redirect + joint + "bucket=" + percent_encode(bucket) +
                                         "&key=" + percent_encode(key) +
                                         "&etag=" + percent_encode(etag)}}};
  }
  HttpResponse response{.status = 204};
  const std::string status = value_in(form, "success_action_status");
  if (status == "200") response.status = 200;
  if (status == "201") {
    XmlWriter xml("PostResponse");
    xml.add("Location", location);
    xml.add("Bucket", bucket);
    xml.add("Key", key);
    xml.add("ETag", etag);
    response = xml_answer(xml);
    response.status = 201;
  }
  response.headers.add("ETag", etag);
  response.headers.add("Location", location);
  return response;
}

}  // namespace

Answer post_object(const Context& context, const Call& call, access::Callers* callers) {
  const auto boundary = form_boundary(call.http.headers.get("Content-Type"));
  if (!boundary) {
    return Refusal{error::precondition_failed,
                   "A POST to a bucket must be a form: multipart/form-data."};
  }
  BytesSource at_hand(call.http.body);
  Form form(call.http.body_source == nullptr ? at_hand : *call.http.body_source, *boundary);
  TRY(form.read_fields(call.deadline()));
  access::Identity who = access::Identity::root();
  if (callers != nullptr) {
    TRY(who, identify(form, *callers, call.deadline()));
  }
  std::uint64_t bytes_min = 0;
  std::uint64_t bytes_max = context.options.object_bytes_max;
  if (const std::string* const text = form.find("policy")) {
    TRY(const Policy policy, Policy::parse(*text, date::to_show(context.clock)));
    Fields fields = form.fields();
    // The policy must allow the bucket that is written, whatever a field of that name says.
    std::erase_if(fields, [](const auto& each) { return each.name == "bucket"; });
    fields.push_back({"bucket", call.request.bucket});
    TRY(policy.check(fields));
    bytes_min = policy.bytes_min();
    bytes_max = std::min(bytes_max, policy.bytes_max());
  }
  const std::string key = value_in(form, "key");
  if (key.empty()) return Refusal{error::invalid_argument, "The form has no field key."};
  TRY(check_key(key));
  Request request{.bucket = call.request.bucket,
                  .key = key,
                  .operation = Operation::put_object,
                  .parameters = {}};
  TRY(const HttpRequest put, as_put(call, form, form));
  TRY(check_supported(put, request));
  TRY(check_encryption(context.options, put.headers, request));
  // The PUT has the form's fields as its headers, so it knows neither the browser nor the
  // signature.
  access::Facts known = access::facts_of(call.http);
  known.merge(facts_of_signed_form(value_in(form, "x-amz-date"), date::to_show(call.clock)));
  TRY(judge(context, who, Call{put, request, call.id, call.clock, call.first_deadline},
            std::move(known)));
  Body body(put.headers, form, unauthenticated(put), {.bytes_max = bytes_max});
  TRY(body.check_head());
  FileBody file(body, bytes_min);
  Objects objects(context);
  request.operation = Operation::post_object;  // Events tell a form from a PUT.
  TRY(const HttpResponse stored,
      objects.put(Call{put, request, call.id, call.clock, call.first_deadline, {}, &who}, file));
  HttpResponse response = answer(call, form, key, std::string(stored.headers.get("ETag")));
  for (const char* const name : {"x-amz-version-id", "x-amz-expiration"}) {
    if (const std::string* value = stored.headers.find(name)) response.headers.add(name, *value);
  }
  confirm_encryption(context.options, Operation::post_object, response.headers);
  return response;
}

}  // namespace keelson::api::s3
