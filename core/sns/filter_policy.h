// FilterPolicy: decides by a message's attributes whether a subscription gets it.
//
//   {"kind": ["order", {"prefix": "re"}], "price": [{"numeric": [">", 0, "<=", 150]}]}
//
// Every attribute that the policy names must match one entry of its list.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/sqs/message_attributes.h"

namespace keelson::api::sns {

// A value of an attribute, or a set of such values.
struct FilterTerm {
  enum class Kind { text, prefix, numbers, literal };  // A literal is true, false or null.
  Kind kind = Kind::text;
  std::string text = {};
  // A closed range, in units of 0.00001, which is the precision of AWS.
  std::int64_t least = INT64_MIN;
  std::int64_t most = INT64_MAX;
};

// An entry of a policy's list. It asks whether the attribute exists, or has a value among `terms`.
struct FilterEntry {
  std::optional<bool> exists = {};
  std::vector<FilterTerm> terms = {};
  bool is_negated = false;
};

class FilterPolicy {
 public:
  // "" and "{}" let all messages pass. Errors: InvalidParameter, which names the cause.
  static sqs::Outcome<FilterPolicy> parse(std::string_view document);

  bool is_empty() const { return entries_.empty(); }
  bool matches(const sqs::MessageAttributes& attributes) const;

 private:
  std::map<std::string, std::vector<FilterEntry>> entries_;  // By attribute.
};

}  // namespace keelson::api::sns
