// Tested by tests/core/sqs/protocols_test.cc, tests/core/sqs/settings_test.cc and
// tests/core/sqs/queues_test.cc.
#include "core/sqs/wire/members.h"

#include <boost/json.hpp>

#include "core/aws/json_members_impl.h"
#include "core/base/number.h"
#include "core/http/http.h"

template class keelson::api::JsonMembers<keelson::api::sqs::Members, keelson::api::sqs::Refusal>;

namespace keelson::api::sqs {

Refusal Members::wrong_type(std::string_view name, std::string_view wanted) {
  return {ErrorType::malformed_request,
          std::string(name) + " must be " + std::string(wanted) + "."};
}

Outcome<std::optional<std::int64_t>> Members::integer(std::string_view name) const {
  const boost::json::value* const found = find(name);
  if (found == nullptr || !found->is_string()) return JsonMembers::integer(name);
  const std::string_view text(found->get_string());
  const auto number = parse_whole_number(text);
  if (!number && !trim(text).empty()) return wrong_type(name, "an integer");
  return number;
}

Outcome<std::map<std::string, std::string>> Members::text_map(std::string_view name) const {
  std::map<std::string, std::string> all;
  const boost::json::value* const found = find(name);
  if (found == nullptr) return all;
  if (!found->is_object()) return wrong_type(name, "an object");
  for (const auto& [key, value] : found->get_object()) {
    if (value.is_string()) {
      all.emplace(key, value.get_string());
    } else if (value.is_number() || value.is_bool()) {
      all.emplace(key, boost::json::serialize(value));
    } else {
      return wrong_type(std::string(name) + "." + std::string(key), "a string");
    }
  }
  return all;
}

Outcome<std::map<std::string, Members>> Members::object_map(std::string_view name) const {
  std::map<std::string, Members> all;
  const boost::json::value* const found = find(name);
  if (found == nullptr) return all;
  if (!found->is_object()) return wrong_type(name, "an object");
  for (const auto& [key, value] : found->get_object()) {
    TRY(const Members members, of(value, std::string(name) + "." + std::string(key)));
    all.emplace(key, members);
  }
  return all;
}

Outcome<std::string> Members::required_text(std::string_view name) const {
  TRY(const std::optional<std::string> found, text(name));
  if (!found) return missing_parameter(name);
  return *found;
}

Outcome<std::int64_t> Members::number(std::string_view name, std::int64_t least, std::int64_t most,
                                      std::int64_t otherwise) const {
  TRY(const std::optional<std::int64_t> found, integer(name));
  if (!found) return otherwise;
  if (*found >= least && *found <= most) return *found;
  return invalid_parameter("Value " + std::to_string(*found) + " for parameter " +
                           std::string(name) + " is invalid. Reason: Must be between " +
                           std::to_string(least) + " and " + std::to_string(most) +
                           ", if provided.");
}

std::optional<std::int64_t> parse_whole_number(std::string_view text) {
  return parse_number<std::int64_t>(trim(text));
}

std::optional<bool> parse_flag(std::string_view text) {
  text = trim(text);
  if (equal_without_case(text, "true")) return true;
  if (equal_without_case(text, "false")) return false;
  return std::nullopt;
}

const boost::json::value* member_of(const boost::json::object& object, std::string_view name) {
  return object.if_contains(boost::json::string_view(name.data(), name.size()));
}

std::string text_member(const boost::json::object& object, std::string_view name) {
  const boost::json::value* const found = member_of(object, name);
  return found != nullptr && found->is_string() ? std::string(found->get_string()) : "";
}

std::optional<std::int64_t> number_member(const boost::json::object& object,
                                          std::string_view name) {
  const boost::json::value* const found = member_of(object, name);
  if (found == nullptr) return std::nullopt;
  if (found->is_string()) return parse_whole_number(std::string_view(found->get_string()));
  boost::system::error_code error;
  const auto number = found->to_number<std::int64_t>(error);
  if (error) return std::nullopt;
  return number;
}

}  // namespace keelson::api::sqs
