// The commands of keelsonctl about users. Tested by tests/real/access/access_test.py.
#include <fmt/format.h>

#include <boost/json.hpp>

#include "admin/requests/json_body.h"
#include "core/http/http.h"
#include "tools/common/files.h"
#include "tools/ctl/operator.h"

namespace keelson::ctl {

namespace json = boost::json;
using admin::text_in;

namespace {

// One request of the API, for each verb.
struct UserRequest {
  std::string_view verb;
  std::string_view method;
  std::string_view part = {};  // Behind the user's name.
};
constexpr UserRequest kRequests[] = {
    {"list", "GET"},
    {"show", "GET"},
    {"add", "POST"},
    {"remove", "DELETE"},
    {"enable", "PUT"},
    {"disable", "PUT"},
    {"add-key", "POST", "/keys"},
    {"remove-key", "DELETE", "/keys/"},
    {"put-policy", "PUT", "/policies/"},
    {"remove-policy", "DELETE", "/policies/"},
};

void print_list(const json::object& answer) {
  std::vector<std::vector<std::string>> rows{{"USER", "CREATED", "STATE"}};
  for (const json::value& value : answer.at("users").as_array()) {
    const json::object& user = value.as_object();
    rows.push_back({text_in(user, "name"), text_in(user, "created_at"),
                    user.at("enabled").as_bool() ? "enabled" : "disabled"});
  }
  fmt::print("{}", table(rows));
}

void print_user(const json::object& user) {
  fmt::print("user {}, {}\n", text_in(user, "name"),
             user.at("enabled").as_bool() ? "enabled" : "disabled");
  for (const json::value& key : user.at("keys").as_array()) {
    fmt::print("access key {}, created {}\n", text_in(key.as_object(), "access_key"),
               text_in(key.as_object(), "created_at"));
  }
  for (const json::value& policy : user.at("policies").as_array()) {
    fmt::print("policy {}:\n{}\n", text_in(policy.as_object(), "name"),
               text_in(policy.as_object(), "document"));
  }
}

}  // namespace

Result<std::string> Operator::body_of_user(const UserOptions& options) {
  if (options.verb == "add") return json::serialize(json::object{{"user_name", options.name}});
  if (options.verb == "enable") return std::string(R"({"enabled":true})");
  if (options.verb == "disable") return std::string(R"({"enabled":false})");
  if (options.verb != "put-policy") return std::string();
  return keelson::files::read_text(options.file);
}

int Operator::user(const UserOptions& options) {
  const std::string what = "user " + options.verb;
  const auto request = std::find_if(std::begin(kRequests), std::end(kRequests),
                                    [&](const auto& known) { return known.verb == options.verb; });
  CHECK(request != std::end(kRequests));
  const auto body = body_of_user(options);
  if (!body) return explain(what, body.error());
  std::string endpoint = "users";
  if (options.verb != "list" && options.verb != "add") {
    endpoint += "/" + api::percent_encode(options.name) + std::string(request->part) +
                api::percent_encode(options.id);
  }
  if (options.verb == "list") endpoint += "?limit=1000";
  const auto answer = client_.send(std::string(request->method), endpoint, *body);
  if (!answer || answer->status >= 300) return explain(what, answer);
  if (answer->body.empty()) return kDone;
  const auto parsed = admin::parse_object(answer->body);
  if (options_.json || !parsed) {
    fmt::print("{}\n", answer->body);
  } else if (options.verb == "list") {
    print_list(*parsed);
  } else if (options.verb == "show") {
    print_user(*parsed);
  } else if (options.verb == "add-key") {
    fmt::print("access key {}\nsecret key {}\nThe secret is not shown again.\n",
               text_in(*parsed, "access_key"), text_in(*parsed, "secret_key"));
  }
  return kDone;
}

}  // namespace keelson::ctl
