// Tested by tests/core/access/policy_check_test.cc.
#include "core/access/policy_check.h"

#include <algorithm>
#include <boost/json.hpp>

#include "core/access/users.h"
#include "core/base/text.h"
#include "core/http/http.h"
#include "core/http/json.h"

namespace keelson::access {

namespace {

// The ARNs that requests are authorized against, as shapes for Pattern::can_match().
struct ArnShape {
  ResourceTypes type;
  std::string_view before_name;
  std::string_view name = {};
  std::string_view after_name = {};
};
constexpr std::string_view kTableArn = "arn:aws:dynamodb:%:000000000000:table/";
constexpr ArnShape kArnShapes[] = {
    {on::kBucket, "arn:aws:s3:::", "%"},
    {on::kObject, "arn:aws:s3:::", "%", "/~"},
    {on::kAllBuckets, "arn:aws:s3:::*"},
    {on::kTable, kTableArn, "#"},
    {on::kIndex, kTableArn, "#", "/index/#"},
    {on::kStream, kTableArn, "#", "/stream/^"},
    {on::kAllTables, kTableArn, "*"},
    {on::kAllStreams, kTableArn, "#", "/stream/*"},
    {on::kUnsupported, kTableArn, "#", "/backup/#"},
    {on::kUnsupported, kTableArn, "#", "/export/#"},
    {on::kUnsupported, kTableArn, "#", "/import/#"},
    {on::kQueue, "arn:aws:sqs:%:000000000000:", "#"},
    {on::kAllQueues, "arn:aws:sqs:%:000000000000:"},
    {on::kTopic, "arn:aws:sns:%:000000000000:", "#"},
    {on::kAllTopics, "arn:aws:sns:%:000000000000:*"},
    {on::kRole, "arn:aws:iam::000000000000:role/", "~"},
    {on::kService, "*"},
};

// Returns the types of the owner's resources that the pattern can match. Every resource counts for
// a user or session.
ResourceTypes types_matched(const Pattern& pattern, const PolicyOwner& owner) {
  ResourceTypes types = 0;
  for (const ArnShape& shape : kArnShapes) {
    if (owner.types != 0 && (owner.types & shape.type) == 0) continue;
    std::string text(shape.before_name);
    text += owner.types != 0 ? std::string_view(owner.name) : shape.name;
    text += shape.after_name;
    if (pattern.can_match(text)) types |= shape.type;
  }
  return types;
}

bool is_arn_of_known_service(std::string_view text) {
  for (int field = 0; field < 2; ++field) {
    if (!text.contains(':')) return false;
    text.remove_prefix(text.find(':') + 1);
  }
  return is_known_service(to_lower(text.substr(0, text.find(':'))));
}

bool is_possible_caller(std::string_view principal) {
  const std::string user = Caller::user("").arn();
  if (principal.starts_with(user)) return is_valid_user_name(principal.substr(user.size()));
  return principal == kS3Service || principal == kSnsService;
}

// Policies for buckets are often shared with these services. Any other is more likely a typo.
bool is_neighbour_of_s3(std::string_view service) {
  constexpr std::string_view kServices[] = {"kms", "s3-object-lambda", "s3-outposts", "s3express",
                                            "s3tables"};
  return std::ranges::count(kServices, service) > 0;
}

Error policy_fault(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

class StatementCheck {
 public:
  StatementCheck(const Statement& statement, const PolicyOwner& owner)
      : statement_(statement),
        owner_(owner),
        is_deny_(statement.effect == Statement::Effect::deny),
        is_of_bucket_((owner.types & on::kBucket) != 0) {
    for (const PolicyEntry& resource : statement.resources) {
      types_ |= types_matched(resource.pattern, owner);
      reaches_other_services_ |= owner.types == 0 && !is_arn_of_known_service(resource.text);
    }
    if (statement.is_not_resources) {
      types_ = owner.types == 0 ? ~0U : owner.types;
      reaches_other_services_ = owner.types == 0;
    }
  }

  Result<void> run() const {
    if (is_deny_) TRY(check_principals());
    for (const PolicyEntry& resource : statement_.resources) TRY(check_resource(resource));
    for (const PolicyEntry& action : statement_.actions) TRY(check_action(action));
    if (!is_deny_ || !statement_.is_not_actions) return {};
    std::vector<const Action*> others;
    for (const Action& action : all_actions()) {
      const auto names_it = [&](const auto& entry) {
        return entry.pattern.matches(action.name, {});
      };
      if (std::ranges::none_of(statement_.actions, names_it)) others.push_back(&action);
    }
    const bool spares_all = std::ranges::count(statement_.actions, "*", &PolicyEntry::text) > 0;
    if ((others.empty() || types_ == 0) && reaches_other_services_ && !spares_all) return {};
    return check_reach("NotAction", others);
  }

 private:
  Result<void> check_principals() const {
    const Principals& principals = statement_.principals;
    if (statement_.is_not_principals) {
      if (principals.is_everyone)
        return policy_fault("a Deny with NotPrincipal * denies no caller");
      return {};
    }
    // Another account or a role may be meant as the callers here. Another service cannot be.
    const auto stranger = std::ranges::find_if_not(principals.names, [](const std::string& name) {
      return is_possible_caller(name) || is_other_service(name);
    });
    if (stranger == principals.names.end()) return {};
    return policy_fault("Invalid principal in policy: no request comes from " + *stranger +
                        "; a session counts as its user, " + Caller::user("NAME").arn());
  }

  Result<void> check_resource(const PolicyEntry& resource) const {
    const std::string& text = resource.text;
    const auto invalid = [&](const std::string& why) {
      return policy_fault("Policy has invalid resource: " + text + " " + why);
    };
    // SQS and SNS accept any text, for example a queue's URL. It grants nothing.
    const bool takes_any_text = owner_.types != 0 && !is_of_bucket_;
    if (text != "*" && !text.starts_with("arn:") && !takes_any_text) return invalid("is no ARN");
    const bool restricts = is_deny_ != statement_.is_not_resources;
    if (is_of_bucket_ && types_matched(resource.pattern, owner_) == 0 &&
        (restricts || !text.ends_with(":" + owner_.name + "/"))) {
      return invalid("matches neither this bucket nor an object in it");
    }
    if (is_deny_ && statement_.is_not_resources && text == "*") {
      return invalid("in NotResource leaves nothing to deny");
    }
    if (!restricts || statement_.is_for_other_services()) return {};
    if (resource.pattern.has_unresolved_variable()) {
      return invalid("has a variable, which needs \"Version\": \"2012-10-17\"");
    }
    if (resource.pattern.has_valueless_variable()) {
      return invalid("has a variable for which no request has a value");
    }
    if (is_arn_of_known_service(text) && types_matched(resource.pattern, {}) == 0) {
      return invalid("can match nothing in the account " + std::string(kAccount));
    }
    return {};
  }

  Result<void> check_action(const PolicyEntry& entry) const {
    if (!is_deny_ && !is_of_bucket_ && !statement_.is_not_actions) return {};
    std::vector<const Action*> named;
    for (const Action& action : all_actions()) {
      if (entry.pattern.matches(action.name, {})) named.push_back(&action);
    }
    // A policy may also be meant for services that Keelson does not have. An action such as "*" is
    // still checked for those that it has.
    const std::string service = to_lower(entry.text.substr(0, entry.text.find(':')));
    if (is_of_bucket_ && is_neighbour_of_s3(service)) return {};
    if (!is_known_service(service) && reaches_other_services_ && (named.empty() || types_ == 0)) {
      return {};
    }
    if (named.empty()) return policy_fault("Policy has invalid action: " + entry.text);
    return statement_.is_not_actions ? Result<void>() : check_reach(entry.text, named);
  }

  // Checks that the statement can apply to at least one of the actions.
  Result<void> check_reach(const std::string& text, std::vector<const Action*> actions) const {
    const auto is_unsupported = [](const Action* one) {
      return one->resources == on::kUnsupported;
    };
    if (std::erase_if(actions, is_unsupported) > 0 && actions.empty()) return {};
    if (std::erase_if(actions, [](const Action* one) { return one->resources == 0; }) > 0 &&
        actions.empty()) {
      return policy_fault("no policy can restrict " + text);
    }
    std::erase_if(actions, [&](const Action* one) { return (one->resources & types_) == 0; });
    if (actions.empty()) {
      return policy_fault("Action does not apply to any resource(s) in statement: " + text);
    }
    if (!is_deny_ || is_about_absent_callers()) return {};
    return check_conditions(text, std::move(actions));
  }

  // Such a Deny is true to its word without binding any request. No service calls a bucket.
  bool is_about_absent_callers() const {
    const Principals& principals = statement_.principals;
    const bool names_only_services = statement_.has_principals && !statement_.is_not_principals &&
                                     !principals.is_everyone && !principals.is_account &&
                                     std::ranges::all_of(principals.names, is_other_service);
    return names_only_services ||
           std::ranges::any_of(statement_.conditions, [this](const Condition& condition) {
             const bool needs_service =
                 condition.key_group() == keys::kSource && !condition.holds_without_key();
             return condition.is_for_absent_callers() || (is_of_bucket_ && needs_service);
           });
  }

  Result<void> check_conditions(const std::string& text, std::vector<const Action*> actions) const {
    for (const Condition& condition : statement_.conditions) {
      // IfExists does not rescue a condition on a key that the callers have.
      const bool is_mostly_there = condition.key_group() == keys::kGlobal;
      if ((is_mostly_there || !condition.holds_without_key()) && !condition.can_match_a_value()) {
        return policy_fault("no value of " + condition.key() + " can meet the condition of a Deny");
      }
      if (condition.holds_without_key()) continue;
      std::erase_if(actions, [&](const Action* one) {
        return (one->restricting_keys() & condition.key_group()) == 0;
      });
      if (!actions.empty()) continue;
      return policy_fault(
          "Conditions do not apply to combination of actions and resources in statement: " + text +
          " never has the key " + condition.key());
    }
    return {};
  }

  const Statement& statement_;
  const PolicyOwner& owner_;
  const bool is_deny_;
  const bool is_of_bucket_;
  ResourceTypes types_ = 0;  // The statement's resources can match these types.
  bool reaches_other_services_ = false;
};

std::size_t count_members(const boost::json::value& value) {
  std::size_t count = 0;
  if (const auto* const list = value.if_array()) {
    for (const auto& element : *list) count += count_members(element);
  } else if (const auto* const object = value.if_object()) {
    for (const auto& member : *object) count += 1 + count_members(member.value());
  }
  return count;
}

// Each member of a JSON text has one colon outside of strings.
std::size_t count_written_members(std::string_view json) {
  std::size_t count = 0;
  bool is_in_string = false;
  for (std::size_t i = 0; i < json.size(); ++i) {
    if (json[i] == '\\') {
      ++i;
    } else if (json[i] == '"') {
      is_in_string = !is_in_string;
    } else if (json[i] == ':' && !is_in_string) {
      ++count;
    }
  }
  return count;
}

}  // namespace

Result<void> check_new_policy(std::string_view document, const Policy& policy,
                              const PolicyOwner& owner) {
  // The JSON parser keeps the last of two members with one name, which could drop a Deny.
  TRY(const boost::json::value parsed, api::parse_json(document));
  if (count_members(parsed) != count_written_members(document)) {
    return policy_fault("an object in the policy has two members with the same name");
  }
  for (const Statement& statement : policy.statements()) {
    TRY(StatementCheck(statement, owner).run());
  }
  return {};
}

Result<void> check_new_policy_of_caller(std::string_view document) {
  TRY(const Policy policy, Policy::parse(document, Policy::Kind::of_caller));
  return check_new_policy(document, policy, {});
}

}  // namespace keelson::access
