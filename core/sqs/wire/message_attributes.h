// Attributes of messages: those of users, and the one that clients may set of the system's.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/sqs/wire/members.h"

namespace keelson::api::sqs {

struct MessageAttribute {
  std::string type;  // "String", "Number", "Binary", and more behind a ".".
  Bytes value;

  bool is_binary() const { return type.starts_with("Binary"); }
  bool operator==(const MessageAttribute&) const = default;
};
using MessageAttributes = std::map<std::string, MessageAttribute, std::less<>>;

// True for "String", "Number" and "Binary", each with or without a label after a ".".
bool is_attribute_type(std::string_view type);
// True for [+-] digits [. digits] [e [+-] digits] with at most 38 significant digits.
bool is_attribute_number(std::string_view text);

// Returns the digest that clients verify, in hex; empty without attributes.
std::string md5_of_attributes(const MessageAttributes& attributes);

// Parses MessageAttributes or MessageSystemAttributes. Errors: InvalidParameterValue.
Outcome<MessageAttributes> parse_attributes(const Members& request, std::string_view member);

// Adds what an X-Amzn-Trace-Id header says as AWSTraceHeader, unless the message names its own.
void add_trace(MessageAttributes& system_attributes, std::string_view trace);

// Errors: InvalidMessageContents: there are characters that XML 1.0 does not have.
Outcome<void> check_characters(std::string_view text);

}  // namespace keelson::api::sqs
