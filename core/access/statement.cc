// Tested by tests/core/access/policy_test.cc and naive_evaluator_test.cc.
#include "core/access/statement.h"

#include <algorithm>

#include "core/http/http.h"

namespace keelson::access {

namespace {

// A Deny for the account binds all its users. An Allow for the account only delegates to the
// users' own policies, and a NotPrincipal with the account spares only root.
bool is_for_caller(const Statement& statement, const Caller& caller) {
  if (!statement.has_principals) return true;
  const bool is_listed = statement.principals.list(caller);
  if (statement.is_not_principals) return !is_listed;
  return is_listed || (statement.effect == Statement::Effect::deny &&
                       statement.principals.is_account && caller.kind == Caller::Kind::user);
}

bool meets_conditions(const Statement& statement, const Question& question) {
  if (statement.conditions.empty()) return true;
  const bool is_deny = statement.effect == Statement::Effect::deny;
  const auto hold_with = [&](KeyGroups groups) {
    return std::ranges::all_of(statement.conditions, [&](const Condition& condition) {
      return condition.holds(question, groups, /*is_of_deny=*/is_deny);
    });
  };
  const Action& action = find_action(question.action);
  if (is_deny) return hold_with(action.keys) || hold_with(action.restricting_keys());
  return hold_with(action.keys) && hold_with(action.restricting_keys());
}

bool matches_resource(const Pattern& pattern, const Question& question, bool ignores_region) {
  if (pattern.needs_values()) {
    const auto resolved =
        pattern.with_values([&](std::string_view key) { return value_of_key(key, question); });
    return resolved && matches_resource(*resolved, question, ignores_region);
  }
  const std::string_view username = question.caller.username();
  if (pattern.matches(question.resource, username)) return true;
  const auto moved = ignores_region ? pattern.in_region_of(question.resource) : std::nullopt;
  return moved && moved->matches(question.resource, username);
}

}  // namespace

bool Principals::list(const Caller& caller) const {
  if (is_everyone) return true;
  if (caller.kind == Caller::Kind::anonymous) return false;
  if (caller.kind == Caller::Kind::root) return is_account;
  const bool is_service = caller.kind == Caller::Kind::service;
  return std::ranges::count(names, is_service ? caller.name : caller.arn()) > 0;
}

bool Statement::is_for_other_services() const {
  return !is_not_actions && std::ranges::none_of(all_actions(), [this](const Action& action) {
    const auto names_it = [&](const auto& entry) { return entry.pattern.matches(action.name, {}); };
    return action.resources != on::kUnsupported && std::ranges::any_of(actions, names_it);
  });
}

bool Statement::applies_to(const Question& question) const {
  if (!is_for_caller(*this, question.caller)) return false;
  const std::string action = api::to_lower(question.action);
  const bool has_action = std::ranges::any_of(
      actions, [&](const PolicyEntry& entry) { return entry.pattern.matches(action, {}); });
  if (has_action == is_not_actions) return false;
  // Regions are ignored, except where that would widen the exception from a Deny.
  const bool ignores_region = !(is_not_resources && effect == Effect::deny);
  const bool has_resource = std::ranges::any_of(resources, [&](const PolicyEntry& entry) {
    return matches_resource(entry.pattern, question, ignores_region);
  });
  return has_resource != is_not_resources && meets_conditions(*this, question);
}

}  // namespace keelson::access
