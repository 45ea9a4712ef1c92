// Tested by tests/core/access/sts_test.cc.
#include "core/access/sts.h"

#include <algorithm>
#include <utility>

#include "core/access/condition_keys.h"
#include "core/access/policy_check.h"
#include "core/access/users.h"
#include "core/aws/service_store.h"
#include "core/base/number.h"
#include "core/date/dates.h"
#include "core/digest/checksums.h"
#include "core/http/date.h"
#include "core/http/xml.h"

namespace keelson::access {

namespace {

constexpr std::string_view kNamespace = "https://sts.amazonaws.com/doc/2011-06-15/";
constexpr std::int64_t kSecondsMin = 900, kSecondsMax = 43'200, kSecondsOfRole = 3600;
constexpr std::int64_t kMinuteMs = 60'000;

// How many sessions that have ended go with each that begins.
constexpr std::size_t kRemovedAtOnce = 10;

constexpr std::string_view kSessionKey = "ASIA";
constexpr std::size_t kEndDigits = 6;
// In the order of their octets.
constexpr std::string_view kDigits = "0123456789ABCDEFGHIJKLMNOPQRSTUV";

std::string_view value_of(const std::vector<api::QueryParameter>& form, std::string_view name) {
  for (const api::QueryParameter& field : form) {
    if (field.name == name) return field.value;
  }
  return {};
}

// Ends the open result element, and then the document.
std::string finish_result(api::XmlWriter& xml, const std::string& id) {
  xml.end();
  xml.begin("ResponseMetadata");
  xml.add("RequestId", id);
  xml.end();
  return xml.finish();
}

void add_credentials(api::XmlWriter& xml, const AccessKey& key, const SessionRecord& session) {
  xml.begin("Credentials");
  xml.add("AccessKeyId", key.id);
  xml.add("SecretAccessKey", key.secret);
  xml.add("SessionToken", session.token);
  xml.add("Expiration", api::iso_date(session.ends_ms));
  xml.end();
}

// The last part of "arn:aws:iam::000000000000:role/path/name".
std::string role_of(std::string_view arn) {
  const std::string_view name = arn.substr(arn.rfind('/') + 1);  // npos + 1 is 0.
  return name.empty() ? "keelson" : std::string(name);
}

// Every role trusts every user, so AssumeRole needs no Allow. A Deny binds; this returns its
// reason.
std::optional<std::string> deny_of_role(const Identity& who, const Facts& facts,
                                        const std::vector<api::QueryParameter>& form) {
  constexpr std::string_view kRole = ":role/";
  // The role counts as one of this account, so that another spelling cannot evade a Deny.
  const std::string_view asked = value_of(form, "RoleArn");
  const std::size_t path = asked.find(kRole);
  const std::string arn =
      "arn:aws:iam::" + std::string(kAccount) +
      (path == asked.npos ? std::string(kRole) + role_of(asked) : std::string(asked.substr(path)));
  std::vector<std::string_view> actions = {"sts:AssumeRole"};
  if (!value_of(form, "Tags.member.1.Key").empty()) actions.emplace_back("sts:TagSession");
  if (!value_of(form, "SourceIdentity").empty()) actions.emplace_back("sts:SetSourceIdentity");
  for (const std::string_view action : actions) {
    Decision decision = decide(who, action, arn, facts, {});
    if (decision.is_explicit_deny) return std::move(decision.reason);
  }
  return std::nullopt;
}

std::string describe_role(const std::vector<api::QueryParameter>& form, const AccessKey& key,
                          const SessionRecord& session, const std::string& id) {
  std::string name(value_of(form, "RoleSessionName"));
  if (name.empty()) name = "session";
  api::XmlWriter xml("AssumeRoleResponse", kNamespace);
  xml.begin("AssumeRoleResult");
  add_credentials(xml, key, session);
  xml.begin("AssumedRoleUser");
  xml.add("AssumedRoleId", key.id + ":" + name);
  xml.add("Arn", "arn:aws:sts::" + std::string(kAccount) + ":assumed-role/" +
                     role_of(value_of(form, "RoleArn")) + "/" + name);
  xml.end();
  return finish_result(xml, id);
}

std::string describe_token(const AccessKey& key, const SessionRecord& session,
                           const std::string& id) {
  api::XmlWriter xml("GetSessionTokenResponse", kNamespace);
  xml.begin("GetSessionTokenResult");
  add_credentials(xml, key, session);
  return finish_result(xml, id);
}

std::string describe_caller(const Caller& caller, const std::string& id) {
  api::XmlWriter xml("GetCallerIdentityResponse", kNamespace);
  xml.begin("GetCallerIdentityResult");
  xml.add("Arn", caller.arn());
  xml.add("UserId", caller.name.empty() ? kAccount : std::string_view(caller.name));
  xml.add("Account", kAccount);
  return finish_result(xml, id);
}

}  // namespace

std::string session_key_prefix(std::int64_t ends_ms) {
  std::string digits(kEndDigits, '0');
  std::int64_t minutes = (ends_ms + kMinuteMs - 1) / kMinuteMs;
  for (auto digit = digits.rbegin(); digit != digits.rend(); ++digit) {
    *digit = kDigits[static_cast<std::size_t>(minutes % 32)];
    minutes /= 32;
  }
  return std::string(kSessionKey) + digits;
}

std::optional<std::int64_t> end_of_session_key(std::string_view id) {
  if (!id.starts_with(kSessionKey) || id.size() < kSessionKey.size() + kEndDigits) return {};
  std::int64_t minutes = 0;
  for (const char c : id.substr(kSessionKey.size(), kEndDigits)) {
    const std::size_t digit = kDigits.find(c);
    if (digit == kDigits.npos) return std::nullopt;
    minutes = minutes * 32 + static_cast<std::int64_t>(digit);
  }
  return minutes * kMinuteMs;
}

bool is_for_sts(const api::HttpRequest& head) {
  constexpr std::string_view kForm = "application/x-www-form-urlencoded";
  const std::string_view type = head.headers.get("Content-Type");
  return head.method == "POST" && head.raw_path == "/" &&
         api::equal_without_case(api::trim(type.substr(0, type.find(';'))), kForm);
}

SessionService::SessionService(const api::Credentials* file, const Clock& clock,
                               RandomSource& random, kv::Store& store)
    : clock_(clock), random_(random), store_(store) {
  if (file != nullptr) {
    callers_.emplace(*file, clock, store,
                     api::SigV4Verifier::Options{.region = "", .service = "sts"});
  }
}

api::HttpResponse SessionService::handle(const api::HttpRequest& request, const std::string& id,
                                         Deadline deadline) {
  auto told = answer(request, id, deadline);
  api::HttpResponse response{.headers = {{"Content-Type", "text/xml"}}};
  if (told) {
    response.body = *std::move(told);
    return response;
  }
  const Problem& problem = told.error();
  response.status = problem.status;
  api::XmlWriter xml("ErrorResponse", kNamespace);
  xml.begin("Error");
  xml.add("Type", problem.status < 500 ? "Sender" : "Receiver");
  xml.add("Code", problem.code);
  xml.add("Message", problem.message);
  xml.end();
  xml.add("RequestId", id);
  response.body = xml.finish();
  return response;
}

SessionService::Outcome<std::string> SessionService::answer(const api::HttpRequest& request,
                                                            const std::string& id,
                                                            Deadline deadline) {
  TRY(const SignedRequest caller, identify(request, deadline));
  // Parameters may also be in the URL. Ignoring a Policy there would leave the session unlimited.
  const std::string fields =
      request.query.empty() ? request.body : request.body + "&" + request.query;
  const auto form = api::parse_query(fields, /*plus_is_space=*/true);
  if (!form) return Problem{400, "ValidationError", "The form is malformed."};
  const std::string_view action = value_of(*form, "Action");
  if (action == "GetCallerIdentity") return describe_caller(caller.who.caller, id);
  if (action == "AssumeRole") {
    if (auto reason = deny_of_role(caller.who, facts_of(request, date::to_show(clock_)), *form)) {
      return Problem{403, "AccessDenied", *std::move(reason)};
    }
    TRY(const Session session, begin(caller, *form, kSecondsOfRole, deadline));
    return describe_role(*form, session.key, session.record, id);
  }
  if (action == "GetSessionToken") {
    TRY(const Session session, begin(caller, *form, kSecondsMax, deadline));
    return describe_token(session.key, session.record, id);
  }
  return Problem{400, "InvalidAction",
                 "Could not find operation " + std::string(action) + " for version 2011-06-15"};
}

SessionService::Outcome<SignedRequest> SessionService::identify(const api::HttpRequest& request,
                                                                Deadline deadline) {
  using api::AuthError;
  if (!callers_) return SignedRequest{{}, Identity::root()};
  auto identified = callers_->identify(request, deadline);
  const auto* const failure = std::get_if<api::AuthFailure>(&identified);
  if (failure == nullptr) return std::get<SignedRequest>(std::move(identified));
  switch (failure->error) {
    case AuthError::missing:
      return Problem{403, "MissingAuthenticationToken", "Request is missing Authentication Token"};
    case AuthError::unknown_key:
    case AuthError::wrong_token:
      return Problem{403, "InvalidClientTokenId",
                     "The security token included in the request is invalid."};
    case AuthError::ended_session:
      return Problem{403, "ExpiredToken", failure->message};
    case AuthError::store_failed:
      return Problem{503, "ServiceUnavailable", failure->message};
    default:
      return Problem{403, "SignatureDoesNotMatch", failure->message};
  }
}

SessionService::Outcome<SessionService::Session> SessionService::begin(const SignedRequest& caller,
                                                                       const Form& form,
                                                                       std::int64_t seconds,
                                                                       Deadline deadline) {
  if (const std::string_view asked = value_of(form, "DurationSeconds"); !asked.empty()) {
    seconds = parse_number<std::int64_t>(asked).value_or(0);
    if (seconds < kSecondsMin || seconds > kSecondsMax) {
      return Problem{400, "ValidationError", "DurationSeconds must be 900 to 43200."};
    }
  }
  Session session{.key = {}, .record = {.secret = {}, .token = {}}};
  SessionRecord& record = session.record;
  // This comes before any suspension, during which a reload could replace the secret that signed.
  if (callers_) record.parent_mark = callers_->mark_of_root_key(caller.authentication.access_key);
  const std::int64_t now_ms = date::of_rights(clock_, store_.now());
  record.ends_ms = now_ms + seconds * 1000;
  record.parent_key = caller.authentication.access_key;
  record.user = caller.who.caller.name;
  // In a session, another one begins with its limits, and ends with it.
  const auto parent = store_.get({session_row(record.parent_key)}, deadline);
  if (!parent) return Problem{503, "ServiceUnavailable", parent.error().message};
  if ((*parent)[0]) {
    const auto outer = SessionRecord::decode((*parent)[0]->value);
    if (!outer) return Problem{500, "InternalFailure", outer.error().message};
    record.parent_key = outer->parent_key;
    record.parent_mark = outer->parent_mark;
    record.policies = outer->policies;
    record.ends_ms = std::min(record.ends_ms, outer->ends_ms);
  } else if (const auto end = end_of_session_key(record.parent_key)) {
    // The outer session has ended and was removed since its signature was checked.
    record.ends_ms = std::min(record.ends_ms, *end);
  }
  if (!value_of(form, "PolicyArns.member.1.arn").empty()) {
    return Problem{400, "ValidationError", "PolicyArns are not supported: give a Policy."};
  }
  if (const std::string_view policy = value_of(form, "Policy"); !policy.empty()) {
    if (policy.size() > kPolicyBytesMax) {
      return Problem{400, "PackedPolicyTooLarge", "The Policy has more than 20480 bytes."};
    }
    const auto checked = check_new_policy_of_caller(policy);
    if (!checked) return Problem{400, "MalformedPolicyDocument", checked.error().message};
    record.policies.emplace_back(policy);
  }
  session.key = make_access_key(session_key_prefix(record.ends_ms), clock_, random_);
  record.secret = session.key.secret;
  const Bytes second_half = random_.identifier();
  record.token = api::base64_encode(random_.identifier()) + api::base64_encode(second_half);
  TRY(store_session(session, deadline));
  return session;
}

SessionService::Outcome<void> SessionService::store_session(const Session& session,
                                                            Deadline deadline) {
  kv::Batch batch{.token = kv::own_token(random_.identifier())};
  batch.mutations.push_back({session_row(session.key.id), session.record.encode()});
  const std::int64_t over_ms = date::to_delete_by(clock_, store_.now());
  const auto ended = store_.scan({.from = session_row(kSessionKey),
                                  .to = session_row(session_key_prefix(over_ms)),
                                  .rows_limit = kRemovedAtOnce,
                                  .value_octets = 0},
                                 deadline);
  if (!ended) return Problem{503, "ServiceUnavailable", ended.error().message};
  for (const kv::ScannedRow& row : ended->rows) batch.mutations.push_back({row.key, std::nullopt});
  const auto stored = store_.execute(std::move(batch), deadline);
  if (!stored) return Problem{503, "ServiceUnavailable", stored.error().message};
  return {};
}

}  // namespace keelson::access
