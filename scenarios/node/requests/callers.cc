// Makes, limits and revokes users, keys and sessions, and lets time pass.
#include "scenarios/node/requests/operations.h"

namespace keelson::scenarios::requests {

namespace {

Request admin_request(Text method, Text path, Text body = "") {
  return {.service = Service::admin,
          .method = std::string(method),
          .path = concat({"/admin/api/v1/users", path}),
          .body = Bytes(body)};
}

// Returns null if the request must be refused.
User* open_user(Prediction& must, const std::string& name) {
  User* const user = find(must.account.users, name);
  must.status = 204;
  return must.refuse_if(user == nullptr, "404 not_found") ? nullptr : user;
}

void put_user_policy(Client& client, const std::string& name) {
  const std::string label = client.dice().one_of("first|first|second");
  const Policy policy = draw_policy(client.dice(), client.services(), client.name("a"), false);
  client.write(admin_request("PUT", concat({"/", name, "/policies/", label}), policy.text),
               [&](Prediction& must) {
                 must.refuse_if(policy.is_refused, "400 invalid_request");
                 if (User* const user = open_user(must, name)) user->policies[label] = policy;
               });
}

void add_key(Client& client, const std::string& name) {
  client.write(admin_request("POST", concat({"/", name, "/keys"}), "{}"), [&](Prediction& must) {
    User* const user = open_user(must, name);
    if (user == nullptr || must.refuse_if(user->keys.size() == 2, "409 conflict")) return;
    Caller& caller = must.account.callers.emplace_back();
    caller.kind = Caller::Kind::user;
    caller.user = name;
    caller.key_of_user = user->keys.emplace_back(must.id("/access_key"));
    caller.keys = {caller.key_of_user, must.id("/secret_key")};
    must.status = 201;
    must.body = object({{"access_key", kAnyJson}, {"secret_key", kAnyJson}});
  });
}

void grant(Client& client) {
  client.act_as_root();
  const std::string name = client.dice().one_of("a|a|b");
  const bool is_new = !client.account().users.contains(name);
  if (is_new || client.dice().one_in(10)) {
    const std::string body = object({{"user_name", quote(name)}});
    client.write(admin_request("POST", "", body), [&](Prediction& must) {
      if (must.refuse_if(!must.account.users.try_emplace(name).second, "409 already_exists"))
        return;
      must.status = 201;
      must.body = object({{"name", quote(name)}});
    });
  }
  if (is_new || client.dice().one_in(2)) put_user_policy(client, name);
  if (is_new || client.dice().one_in(2)) add_key(client, name);
}

void revoke(Client& client) {
  client.act_as_root();
  Dice& dice = client.dice();
  const std::string name = dice.one_of("a|a|b");
  const User* const known = find(client.account().users, name);
  if (dice.one_in(4) || (known != nullptr && !known->is_enabled)) {
    const bool enables = known == nullptr || !known->is_enabled;
    client.write(admin_request("PUT", "/" + name, object({{"enabled", boolean(enables)}})),
                 [&](Prediction& must) {
                   if (User* const user = open_user(must, name)) user->is_enabled = enables;
                 });
    return;
  }
  const std::string key = either(known == nullptr ? "" : dice.among(known->keys), "AKIAMISSING");
  const std::string label = dice.one_of("first|second");
  const std::string part = dice.one_of(concat({"|/keys/", key, "|/policies/", label}));
  client.write(admin_request("DELETE", concat({"/", name, part})), [&](Prediction& must) {
    User* const user = open_user(must, name);
    if (user == nullptr) return;
    const std::size_t removed = part.empty()          ? must.account.users.erase(name)
                                : part.ends_with(key) ? std::erase(user->keys, key)
                                                      : user->policies.erase(label);
    must.refuse_if(removed == 0, "404 not_found");
  });
}

std::string sts_answer(const std::string& action, Members result) {
  return element(action + "Response",
                 elements({{action + "Result", elements(result)}, {"ResponseMetadata", kAny}}));
}

void begin_session(Client& client) {
  constexpr const char* kRole = "arn:aws:iam::000000000000:role/any";
  Dice& dice = client.dice();
  const bool is_aimed = !client.aims().empty();
  const bool has_role = is_aimed || !dice.one_in(5);
  const std::string seconds = is_aimed ? "" : dice.maybe(2, "900|900|900|43200|43200|899|43201");
  Policy limit;
  if (is_aimed || (has_role && !dice.one_in(4)))
    limit = draw_policy(dice, client.services(), client.name("a"), false, client.aims());
  Request request{.service = Service::sts, .action = has_role ? "AssumeRole" : "GetSessionToken"};
  add(request.parameters, {{"DurationSeconds", seconds},
                           {"Policy", limit.text},
                           {"RoleArn", when(has_role, kRole)},
                           {"RoleSessionName", when(has_role, "job")}});
  // A session whose keys were lost changes nothing, so this counts as a read.
  client.read(request, [&](Prediction& must) {
    const Decision decision =
        decide(must.account, must.caller, {"sts:AssumeRole", kRole, must.facts}, {});
    must.refuse_if(has_role && decision == Decision::denied, "403 AccessDenied");
    must.refuse_if(is_among(seconds, "899|43201"), "400 ValidationError");
    if (must.refuse_if(limit.is_refused, "400 MalformedPolicyDocument")) return;
    const std::string given = concat({"/", request.action, "Result/Credentials/"});
    Caller& session = must.account.callers.emplace_back(must.caller);
    session.keys = {must.id(given + "AccessKeyId"), must.id(given + "SecretAccessKey")};
    session.token = must.id(given + "SessionToken");
    session.end = std::min<std::int64_t>(
        session.end, must.account.now + std::stoll(either(seconds, has_role ? "3600" : "43200")));
    if (!limit.text.empty()) session.limits.push_back(limit);
    const std::string role = elements(
        {{"AssumedRoleId", kAny}, {"Arn", "arn:aws:sts::000000000000:assumed-role/any/job"}});
    must.body = sts_answer(request.action,
                           {{"Credentials", kAny}, {"AssumedRoleUser", when(has_role, role)}});
  });
}

void get_caller_identity(Client& client) {
  client.read({.service = Service::sts, .action = "GetCallerIdentity"}, [](Prediction& must) {
    const std::string& user = must.caller.user;
    must.body = sts_answer(must.request.action, {{"Arn", user.empty() ? kRootArn : kUserArn + user},
                                                 {"UserId", either(user, kAccountId)},
                                                 {"Account", kAccountId}});
  });
}

void pass_time(Client& client) {
  const bool days_pass = client.dice().one_in(client.services() == "s3" ? 2 : 6);
  client.leap((days_pass ? kDay : kLeap) * client.dice().number("1|1|2|3"));
}

constexpr Operation kCallerOperations[] = {
    {grant, 4, Operation::kCalm | Operation::kKeys},
    {revoke, 1, Operation::kCalm | Operation::kKeys},
    {begin_session, 10, Operation::kKeys | Operation::kSetsPolicy},
    {get_caller_identity, 1, Operation::kKeys},
    {pass_time, 3, Operation::kStartsJob}};

}  // namespace

Operations caller_operations() {
  return kCallerOperations;
}

}  // namespace keelson::scenarios::requests
