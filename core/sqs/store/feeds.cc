// Tested by tests/core/sqs/rights_test.cc and tests/core/events/permissions_test.cc.
#include "core/sqs/store/feeds.h"

#include <utility>

#include "core/access/callers.h"
#include "core/access/condition_keys.h"
#include "core/date/dates.h"

namespace keelson::api::sqs {

namespace {

access::Identity service_of_feed(const Feed& feed) {
  const bool is_bucket = feed.source_arn.starts_with("arn:aws:s3:");
  return {.caller = access::Caller::service(is_bucket ? access::kS3Service : access::kSnsService)};
}

Outcome<access::Decision> decide_feed(const Context& context, const access::Identity& who,
                                      const Feed& feed) {
  TRY(const access::Policy* const policy, context.store.parsed_policy(feed.target_policy));
  access::Facts facts = access::facts_of_time(date::to_show(context.clock));
  // The messages never leave the cluster, so a policy that demands TLS is satisfied.
  facts.emplace("aws:securetransport", "true");
  facts.emplace("aws:sourceaccount", kAccount);
  facts.emplace("aws:sourceowner", kAccount);
  facts.emplace("aws:sourcearn", feed.source_arn);
  return access::decide(who, feed.action, feed.target_arn, facts, {.policy = policy});
}

Outcome<bool> lists_sources(const Context& context, const Feed& feed) {
  TRY(const access::Policy* const policy, context.store.parsed_policy(feed.target_policy));
  return policy != nullptr && policy->lists_sources();
}

// A cached user never refuses.
Outcome<bool> may_user_send(const Context& context, const std::string& name, const Feed& feed,
                            Deadline deadline) {
  const auto* const known = context.store.feed_owners().find(name);
  if (known != nullptr && context.clock.now() < known->until) {
    TRY(const access::Decision decision, decide_feed(context, known->who, feed));
    if (decision.is_allowed) return true;
  }
  const Instant until = context.clock.now() + access::kUserIsTrusted;
  TRY(const auto found, context.store.get({access::user_row(name)}, deadline));
  if (!found[0]) return false;
  const auto user = access::UserRecord::decode(found[0]->value);
  if (!user) return internal_failure(user.error().message);
  if (user->is_disabled) return false;
  auto who = access::identity_of(*user);
  if (!who) return internal_failure(who.error().message);
  TRY(const access::Decision decision, decide_feed(context, *who, feed));
  context.store.feed_owners().set(name, {*std::move(who), until});
  return decision.is_allowed;
}

}  // namespace

std::string_view user_of_owner(std::string_view owner) {
  return owner.substr(0, owner.find(kWithoutPermissions));
}

Outcome<std::string> admit_feed(const Context& context, const access::Identity& who,
                                const Feed& feed, Admission admission) {
  TRY(access::Decision of_service, decide_feed(context, service_of_feed(feed), feed));
  TRY(access::Decision of_caller, decide_feed(context, who, feed));
  TRY(const bool is_policy_final, lists_sources(context, feed));
  const bool is_admitted = of_service.is_allowed || admission == Admission::may_wait ||
                           (of_caller.is_allowed && !is_policy_final);
  if (!is_admitted || of_service.is_explicit_deny || of_caller.is_explicit_deny) {
    const bool is_callers =
        of_caller.is_explicit_deny || (!of_caller.is_allowed && !of_service.is_explicit_deny);
    return Refusal{ErrorType::access_denied,
                   std::move((is_callers ? of_caller : of_service).reason)};
  }
  std::string owner(who.caller.username());
  const bool is_less_than_owner = who.caller.kind == access::Caller::Kind::anonymous ||
                                  (!who.session_policies.empty() && !of_caller.is_allowed);
  if (is_less_than_owner) owner += kWithoutPermissions;
  return owner;
}

Outcome<bool> may_deliver(const Context& context, const Feed& feed, const std::string& owner,
                          Deadline deadline) {
  if (!feed.target_policy.empty()) {
    TRY(const access::Decision decision, decide_feed(context, service_of_feed(feed), feed));
    if (decision.is_allowed || decision.is_explicit_deny) return decision.is_allowed;
    TRY(const bool is_policy_final, lists_sources(context, feed));
    if (is_policy_final) return false;
  }
  if (owner.empty()) return true;
  if (owner.ends_with(kWithoutPermissions)) return false;
  return may_user_send(context, owner, feed, deadline);
}

Outcome<std::optional<Queue>> find_fed_queue(const Context& context, const std::string& source_arn,
                                             const std::string& name, Deadline deadline,
                                             const std::string& owner) {
  for (const bool may_be_cached : {true, false}) {
    TRY(auto queue, if_exists(may_be_cached ? context.store.find(name, deadline)
                                            : context.store.read(name, deadline)));
    if (!queue) break;
    TRY(const bool is_allowed,
        may_deliver(context, feed_of_queue(context, source_arn, name, queue), owner, deadline));
    if (is_allowed) return queue;
  }
  return std::optional<Queue>();
}

Feed feed_of_queue(const Context& context, const std::string& source_arn, const std::string& name,
                   const std::optional<Queue>& queue) {
  return {source_arn, "sqs:SendMessage", arn_of(context, name),
          queue ? queue->enforced_policy() : std::string_view()};
}

Outcome<void> check_feed(const Context& context, const access::Identity& who, const Feed& feed) {
  TRY(admit_feed(context, who, feed, Admission::must_deliver));
  return {};
}

Outcome<bool> check_feed_of_queue(const Context& context, const access::Identity& who,
                                  const std::string& source_arn, const std::string& name,
                                  Deadline deadline) {
  TRY(const auto queue, if_exists(context.store.read(name, deadline)));
  TRY(check_feed(context, who, feed_of_queue(context, source_arn, name, queue)));
  return queue.has_value();
}

}  // namespace keelson::api::sqs
