// Tested by tests/admin/data_forwarding_test.cc and tests/admin/overview_test.cc.
#include "admin/requests/json_members.h"

#include <boost/json.hpp>

#include "core/http/json.h"

namespace keelson::admin {

namespace json = boost::json;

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
