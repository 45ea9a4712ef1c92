// Tested by tests/admin/sessions_test.cc, tests/admin/operator_request_test.cc,
// tests/admin/data_forwarding_test.cc and tests/admin/overview_test.cc.
#include "admin/requests/json_body.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/http/json.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

// As deep as DynamoDB's own requests: what can be written there can be edited here.
constexpr std::size_t kBodyDepthMax = 100;

}  // namespace

api::HttpResponse bad_field(std::string_view name, std::string_view what) {
  return invalid_body(fmt::format("{}: {}", name, what));
}

JsonBody::JsonBody(json::object&& object)
    : object_(std::make_unique<json::object>(std::move(object))) {}
JsonBody::~JsonBody() = default;
JsonBody::JsonBody(JsonBody&&) noexcept = default;

OrRefusal<JsonBody> JsonBody::parse(std::string_view text,
                                    std::initializer_list<std::string_view> fields) {
  auto value = api::parse_json(text, kBodyDepthMax);
  if (!value) return bad_field("body", value.error().message);
  if (!value->is_object()) return bad_field("body", "must be a JSON object");
  for (const auto& field : value->get_object()) {
    const std::string_view name(field.key().data(), field.key().size());
    if (std::find(fields.begin(), fields.end(), name) != fields.end()) continue;
    return bad_field(name, fields.size() == 0 ? "unknown field; there are none here"
                                              : fmt::format("unknown field; there are {}",
                                                            fmt::join(fields, ", ")));
  }
  return JsonBody(std::move(value->get_object()));
}

OrRefusal<JsonBody> JsonBody::of(const api::HttpRequest& request,
                                 std::initializer_list<std::string_view> fields) {
  TRY(expect_json(request));
  return parse(request.body, fields);
}

const json::value* JsonBody::find(std::string_view name) const {
  return object_->if_contains(json::string_view(name.data(), name.size()));
}

OrRefusal<std::string> JsonBody::text(std::string_view name) const {
  const json::value* const value = find(name);
  if (value == nullptr) return bad_field(name, "is missing");
  if (!value->is_string()) return bad_field(name, "must be a string");
  std::string text(value->get_string());
  if (text.empty()) return bad_field(name, "is empty");
  if (text.contains('\0')) return bad_field(name, "has a NUL in it");
  return text;
}

OrRefusal<std::string> JsonBody::text_or(std::string_view name, std::string_view otherwise) const {
  return find(name) == nullptr ? OrRefusal<std::string>(std::string(otherwise)) : text(name);
}

OrRefusal<bool> JsonBody::flag(std::string_view name) const {
  const json::value* const value = find(name);
  if (value == nullptr || !value->is_bool()) return bad_field(name, "must be true or false");
  return value->get_bool();
}

OrRefusal<int> JsonBody::count(std::string_view name, int most) const {
  const json::value* const value = find(name);
  if (value == nullptr) return 0;
  if (!value->is_int64() || value->get_int64() < 1 || value->get_int64() > most) {
    return bad_field(name, fmt::format("must be a whole number from 1 to {}", most));
  }
  return static_cast<int>(value->get_int64());
}

OrRefusal<const json::object*> JsonBody::object(std::string_view name) const {
  const json::value* const value = find(name);
  if (value != nullptr && !value->is_object()) return bad_field(name, "must be an object");
  return value == nullptr ? nullptr : &value->get_object();
}

std::optional<json::object> parse_object(std::string_view text, std::size_t depth_limit) {
  auto value = api::parse_json(text, depth_limit);
  if (!value || !value->is_object()) return std::nullopt;
  return std::move(value->get_object());
}

std::string text_in(const json::object& object, std::string_view name) {
  const json::value* const value = object.if_contains(name);
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : std::string();
}

std::uint64_t number_in(const json::object& object, std::string_view name) {
  const json::value* const value = object.if_contains(name);
  if (value == nullptr) return 0;
  if (value->is_uint64()) return value->get_uint64();
  return value->is_int64() && value->get_int64() > 0
             ? static_cast<std::uint64_t>(value->get_int64())
             : 0;
}

bool flag_in(const json::object& object, std::string_view name) {
  const json::value* const value = object.if_contains(name);
  return value != nullptr && value->is_bool() && value->get_bool();
}

}  // namespace keelson::admin
