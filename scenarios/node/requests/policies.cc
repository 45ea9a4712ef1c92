// Evaluates policies. policy_draws.cc draws them.
#include "scenarios/node/requests/policies.h"

#include "core/http/date.h"
#include "core/http/http.h"

namespace keelson::scenarios::requests {

namespace {

bool is_negated(const Condition& condition) {
  return is_like(condition.test, "*Not*");
}

bool needs_all_members(const Condition& condition) {
  return condition.test.starts_with("ForAll") ||
         (is_negated(condition) && !condition.test.starts_with("ForAny"));
}

bool holds_without_key(const Condition& condition) {
  if (condition.test == "Null") return contains(condition.values, "true");
  return condition.test.ends_with("IfExists") || needs_all_members(condition);
}

// A variable without a value stays, and so matches nothing.
std::string resolved(std::string pattern, const Fields& facts, bool is_exception_from_deny) {
  if (pattern.find('$') != Text::npos) {
    for (const auto& [key, value] : facts)
      pattern = replaced(pattern, concat({"${", key, "}"}), value);
  }
  return is_exception_from_deny ? pattern : replaced(pattern, ":eu-west-1:", ":us-east-1:");
}

// Returns a date in seconds, and a number in tenths.
std::int64_t magnitude(Text test, const std::string& text) {
  if (is_like(text, "*-*-*")) return api::parse_iso_date(text).value_or(0) / 1000;
  if (test.starts_with("Date")) return std::stoll(text);
  return std::stoll(is_like(text, "*.?") ? replaced(text, ".", "") : text + "0");
}

bool passes(Text test, const std::string& fact, const std::string& value) {
  if (test == "Null") return value == "false";
  if (test.starts_with("Numeric") || test.starts_with("Date")) {
    const std::int64_t excess = magnitude(test, fact) - magnitude(test, value);
    return is_like(test, excess < 0 ? "*Less*" : excess > 0 ? "*Greater*" : "*Equals*");
  }
  if (is_like(test, "*IgnoreCase*")) return api::equal_without_case(fact, value);
  return test.starts_with("Arn") || is_like(test, "*Like*") ? is_like(fact, value) : fact == value;
}

bool is_met(const Condition& condition, const Fields& facts, bool denies) {
  if (!facts.contains(condition.key)) return holds_without_key(condition);
  const bool needs_all = needs_all_members(condition);
  for (const std::string& member : entries_of(get(facts, condition.key))) {
    bool matches = false;
    for (const std::string& value : condition.values)
      matches |=
          passes(condition.test, member, resolved(value, facts, denies && is_negated(condition)));
    if ((matches != is_negated(condition)) != needs_all) return !needs_all;
  }
  return needs_all;
}

bool is_for_caller(const Statement& statement, const Fields& facts) {
  const auto& [names, are_spared] = statement.principals;
  const std::string caller =
      get(facts, "aws:PrincipalArn") + get(facts, "aws:PrincipalServiceName");
  const bool names_account = contains(names, kRootArn) || contains(names, kAccountId);
  const bool is_named = names.empty() || contains(names, "*") || contains(names, caller) ||
                        (names_account && caller == kRootArn);
  if (are_spared) return !is_named;
  return is_named || (statement.denies && names_account && caller.starts_with(kUserArn));
}

bool applies(const Statement& statement, const Question& question) {
  bool has_action = false;
  for (const std::string& action : statement.actions.entries)
    has_action |= is_like(api::to_lower(question.action), api::to_lower(action));
  if (has_action == statement.actions.is_negated) return false;
  const auto& [resources, are_spared] = statement.resources;
  bool has_resource = false;
  for (const std::string& each : resources)
    has_resource |=
        is_like(question.resource, resolved(each, question.facts, are_spared && statement.denies));
  for (const Condition& condition : statement.conditions) {
    if (!is_met(condition, question.facts, statement.denies)) return false;
  }
  return has_resource != are_spared && is_for_caller(statement, question.facts);
}

bool narrows_callers(const Condition& condition) {
  const Text wildcards = is_like(condition.test, "*StringEquals*") ? "$" : "*?$";
  for (const std::string& value : condition.values) {
    if (value.find_first_of(wildcards) != Text::npos || value == "anonymous" ||
        is_like(value, "*/1"))
      return false;
  }
  return condition.test != "Null" && !is_negated(condition) && !holds_without_key(condition) &&
         (condition.key.starts_with("aws:Source") || condition.key.starts_with("aws:PrincipalA"));
}

}  // namespace

bool Policy::allows(const Question& question) const {
  for (const Statement& each : statements) {
    if (!each.denies && applies(each, question)) return true;
  }
  return false;
}

bool Policy::denies(const Question& question) const {
  for (const Statement& each : statements) {
    if (each.denies && applies(each, question)) return true;
  }
  return false;
}

bool Policy::is_public() const {
  for (const Statement& each : statements) {
    bool is_open = !each.denies && contains(each.principals.entries, "*");
    for (const Condition& condition : each.conditions) is_open &= !narrows_callers(condition);
    if (is_open) return true;
  }
  return false;
}

bool Policy::names_senders() const {
  for (const Statement& each : statements) {
    if (each.denies) continue;
    if (contains(each.principals.entries, "sns.amazonaws.com")) return true;
    for (const Condition& condition : each.conditions) {
      if (contains(each.principals.entries, "*") && condition.key.starts_with("aws:SourceA"))
        return true;
    }
  }
  return false;
}

}  // namespace keelson::scenarios::requests
