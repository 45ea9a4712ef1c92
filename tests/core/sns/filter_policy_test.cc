#include "core/sns/filter_policy.h"

#include <gtest/gtest.h>

namespace keelson::api::sns {
namespace {

TEST(FilterPolicyTest, AnAttributeMatchesOneEntryOfItsList) {
  const std::tuple<std::string, sqs::MessageAttribute, bool> table[] = {
      {R"("x","y")", {"String", "y"}, true},
      {R"("x")", {"String", "X"}, false},
      {R"("x")", {"Binary", "x"}, false},
      {R"("5")", {"Number", "5"}, false},
      {"5", {"String", "5"}, false},
      {"301.5", {"Number.float", " +3.015e+2 "}, true},
      {"0.3", {"Number", ".30"}, true},
      {"-0.00001", {"Number", "0"}, false},
      {"true", {"String.Array", R"([1,true])"}, true},
      {"null", {"String.Array", R"(["null"])"}, false},
      {R"({"prefix":"or"})", {"String", "order"}, true},
      {R"({"prefix":"or"})", {"String", "for"}, false},
      {R"({"anything-but":"x"})", {"String", "y"}, true},
      {R"({"anything-but":[1,2]})", {"Number", "2.0"}, false},
      {R"({"anything-but":["x"]})", {"String.Array", R"(["x","y"])"}, true},
      {R"({"anything-but":{"prefix":"or"}})", {"String", "order"}, false},
      {R"({"numeric":[">",0,"<=",150]})", {"Number", "150"}, true},
      {R"({"numeric":[">",0,"<=",150]})", {"Number", "0"}, false},
      {R"({"numeric":["<",-1.5]})", {"Number", "-1e100"}, true},
      {R"({"numeric":["=",0]})", {"Number", "1e-99999"}, true},
      {R"({"exists":true})", {"String", "x"}, true},
      {R"({"exists":false})", {"String", "x"}, false},
  };
  for (const auto& [entries, attribute, expected] : table) {
    const auto policy = FilterPolicy::parse(R"({"a":[)" + entries + R"(],"b":["1"]})");
    ASSERT_TRUE(policy) << policy.error().message;
    const sqs::MessageAttribute one{"String", "1"};
    EXPECT_EQ(policy->matches({{"a", attribute}, {"b", one}}), expected) << entries;
    EXPECT_FALSE(policy->matches({{"a", attribute}})) << entries;
    EXPECT_EQ(policy->matches({{"b", one}}), entries == R"({"exists":false})") << entries;
  }
}

TEST(FilterPolicyTest, UnsupportedAndMalformedPoliciesAreRefused) {
  for (const std::string list :
       {"[", "[]", R"("x")", R"({"b":["x"]})", R"([["x"]])", R"([{"suffix":"x"}])", "[1e12]",
        "[1e999]", R"([{"prefix":1}])", R"([{"exists":"yes"}])", R"([{"anything-but":[]}])",
        R"([{"numeric":[">"]}])", R"([{"numeric":["!=",1]}])", R"([{"numeric":[">","1"]}])",
        R"([{"numeric":[">",2,"<",1]}])", R"([1],"$or":[1])"}) {
    EXPECT_FALSE(FilterPolicy::parse(R"({"a":)" + list + "}")) << list;
  }
  EXPECT_TRUE(FilterPolicy::parse("{}")->matches({}));
}

}  // namespace
}  // namespace keelson::api::sns
