// One statement of a policy, and whether it applies to a request.
#pragma once

#include <string>
#include <vector>

#include "core/access/caller.h"
#include "core/access/condition.h"
#include "core/access/pattern.h"

namespace keelson::access {

// The element Principal or NotPrincipal.
struct Principals {
  bool is_everyone = false;
  bool is_account = false;
  std::vector<std::string> names = {};  // ARNs, services and other accounts, as written.

  // True if the caller itself is listed. The account stands for root here, not for its users.
  bool list(const Caller& caller) const;
};

// One entry of Action, NotAction, Resource or NotResource.
struct PolicyEntry {
  std::string text;  // As written.
  Pattern pattern;   // In lower case for an action.
};

struct Statement {
  enum class Effect { allow, deny };

  Effect effect = Effect::deny;
  bool has_principals = false;
  bool is_not_principals = false;
  Principals principals = {};
  bool is_not_actions = false;
  std::vector<PolicyEntry> actions = {};
  bool is_not_resources = false;
  std::vector<PolicyEntry> resources = {};
  std::vector<Condition> conditions = {};

  // True if it names no action that Keelson supports, so that it never applies.
  bool is_for_other_services() const;
  bool applies_to(const Question& question) const;
};

}  // namespace keelson::access
