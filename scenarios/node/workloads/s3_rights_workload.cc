#include "scenarios/node/workloads/s3_calendar_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "core/http/date.h"
#include "core/http/http.h"
#include "core/http/json.h"
#include "core/http/xml.h"
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kLastingCallers = 3;
constexpr const char* kForEveryone = R"("Principal":"*",)";

std::string policy_statement(std::string_view effect, std::uint64_t actions,
                             std::string_view principal = {}) {
  // A statement needs an action, so the empty set names one that no client uses.
  constexpr const char* kNames[] = {"GetObjectAcl", "GetObject", "PutObject", "*Object"};
  return fmt::format(R"({{{}"Effect":"{}","Action":"s3:{}","Resource":"arn:aws:s3:::shared/*"}})",
                     principal, effect, kNames[actions]);
}

std::string policy_document(const std::string& statements) {
  return R"({"Statement":[)" + statements + "]}";
}

}  // namespace

S3RightsWorkload::S3RightsWorkload(sim::World& world, Report& report, const S3Keys& root,
                                   bool days_pass, std::string admin_token)
    : S3CalendarWorkload(world, report, days_pass),
      admin_token_(std::move(admin_token)),
      callers_{{Caller::Kind::root, root}, {Caller::Kind::user}, {Caller::Kind::stranger}} {}

void S3RightsWorkload::watch_stopped_clocks() {
  for (std::size_t node = 1; node <= options_.nodes; ++node) {
    if (world_.machine(fmt::format("n{}", node)).clock().is_frozen())
      last_stopped_[node] = world_.now();
  }
  world_.at(world_.now() + std::chrono::milliseconds(40), [this] { watch_stopped_clocks(); });
}

bool S3RightsWorkload::may_remember_user(std::size_t node, sim::TrueTime at) const {
  return last_stopped_.contains(node) && at < last_stopped_.at(node) + std::chrono::seconds(1);
}

bool S3RightsWorkload::prepare(Client& client) {
  client.chance.begin_item();  // The admin client draws whether it waits for its answers.
  const Caller root = callers_[0];
  (void)ask_as(client, root, {.method = "PUT", .target = "/shared"});
  if (!attempt(client, root, kWrite)) return false;
  // Each attempt makes another user, because a lost answer uses up one of a user's two keys.
  (void)ask_admin(client,
                  {"POST", "users", fmt::format(R"({{"user_name":"u{}"}})", ++users_begun_)});
  user_policy_.begin_change(0);  // The new user lacks the rights of the one before.
  user_policy_.end_change(Outcome::ok, world_.now());
  set_user_policy(client, kBoth);
  const auto keys = add_key(client);
  if (!keys) return false;
  callers_[1].keys = *keys;
  return begin_session(client, root, kBoth);
}

void S3RightsWorkload::act(Client& client) {
  const std::uint64_t kind = client.chance.choose(16);
  // Both changes rewrite the user's record, and neither may undo the other.
  if (client.number == 1 && races_.one_in(10)) {
    race_with(client, [this](Client& rival) { use_deleted_key(rival); });
    return set_user_policy(client, client.chance.choose(kBoth + 1));
  }
  if (client.number == 1 && kind == 15) return set_user_policy(client, client.chance.choose(kBoth));
  if (client.number == 2 && kind == 15) return use_deleted_key(client);
  if (client.number == 1 && kind >= 12) return set_bucket_policy(client);
  const std::size_t sessions = std::min<std::size_t>(callers_.size() - kLastingCallers, 3);
  const std::size_t drawn = client.chance.choose(kLastingCallers + sessions);
  const Caller caller =
      callers_[drawn < kLastingCallers ? drawn : callers_.size() - 1 - (drawn - kLastingCallers)];
  if (kind >= 10 && kind < 12 && caller.kind != Caller::Kind::stranger) {
    (void)begin_session(client, caller, 1 + client.chance.choose(kBoth));
  } else {
    (void)attempt(client, caller, kind % 2 == 0 ? kRead : kWrite);
  }
}

// Whatever the clocks did, a new session must work again.
bool S3RightsWorkload::look_at_all(Client& client) {
  const Caller user = callers_[1];
  if (calendar_.has_wrong_clock() || !begin_session(client, user, kBoth)) return false;
  const Caller session = callers_.back();
  return attempt(client, session, kRead);
}

void S3RightsWorkload::set_user_policy(Client& client, Actions actions) {
  user_policy_.begin_change(actions);
  const AdminSending sent =
      ask_admin(client, {"PUT", fmt::format("users/u{}/policies/rights", users_begun_),
                         policy_document(policy_statement("Allow", actions))});
  user_policy_.end_change(sent.status / 100 == 2 ? Outcome::ok : Outcome::unknown, world_.now());
}

void S3RightsWorkload::set_bucket_policy(Client& client) {
  BucketPolicy policy{.allowed = client.chance.rarely(300'000, kBoth + 1), .denied = 0};
  policy.denied = client.chance.rarely(400'000, kBoth + 1);
  std::string statements = policy_statement("Allow", policy.allowed, kForEveryone);
  if (policy.denied != 0) statements += "," + policy_statement("Deny", policy.denied, kForEveryone);
  bucket_policy_.begin_change(policy);
  const S3Told told =
      ask_as(client, callers_[0],
             {.method = "PUT", .target = "/shared?policy", .body = policy_document(statements)});
  if (told.error == "AccessDenied") fail("s3 rights", "locked out", "root may not set the policy");
  bucket_policy_.end_change(told.outcome, world_.now());
}

std::optional<S3Keys> S3RightsWorkload::add_key(Client& client) {
  const AdminSending made =
      ask_admin(client, {"POST", fmt::format("users/u{}/keys", users_begun_)});
  const auto key = api::parse_json(made.body);
  if (made.status != 201 || !key) return std::nullopt;
  return S3Keys{key->at("access_key").as_string().c_str(),
                key->at("secret_key").as_string().c_str()};
}

void S3RightsWorkload::use_deleted_key(Client& client) {
  const auto keys = add_key(client);
  if (!keys) return;
  const Caller caller{Caller::Kind::user, *keys};
  (void)attempt(client, caller, kRead);  // The node now has the key in its cache.
  const std::string path = fmt::format("users/u{}/keys/{}", users_begun_, keys->access_key);
  if (ask_admin(client, {"DELETE", path}).status != 204) return;
  if (may_remember_user(client.protocol.node, world_.now())) return;
  const S3Told told = ask_as(client, caller, {.method = "GET", .target = "/shared/key"});
  if (told.error == "InvalidAccessKeyId") report_.reached("s3 rights: a deleted key was refused");
  if (told.outcome == Outcome::ok || told.error == "AccessDenied") {
    fail("s3 rights", "deleted key", "a node accepted the deleted key " + keys->access_key);
  }
}

bool S3RightsWorkload::begin_session(Client& client, const Caller& parent, Actions limit) {
  const std::string policy = policy_document(policy_statement("Allow", limit));
  const S3Told told = ask_as(client, parent,
                             {.method = "POST",
                              .target = "/",
                              .headers = {{"Content-Type", "application/x-www-form-urlencoded"}},
                              .body = "Action=AssumeRole&Policy=" + api::percent_encode(policy)});
  const auto answer = api::parse_xml(told.response.body);
  if (told.outcome != Outcome::ok || !answer) return false;
  const api::XmlElement& given = *answer->find("AssumeRoleResult")->find("Credentials");
  const std::int64_t last_day =
      api::parse_iso_date(given.get("Expiration")).value_or(0) / Calendar::kMsPerDay;
  if (last_day > std::min(calendar_.today(), parent.last_day)) {
    fail("s3 rights", "long session",
         fmt::format("a session of one hour lasts until {}", given.get("Expiration")));
  }
  callers_.push_back(
      {parent.kind,
       {std::string(given.get("AccessKeyId")), std::string(given.get("SecretAccessKey"))},
       std::string(given.get("SessionToken")),
       parent.limit & limit,
       last_day});
  return true;
}

bool S3RightsWorkload::attempt(Client& client, const Caller& caller, Actions action) {
  const sim::TrueTime since = world_.now();
  const std::size_t node = client.protocol.node;
  const bool has_ended = caller.last_day < calendar_.earliest_today(node);
  const std::string method = action == kRead ? "GET" : "PUT";
  const S3Told told =
      ask_as(client, caller,
             {.method = method, .target = "/shared/key", .body = action == kRead ? "" : "x"});
  const std::string what = fmt::format("{} at n{} by \"{}\"", method, node, caller.keys.access_key);
  if (told.error == "ExpiredToken" || told.error == "InvalidAccessKeyId") {
    if (has_ended) report_.reached("s3 rights: a session ended");
    const bool is_valid = caller.last_day >= calendar_.today() && !calendar_.may_be_fast(node);
    if (is_valid) fail("s3 rights", "ended early", what + " got " + told.error);
  }
  const bool is_allowed = told.outcome == Outcome::ok;
  if (!is_allowed && told.error != "AccessDenied") return false;
  if (is_allowed && has_ended) fail("s3 rights", "ended", what + " came after its session's end");
  const sim::TrueTime user_since = may_remember_user(node, since) ? sim::TrueTime() : since;
  if (!may_be_decided(caller, action, since, user_since, is_allowed)) {
    const std::string verdict = is_allowed ? "allowed" : "denied";
    fail("s3 rights", verdict, what + " was " + verdict + " against all policies in force");
  }
  if (is_allowed && !caller.token.empty()) report_.reached("s3 rights: a session was let in");
  if (is_allowed || !caller.token.empty()) return true;
  const auto allows = [&](Actions actions) { return (actions & action) != 0; };
  const bool has_lost =
      user_policy_.any_since({}, allows) && !user_policy_.any_since(since, allows);
  if (caller.kind == Caller::Kind::user && has_lost) report_.reached("s3 rights: a user lost one");
  if (caller.kind == Caller::Kind::root) report_.reached("s3 rights: a Deny bound root");
  return true;
}

bool S3RightsWorkload::may_be_decided(const Caller& caller, Actions action, sim::TrueTime since,
                                      sim::TrueTime user_since, bool is_allowed) const {
  return bucket_policy_.any_since(since, [&](const BucketPolicy& bucket) {
    return user_policy_.any_since(user_since, [&](Actions of_user) {
      Actions allowed = bucket.allowed;
      if (caller.kind == Caller::Kind::root) allowed = kBoth;
      if (caller.kind == Caller::Kind::user) allowed |= of_user;
      return ((allowed & caller.limit & ~bucket.denied & action) != 0) == is_allowed;
    });
  });
}

S3Told S3RightsWorkload::ask_as(Client& client, const Caller& caller, HttpRequest request) {
  const std::string node = fmt::format("n{}", client.protocol.node);
  request.headers.push_back({"Host", node});
  if (caller.kind == Caller::Kind::stranger) return ask(client, request);
  if (!caller.token.empty()) request.headers.push_back({"X-Amz-Security-Token", caller.token});
  add_signature(request, caller.keys, request.method == "POST" ? "sts" : "s3",
                client.env.clock.wall_ms(), Cluster::signing_keys(world_));
  return ask(client, request);
}

AdminSending S3RightsWorkload::ask_admin(Client& client, AdminRequest request) {
  request.bearer = admin_token_;
  AdminClient admin(client.env, client.protocol.machine, client.chance, options_.nodes);
  return admin.send(client.protocol.node, request, {});
}

}  // namespace keelson::scenarios
