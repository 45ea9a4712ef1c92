// Members: the members of a request, or of a part of it. Requests of both protocols have this one
// form (protocols.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/aws/json_members.h"
#include "core/sqs/wire/refusal.h"

namespace keelson::api::sqs {

class Members : public JsonMembers<Members, Refusal> {
 public:
  // A number may be written as a text, as the query protocol has it; "" is none.
  Outcome<std::optional<std::int64_t>> integer(std::string_view name) const;
  // A missing member is an empty map. Numbers, true and false become texts.
  Outcome<std::map<std::string, std::string>> text_map(std::string_view name) const;
  Outcome<std::map<std::string, Members>> object_map(std::string_view name) const;

  // Errors: MissingParameter, too.
  Outcome<std::string> required_text(std::string_view name) const;
  // Errors: InvalidParameterValue, too.
  Outcome<std::int64_t> number(std::string_view name, std::int64_t least, std::int64_t most,
                               std::int64_t otherwise) const;

 private:
  friend JsonMembers;
  explicit Members(const boost::json::object& object) : JsonMembers(object) {}
  // MalformedInput.
  static Refusal wrong_type(std::string_view name, std::string_view wanted);
};

}  // namespace keelson::api::sqs
