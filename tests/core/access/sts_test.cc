#include "core/access/sts.h"

#include "core/access/users.h"
#include "core/http/xml.h"
#include "tests/core/aws/adapter_fixture.h"

namespace keelson::access {
namespace {

class StsTest : public api::AdapterFixture {
 protected:
  StsTest() { file_.add("root", "secret"); }

  Deadline limit() const { return Deadline::in(clock_, std::chrono::seconds(10)); }

  api::HttpResponse ask(const std::string& form, const AccessKey& key = {"root", "secret", 0},
                        const std::string& token = {}) {
    api::HttpRequest request = api::make_request(
        "POST", "/", {{"Content-Type", "application/x-www-form-urlencoded; charset=utf-8"}}, form);
    EXPECT_TRUE(is_for_sts(request));
    if (!token.empty()) request.headers.add("X-Amz-Security-Token", token);
    sign_request(request, {key.id, key.secret, "eu-west-1", "sts"}, clock_.wall_ms());
    return on_fiber([&] { return service_.handle(request, "id", limit()); });
  }
  static std::string error_of(const api::HttpResponse& response) {
    const auto root = api::parse_xml(response.body);
    return std::to_string(response.status) + " " + std::string(root->find("Error")->get("Code"));
  }

  struct Begun {
    AccessKey key;
    std::string token;
  };
  Begun begin(const std::string& form, const AccessKey& key = {"root", "secret", 0},
              const std::string& token = {}) {
    const api::HttpResponse response = ask(form, key, token);
    EXPECT_EQ(response.status, 200) << response.body;
    const auto root = api::parse_xml(response.body);
    const api::XmlElement* const credentials = root->children[0].find("Credentials");
    return {{std::string(credentials->get("AccessKeyId")),
             std::string(credentials->get("SecretAccessKey")), 0},
            std::string(credentials->get("SessionToken"))};
  }
  // Empty if there is no such caller.
  std::optional<Identity> who_is(const Begun& session) {
    api::HttpRequest request = api::make_request("GET", "/");
    request.headers.add("X-Amz-Security-Token", session.token);
    sign_request(request, {session.key.id, session.key.secret}, clock_.wall_ms());
    Callers callers(file_, clock_, store_, {});
    auto found = on_fiber([&] { return callers.identify(request, limit()); });
    auto* const known = std::get_if<SignedRequest>(&found);
    return known == nullptr ? std::nullopt : std::optional(std::move(known->who));
  }

  api::FakeStore store_;
  api::Credentials file_;
  SessionService service_{&file_, clock_, chance_, store_};
  const std::string policy_ =
      "&Policy=" +
      api::percent_encode(R"({"Statement":{"Effect":"Allow","Action":"s3:Get*","Resource":"*"}})");
};

TEST_F(StsTest, TellsWhoAsks) {
  const auto root = api::parse_xml(ask("Action=GetCallerIdentity&Version=2011-06-15").body);
  const api::XmlElement& result = root->children[0];
  EXPECT_EQ(result.get("Account"), "000000000000");
  EXPECT_EQ(result.get("Arn"), "arn:aws:iam::000000000000:root");
  EXPECT_EQ(error_of(ask("Action=GetCallerIdentity", {"root", "wrong", 0})),
            "403 SignatureDoesNotMatch");
}

TEST_F(StsTest, BeginsSessionsThatDoNoMoreThanTheirCaller) {
  const Begun whole = begin("Action=AssumeRole&RoleArn=arn:aws:iam::1:role/any&RoleSessionName=s");
  EXPECT_TRUE(who_is(whole)->session_policies.empty());
  const Begun cut = begin("Action=AssumeRole" + policy_);
  EXPECT_EQ(who_is(cut)->session_policies.size(), 1U);
  const Begun inner = begin("Action=GetSessionToken", cut.key, cut.token);
  EXPECT_EQ(who_is(inner)->session_policies.size(), 1U);
  const Begun innermost = begin("Action=AssumeRole" + policy_, inner.key, inner.token);
  EXPECT_EQ(who_is(innermost)->session_policies.size(), 2U);
  EXPECT_EQ(who_is({cut.key, whole.token}), std::nullopt);
}

TEST_F(StsTest, ADenyOfAssumeRoleBinds) {
  const Begun session =
      begin("Action=AssumeRole&Policy=" +
            api::percent_encode(
                R"({"Statement":[{"Effect":"Deny","Action":"sts:TagSession","Resource":"*"},)"
                R"({"Effect":"Deny","Action":"sts:*","Resource":"arn:aws:iam::*:role/admin"}]})"));
  const std::pair<std::string, int> rows[] = {{"arn:aws:iam::000000000000:role/job", 200},
                                              {"arn:aws:iam::000000000000:role/admin", 403},
                                              {"admin", 403},
                                              {"job&Tags.member.1.Key=a", 403}};
  for (const auto& [role, status] : rows) {
    EXPECT_EQ(ask("Action=AssumeRole&RoleArn=" + role, session.key, session.token).status, status)
        << role;
  }
}

TEST_F(StsTest, EndsSessions) {
  const Begun session = begin("Action=AssumeRole&DurationSeconds=900");
  EXPECT_TRUE(who_is(session).has_value());
  clock_.advance_to(clock_.now() + std::chrono::seconds(901));
  EXPECT_FALSE(who_is(session).has_value());
  EXPECT_EQ(error_of(ask("Action=GetCallerIdentity", session.key, session.token)),
            "403 ExpiredToken");
  const std::size_t rows = store_.values.size();
  clock_.advance_to(clock_.now() + std::chrono::minutes(2));
  store_.version = kv::timestamp_of(clock_.wall_ms()).value;
  begin("Action=AssumeRole");
  EXPECT_EQ(store_.values.size(), rows) << "the one that has ended went";
  EXPECT_EQ(error_of(ask("Action=GetCallerIdentity", session.key, session.token)),
            "403 ExpiredToken");
}

TEST_F(StsTest, RefusesWhatItCannotDo) {
  EXPECT_EQ(error_of(ask("Action=AssumeRoleWithSAML")), "400 InvalidAction");
  EXPECT_EQ(error_of(ask("Action=AssumeRole&DurationSeconds=899")), "400 ValidationError");
  EXPECT_EQ(error_of(ask("Action=AssumeRole&DurationSeconds=43201")), "400 ValidationError");
  EXPECT_EQ(error_of(ask("Action=AssumeRole&Policy={}")), "400 MalformedPolicyDocument");
  EXPECT_EQ(error_of(ask("Action=AssumeRole&Policy=" + std::string(21'000, 'x'))),
            "400 PackedPolicyTooLarge");
}

TEST(SessionKeys, AreInTheOrderOfTheirEnds) {
  const std::int64_t noon = 1'766'318'400'000;
  EXPECT_LT(session_key_prefix(noon), session_key_prefix(noon + 60'000));
  EXPECT_EQ(end_of_session_key(session_key_prefix(noon) + "REST"), noon);
  EXPECT_EQ(end_of_session_key("AKIAABCDEFGHIJKLMNOP"), std::nullopt);
}

}  // namespace
}  // namespace keelson::access
