// Members: the members of one JSON object of a request. One of another type than it must have is
// met by a SerializationException that names it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/aws/json_members.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

class Members : public JsonMembers<Members, Refusal> {
 public:
  Outcome<bool> flag(std::string_view name, bool otherwise = false) const;
  Outcome<std::optional<Members>> object(std::string_view name) const;

  // A text that must be there, or is one of `allowed`. Errors: ValidationException, too.
  Outcome<std::string> required_text(std::string_view name) const;
  Outcome<std::string> choice(std::string_view name, std::vector<std::string_view> allowed,
                              std::string_view otherwise) const;
  // The name of the first member that is there of those; empty if none is.
  std::string_view first_of(const std::vector<std::string_view>& names) const;

 private:
  friend JsonMembers;
  explicit Members(const boost::json::object& object) : JsonMembers(object) {}
  static Refusal wrong_type(std::string_view name, std::string_view wanted);
};

// "TableName" is called "tableName" in the messages of constraints.
std::string in_lower_camel_case(std::string_view member);

// "1 validation error detected: …", for a member that breaks a rule of its own.
Refusal broken_constraint(std::string_view value, std::string_view member, std::string_view rule);

}  // namespace keelson::api::dynamodb
