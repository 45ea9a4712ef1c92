// A second policy evaluator, which shares no code or table with core/access. It follows the IAM
// User Guide ("Policy evaluation logic" and the reference of the JSON elements), works directly on
// the JSON, and is as slow as it likes. Comments that begin with "Keelson:" mark the differences
// from AWS that the manual states.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace keelson::access::naive {

struct Request {
  // "anonymous", "root", "user/NAME", or a service such as "sns.amazonaws.com".
  std::string principal;
  std::string action;
  std::string resource;
  // All that the request carries, by lower-case key, even if its action has no such key.
  std::map<std::string, std::string> context;
  std::string resource_policy;  // Empty if there is none.
  std::vector<std::string> identity_policies;
  std::vector<std::string> session_policies;
};

enum class Verdict { allow, implicit_deny, explicit_deny };

Verdict evaluate(const Request& request);

}  // namespace keelson::access::naive
