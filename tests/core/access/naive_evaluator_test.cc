// Compares decide() with the naive evaluator on generated policies and requests. One run has 4,000
// cases; this runs 100,000 different ones:
//
//   aws_test --gtest_filter='TwoEvaluators.*' --gtest_shuffle --gtest_random_seed=1
//   --gtest_repeat=25
#include "tests/core/access/naive_evaluator.h"

#include <gtest/gtest.h>

#include "core/access/decision.h"

namespace keelson::access {
namespace {

using Words = std::vector<std::string>;

const std::string kIamArn = "arn:aws:iam::000000000000:";
const std::string kQueueArn = "arn:aws:sqs:us-east-1:000000000000:jobs";
const std::string kTopicArn = "arn:aws:sns:us-east-1:000000000000:news";

// A condition key, with the operators and values that fit it.
struct KeySample {
  std::string key;
  Words operators, in_policy, in_request;
};

const Words kStringOperators = {
    "StringEquals",  "StringNotEquals",        "StringLike",
    "StringNotLike", "StringEqualsIgnoreCase", "StringNotEqualsIgnoreCase"};
const Words kArnOperators = {"ArnEquals", "ArnLike", "ArnNotEquals", "ArnNotLike", "StringEquals"};
const Words kNumberOperators = {"NumericEquals",         "NumericNotEquals",
                                "NumericLessThan",       "NumericGreaterThan",
                                "NumericLessThanEquals", "NumericGreaterThanEquals"};
const KeySample kKeySamples[] = {
    {"aws:SecureTransport", {"Bool"}, {"true", "false"}, {"true", "false"}},
    {"aws:SourceIp",
     {"IpAddress", "NotIpAddress"},
     {"10.0.0.0/8", "10.1.2.3", "0.0.0.0/0", "10.1.2.0/31"},
     {"10.1.2.3", "10.1.2.1", "11.0.0.1"}},
    {"aws:EpochTime",
     {"DateLessThan", "DateGreaterThanEquals", "DateNotEquals"},
     {"1700000000", "1800000000"},
     {"1700000000", "1750000000"}},
    {"aws:PrincipalArn", kArnOperators, {kIamArn + "root", kIamArn + "user/b*", "*"}, {}},
    {"aws:PrincipalAccount", kStringOperators, {"000000000000", "1*"}, {}},
    {"aws:username", kStringOperators, {"bob", "BOB", "?d?"}, {}},
    {"aws:PrincipalOrgID", kStringOperators, {"o-1", "*"}, {}},
    {"aws:SourceArn",
     kArnOperators,
     {kTopicArn, "arn:aws:sns:eu-west-1:000000000000:news", "arn:aws:s3:::*", "arn:aws:sns:*:*:x"},
     {kTopicArn, "arn:aws:s3:::b"}},
    {"s3:prefix",
     kStringOperators,
     {"", "home/*", "home/${aws:username}/", "Home/Bob/"},
     {"", "home/bob/", "home/*"}},
    {"s3:max-keys", kNumberOperators, {"10", "9.5"}, {"9", "10", "100"}},
    {"s3:TlsVersion", kNumberOperators, {"1.2", "1.3"}, {"1.2", "1.3"}},
    {"s3:x-amz-acl", kStringOperators, {"private", "public-*"}, {"private", "public-read"}},
    {"s3:ExistingObjectTag/team", kStringOperators, {"a", "?"}, {"a", "A", "ab"}},
};

class CaseGenerator {
 public:
  explicit CaseGenerator(std::uint64_t seed) : state_(seed) {}

  naive::Request next() {
    naive::Request request;
    request.principal = pick({"anonymous", "root", "user/ada", "user/bob", "sns.amazonaws.com"});
    pick_target(request);
    for (const KeySample& sample : kKeySamples) {
      if (sample.in_request.empty() || below(4) == 0) continue;
      std::string key = sample.key;
      for (char& c : key) c = static_cast<char>(std::tolower(c));
      request.context[key] = pick(sample.in_request);
    }
    if (below(5) > 0) request.resource_policy = policy(/*has_principal=*/true);
    const bool is_user = request.principal.starts_with("user/");
    for (auto n = is_user ? below(3) : 0; n > 0; --n) {
      request.identity_policies.push_back(policy(false));
    }
    while ((is_user || request.principal == "root") && below(4) == 0) {
      request.session_policies.push_back(policy(false));
    }
    return request;
  }

 private:
  std::size_t below(std::size_t limit) {
    state_ = state_ * 6364136223846793005U + 1442695040888963407U;
    return (state_ >> 33) % limit;
  }
  std::string pick(const Words& words) { return words[below(words.size())]; }
  // Returns one JSON string, or a list of two.
  std::string some(const Words& words) {
    const std::string first = '"' + pick(words) + '"';
    return below(2) == 0 ? first : "[" + first + ",\"" + pick(words) + "\"]";
  }

  void pick_target(naive::Request& request) {
    const std::pair<Words, Words> targets[] = {
        {{"s3:GetObject", "s3:PutObject", "s3:PutObjectAcl", "s3:DeleteObject"},
         {"arn:aws:s3:::b/k", "arn:aws:s3:::b/home/bob/k", "arn:aws:s3:::b/home/${aws:username}/"}},
        {{"s3:ListBucket", "s3:ListBucketVersions", "s3:CreateBucket", "s3:PutBucketPolicy"},
         {"arn:aws:s3:::b", "arn:aws:s3:::bb"}},
        {{"sqs:SendMessage", "sqs:ReceiveMessage", "sqs:SetQueueAttributes"}, {kQueueArn}},
        {{"sns:Publish"}, {kTopicArn}},
        {{"dynamodb:GetItem"}, {"arn:aws:dynamodb:us-east-1:000000000000:table/t"}}};
    const auto& [actions, resources] = targets[below(8) % 5];
    request.action = pick(actions);
    request.resource = pick(resources);
  }

  std::string policy(bool has_principal) {
    std::string text = pick({"{", R"({"Version":"2008-10-17",)", R"({"Version":"2012-10-17",)",
                             R"({"Version":"2012-10-17",)"});
    text += R"("Statement":[)" + statement(has_principal);
    for (auto n = below(3); n > 0; --n) text += "," + statement(has_principal);
    return text + "]}";
  }

  std::string statement(bool has_principal) {
    const bool is_deny = below(3) == 0;
    std::string text = is_deny ? R"({"Effect":"Deny",)" : R"({"Effect":"Allow",)";
    if (has_principal) {
      text += is_deny && below(3) == 0 ? R"("NotPrincipal":)" : R"("Principal":)";
      text += principal() + ",";
    }
    text += below(6) == 0 ? R"("NotAction":)" : R"("Action":)";
    text += some({"*", "*", "*", "s3:*", "S3:get*", "s3:???Object", "s3:*Bucket*", "s3:PutObject",
                  "sqs:*Message", "sns:Publish", "dynamodb:*", "kms:*"});
    text += below(6) == 0 ? R"(,"NotResource":)" : R"(,"Resource":)";
    text += some({"*", "*", "*", "arn:aws:s3:::b", "arn:aws:s3:::b*", "arn:aws:s3:::b/*",
                  "arn:aws:s3:::?/k", "arn:aws:s3:::b/home/${aws:username}/*", "arn:aws:s3:::B/*",
                  kQueueArn, "arn:aws:sqs:eu-west-1:000000000000:j*", "arn:aws:sns:*:*:news",
                  "arn:aws:sqs:us-east-1:111111111111:jobs", "arn:aws:dynamodb:eu-*:*:table/t"});
    if (below(3) == 0) return text + "}";
    text += R"(,"Condition":{)" + condition();
    if (below(4) == 0) text += "," + condition();
    return text + "}}";
  }

  std::string principal() {
    const std::size_t kind = below(6);
    if (kind < 2) return R"("*")";
    if (kind == 2) return R"({"Service":)" + some({"sns.amazonaws.com", "s3.amazonaws.com"}) + "}";
    return R"({"AWS":)" +
           some({"*", "000000000000", kIamArn + "root", kIamArn + "user/ada", kIamArn + "user/bob",
                 kIamArn + "role/bob", "111111111111"}) +
           "}";
  }

  std::string condition() {
    const KeySample& sample = kKeySamples[below(std::size(kKeySamples))];
    if (below(8) == 0) return R"("Null":{")" + sample.key + "\":" + some({"true", "false"}) + "}";
    std::string name = pick({"", "", "", "ForAnyValue:", "ForAllValues:"});
    name += pick(sample.operators);
    name += pick({"", "", "", "IfExists"});
    return '"' + name + "\":{\"" + sample.key + "\":" + some(sample.in_policy) + "}";
  }

  std::uint64_t state_;
};

Policy policy_of(const std::string& document, Policy::Kind kind) {
  auto policy = Policy::parse(document, kind);
  EXPECT_TRUE(policy.has_value()) << document;
  return policy ? *std::move(policy) : Policy();
}

naive::Verdict verdict_of_product(const naive::Request& request) {
  Identity who;
  if (request.principal == "root") who.caller = Caller::root();
  if (request.principal.starts_with("user/"))
    who.caller = Caller::user(request.principal.substr(5));
  if (request.principal.ends_with(".com")) who.caller = Caller::service(request.principal);
  for (const std::string& document : request.identity_policies) {
    who.policies.push_back(policy_of(document, Policy::Kind::of_caller));
  }
  for (const std::string& document : request.session_policies) {
    who.session_policies.push_back(policy_of(document, Policy::Kind::of_caller));
  }
  const bool has_policy = !request.resource_policy.empty();
  const Policy policy =
      has_policy ? policy_of(request.resource_policy, Policy::Kind::of_resource) : Policy();
  const Decision decision = decide(who, request.action, request.resource,
                                   Facts(request.context.begin(), request.context.end()),
                                   {.policy = has_policy ? &policy : nullptr});
  if (decision.is_allowed) return naive::Verdict::allow;
  return decision.is_explicit_deny ? naive::Verdict::explicit_deny : naive::Verdict::implicit_deny;
}

TEST(TwoEvaluators, AgreeOnGeneratedPoliciesAndRequests) {
  constexpr int kCases = 4000;
  const int seed =
      testing::GTEST_FLAG(shuffle) ? testing::UnitTest::GetInstance()->random_seed() : 0;
  CaseGenerator generator(static_cast<std::uint64_t>(seed));
  std::map<naive::Verdict, int> counts;
  for (int i = 0; i < kCases; ++i) {
    const naive::Request request = generator.next();
    const naive::Verdict expected = naive::evaluate(request);
    ASSERT_EQ(verdict_of_product(request), expected)
        << "seed " << seed << ", case " << i << ": " << request.principal << " " << request.action
        << " " << request.resource << "\n"
        << testing::PrintToString(request.context) << "\nresource: " << request.resource_policy
        << "\nidentity: " << testing::PrintToString(request.identity_policies)
        << "\nsession: " << testing::PrintToString(request.session_policies);
    ++counts[expected];
  }
  // Agreement means little unless each verdict is common.
  EXPECT_EQ(counts.size(), 3U);
  for (const auto& [verdict, count] : counts) EXPECT_GT(count, kCases / 20);
}

}  // namespace
}  // namespace keelson::access
