#include "core/kv/tokens.h"

#include <gtest/gtest.h>

#include "core/kv/token_filter.h"

namespace keelson::kv {
namespace {

TEST(TokensTest, ATaggedTokenNamesItsCallAndItsFirstKey) {
  for (const Bytes& key : {Bytes("k"), Bytes("\xff\xff"), Bytes(3000, 'k')}) {
    for (const bool is_first : {false, true}) {
      const Batch batch{"c", {{key}}, {}, /*may_be_repeated=*/true, is_first};
      const Bytes token = tagged_token(batch, 1);
      const TokenParts parts = TokenParts::of(token);
      EXPECT_EQ(parts.form, TokenParts::Form::tagged);
      EXPECT_EQ(parts.call, "c");
      EXPECT_EQ(parts.is_first_attempt, is_first);
      EXPECT_TRUE(parts.range().contains(key) && !parts.range().contains("l"));
      EXPECT_LT(token.size(), 40U);
      EXPECT_NE(token, tagged_token(batch, 2));
      EXPECT_EQ(TokenFilter::name_of(token), TokenFilter::name_of("c"));
    }
  }
}

TEST(TokensTest, TokensOfEarlierReleasesAreBareAndMayHaveHadAnyKey) {
  for (const Bytes& token : {Bytes(16, 't'), Bytes(18, '\0'), Bytes(12, 'x') + '\0' + "tag"}) {
    const TokenParts parts = TokenParts::of(token);
    EXPECT_EQ(parts.form, TokenParts::Form::bare);
    EXPECT_EQ(parts.call, token);
    EXPECT_EQ(parts.range(), KeyRange());
    EXPECT_EQ(TokenParts::of(own_token(token)).form, TokenParts::Form::own);
  }
}

}  // namespace
}  // namespace keelson::kv
