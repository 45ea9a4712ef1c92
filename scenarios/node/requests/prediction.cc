// Tested by tests/scenarios/node/requests/requests_test.cc.
#include "scenarios/node/requests/prediction.h"

#include "scenarios/node/tours/tour_text.h"

namespace keelson::scenarios::requests {

namespace {

struct AccessErrors {
  Text unknown_key;
  Text wrong_token;
  Text wrong_secret;
  Text expired;
  Text not_signed;
  Text denied;
};

AccessErrors access_errors_of(Service service) {
  switch (service) {
    case Service::s3:
      return {"403 InvalidAccessKeyId", "400 InvalidToken", "403 SignatureDoesNotMatch",
              "400 ExpiredToken",       "403 AccessDenied", "403 AccessDenied"};
    case Service::sts:
      return {"403 InvalidClientTokenId",       "403 InvalidClientTokenId",
              "403 SignatureDoesNotMatch",      "403 ExpiredToken",
              "403 MissingAuthenticationToken", "403 AccessDenied"};
    case Service::sqs:
      return {"403 UnrecognizedClientException",         "403 UnrecognizedClientException",
              "403 InvalidSignatureException",           "400 ExpiredTokenException",
              "403 MissingAuthenticationTokenException", "403 AccessDeniedException"};
    case Service::sns:
      return {"403 InvalidClientTokenId",       "403 InvalidClientTokenId",
              "403 SignatureDoesNotMatch",      "400 ExpiredToken",
              "403 MissingAuthenticationToken", "403 AuthorizationError"};
    default:
      return {"400 UnrecognizedClientException",         "400 UnrecognizedClientException",
              "400 InvalidSignatureException",           "400 ExpiredTokenException",
              "400 MissingAuthenticationTokenException", "400 AccessDeniedException"};
  }
}

void add_facts_of_caller(const Caller& caller, Fields& facts) {
  if (caller.kind == Caller::Kind::anonymous) {
    return set(facts, {{"aws:PrincipalType", "Anonymous"},
                       {"aws:PrincipalAccount", "anonymous"},
                       {"aws:userid", "anonymous"}});
  }
  const bool is_root = caller.kind == Caller::Kind::root;
  set(facts, {{"aws:PrincipalType", is_root ? "Account" : "User"},
              {"aws:PrincipalAccount", kAccountId},
              {"aws:PrincipalArn", is_root ? kRootArn : kUserArn + caller.user},
              {"aws:userid", either(caller.user, kAccountId)},
              {"aws:username", caller.user},
              {"aws:PrincipalIsAWSService", "false"},
              {"aws:ViaAWSService", "false"},
              {"aws:MultiFactorAuthPresent", when(!caller.token.empty(), "false")}});
}

}  // namespace

void add(std::vector<HttpField>& fields, Members members) {
  for (const auto& [name, value] : members) {
    if (!value.empty()) fields.push_back({std::string(name), std::string(value)});
  }
}

std::string get(const std::vector<HttpField>& fields, Text name) {
  for (const HttpField& field : fields) {
    if (field.name == name) return field.value;
  }
  return "";
}

Fields leaves_of(const Request& request, const tours::Answer& answer) {
  Fields leaves = leaves_of(answer.body);
  if (request.service != Service::s3) return leaves;
  for (const std::string& line :
       tours::split(answer.text.substr(0, answer.text.find("\n\n")), "\n")) {
    const auto [name, value] = tours::cut(line, ":");
    if (!is_among(name,
                  "date|server|connection|content-length|content-security-policy|x-content-type-"
                  "options") &&
        !value.starts_with("application/"))
      leaves[name] = value;
  }
  return leaves;
}

Decision decide(const Account& account, const Caller& caller, Question question,
                const Policy& of_resource, bool is_granted) {
  if (account.questions != nullptr) account.questions->push_back(question);
  const bool is_root = caller.kind == Caller::Kind::root;
  const bool repairs = is_like(question.action, "s3:*BucketPolicy") ||
                       is_like(question.action, "sqs:?etQueueAttributes") ||
                       is_like(question.action, "sns:?etTopicAttributes");
  if (is_root && caller.limits.empty() && (repairs || of_resource.text.empty()))
    return Decision::allowed;
  add_facts_of_caller(caller, question.facts);
  bool is_denied = of_resource.denies(question);
  bool is_allowed = is_root || is_granted || of_resource.allows(question);
  if (const User* const user = find(account.users, caller.user)) {
    for (const auto& [name, policy] : user->policies) {
      is_denied |= policy.denies(question);
      is_allowed |= policy.allows(question);
    }
  }
  for (const Policy& limit : caller.limits) {
    is_denied |= limit.denies(question);
    is_allowed &= limit.allows(question);
  }
  return is_denied ? Decision::denied : is_allowed ? Decision::allowed : Decision::not_allowed;
}

Fields facts_of(const Account& account) {
  return fields({{"aws:CurrentTime", decimal(account.now)},
                 {"aws:EpochTime", decimal(account.now)},
                 {"aws:RequestedRegion", "us-east-1"},
                 {"aws:ResourceAccount", kAccountId}});
}

Prediction::Prediction(Account& its_account, const Caller& its_caller, const Request& its_request,
                       const Fields* seen)
    : account(its_account),
      caller(its_caller),
      request(its_request),
      facts(facts_of(account)),
      seen_(seen) {
  // A simulated machine has a name, and no address that a range could contain.
  set(facts, {{"aws:Referer", header("referer")},
              {"aws:UserAgent", header("user-agent")},
              {"aws:SecureTransport", "false"},
              {"aws:SourceIp", "a name"}});
  if (request.service == Service::s3) headers["x-amz-request-id"] = kAny;
  authenticate();
}

void Prediction::authenticate() {
  const AccessErrors errors = access_errors_of(request.service);
  if (caller.kind == Caller::Kind::user) {
    const User* const user = find(account.users, caller.user);
    refuse_if(user == nullptr || !user->is_enabled || !contains(user->keys, caller.key_of_user),
              errors.unknown_key);
  }
  refuse_if(account.now >= caller.end, errors.expired);
  refuse_if(caller.mistake == Caller::Mistake::secret, errors.wrong_secret);
  refuse_if(caller.mistake == Caller::Mistake::token, errors.wrong_token);
  const bool may_be_public = request.service == Service::s3 || request.service == Service::sqs;
  refuse_if(caller.kind == Caller::Kind::anonymous && !may_be_public, errors.not_signed);
}

bool Prediction::refuse_if(bool condition, Text error) {
  if (condition) errors_.emplace_back(error);
  return is_refused();
}

bool Prediction::refuse_unless_allowed(Text action, Text resource, const Policy& of_resource) {
  const AccessErrors errors = access_errors_of(request.service);
  const bool needs_signature = caller.kind == Caller::Kind::anonymous && of_resource.text.empty();
  const Decision decision =
      decide(account, caller, {std::string(action), std::string(resource), facts}, of_resource);
  return refuse_if(decision != Decision::allowed,
                   needs_signature ? errors.not_signed : errors.denied);
}

void Prediction::demand(bool condition, Text what) {
  if (!condition && unmet_.empty()) unmet_ = what;
}

std::string Prediction::chosen(Text path) {
  is_lost |= seen_ == nullptr;
  return seen_ == nullptr ? "" : get(*seen_, path);
}

std::string Prediction::id(Text path) {
  return either(chosen(path), kAny);
}

std::string Prediction::objection_to(const tours::Answer& answer) const {
  const std::string outcome = concat({decimal(answer.status), " ", answer.code});
  bool fits = !is_refused() && answer.status == status;
  for (const std::string& error : errors_)
    fits |= request.method == "HEAD" ? error.starts_with(outcome) : error == outcome;
  if (!fits) return "the answer should be " + either(join(errors_, " or "), decimal(status));
  if (!unmet_.empty()) return unmet_;
  if (is_refused() && body.empty()) {
    for (const auto& [name, value] : headers) {
      const bool is_on_errors = (name.starts_with("access-control-") && !may_lack_cors_rules) ||
                                (name == "x-amz-delete-marker" && errors_.size() == 1);
      if (is_on_errors && get(*seen_, name) != value)
        return concat({name, " should be '", value, "'"});
    }
    return "";
  }
  Fields leaves = leaves_of(body);
  leaves.insert(headers.begin(), headers.end());
  return difference(leaves, *seen_);
}

}  // namespace keelson::scenarios::requests
