#include "admin/login/login_limits.h"

#include <gtest/gtest.h>

#include "tests/core/runtime/manual_clock.h"

namespace keelson::admin {
namespace {

using namespace std::chrono_literals;

TEST(LoginLimits, FiveWrongSecretsAMinuteFromOneAddressWhateverItsPort) {
  ManualClock clock;
  LoginLimits limits(clock);
  for (int i = 0; i < 5; ++i) {
    EXPECT_FALSE(limits.wait_of("10.0.0.1:" + std::to_string(1000 + i), "alice").has_value());
    limits.count_failure("10.0.0.1:" + std::to_string(1000 + i), "alice");
    clock.advance_to(clock.now() + 1s);
  }
  EXPECT_EQ(limits.wait_of("10.0.0.1:2000", "alice"), Duration(55s));
  EXPECT_FALSE(limits.wait_of("10.0.0.2:2000", "alice").has_value());
  clock.advance_to(clock.now() + 55s);
  EXPECT_FALSE(limits.wait_of("10.0.0.1:2000", "alice").has_value());
}

TEST(LoginLimits, WhoeverSharesAnAddressIsNotLockedOut) {
  ManualClock clock;
  LoginLimits limits(clock);
  for (std::size_t i = 0; i < LoginLimits::kRemembered; ++i)
    limits.count_failure("10.0.0.1:1", "eve");
  EXPECT_TRUE(limits.wait_of("10.0.0.1:1", "eve").has_value());
  EXPECT_FALSE(limits.wait_of("10.0.0.1:1", "alice").has_value());
}

TEST(LoginLimits, FromAllAddressesTogetherAKeyHasALimitToo) {
  ManualClock clock;
  LoginLimits limits(clock);
  for (std::size_t i = 0; i < LoginLimits::kFromAll; ++i) {
    const std::string peer = "10.0.1." + std::to_string(i) + ":1";
    EXPECT_FALSE(limits.wait_of(peer, "alice").has_value());
    limits.count_failure(peer, "alice");
  }
  EXPECT_EQ(limits.wait_of("10.0.2.1:1", "alice"), Duration(1min));
  EXPECT_FALSE(limits.wait_of("10.0.2.1:1", "bob").has_value());
}

}  // namespace
}  // namespace keelson::admin
