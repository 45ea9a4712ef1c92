// Tested by tests/core/sns/filter_policy_test.cc.
#include "core/sns/filter_policy.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/aws/characters.h"
#include "core/base/number.h"
#include "core/http/http.h"
#include "core/http/json.h"

namespace keelson::api::sns {

namespace {

namespace json = boost::json;
using Kind = FilterTerm::Kind;

constexpr std::size_t kFilterBytesMax = 8 << 10;
constexpr std::int64_t kDecimals = 5;
constexpr std::int64_t kScaledMax = 100'000'000'000'000'000;  // This stands for 10^12 and more.

// Returns a number such as "-1.5E2" in units of 0.00001, rounded. REQUIRES: the text is a number.
std::int64_t scaled(std::string_view text) {
  const std::string_view mantissa = text.substr(0, text.find_first_of("eE"));
  std::string_view power = text.substr(std::min(mantissa.size() + 1, text.size()));
  if (power.starts_with('+')) power.remove_prefix(1);
  const std::int16_t beyond = power.starts_with('-') ? INT16_MIN : INT16_MAX;
  const int exponent = power.empty() ? 0 : parse_number<std::int16_t>(power).value_or(beyond);
  const std::int64_t length =
      std::ranges::count_if(mantissa.substr(0, mantissa.find('.')), is_digit) + exponent +
      kDecimals;
  std::string digits(mantissa);
  std::erase_if(digits, [](char c) { return !is_digit(c); });
  const auto digit = [&](std::int64_t at) {
    return at >= 0 && at < std::ssize(digits) ? digits[static_cast<std::size_t>(at)] - '0' : 0;
  };
  std::int64_t value = 0;
  for (std::int64_t at = 0; at < length && value < kScaledMax; ++at) value = 10 * value + digit(at);
  value = std::min(value + (digit(length) >= 5 ? 1 : 0), kScaledMax);
  return text.starts_with('-') ? -value : value;
}

FilterTerm number_term(std::string_view text) {
  const std::int64_t value = scaled(text);
  return {.kind = Kind::numbers, .least = value, .most = value};
}

FilterTerm term_of(const json::value& value) {
  if (value.is_string()) return {Kind::text, std::string(value.get_string())};
  if (value.is_number()) return number_term(json::serialize(value));
  return {Kind::literal, json::serialize(value)};
}

// --- parsing ---

sqs::Refusal bad_filter(const json::value& part, const std::string& reason) {
  return sqs::invalid_parameter("FilterPolicy: " + json::serialize(part) + " " + reason + ".");
}

sqs::Outcome<FilterTerm> parse_value(const json::value& value) {
  FilterTerm term = term_of(value);
  if (value.is_structured()) return bad_filter(value, "is not supported here");
  // The parser reads a number such as 1e999 as infinity.
  if (value.is_number() &&
      (std::abs(term.least) == kScaledMax || !is_digit(json::serialize(value).back()))) {
    return bad_filter(value, "must be between -10^12 and 10^12");
  }
  return term;
}

sqs::Outcome<FilterTerm> parse_range(const json::value& value) {
  const json::array* const list = value.if_array();
  const auto refused = [&] {
    return bad_filter(value, R"(must be a range such as [">",0,"<=",9])");
  };
  if (list == nullptr || (list->size() != 2 && list->size() != 4)) return refused();
  FilterTerm range{Kind::numbers};
  for (std::size_t at = 0; at < list->size(); at += 2) {
    const std::string sign = term_of((*list)[at]).text;
    TRY(const FilterTerm bound, parse_value((*list)[at + 1]));
    const bool is_lower = sign == ">" || sign == ">=" || sign == "=";
    const bool is_upper = sign == "<" || sign == "<=" || sign == "=";
    if (bound.kind != Kind::numbers || (!is_lower && !is_upper)) return refused();
    const int step = sign.ends_with('=') ? 0 : 1;
    if (is_lower) range.least = std::max(range.least, bound.least + step);
    if (is_upper) range.most = std::min(range.most, bound.most - step);
  }
  if (range.least > range.most) return refused();
  return range;
}

// Returns the operand if the value is {name: operand}, and otherwise null.
const json::value* operand_of(const json::value& value, const char* name) {
  const json::object* const object = value.if_object();
  return object != nullptr && object->size() == 1 ? object->if_contains(name) : nullptr;
}

sqs::Outcome<FilterTerm> parse_term(const json::value& value) {
  if (const json::value* const range = operand_of(value, "numeric")) return parse_range(*range);
  const json::value* const prefix = operand_of(value, "prefix");
  if (prefix == nullptr || !prefix->is_string()) return parse_value(value);
  return FilterTerm{Kind::prefix, std::string(prefix->get_string())};
}

sqs::Outcome<FilterEntry> parse_filter_entry(const json::value& value) {
  const json::value* const presence = operand_of(value, "exists");
  if (presence != nullptr && presence->is_bool()) return FilterEntry{presence->get_bool()};
  const json::value* const excluded = operand_of(value, "anything-but");
  FilterEntry entry{.is_negated = excluded != nullptr};
  const bool is_list = entry.is_negated && excluded->is_array();
  const json::array list =
      is_list ? excluded->get_array() : json::array(1, entry.is_negated ? *excluded : value);
  if (list.empty()) return bad_filter(value, "needs a value");
  for (const json::value& each : list) {
    TRY(FilterTerm term, parse_term(each));
    entry.terms.push_back(std::move(term));
  }
  return entry;
}

// --- matching ---

std::vector<FilterTerm> values_of(const sqs::MessageAttribute& attribute) {
  if (attribute.is_binary()) return {};  // AWS ignores these, too.
  if (attribute.type.starts_with("Number")) return {number_term(trim(attribute.value))};
  if (attribute.type != "String.Array") return {{Kind::text, attribute.value}};
  std::vector<FilterTerm> values;
  if (const auto list = parse_json(attribute.value); list && list->is_array()) {
    for (const json::value& each : list->get_array()) values.push_back(term_of(each));
  }
  return values;
}

bool includes(const FilterTerm& term, const FilterTerm& value) {
  if (term.kind == Kind::prefix)
    return value.kind == Kind::text && value.text.starts_with(term.text);
  return term.kind == value.kind && term.text == value.text && term.least <= value.least &&
         value.most <= term.most;
}

bool entry_matches(const FilterEntry& entry, const std::vector<FilterTerm>& values) {
  if (entry.exists) return *entry.exists != values.empty();
  return std::ranges::any_of(values, [&](const FilterTerm& value) {
    const auto has_value = [&](const FilterTerm& term) { return includes(term, value); };
    return std::ranges::any_of(entry.terms, has_value) != entry.is_negated;
  });
}

}  // namespace

sqs::Outcome<FilterPolicy> FilterPolicy::parse(std::string_view document) {
  FilterPolicy policy;
  if (trim(document).empty()) return policy;
  const auto parsed = parse_json(document.size() > kFilterBytesMax ? "" : document);
  if (!parsed || !parsed->is_object()) {
    return sqs::invalid_parameter("FilterPolicy: it must be a JSON object of at most 8 KiB.");
  }
  for (const auto& [name, list] : parsed->get_object()) {
    if (name == "$or") return sqs::invalid_parameter("FilterPolicy: $or is not supported.");
    if (!list.is_array() || list.get_array().empty()) {
      return bad_filter(list, "must be a list that is not empty");
    }
    for (const json::value& each : list.get_array()) {
      TRY(FilterEntry entry, parse_filter_entry(each));
      policy.entries_[std::string(name)].push_back(std::move(entry));
    }
  }
  return policy;
}

bool FilterPolicy::matches(const sqs::MessageAttributes& attributes) const {
  return std::ranges::all_of(entries_, [&](const auto& named) {
    const auto found = attributes.find(named.first);
    const auto values =
        found == attributes.end() ? std::vector<FilterTerm>() : values_of(found->second);
    return std::ranges::any_of(
        named.second, [&](const FilterEntry& entry) { return entry_matches(entry, values); });
  });
}

}  // namespace keelson::api::sns
