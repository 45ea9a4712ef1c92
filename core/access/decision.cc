// Tested by tests/core/access/decision_test.cc.
#include "core/access/decision.h"

#include <algorithm>

namespace keelson::access {

namespace {

// True for the actions that root needs to repair the policy of a bucket, queue or topic.
bool repairs_policy(std::string_view action) {
  constexpr std::string_view kActions[] = {"s3:GetBucketPolicy",     "s3:PutBucketPolicy",
                                           "s3:DeleteBucketPolicy",  "sqs:GetQueueAttributes",
                                           "sqs:SetQueueAttributes", "sns:GetTopicAttributes",
                                           "sns:SetTopicAttributes"};
  return std::ranges::count(kActions, action) > 0;
}

Decision refused(const Question& question, const std::string& because) {
  const Caller& caller = question.caller;
  const std::string arn = caller.kind == Caller::Kind::service ? caller.name : caller.arn();
  return {false, "User: " + (arn.empty() ? "anonymous" : arn) +
                     " is not authorized to perform: " + std::string(question.action) +
                     " on resource: \"" + std::string(question.resource) + "\" " + because};
}

Decision denied_by(const Question& question, const std::string& policy) {
  Decision decision = refused(question, "with an explicit deny in " + policy + " policy");
  decision.is_explicit_deny = true;
  return decision;
}

Decision allowed_by_none(const Question& question, const std::string& policy) {
  return refused(question, "because no " + policy + " policy allows the " +
                               std::string(question.action) + " action");
}

Decision decide_on(const Question& question, const Identity& who, const ResourceRules& rules) {
  if (who.is_unlimited() && rules.policy == nullptr) return {true};
  const auto denies = [&](const Policy& policy) { return policy.denies(question); };
  const auto allows = [&](const Policy& policy) { return policy.allows(question); };
  const bool is_exempt = who.is_unlimited() && repairs_policy(question.action);
  if (!is_exempt && rules.policy != nullptr && denies(*rules.policy)) {
    return denied_by(question, "a resource-based");
  }
  if (std::any_of(who.policies.begin(), who.policies.end(), denies)) {
    return denied_by(question, "an identity-based");
  }
  if (std::any_of(who.session_policies.begin(), who.session_policies.end(), denies)) {
    return denied_by(question, "a session");
  }
  if (!std::all_of(who.session_policies.begin(), who.session_policies.end(), allows)) {
    return allowed_by_none(question, "session");
  }
  const bool is_anonymous = who.caller.kind == Caller::Kind::anonymous;
  const bool policy_counts = !(is_anonymous && rules.excludes_anonymous);
  const bool is_allowed = who.is_root() || rules.acl_allows ||
                          (rules.policy != nullptr && policy_counts && allows(*rules.policy)) ||
                          std::any_of(who.policies.begin(), who.policies.end(), allows);
  if (is_allowed) return {true};
  return allowed_by_none(question, is_anonymous ? "resource-based" : "identity-based");
}

}  // namespace

Decision decide(const Identity& who, std::string_view action, std::string_view resource,
                const Facts& facts, const ResourceRules& rules) {
  return decide_on({who.caller, action, resource, facts}, who, rules);
}

Decision decide(const Identity& who, std::string_view action, std::string_view resource,
                LazyFacts& facts, const ResourceRules& rules) {
  return decide_on({who.caller, action, resource, Facts(), &facts}, who, rules);
}

}  // namespace keelson::access
