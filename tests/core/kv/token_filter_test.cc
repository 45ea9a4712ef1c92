#include "core/kv/token_filter.h"

#include <gtest/gtest.h>

#include <string>

#include "core/kv/rows.h"

namespace keelson::kv {
namespace {

Bytes row_of_token(const std::string& token) {
  return Bytes(kTokenRows) + TokenFilter::name_of(token);
}

TEST(TokenFilterTest, ItKnowsEveryRowAndFewOtherTokens) {
  TokenFilter filter;
  EXPECT_FALSE(filter.may_have("0"));
  for (int i = 0; i < 10'000; ++i) filter.add(row_of_token(std::to_string(i)), Timestamp(1 + i));
  int others = 0;
  for (int i = 0; i < 10'000; ++i) {
    ASSERT_TRUE(filter.may_have(std::to_string(i)));
    others += filter.may_have("other " + std::to_string(i)) ? 1 : 0;
  }
  EXPECT_LT(others, 300);
}

TEST(TokenFilterTest, ItForgetsRowsOnlyWhenAllAreTooOld) {
  TokenFilter filter;
  const Timestamp first(1);
  filter.add(row_of_token("first"), first);
  filter.add(row_of_token("second"), first + kTokenRowLife);
  EXPECT_TRUE(filter.may_have("first"));
  filter.add(row_of_token("third"), first + 3 * kTokenRowLife);
  EXPECT_FALSE(filter.may_have("second"));
  EXPECT_TRUE(filter.may_have("third"));
}

}  // namespace
}  // namespace keelson::kv
