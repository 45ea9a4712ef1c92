// The members of a request, or of a part of it, and their values. Requests of both protocols have
// this one form (protocols.h).
#pragma once

#include <boost/json/fwd.hpp>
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

// Values as clients write them: Python's str(True), a number with a blank behind it.

// Returns the whole number, which may have blanks around it; nothing for any other text.
std::optional<std::int64_t> parse_whole_number(std::string_view text);

// "true" and "false" in any letter case, with blanks around them; nothing for anything else.
std::optional<bool> parse_flag(std::string_view text);

// JSON documents that are values of attributes: a queue's policies.

// nullptr if there is none of that name.
const boost::json::value* member_of(const boost::json::object& object, std::string_view name);
// Empty if there is none, or it is no text.
std::string text_member(const boost::json::object& object, std::string_view name);
// A number, or one that is written as a text.
std::optional<std::int64_t> number_member(const boost::json::object& object, std::string_view name);

}  // namespace keelson::api::sqs
