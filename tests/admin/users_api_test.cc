#include "admin/login/users_api.h"

#include <boost/json.hpp>

#include "tests/admin/listener_under_test.h"

namespace keelson::admin {
namespace {

class UsersApiTest : public ListenerTest {
 protected:
  UsersApiTest() { keys.operators.clear(); }
};

TEST_F(UsersApiTest, MakesAndChangesUsers) {
  const std::string policy = R"({"Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*"}})";
  EXPECT_EQ(outcome(ask("POST", "users", R"({"user_name":"bob"})")), "201 ");
  EXPECT_EQ(outcome(ask("POST", "users", R"({"user_name":"bob"})")), "409 already_exists");
  EXPECT_EQ(outcome(ask("POST", "users", R"({"user_name":"a b"})")), "400 invalid_request");
  const Json key = json_of(ask("POST", "users/bob/keys", "{}"));
  const auto id = boost::json::value_to<std::string>(key.at("access_key"));
  EXPECT_EQ(key.at("secret_key").as_string().size(), 40U);
  EXPECT_EQ(outcome(ask("PUT", "users/bob/policies/all", policy)), "204 ");
  EXPECT_EQ(outcome(ask("PUT", "users/bob/policies/bad", "{}")), "400 invalid_request");
  EXPECT_EQ(outcome(ask("PUT", "users/bob", R"({"enabled":false})")), "204 ");
  const Json bob = json_of(ask("GET", "users/bob"));
  EXPECT_EQ(bob.at("enabled"), false);
  EXPECT_EQ(bob.at("keys").at(0).at("access_key"), boost::json::string(id));
  EXPECT_EQ(bob.at("policies").at(0).at("document"), boost::json::string(policy));
  EXPECT_EQ(json_of(ask("GET", "users")).at("users").as_array().size(), 1U);
  EXPECT_EQ(outcome(ask("DELETE", "users/bob/keys/" + id)), "204 ");
  EXPECT_EQ(outcome(ask("DELETE", "users/bob/policies/all")), "204 ");
  EXPECT_EQ(outcome(ask("DELETE", "users/bob")), "204 ");
  EXPECT_EQ(outcome(ask("GET", "users/bob")), "404 not_found");
}

std::string allowing(const std::string& action) {
  return R"({"Statement":{"Effect":"Allow","Resource":"*","Action":")" + action + "\"}}";
}

TEST_F(UsersApiTest, APolicyIsWrittenOnlyOverWhatWasSeen) {
  const std::string path = "users/bob/policies/p";
  const auto write = [&](const char* method, const char* header, const std::string& value) {
    return ask(method, path, allowing("sqs:*"),
               {{"Content-Type", "application/json"}, {header, value}})
        .status;
  };
  const auto policy = [&](const char* field) {
    return std::string(json_of(ask("GET", "users/bob")).at("policies").at(0).at(field).as_string());
  };
  EXPECT_EQ(ask("POST", "users", R"({"user_name":"bob"})").status, 201);
  EXPECT_EQ(write("PUT", "If-Match", "\"none\""), 412);
  EXPECT_EQ(write("PUT", "If-None-Match", "*"), 204);
  EXPECT_EQ(write("PUT", "If-None-Match", "*"), 412);
  EXPECT_EQ(write("DELETE", "If-None-Match", "*"), 400);
  const std::string seen = policy("etag");
  EXPECT_EQ(ask("PUT", path, allowing("s3:*")).status, 204);
  EXPECT_EQ(write("PUT", "If-Match", seen), 412);
  EXPECT_EQ(write("DELETE", "If-Match", seen), 412);
  EXPECT_EQ(policy("document"), allowing("s3:*"));
  EXPECT_EQ(write("PUT", "If-Match", policy("etag")), 204);
  EXPECT_EQ(write("DELETE", "If-Match", policy("etag")), 204);
}

}  // namespace
}  // namespace keelson::admin
