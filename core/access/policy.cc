// Tested by tests/core/access/policy_test.cc.
#include "core/access/policy.h"

#include <algorithm>

namespace keelson::access {

std::string Caller::arn() const {
  const std::string account = "arn:aws:iam::" + std::string(kAccount) + ":";
  if (kind == Kind::root) return account + "root";
  if (kind == Kind::user) return account + "user/" + name;
  return {};
}

bool Policy::has(Effect effect, const Question& question) const {
  return std::ranges::any_of(statements(), [&](const Statement& statement) {
    return statement.effect == effect && statement.applies_to(question);
  });
}

bool Policy::has_denials() const {
  return std::ranges::any_of(
      statements(), [](const Statement& statement) { return statement.effect == Effect::deny; });
}

bool Policy::is_public() const {
  return std::ranges::any_of(statements(), [](const Statement& statement) {
    const auto& conditions = statement.conditions;
    return statement.effect == Effect::allow && statement.principals.is_everyone &&
           std::none_of(conditions.begin(), conditions.end(),
                        [](const Condition& condition) { return condition.narrows_source(); });
  });
}

bool Policy::asks_for(KeyGroups groups) const {
  return std::ranges::any_of(statements(), [&](const Statement& statement) {
    return std::ranges::any_of(statement.conditions, [&](const Condition& condition) {
      return (condition.key_group() & groups) != 0;
    });
  });
}

bool Policy::lists_sources() const {
  const auto is_sender = [](const std::string& name) {
    return name == kS3Service || name == kSnsService;
  };
  const auto names_source = [](const Condition& condition) {
    return condition.key_group() == keys::kSource;
  };
  return std::ranges::any_of(statements(), [&](const Statement& statement) {
    if (statement.effect != Effect::allow) return false;
    return std::ranges::any_of(statement.principals.names, is_sender) ||
           (statement.principals.is_everyone &&
            std::ranges::any_of(statement.conditions, names_source));
  });
}

}  // namespace keelson::access
