// Tested by tests/core/sqs/protocols_test.cc.
#include "core/sqs/wire/members.h"

#include "core/aws/json_members_impl.h"
#include "core/http/http.h"
#include "core/sqs/wire/values.h"

namespace keelson::api {

template class JsonMembers<sqs::Members, sqs::Refusal>;

}  // namespace keelson::api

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

}  // namespace keelson::api::sqs
