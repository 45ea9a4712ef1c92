// Tested by tests/core/sqs/message_test.cc and settings_test.cc.
#include "core/sqs/wire/message_attributes.h"

#include <algorithm>
#include <boost/json.hpp>
#include <boost/locale/utf.hpp>

#include "core/aws/characters.h"
#include "core/aws/keys.h"
#include "core/base/text.h"
#include "core/digest/checksums.h"
#include "core/http/http.h"
#include "core/sqs/wire/settings.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kAttributesMax = 10;
constexpr std::size_t kNameOctetsMax = 256;
constexpr std::string_view kTraceHeader = "AWSTraceHeader";

void append_sized(Bytes& octets, BytesView field) {
  append_number(octets, static_cast<std::uint32_t>(field.size()));
  octets += field;
}

bool is_attribute_name(std::string_view name) {
  const std::string lower = to_lower(name.substr(0, 7));
  return !name.empty() && name.size() <= kNameOctetsMax &&
         has_only_letters_digits_and("_-.", name) && name.front() != '.' && name.back() != '.' &&
         !name.contains("..") && !lower.starts_with("aws.") && !lower.starts_with("amazon.");
}

Refusal invalid_message_attribute(std::string_view name, std::string_view reason) {
  return invalid_parameter("The message attribute '" + std::string(name) + "' " +
                           std::string(reason));
}

// A list without elements is "".
std::string setting_text(const boost::json::value& value) {
  if (value.is_string()) return std::string(value.get_string());
  if (value.is_array() && value.get_array().empty()) return "";
  return boost::json::serialize(value);
}

Outcome<MessageAttribute> parse_attribute(std::string_view name, const Members& members) {
  for (const SettingRule& rule : kFurtherAttributeMembers) {
    const boost::json::value* const found = members.find(rule.name);
    if (found == nullptr) continue;
    if (treat(kFurtherAttributeMembers, rule.name, setting_text(*found)) == Treatment::refuse) {
      return invalid_message_attribute(
          name, "has " + std::string(rule.name) + ", which SQS does not support.");
    }
  }
  TRY(const auto type, members.text("DataType"));
  if (!type || type->empty()) {
    return invalid_message_attribute(name, "must contain a non-empty message attribute type.");
  }
  if (!is_attribute_type(*type)) {
    return invalid_message_attribute(name,
                                     "has an invalid message attribute type, the set of supported "
                                     "type prefixes is Binary, Number, and String.");
  }
  MessageAttribute attribute{.type = *type, .value = {}};
  TRY(const auto value, members.text(attribute.is_binary() ? "BinaryValue" : "StringValue"));
  if (!value || value->empty()) {
    return invalid_message_attribute(
        name, "must contain a non-empty message attribute value for message attribute type '" +
                  *type + "'.");
  }
  if (!check_characters(*type) || (!attribute.is_binary() && !check_characters(*value))) {
    return invalid_message_attribute(name, "contains characters that XML does not have.");
  }
  if (!attribute.is_binary()) {
    if (type->starts_with("Number") && !is_attribute_number(trim(*value))) {
      return invalid_message_attribute(name, "has a value that is not a number.");
    }
    attribute.value = *value;
    return attribute;
  }
  auto octets = base64_decode(*value);
  if (!octets) return invalid_message_attribute(name, "has a BinaryValue that is not base64.");
  attribute.value = *std::move(octets);
  return attribute;
}

}  // namespace

bool is_attribute_type(std::string_view type) {
  const std::string_view kind = type.substr(0, type.find('.'));
  return type.size() <= kNameOctetsMax && type.size() != kind.size() + 1 &&
         (kind == "String" || kind == "Number" || kind == "Binary");
}

bool is_attribute_number(std::string_view text) {
  const auto take_digits = [&] {
    std::string digits(text.substr(0, text.find_first_not_of("0123456789")));
    text.remove_prefix(digits.size());
    return digits;
  };
  const auto take_one_of = [&](std::string_view signs) {
    if (text.empty() || !signs.contains(text.front())) return false;
    text.remove_prefix(1);
    return true;
  };
  (void)take_one_of("+-");
  std::string digits = take_digits();
  if (take_one_of(".")) digits += take_digits();
  if (digits.empty() || digits.find_last_not_of('0') - digits.find_first_not_of('0') >= 38) {
    return false;
  }
  if (take_one_of("eE")) {
    (void)take_one_of("+-");
    if (take_digits().empty()) return false;
  }
  return text.empty();
}

std::string md5_of_attributes(const MessageAttributes& attributes) {
  if (attributes.empty()) return {};
  Bytes octets;
  for (const auto& [name, attribute] : attributes) {
    append_sized(octets, name);
    append_sized(octets, attribute.type);
    octets += attribute.is_binary() ? '\2' : '\1';
    append_sized(octets, attribute.value);
  }
  return to_hex(md5(octets));
}

Outcome<MessageAttributes> parse_attributes(const Members& request, std::string_view member) {
  TRY(const auto all, request.object_map(member));
  if (all.size() > kAttributesMax) {
    return invalid_parameter("Number of message attributes [" + std::to_string(all.size()) +
                             "] exceeds the allowed maximum [10].");
  }
  const bool is_systems = member == "MessageSystemAttributes";
  MessageAttributes attributes;
  for (const auto& [name, members] : all) {
    if (is_systems && name != kTraceHeader) {
      if (treat(kFurtherSystemAttributes, name, "") == Treatment::ignore) continue;
      return invalid_message_attribute(name, "is set by SQS, and cannot be sent.");
    }
    if (!is_attribute_name(name)) {
      return invalid_message_attribute(
          name,
          "has an invalid name: it can contain letters, digits, underscores, hyphens and single "
          "periods within it, and must not begin with AWS. or Amazon.");
    }
    TRY(MessageAttribute attribute, parse_attribute(name, members));
    if (is_systems && attribute.type != "String") {
      return invalid_message_attribute(name, "must be of the type String.");
    }
    attributes.emplace(name, std::move(attribute));
  }
  return attributes;
}

void add_trace(MessageAttributes& system_attributes, std::string_view trace) {
  if (trace.empty() || !check_characters(trace)) return;
  system_attributes.try_emplace(std::string(kTraceHeader),
                                MessageAttribute{.type = "String", .value = Bytes(trace)});
}

Outcome<void> check_characters(std::string_view text) {
  namespace utf = boost::locale::utf;
  for (auto next = text.begin(); next != text.end();) {
    const utf::code_point point = utf::utf_traits<char>::decode(next, text.end());
    const bool is_malformed = point == utf::illegal || point == utf::incomplete;
    const bool is_control = point < 0x20 && point != '\t' && point != '\n' && point != '\r';
    if (is_malformed || is_control || point == 0xfffe || point == 0xffff) {
      return Refusal{ErrorType::invalid_message_contents,
                     "Invalid characters found. Valid unicode characters are #x9 | #xA | #xD | "
                     "[#x20 to #xD7FF] | [#xE000 to #xFFFD] | [#x10000 to #x10FFFF]."};
    }
  }
  return {};
}

}  // namespace keelson::api::sqs
