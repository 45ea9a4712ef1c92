#include "core/sqs/store/queue_policy.h"

#include <gmock/gmock.h>

namespace keelson::api::sqs {
namespace {

TEST(SqsQueuePolicyTest, APolicyIsAcceptedOnlyIfItCanBeEnforced) {
  const std::string deny = R"({"Effect":"Deny","Principal":"*","Action":"sqs:*")";
  const std::pair<std::string, std::string> table[] = {
      {"[]", "accepted"},
      {deny + "}", "accepted"},
      {"[" + deny + R"(,"NotResource":"arn:aws:sqs:*:*:a"}])", "accepted"},
      {deny + R"(,"Condition":{"BoolIfExists":{"AWS:SECURETRANSPORT":[false]}}})", "accepted"},
      {R"({"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},"Action":"*"})",
       "accepted"},
      {deny + R"(,"Condition":{"StringNotEquals":{"aws:SourceVpx":"1"}}})", "aws:SourceVpx"},
      {deny + R"(,"Resource":"jobs"})", "jobs"},
      {R"({"Effect":"Allow","Action":"*"})", "Principal"},
      {R"({"Effect":"Maybe"})", "Effect"},
      {R"("Allow")", "must be an object"},
      {"[", "JSON"},
  };
  for (const auto& [statements, words] : table) {
    const auto policy = parse_policy(R"({"Statement":)" + statements + "}");
    EXPECT_THAT(policy ? "accepted" : policy.error().message, testing::HasSubstr(words));
  }
  EXPECT_FALSE(parse_policy("{}"));
}

}  // namespace
}  // namespace keelson::api::sqs
