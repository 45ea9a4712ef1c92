// Tested by tests/core/dynamodb/dynamodb_adapter_test.cc.
#include "core/dynamodb/values/members.h"

#include <algorithm>

#include "core/aws/json_members_impl.h"
#include "core/base/text.h"

namespace keelson::api {

template class JsonMembers<dynamodb::Members, dynamodb::Refusal>;

}  // namespace keelson::api

namespace keelson::api::dynamodb {

std::string in_lower_camel_case(std::string_view member) {
  std::string name(member);
  if (!name.empty()) name[0] = to_lower_letter(name[0]);
  return name;
}

Refusal broken_constraint(std::string_view value, std::string_view member, std::string_view rule) {
  const std::string quoted = value == "null" ? "null" : "'" + std::string(value) + "'";
  return validation("1 validation error detected: Value " + quoted + " at '" +
                    in_lower_camel_case(member) +
                    "' failed to satisfy constraint: " + std::string(rule));
}

Refusal Members::wrong_type(std::string_view name, std::string_view wanted) {
  return serialization(std::string(name) + " must be " + std::string(wanted));
}

Outcome<bool> Members::flag(std::string_view name, bool otherwise) const {
  const boost::json::value* const found = find(name);
  if (found == nullptr) return otherwise;
  const std::optional<bool> value = to_flag(*found);
  if (!value) return wrong_type(name, "true or false");
  return *value;
}

Outcome<std::optional<Members>> Members::object(std::string_view name) const {
  const boost::json::value* const found = find(name);
  if (found == nullptr) return std::optional<Members>();
  TRY(const Members members, of(*found, name));
  return std::optional(members);
}

Outcome<std::string> Members::required_text(std::string_view name) const {
  TRY(const std::optional<std::string> found, text(name));
  if (!found) return broken_constraint("null", name, "Member must not be null");
  return *found;
}

Outcome<std::string> Members::choice(std::string_view name, std::vector<std::string_view> allowed,
                                     std::string_view otherwise) const {
  TRY(const std::optional<std::string> found, text(name));
  if (!found) return std::string(otherwise);
  if (std::find(allowed.begin(), allowed.end(), *found) != allowed.end()) return *found;
  std::string names;
  for (const std::string_view one : allowed) {
    names += (names.empty() ? "" : ", ") + std::string(one);
  }
  return broken_constraint(*found, name, "Member must satisfy enum value set: [" + names + "]");
}

std::string_view Members::first_of(const std::vector<std::string_view>& names) const {
  const auto found =
      std::find_if(names.begin(), names.end(), [&](std::string_view name) { return has(name); });
  return found == names.end() ? std::string_view() : *found;
}

}  // namespace keelson::api::dynamodb
