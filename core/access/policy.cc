// Tested by tests/core/access/policy_test.cc.
#include "core/access/policy.h"

#include <algorithm>
#include <boost/json.hpp>
#include <iterator>

#include "core/access/condition_keys.h"
#include "core/base/text.h"
#include "core/http/http.h"
#include "core/http/json.h"

namespace keelson::access {

namespace {

// Tested by tests/core/access/policy_test.cc and naive_evaluator_test.cc.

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

namespace json = boost::json;

namespace {

constexpr std::string_view kWithVariables = "2012-10-17";
constexpr std::string_view kWithoutVariables = "2008-10-17";
constexpr std::string_view kAbsentKey = "other-service:key";  // No request has it.

Error malformed(std::string message) {
  return {ErrorCode::invalid_argument, std::move(message)};
}

// A value of a condition may also be a number or a flag.
std::optional<std::string> text_of_value(const json::value& value) {
  if (const json::string* const text = value.if_string()) return std::string(*text);
  if (value.is_bool() || value.is_int64() || value.is_uint64()) return json::serialize(value);
  if (!value.is_double()) return std::nullopt;
  // "1.2E0", as the library writes it.
  std::string number = json::serialize(value);
  if (number.ends_with("E0")) number.resize(number.size() - 2);
  return number;
}

Result<std::vector<std::string>> texts_of(const json::value& value, std::string_view element) {
  std::vector<std::string> texts;
  const json::array* const list = value.if_array();
  const std::size_t count = list == nullptr ? 1 : list->size();
  for (std::size_t i = 0; i < count; ++i) {
    auto text = text_of_value(list == nullptr ? value : (*list)[i]);
    if (!text) return malformed(std::string(element) + " must be a text or a list of texts");
    texts.push_back(*std::move(text));
  }
  if (texts.empty()) return malformed(std::string(element) + " is empty");
  return texts;
}

bool is_account(std::string_view text) {
  return text.size() == 12 && text.find_first_not_of("0123456789") == text.npos;
}

}  // namespace

// Policy::parse: from JSON to statements. Each list may also be one value without brackets.

class Policy::Reader {
 public:
  Reader(Kind kind, Pattern::Variables variables) : kind_(kind), variables_(variables) {}

  // A statement that never applies here may have any key and any variable.
  Result<Statement> read(const json::value& value) const {
    auto statement = read_statement(value);
    if (statement) return statement;
    Reader lenient(kind_, Pattern::Variables::no);
    lenient.takes_any_key_ = true;
    auto foreign = lenient.read_statement(value);
    return foreign && foreign->is_for_other_services() ? foreign : statement;
  }

 private:
  Result<Statement> read_statement(const json::value& value) const {
    const json::object* const object = value.if_object();
    if (object == nullptr) return malformed("a Statement must be an object");
    Statement statement;
    bool has_effect = false;
    for (const auto& [key, member] : *object) {
      const std::string_view name(key.data(), key.size());
      if (name == "Sid") {
        if (!member.is_string()) return malformed("Sid must be a text");
      } else if (name == "Effect") {
        has_effect = true;
        TRY(statement.effect, read_effect(member));
      } else if (name == "Principal" || name == "NotPrincipal") {
        if (statement.has_principals)
          return malformed("Principal and NotPrincipal exclude each other");
        statement.has_principals = true;
        statement.is_not_principals = name == "NotPrincipal";
        TRY(statement.principals, read_principals(member));
      } else if (name == "Action" || name == "NotAction") {
        if (!statement.actions.empty()) return malformed("Action and NotAction exclude each other");
        statement.is_not_actions = name == "NotAction";
        TRY(statement.actions, read_actions(member, name));
      } else if (name == "Resource" || name == "NotResource") {
        if (!statement.resources.empty()) {
          return malformed("Resource and NotResource exclude each other");
        }
        statement.is_not_resources = name == "NotResource";
        TRY(statement.resources, read_resources(member, name));
      } else if (name == "Condition") {
        TRY(statement.conditions, read_conditions(member));
      } else {
        return malformed("the element " + std::string(name) + " is not known");
      }
    }
    if (!has_effect) return malformed("a Statement has no Effect");
    if (statement.actions.empty()) return malformed("a Statement has no Action");
    if (statement.resources.empty()) return malformed("a Statement has no Resource");
    if (kind_ == Kind::of_resource && !statement.has_principals) {
      return malformed("a Statement has no Principal");
    }
    if (kind_ == Kind::of_caller && statement.has_principals) {
      return malformed("the policy of a user or session has no Principal");
    }
    if (statement.is_not_principals && statement.effect == Effect::allow) {
      return malformed("NotPrincipal needs the Effect Deny");
    }
    // Where an Allow names a text that is no ARN, it grants nothing, which is safe.
    const bool needs_arns = statement.effect == Effect::deny || statement.is_not_resources;
    for (const PolicyEntry& resource : statement.resources) {
      if (!needs_arns || resource.text == "*" || resource.text.starts_with("arn:")) continue;
      return malformed("the resource " + resource.text + " is no ARN");
    }
    return statement;
  }

  static Result<Effect> read_effect(const json::value& value) {
    const json::string* const text = value.if_string();
    if (text != nullptr && *text == "Allow") return Effect::allow;
    if (text != nullptr && *text == "Deny") return Effect::deny;
    return malformed("Effect must be Allow or Deny");
  }

  static Result<Principals> read_principals(const json::value& value) {
    Principals principals;
    if (const json::string* const text = value.if_string()) {
      if (*text != "*") return malformed("Principal must be \"*\" or an object");
      principals.is_everyone = true;
      return principals;
    }
    const json::object* const object = value.if_object();
    if (object == nullptr || object->empty()) {
      return malformed("Principal must be \"*\" or an object");
    }
    for (const auto& [key, member] : *object) {
      const std::string_view type(key.data(), key.size());
      if (type != "AWS" && type != "Service" && type != "Federated" && type != "CanonicalUser") {
        return malformed("the Principal " + std::string(type) + " is not known");
      }
      TRY(const std::vector<std::string> names, texts_of(member, "Principal"));
      for (const std::string& name : names) {
        if (type == "AWS") {
          TRY(add_principal(name, principals));
        } else {
          // The type keeps a name from being taken for a user or a service.
          const bool is_service = type == "Service" && !name.starts_with("arn:");
          principals.names.push_back(is_service ? name : std::string(type) + " " + name);
        }
      }
    }
    return principals;
  }

  static Result<void> add_principal(const std::string& name, Principals& principals) {
    const std::string root = Caller::root().arn();
    if (name == "*") {
      principals.is_everyone = true;
    } else if (name == kAccount || name == root) {
      principals.is_account = true;
    } else if (is_account(name) || (name.starts_with("arn:") && !name.contains('*'))) {
      principals.names.push_back(name);
    } else {
      return malformed("Invalid principal in policy: " + name);
    }
    return {};
  }

  // Actions of other services are kept: a policy may be for several.
  Result<std::vector<PolicyEntry>> read_actions(const json::value& value,
                                                std::string_view name) const {
    TRY(const std::vector<std::string> texts, texts_of(value, name));
    std::vector<PolicyEntry> actions;
    for (const std::string& text : texts) {
      const std::size_t colon = text.find(':');
      const bool is_good = text == "*" || (colon != text.npos && colon > 0 &&
                                           colon + 1 < text.size() && !text.contains(' '));
      if (!is_good) return malformed("the action " + text + " is not of the form service:Action");
      TRY(Pattern pattern,
          Pattern::parse(to_lower(text), Pattern::Wildcards::yes, Pattern::Variables::no));
      actions.push_back({text, std::move(pattern)});
    }
    return actions;
  }

  Result<std::vector<PolicyEntry>> read_resources(const json::value& value,
                                                  std::string_view name) const {
    TRY(const std::vector<std::string> texts, texts_of(value, name));
    std::vector<PolicyEntry> resources;
    for (const std::string& text : texts) {
      TRY(Pattern pattern, Pattern::parse(text, Pattern::Wildcards::yes, variables_));
      resources.push_back({text, std::move(pattern)});
    }
    return resources;
  }

  Result<std::vector<Condition>> read_conditions(const json::value& value) const {
    const json::object* const operators = value.if_object();
    if (operators == nullptr) return malformed("Condition must be an object");
    std::vector<Condition> conditions;
    for (const auto& [operation, keys] : *operators) {
      const std::string_view name(operation.data(), operation.size());
      if (!keys.is_object()) {
        return malformed("the condition operator " + std::string(name) + " must have an object");
      }
      for (const auto& [key, values] : keys.get_object()) {
        const std::string_view key_name(key.data(), key.size());
        TRY(const std::vector<std::string> texts, texts_of(values, key_name));
        const bool is_foreign = takes_any_key_ && find_condition_key(key_name) == nullptr;
        TRY(Condition condition,
            Condition::parse(name, is_foreign ? kAbsentKey : key_name, texts, variables_));
        conditions.push_back(std::move(condition));
      }
    }
    return conditions;
  }

  const Kind kind_;
  const Pattern::Variables variables_;
  bool takes_any_key_ = false;
};

Result<Policy> Policy::parse(std::string_view text, Kind kind) {
  TRY(const json::value document, api::parse_json(text));
  const json::object* const object = document.if_object();
  if (object == nullptr) return malformed("a policy must be an object");
  auto variables = Pattern::Variables::no;
  const json::value* statements = nullptr;
  for (const auto& [key, member] : *object) {
    const std::string_view name(key.data(), key.size());
    const std::string_view value = member.is_string() ? std::string_view(member.get_string()) : "";
    if (name == "Version") {
      if (value != kWithVariables && value != kWithoutVariables) {
        return malformed("Version must be 2012-10-17 or 2008-10-17");
      }
      if (value == kWithVariables) variables = Pattern::Variables::yes;
    } else if (name == "Id") {
      if (!member.is_string()) return malformed("Id must be a text");
    } else if (name == "Statement") {
      statements = &member;
    } else {
      return malformed("the element " + std::string(name) + " is not known");
    }
  }
  if (statements == nullptr) return malformed("the policy has no Statement");
  std::vector<Statement> read;
  const Reader reader(kind, variables);
  const json::array* const list = statements->if_array();
  const std::size_t count = list == nullptr ? 1 : list->size();
  if (count == 0) return malformed("the policy has no Statement");
  for (std::size_t i = 0; i < count; ++i) {
    TRY(Statement statement, reader.read(list == nullptr ? *statements : (*list)[i]));
    read.push_back(std::move(statement));
  }
  Policy policy;
  policy.statements_ = std::move(read);
  return policy;
}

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
  const std::string action = to_lower(question.action);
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
