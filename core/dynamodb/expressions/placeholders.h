// Placeholders: what the names "#n" and the values ":v" of a request's expressions stand for.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "core/dynamodb/values/attribute_value.h"
#include "core/dynamodb/values/members.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

class Placeholders {
 public:
  Placeholders() = default;  // None.

  // ExpressionAttributeNames and ExpressionAttributeValues of a request. Errors: one has a
  // malformed name; they are there, but none of the members `expressions` that could use them is.
  static Outcome<Placeholders> of(const Members& request,
                                  const std::vector<std::string_view>& expressions);

  // nullptr if it is not defined. Whatever was asked for has been used.
  const std::string* name(std::string_view placeholder);
  const AttributeValue* value(std::string_view placeholder);

  // To be called after the last expression. Errors: one was never asked for.
  Outcome<void> check_all_used() const;

 private:
  std::map<std::string, std::string, std::less<>> names_;
  std::map<std::string, AttributeValue, std::less<>> values_;
  std::set<std::string, std::less<>> used_;
};

}  // namespace keelson::api::dynamodb
