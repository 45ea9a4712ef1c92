// Checks new filter policies. Tested by tests/core/sns/filter_policy_test.cc.
#include <algorithm>
#include <boost/json.hpp>

#include "core/access/ip_range.h"
#include "core/base/number.h"
#include "core/http/json.h"
#include "core/sns/filter_policy.h"

namespace keelson::api::sns {

namespace {

namespace json = boost::json;

constexpr std::size_t kFilterBytesMax = 256 << 10;
constexpr std::size_t kFilterKeysMax = 5;
constexpr std::size_t kCombinationsMax = 150;

Refusal bad_filter(const std::string& reason) {
  return invalid("FilterPolicy: " + reason);
}

std::string unquoted(const json::value& value) {
  return value.is_string() ? std::string(value.get_string()) : json::serialize(value);
}

Outcome<void> check_filter_number(const json::value& value) {
  if (!value.is_number() || std::abs(scaled_number(value)) < kScaledMax) return {};
  return bad_filter("A number must be between -10^12 and 10^12");
}

// Checks the number after the comparison at `at`.
Outcome<void> check_bound(const json::array& range, std::size_t at) {
  if (at + 1 < range.size() && range[at + 1].is_number()) return check_filter_number(range[at + 1]);
  const std::string sign = unquoted(range[at]);
  return bad_filter("Value of " + (sign == "=" ? "equals" : sign) + " must be numeric");
}

Outcome<void> check_numeric(const json::value& operand) {
  if (!operand.is_array()) return bad_filter("Value of numeric must be an array.");
  const json::array& range = operand.get_array();
  if (range.empty()) return bad_filter("Invalid member in numeric match: ]");
  const std::string lower = unquoted(range[0]);
  if (!range[0].is_string()) return bad_filter("Invalid member in numeric match: " + lower);
  const bool is_lower = lower == ">" || lower == ">=";
  if (!is_lower && lower != "=" && lower != "<" && lower != "<=") {
    return bad_filter("Unrecognized numeric range operator: " + lower);
  }
  TRY(check_bound(range, 0));
  if (range.size() == 2) return {};
  if (!is_lower) return bad_filter("Too many elements in numeric expression");
  const std::string upper = unquoted(range[2]);
  if (!range[2].is_string()) return bad_filter("Bad value in numeric range: " + upper);
  if (upper != "<" && upper != "<=") return bad_filter("Bad numeric range operator: " + upper);
  TRY(check_bound(range, 2));
  if (range.size() > 4) return bad_filter("Too many terms in numeric range expression");
  if (scaled_number(range[1]) < scaled_number(range[3])) return {};
  return bad_filter("Bottom must be less than top");
}

Outcome<void> check_cidr(const json::value& operand) {
  // AWS names the wrong operator in this message.
  if (!operand.is_string()) return bad_filter("prefix match pattern must be a string");
  const std::string text = unquoted(operand);
  if (std::ranges::count(text, '/') != 1) return bad_filter("Malformed CIDR, one '/' required");
  const std::string address = text.substr(0, text.find('/'));
  if (!parse_number<int>(text.substr(address.size() + 1))) {
    return bad_filter("Malformed CIDR, mask bits must be an integer");
  }
  if (!access::IpRange::parse(address)) return bad_filter("Nonstandard IP address: " + address);
  if (!access::IpRange::parse(text)) return bad_filter("Malformed CIDR, mask bits out of range");
  return {};
}

bool is_text_operator(std::string_view name) {
  return name == "prefix" || name == "suffix" || name == "equals-ignore-case" || name == "wildcard";
}

Outcome<void> check_text_operand(const std::string& name, const json::value& operand) {
  if (!operand.is_string()) return bad_filter(name + " match pattern must be a string");
  const std::string text = name == "wildcard" ? unquoted(operand) : "";
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::string next = text.substr(at + 1, 1);
    if (text[at] == '*' && next == "*") {
      return bad_filter("Consecutive wildcard characters at pos " + std::to_string(at));
    }
    if (text[at] != '\\') continue;
    if (next != "*" && next != "\\") {
      return bad_filter("Invalid escape character at pos " + std::to_string(at));
    }
    ++at;
  }
  return {};
}

Outcome<std::string> operator_of(const json::object& entry) {
  if (entry.empty()) return bad_filter("Match expression name not found");
  if (entry.size() > 1) return bad_filter("Only one key allowed in match expression");
  return std::string(entry.begin()->key());
}

// Returns the elements of a list, or the value alone.
Outcome<json::array> one_or_more(const json::value& value) {
  if (!value.is_array()) return json::array(1, value);
  if (value.get_array().empty()) return bad_filter("Empty arrays are not allowed");
  return json::array(value.get_array());
}

Outcome<void> check_anything_but(const json::value& operand) {
  if (operand.is_object()) {
    TRY(const std::string name, operator_of(operand.get_object()));
    if (!is_text_operator(name)) return bad_filter("Unsupported anything-but pattern: " + name);
    TRY(const json::array patterns, one_or_more(operand.get_object().at(name)));
    for (const json::value& pattern : patterns) TRY(check_text_operand(name, pattern));
    return {};
  }
  TRY(const json::array values, one_or_more(operand));
  for (const json::value& value : values) {
    if (value.is_structured()) {
      return bad_filter("Value of anything-but must be an array or single string/number value.");
    }
    TRY(check_filter_number(value));
  }
  return {};
}

Outcome<void> check_filter_entry(const json::value& entry) {
  if (entry.is_array()) {
    return bad_filter("Match value must be String, number, true, false, or null");
  }
  if (!entry.is_object()) return check_filter_number(entry);
  TRY(const std::string name, operator_of(entry.get_object()));
  const json::value& operand = entry.get_object().at(name);
  if (is_text_operator(name)) return check_text_operand(name, operand);
  if (name == "anything-but") return check_anything_but(operand);
  if (name == "numeric") return check_numeric(operand);
  if (name == "cidr") return check_cidr(operand);
  if (name != "exists") return bad_filter("Unrecognized match type " + name);
  if (operand.is_bool()) return {};
  return bad_filter("exists match pattern must be either true or false.");
}

// Keys and combinations multiply or add up as the policy's conditions do.
struct Complexity {
  std::size_t keys = 0;  // The most that one alternative has.
  std::size_t combinations = 1;
  bool is_nested = false;
};

Outcome<Complexity> check_conditions(const json::object& policy, std::size_t depth);

Outcome<Complexity> check_rule(const std::string& key, const json::value& rule, std::size_t depth) {
  if (is_or_operator(key, rule)) {
    Complexity any{.combinations = 0};
    for (const json::value& branch : rule.get_array()) {
      TRY(const Complexity one, check_conditions(branch.get_object(), depth));
      any = {std::max(any.keys, one.keys), any.combinations + one.combinations,
             any.is_nested || one.is_nested};
    }
    return any;
  }
  if (rule.is_object()) {
    TRY(Complexity nested, check_conditions(rule.get_object(), depth + 1));
    nested.is_nested = true;
    return nested;
  }
  if (!rule.is_array()) return bad_filter('"' + key + "\" must be an object or an array");
  TRY(const json::array entries, one_or_more(rule));
  for (const json::value& entry : entries) TRY(check_filter_entry(entry));
  return Complexity{.keys = 1, .combinations = entries.size() * depth};
}

Outcome<Complexity> check_conditions(const json::object& policy, std::size_t depth) {
  if (policy.empty()) return bad_filter("Empty objects are not allowed");
  Complexity all;
  for (const auto& member : policy) {
    TRY(const Complexity one, check_rule(std::string(member.key()), member.value(), depth));
    all = {all.keys + one.keys, std::min(all.combinations * one.combinations, kCombinationsMax + 1),
           all.is_nested || one.is_nested};
  }
  return all;
}

}  // namespace

Outcome<void> validate_filter_policy(std::string_view document, FilterScope scope) {
  if (document.size() > kFilterBytesMax) return bad_filter("Filter policy is larger than 256 KB");
  const auto policy = parse_json(document);
  if (!policy) return bad_filter("failed to parse JSON. " + policy.error().message);
  if (!policy->is_object()) return bad_filter("Filter is not an object");
  TRY(const Complexity complexity, check_conditions(policy->get_object(), 1));
  if (complexity.is_nested && scope == FilterScope::attributes) {
    return invalid("Filter policy scope MessageAttributes does not support nested filter policy");
  }
  if (complexity.keys > kFilterKeysMax) {
    return bad_filter("Filter policy can not have more than 5 keys");
  }
  if (complexity.combinations > kCombinationsMax) return bad_filter("Filter policy is too complex");
  return {};
}

}  // namespace keelson::api::sns
