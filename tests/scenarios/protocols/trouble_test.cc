
#include <gtest/gtest.h>

#include "scenarios/programs/protocols/base/store.h"
#include "scenarios/programs/protocols/base/wire.h"

namespace keelson::programs {
namespace {

TEST(TroubleTest, MoreWordsKeepTheFields) {
  const Trouble trouble = as_lag(unexpected_reply("n1:1", "no")).prefixed("n2 answered well; ");
  EXPECT_EQ(trouble.reply, "'no'");
  EXPECT_TRUE(trouble.may_be_lag);
  EXPECT_TRUE(as_lag("").empty());
  EXPECT_FALSE(as_lag("").may_be_lag);
}

}  // namespace
}  // namespace keelson::programs
