// Tested by tests/admin/users_api_test.cc.
#include "admin/login/users_api.h"

#include <boost/json.hpp>

#include "admin/requests/catalogue.h"
#include "admin/requests/data_request.h"
#include "admin/requests/json_body.h"
#include "core/http/date.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

api::HttpResponse done(const Result<void>& result) {
  return result ? no_content() : explain_error(result.error());
}

json::object summary_of(const access::UserRecord& user) {
  return {{"name", user.name},
          {"created_at", api::iso_date(user.created_ms)},
          {"enabled", !user.is_disabled}};
}

}  // namespace

api::HttpResponse UsersApi::handle(const api::HttpRequest& request, const Caller& caller,
                                   std::string_view rest, Deadline deadline) {
  TRY(const NamedPath path, NamedPath::of(rest, {"keys", "keys/", "policies/"}));
  TRY(expect_full(caller));
  if (path.name.empty()) return users(request, deadline);
  if (path.part.empty()) return user(request, path.name, deadline);
  if (!path.id) {
    TRY(expect_method(request, {"POST"}));
    return add_key(path.name, deadline);
  }
  if (path.part != "keys") return change_policy(request, path.name, *path.id, deadline);
  TRY(expect_method(request, {"DELETE"}));
  return done(users_.remove_key(path.name, *path.id, deadline));
}

// A user without keys makes no requests, so the policies of a new user are set without a wait.
bool UsersApi::may_be_cached(std::string_view rest, Deadline deadline) {
  const auto path = NamedPath::of(rest, {"policies/"});
  if (!path || !path->id) return true;
  const auto user = users_.find(path->name, deadline);
  return !user || !user->keys.empty();
}

api::HttpResponse UsersApi::change_policy(const api::HttpRequest& request, const std::string& name,
                                          const std::string& policy, Deadline deadline) {
  TRY(expect_method(request, {"PUT", "DELETE"}));
  const bool is_put = request.method == "PUT";
  if (is_put) TRY(expect_json(request));
  TRY(const Precondition condition, Precondition::of(request));
  const auto holds = [&](std::optional<std::string_view> now) { return condition.holds(now); };
  const auto is_changed = is_put ? users_.put_policy(name, {policy, request.body}, deadline, holds)
                                 : users_.remove_policy(name, policy, deadline, holds);
  if (!is_changed) return explain_error(is_changed.error());
  if (*is_changed) return no_content();
  return api::json_error(412, "precondition_failed",
                         condition.must_be_new
                             ? "There is a policy of this name already. It was not replaced."
                             : "Another client has changed or deleted this policy. Read it again.");
}

api::HttpResponse UsersApi::users(const api::HttpRequest& request, Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD", "POST"}));
  if (request.method == "POST") {
    TRY(const JsonBody body, JsonBody::of(request, {"user_name"}));
    TRY(const std::string name, body.text("user_name"));
    const auto is_new = users_.create(name, deadline);
    if (!is_new) return explain_error(is_new.error());
    if (!*is_new)
      return api::json_error(409, "already_exists", "a user of this name already exists");
    return json_answer(201, json::object{{"name", name}});
  }
  const auto add = [](json::array& list, const std::string&, const kv::VersionedValue& record) {
    const auto user = access::UserRecord::decode(record.value);
    if (user) list.push_back(summary_of(*user));
  };
  return list_names(request, store_,
                    {.member = "users", .key_beginning = access::user_row({}), .add = add},
                    deadline);
}

api::HttpResponse UsersApi::user(const api::HttpRequest& request, const std::string& name,
                                 Deadline deadline) {
  TRY(expect_method(request, {"GET", "HEAD", "PUT", "DELETE"}));
  if (is_read(request)) return describe(name, deadline);
  if (request.method == "DELETE") return done(users_.remove(name, deadline));
  TRY(const JsonBody body, JsonBody::of(request, {"enabled"}));
  TRY(const bool is_enabled, body.flag("enabled"));
  return done(users_.set_enabled(name, is_enabled, deadline));
}

api::HttpResponse UsersApi::describe(const std::string& name, Deadline deadline) {
  const auto user = users_.find(name, deadline);
  if (!user) return explain_error(user.error());
  json::object answer = summary_of(*user);
  json::array keys, policies;
  for (const access::AccessKey& key : user->keys) {
    keys.push_back(
        json::object{{"access_key", key.id}, {"created_at", api::iso_date(key.created_ms)}});
  }
  for (const access::NamedPolicy& policy : user->policies) {
    policies.push_back(json::object{
        {"name", policy.name}, {"document", policy.document}, {"etag", etag_of(policy.document)}});
  }
  answer["keys"] = std::move(keys);
  answer["policies"] = std::move(policies);
  return json_answer(200, answer);
}

api::HttpResponse UsersApi::add_key(const std::string& name, Deadline deadline) {
  const auto key = users_.add_key(name, deadline);
  if (!key) return explain_error(key.error());
  return json_answer(201, json::object{{"access_key", key->id}, {"secret_key", key->secret}});
}

}  // namespace keelson::admin
