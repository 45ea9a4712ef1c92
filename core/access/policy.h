// A policy document, in the language that AWS's policies are written in. This folder alone knows
// it. docs/node/access.md says which parts of the language are supported.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/access/caller.h"
#include "core/access/condition.h"
#include "core/access/pattern.h"
#include "core/base/immutable.h"
#include "core/base/result.h"

namespace keelson::access {

// One statement of a policy, and whether it applies to a request.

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

// The longest document, in octets.
inline constexpr std::size_t kPolicyBytesMax = 20 * 1024;

class Policy {
 public:
  enum class Kind {
    of_resource,  // Of a bucket or queue: each statement names whom it is for.
    of_caller,    // Of a user or session: no statement does.
  };

  // Errors: invalid_argument; the message names the element at fault. A policy that is being
  // written must also pass check_new_policy().
  static Result<Policy> parse(std::string_view json, Kind kind);

  bool allows(const Question& question) const { return has(Effect::allow, question); }
  bool denies(const Question& question) const { return has(Effect::deny, question); }

  bool has_denials() const;
  // Whether it allows something to everyone, from everywhere.
  bool is_public() const;
  // True if a condition has a key of one of these groups.
  bool asks_for(KeyGroups groups) const;
  // True if an Allow names buckets or topics that may send, by their service or as its source.
  bool lists_sources() const;
  const std::vector<Statement>& statements() const { return *statements_; }

 private:
  using Effect = Statement::Effect;
  class Reader;

  bool has(Effect effect, const Question& question) const;

  // Each request of a user gets a copy of the policies.
  Immutable<std::vector<Statement>> statements_ = std::vector<Statement>();
};

}  // namespace keelson::access
