// The decision whether a request may do what it asks for. A pure function: everything it depends on
// is in its arguments.
//
//   1. A Deny that matches refuses, whoever wrote it. One exception: the policy of a bucket, queue
//      or topic cannot keep root from reading and changing it, so nobody is locked out for good.
//      A session with a policy is not exempt.
//   2. A session with a policy of its own may do only what that allows.
//   3. One Allow is enough: a policy of the user, that of the bucket or queue, or an ACL. Root
//      needs none. An Allow for the account grants nothing to its users (policy.cc).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/access/policy.h"

namespace keelson::access {

// Who asks, with the policies that go with them wherever they ask.
struct Identity {
  Caller caller = {};
  std::vector<Policy> policies = {};
  // Of a session, and of those it was begun in: each of them must allow.
  std::vector<Policy> session_policies = {};

  static Identity root() { return {.caller = Caller::root()}; }
  bool is_root() const { return caller.kind == Caller::Kind::root; }
  // Whether they may do everything that no bucket or queue denies.
  bool is_unlimited() const { return is_root() && session_policies.empty(); }
};

// What the bucket or queue says.
struct ResourceRules {
  const Policy* policy = nullptr;  // Null: there is none.
  bool acl_allows = false;
  // Whether the policy allows nothing to those who did not sign, whatever it says.
  bool excludes_anonymous = false;
};

struct Decision {
  bool is_allowed = false;
  // Otherwise why, in the words that clients look for: it names caller, action, resource and the
  // kind of policy.
  std::string reason = {};
  bool is_explicit_deny = false;  // A Deny refused, rather than the lack of an Allow.
};

Decision decide(const Identity& who, std::string_view action, std::string_view resource,
                const Facts& facts, const ResourceRules& rules);
Decision decide(const Identity& who, std::string_view action, std::string_view resource,
                LazyFacts& facts, const ResourceRules& rules);

}  // namespace keelson::access
