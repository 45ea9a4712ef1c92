// Tested by tests/core/access/policy_test.cc.
#include "core/access/condition.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>

#include "core/access/ip_range.h"
#include "core/base/number.h"
#include "core/base/text.h"
#include "core/http/date.h"
#include "core/http/http.h"

namespace keelson::access {

namespace {

Error wrong(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

// "1.2" in millionths, so that no number is rounded. Nothing if there are more decimals, or digits.
std::optional<std::int64_t> parse_decimal(std::string_view text) {
  constexpr std::size_t kDecimals = 6, kDigitsMax = 12;
  const bool is_negative = text.starts_with('-');
  if (is_negative) text.remove_prefix(1);
  const std::size_t dot = std::min(text.find('.'), text.size());
  std::string digits(text.substr(0, dot));
  std::string decimals(text.substr(std::min(dot + 1, text.size())));
  if (digits.empty() || digits.size() > kDigitsMax || decimals.size() > kDecimals) return {};
  if (dot + 1 == text.size()) return {};
  decimals.resize(kDecimals, '0');
  const auto value = parse_number<std::uint64_t>(digits + decimals);
  if (!value) return {};
  return is_negative ? -static_cast<std::int64_t>(*value) : static_cast<std::int64_t>(*value);
}

// "2026-12-24", "2026-12-24T18:00:00Z", or seconds since 1970; in milliseconds.
std::optional<std::int64_t> parse_date(std::string_view text) {
  constexpr std::int64_t kSecondsMax = INT64_MAX / 1000;
  if (const auto seconds = parse_number<std::int64_t>(text)) {
    return std::clamp(*seconds, -kSecondsMax, kSecondsMax) * 1000;
  }
  if (const auto date = api::parse_iso_date(text)) return date;
  std::string plain;
  for (const char c : text.substr(0, text.find('.'))) {
    if (c != '-' && c != ':') plain += c;
  }
  if (!plain.contains('T')) plain += "T000000";
  if (!plain.ends_with('Z')) plain += 'Z';
  return api::parse_amz_date(plain);
}

bool is_flag(std::string_view text) {
  return api::equal_without_case(text, "true") || api::equal_without_case(text, "false");
}

// `shapes` are the values of a ConditionKey.
bool can_match_shapes(const Pattern& pattern, std::string_view shapes, bool ignores_case) {
  if (pattern.has_valueless_variable()) return false;
  if (shapes.empty()) return true;
  while (!shapes.empty()) {
    const std::string_view shape = shapes.substr(0, shapes.find('|'));
    shapes.remove_prefix(std::min(shape.size() + 1, shapes.size()));
    if (pattern.can_match(ignores_case ? to_lower(shape) : std::string(shape))) return true;
  }
  return false;
}

}  // namespace

const Condition::Operator Condition::kOperators[] = {
    {"StringEquals", Comparison::text},
    {"StringNotEquals", Comparison::text, Order::equal, true},
    {"StringEqualsIgnoreCase", Comparison::text_without_case},
    {"StringNotEqualsIgnoreCase", Comparison::text_without_case, Order::equal, true},
    {"StringLike", Comparison::text, Order::equal, false, true},
    {"StringNotLike", Comparison::text, Order::equal, true, true},
    {"ArnEquals", Comparison::arn, Order::equal, false, true},
    {"ArnNotEquals", Comparison::arn, Order::equal, true, true},
    {"ArnLike", Comparison::arn, Order::equal, false, true},
    {"ArnNotLike", Comparison::arn, Order::equal, true, true},
    {"Bool", Comparison::flag},
    {"IpAddress", Comparison::ip},
    {"NotIpAddress", Comparison::ip, Order::equal, true},
    {"NumericEquals", Comparison::number},
    {"NumericNotEquals", Comparison::number, Order::equal, true},
    {"NumericLessThan", Comparison::number, Order::less},
    {"NumericLessThanEquals", Comparison::number, Order::less_or_equal},
    {"NumericGreaterThan", Comparison::number, Order::greater},
    {"NumericGreaterThanEquals", Comparison::number, Order::greater_or_equal},
    {"DateEquals", Comparison::date},
    {"DateNotEquals", Comparison::date, Order::equal, true},
    {"DateLessThan", Comparison::date, Order::less},
    {"DateLessThanEquals", Comparison::date, Order::less_or_equal},
    {"DateGreaterThan", Comparison::date, Order::greater},
    {"DateGreaterThanEquals", Comparison::date, Order::greater_or_equal},
    {"Null", Comparison::absence},
};

Result<void> Condition::read_operator(std::string_view operation) {
  constexpr std::string_view kIfExists = "IfExists";
  std::string_view name = operation;
  const bool for_any = name.starts_with("ForAnyValue:");
  const bool for_all = name.starts_with("ForAllValues:");
  if (for_any || for_all) name.remove_prefix(name.find(':') + 1);
  const bool if_exists = name.ends_with(kIfExists);
  if (if_exists) name.remove_suffix(kIfExists.size());
  operator_ = std::ranges::find(kOperators, name, &Operator::name);
  if (operator_ == std::end(kOperators) ||
      (operator_->comparison == Comparison::absence && name != operation)) {
    return wrong("the condition operator " + std::string(operation) + " is not supported");
  }
  needs_all_members_ = for_all || (operator_->is_negated && !for_any);
  holds_without_key_ = if_exists || needs_all_members_;
  return {};
}

Result<Condition> Condition::parse(std::string_view operation, std::string_view key,
                                   const std::vector<std::string>& values,
                                   Pattern::Variables variables) {
  Condition condition;
  TRY(condition.read_operator(operation));
  const Operator* const found = condition.operator_;
  const ConditionKey* const known = find_condition_key(key);
  if (known == nullptr) return wrong("the condition key " + std::string(key) + " is not supported");
  condition.known_key_ = known;
  condition.key_ = std::string(known->name) + std::string(key.substr(known->name.size()));
  condition.values_ = values;
  for (const std::string& value : values) {
    const Comparison comparison = found->comparison;
    bool is_good = true;
    if (comparison == Comparison::ip) is_good = IpRange::parse(value).has_value();
    if (comparison == Comparison::number) is_good = parse_decimal(value).has_value();
    if (comparison == Comparison::date) is_good = parse_date(value).has_value();
    if (comparison == Comparison::flag || comparison == Comparison::absence) {
      is_good = is_flag(value);
    }
    if (!is_good) {
      return wrong("\"" + value + "\" is no value for the condition operator " +
                   std::string(operation));
    }
    if (comparison == Comparison::absence && api::equal_without_case(value, "true")) {
      condition.holds_without_key_ = true;
    }
    const bool ignores_case = comparison == Comparison::text_without_case;
    if (comparison != Comparison::text && comparison != Comparison::arn && !ignores_case) continue;
    TRY(Pattern pattern,
        Pattern::parse(ignores_case ? to_lower(value) : value,
                       found->has_wildcards ? Pattern::Wildcards::yes : Pattern::Wildcards::no,
                       variables));
    condition.patterns_.push_back(std::move(pattern));
  }
  return condition;
}

bool Condition::holds(const Question& question, KeyGroups groups, bool is_of_deny) const {
  if ((groups & key_group()) == 0) return holds_without_key_;
  const auto fact = value_of_key(key_, question);
  if (!fact) return holds_without_key_;
  const bool ignores_region = !(is_of_deny && operator_->is_negated);
  const auto is_met_by = [&](const std::string& member) {
    bool is_one = false;
    for (std::size_t i = 0; i < values_.size(); ++i) {
      is_one = is_one || matches(member, i, question, ignores_region);
    }
    return is_one != operator_->is_negated;
  };
  if (known_key_->type != ConditionKey::Type::set) return is_met_by(*fact);
  const std::vector<std::string> members = members_of_set(*fact);
  return needs_all_members_ ? std::ranges::all_of(members, is_met_by)
                            : std::ranges::any_of(members, is_met_by);
}

bool Condition::is_for_absent_callers() const {
  if (holds_without_key_) return false;
  if (key_group() == keys::kAbsentCallers) return true;
  if (key_group() != keys::kSource || operator_->is_negated) return false;
  return std::ranges::all_of(values_, [](const std::string& value) {
    if (value.find_first_of("*?") < value.find(':', std::string_view("arn:aws:").size())) {
      return false;
    }
    if (value.starts_with("arn:aws:")) {
      return !value.starts_with("arn:aws:s3:") && !value.starts_with("arn:aws:sns:");
    }
    return is_other_service(value);
  });
}

bool Condition::can_match_a_value() const {
  using Type = ConditionKey::Type;
  const Comparison comparison = operator_->comparison;
  const Type type = known_key_->type;
  if (operator_->is_negated || comparison == Comparison::absence) return true;
  if (comparison == Comparison::flag) return type == Type::flag || known_key_->name.ends_with('/');
  if (comparison == Comparison::ip) return type == Type::ip;
  const std::string_view shapes = known_key_->values;
  if (comparison == Comparison::date) return type == Type::time || shapes.empty();
  if (comparison == Comparison::number)
    return type != Type::ip && type != Type::flag && type != Type::arn;
  const auto can_fit = [&](const Pattern& pattern) {
    return can_match_shapes(pattern, shapes, comparison == Comparison::text_without_case);
  };
  // Like each entry of Principal, each of these must be a caller that exists.
  if (key_ == "aws:principalarn") return std::ranges::all_of(patterns_, can_fit);
  return std::ranges::any_of(patterns_, can_fit);
}

bool Condition::matches_pattern(const Pattern& pattern, const std::string& fact,
                                const Question& question, bool ignores_region) const {
  const bool ignores_case = operator_->comparison == Comparison::text_without_case;
  const auto spelled = [&](std::string_view text) {
    return ignores_case ? to_lower(text) : std::string(text);
  };
  if (pattern.needs_values()) {
    const auto resolved = pattern.with_values([&](std::string_view key) {
      const auto value = value_of_key(key, question);
      return value ? std::optional(spelled(*value)) : std::nullopt;
    });
    return resolved && matches_pattern(*resolved, fact, question, ignores_region);
  }
  const std::string text = spelled(fact);
  const std::string username = spelled(question.caller.username());
  const auto match =
      operator_->comparison == Comparison::arn ? &Pattern::matches_arn : &Pattern::matches;
  if ((pattern.*match)(text, username)) return true;
  if (!ignores_region || known_key_->type != ConditionKey::Type::arn) return false;
  const auto moved = pattern.in_region_of(text);
  return moved && ((*moved).*match)(text, username);
}

bool Condition::matches(const std::string& fact, std::size_t value, const Question& question,
                        bool ignores_region) const {
  const auto compare = [this](const auto& given, const auto& wanted) {
    if (!given || !wanted) return false;
    switch (operator_->order) {
      case Order::equal:
        return *given == *wanted;
      case Order::less:
        return *given < *wanted;
      case Order::less_or_equal:
        return *given <= *wanted;
      case Order::greater:
        return *given > *wanted;
      case Order::greater_or_equal:
        return *given >= *wanted;
    }
    return false;
  };
  switch (operator_->comparison) {
    case Comparison::text:
    case Comparison::text_without_case:
    case Comparison::arn:
      return matches_pattern(patterns_[value], fact, question, ignores_region);
    case Comparison::flag:
      return api::equal_without_case(fact, values_[value]);
    case Comparison::ip: {
      const auto range = IpRange::parse(values_[value]);
      return range && range->contains(fact);
    }
    case Comparison::number:
      return compare(parse_decimal(fact), parse_decimal(values_[value]));
    case Comparison::date:
      return compare(parse_date(fact), parse_date(values_[value]));
    case Comparison::absence:
      return api::equal_without_case(values_[value], "false");
  }
  return false;
}

bool Condition::narrows_source() const {
  // As AWS judges it: half the world is no source.
  constexpr int kBitsMinV4 = 8, kBitsMinV6 = 32;
  if (!known_key_->identifies_source || operator_->is_negated || holds_without_key_) return false;
  if (key_ == "aws:principalaccount") {
    const auto is_anonymous = [](const Pattern& pattern) {
      return pattern.matches("anonymous", {});
    };
    if (std::ranges::any_of(patterns_, is_anonymous)) return false;
  }
  if (operator_->comparison == Comparison::absence) return false;
  if (operator_->comparison != Comparison::ip) {
    return !patterns_.empty() &&
           std::all_of(patterns_.begin(), patterns_.end(),
                       [](const Pattern& pattern) { return pattern.is_fixed(); });
  }
  return std::all_of(values_.begin(), values_.end(), [](const std::string& value) {
    const auto range = IpRange::parse(value);
    return range && range->prefix_bits() >= (range->is_v4() ? kBitsMinV4 : kBitsMinV6);
  });
}

}  // namespace keelson::access
