// Tested by tests/core/access/callers_test.cc.
#include "core/access/callers.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "core/access/sts.h"
#include "core/date/dates.h"
#include "core/digest/checksums.h"
#include "core/digest/digest.h"

namespace keelson::access {

namespace {

using api::AuthError;
using api::AuthFailure;

constexpr Duration kRenewAfter = kUserIsTrusted * 3 / 5;

// The session's token, in the header or the query.
std::string token_of(const api::HttpRequest& request) {
  constexpr std::string_view kToken = "X-Amz-Security-Token";
  if (const std::string* const header = request.headers.find(kToken)) return *header;
  if (request.query.find("X-Amz-Signature") == std::string::npos) return {};
  const auto parameters = api::parse_query(request.query, /*plus_is_space=*/false);
  if (!parameters) return {};
  const auto found = std::find_if(parameters->begin(), parameters->end(),
                                  [&](const api::QueryParameter& parameter) {
                                    return api::equal_without_case(parameter.name, kToken);
                                  });
  return found == parameters->end() ? std::string() : found->value;
}

AuthFailure ended_session() {
  return {AuthError::ended_session, "The provided token has expired."};
}

Result<Policy> parse_policy_of_caller(const std::string& document) {
  return Policy::parse(document, Policy::Kind::of_caller);
}

// What was stored was checked before. If it cannot be read now, nobody is let in by a part of it.
template <typename Parse>
Result<Identity> identity_by(const Parse& parse, const UserRecord& user) {
  Identity who{.caller = Caller::user(user.name)};
  for (const NamedPolicy& policy : user.policies) {
    TRY(Policy parsed, parse(policy.document));
    who.policies.push_back(std::move(parsed));
  }
  return who;
}

}  // namespace

Result<Identity> identity_of(const UserRecord& user) {
  return identity_by(parse_policy_of_caller, user);
}

Callers::Callers(const api::Credentials& file, const Clock& clock, kv::Store& store,
                 api::SigV4Verifier::Options options)
    : file_(file),
      clock_(clock),
      store_(store),
      refuses_stray_token_(options.service == "s3" || options.service == "sts"),
      verifier_(file, clock, std::move(options)) {}

std::variant<SignedRequest, AuthFailure> Callers::identify(const api::HttpRequest& request,
                                                           Deadline deadline) {
  api::Authentication authentication;
  const auto verify = [&](const std::string* secret) -> std::optional<AuthFailure> {
    auto verified = verifier_.verify(request, secret);
    if (auto* const failure = std::get_if<AuthFailure>(&verified)) return std::move(*failure);
    authentication = std::get<api::Authentication>(std::move(verified));
    return std::nullopt;
  };
  auto who = identify_key(api::claimed_access_key(request), token_of(request), verify, deadline);
  if (auto* const failure = std::get_if<AuthFailure>(&who)) return std::move(*failure);
  return SignedRequest{std::move(authentication), std::get<Identity>(std::move(who))};
}

std::variant<Identity, AuthFailure> Callers::identify(
    const api::SigV4Verifier::SignedPolicy& signed_policy, std::string_view token,
    Deadline deadline) {
  const std::string id = signed_policy.credential.substr(0, signed_policy.credential.find('/'));
  const auto verify = [&](const std::string* secret) {
    return verifier_.verify_policy(signed_policy, secret);
  };
  return identify_key(id, token, verify, deadline);
}

Bytes Callers::mark_of_root_key(const std::string& id) const {
  const std::string* const secret = file_.find_secret(id);
  return secret == nullptr ? Bytes() : hmac_sha256(*secret, "keelson parent of a session " + id);
}

template <typename Verify>
std::variant<Identity, AuthFailure> Callers::identify_key(const std::string& id,
                                                          std::string_view token,
                                                          const Verify& verify, Deadline deadline) {
  Immutable<Known> known;
  const bool is_in_store = !id.empty() && file_.find_secret(id) == nullptr;
  if (is_in_store) {
    auto found = find(id, token, deadline);
    if (auto* const failure = std::get_if<AuthFailure>(&found)) return std::move(*failure);
    known = std::get<Immutable<Known>>(std::move(found));
  } else if (refuses_stray_token_ && !id.empty() && !token.empty()) {
    return AuthFailure{AuthError::wrong_token, "The key that signed belongs to no session."};
  }
  if (auto failure = verify(is_in_store ? &known->secret : nullptr)) return *std::move(failure);
  if (!is_in_store) return Identity::root();
  return known->who;
}

std::variant<Immutable<Callers::Known>, AuthFailure> Callers::find(const std::string& id,
                                                                   std::string_view token,
                                                                   Deadline deadline) {
  auto recalled = recall(id, deadline);
  if (!recalled) return AuthFailure{AuthError::store_failed, recalled.error().message};
  const Immutable<Known>& known = *recalled;
  const std::int64_t now_ms = date::of_rights(clock_, store_.now());
  if (!known) {
    const auto end = end_of_session_key(id);
    if (end && *end <= now_ms) return ended_session();
    return AuthFailure{AuthError::unknown_key,
                       "The access key you provided does not exist in our records."};
  }
  // Another secret than the signature's, so it is compared as one.
  if (!api::equal_in_constant_time(known->token, token)) {
    return AuthFailure{AuthError::wrong_token, "The security token is not that of the session."};
  }
  if (known->ends_ms != 0 && now_ms >= known->ends_ms) return ended_session();
  return *std::move(recalled);
}

Result<Immutable<Callers::Known>> Callers::recall(const std::string& id, Deadline deadline) {
  const Instant now = clock_.now();
  const Remembered* const seen = remembered_.find(id);
  if (seen != nullptr && now < seen->renew_at) return seen->known;
  // Other requests go on with what is known, for as long as it is trusted.
  if (seen != nullptr) remembered_.set(id, {seen->until, seen->until, seen->known});
  TRY(std::optional<Known> found, read(id, deadline));
  Immutable<Known> known;
  if (found) known = *std::move(found);
  remembered_.set(id, {now + kRenewAfter, now + kUserIsTrusted, known});
  return known;
}

Result<Policy> Callers::parse_policy(const std::string& document) {
  if (const Policy* const parsed = parsed_policies_.find(document)) return *parsed;
  TRY(Policy policy, parse_policy_of_caller(document));
  parsed_policies_.set(document, policy);
  return policy;
}

Result<std::optional<Callers::Known>> Callers::read(const std::string& id, Deadline deadline) {
  TRY(const auto found, store_.get({key_row(id), session_row(id)}, deadline));
  if (found[0]) {
    TRY(const UserRecord user, UserRecord::decode(found[0]->value));
    const AccessKey* const key = user.find_key(id);
    if (key == nullptr || user.is_disabled) return std::optional<Known>();
    TRY(Identity who, identity_by(std::bind_front(&Callers::parse_policy, this), user));
    return std::optional(Known{.secret = key->secret, .who = std::move(who)});
  }
  if (!found[1]) return std::optional<Known>();
  TRY(const SessionRecord session, SessionRecord::decode(found[1]->value));
  return read_session(session, deadline);
}

Result<std::optional<Callers::Known>> Callers::read_session(const SessionRecord& session,
                                                            Deadline deadline) {
  Known known{.secret = session.secret,
              .who = Identity::root(),
              .token = session.token,
              .ends_ms = session.ends_ms};
  if (session.user.empty()) {
    // A session from before the node had a credentials file has no parent key, and so ends here.
    const Bytes mark = mark_of_root_key(session.parent_key);
    const bool is_replaced = !session.parent_mark.empty() && session.parent_mark != mark;
    if (mark.empty() || is_replaced) return std::optional<Known>();
  } else {
    TRY(const auto found, store_.get({key_row(session.parent_key)}, deadline));
    if (!found[0]) return std::optional<Known>();
    TRY(const UserRecord user, UserRecord::decode(found[0]->value));
    if (user.is_disabled) return std::optional<Known>();
    TRY(known.who, identity_by(std::bind_front(&Callers::parse_policy, this), user));
  }
  known.who.caller.is_session = true;
  for (const std::string& document : session.policies) {
    TRY(Policy policy, parse_policy(document));
    known.who.session_policies.push_back(std::move(policy));
  }
  return std::optional(std::move(known));
}

}  // namespace keelson::access
