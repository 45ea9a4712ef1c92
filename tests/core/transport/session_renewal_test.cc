#include <gtest/gtest.h>

#include "tests/core/transport/transport_fixture.h"

namespace keelson::raft {
namespace {

using namespace std::chrono_literals;

class SessionRenewalTest : public TransportTest {
 protected:
  void start_both(Duration ping_interval) {
    TransportOptions options;
    options.secret = "old";
    options.ping_interval = ping_interval;
    for (const std::size_t number : {1, 2}) {
      machine(number).kill();
      start(number, options);
    }
    ASSERT_TRUE(connect());
  }
  void renew(std::size_t number, const std::vector<Bytes>& secrets) {
    machine(number).spawn("reload", [this, number, secrets](Env&) {
      endpoint(number).transport.renew_secrets(secrets);
    });
  }
};

TEST_F(SessionRenewalTest, NoCallFailsWhileTheSecretIsReplaced) {
  start_both(3s);
  const std::vector<Bytes> passes[] = {{"old", "new"}, {"new", "old"}, {"new"}};
  for (const auto& secrets : passes) {
    for (const std::size_t number : {1, 2}) {
      std::optional<Result<Bytes>> under_way;
      std::optional<Result<Bytes>> held;
      call("slow", 5s, under_way);
      world_.run_for(100ms);
      renew(number, secrets);
      world_.run_for(100ms);
      call("next", 5s, held);
      world_.run_for(6s);
      EXPECT_TRUE(under_way && under_way->has_value());
      EXPECT_TRUE(held && held->has_value());
    }
  }
}

TEST_F(SessionRenewalTest, ABusySessionEndsWithItsSecret) {
  start_both(500ms);
  renew(1, {"old", "new"});
  world_.run_for(2s);
  std::optional<Result<Bytes>> under_way;
  call("slow", 5s, under_way);
  world_.run_for(100ms);
  ASSERT_TRUE(connected(2, 1));
  renew(2, {"new"});
  world_.run_for(600ms);
  EXPECT_FALSE(world_.run_until([this] { return connected(2, 1); }, world_.now() + 10s));
  renew(1, {"new"});
  EXPECT_TRUE(connect());
}

TEST_F(SessionRenewalTest, TheSameSecretsKeepTheSession) {
  start_both(500ms);
  renew(1, {"old"});
  EXPECT_FALSE(world_.run_until([this] { return !connected(1, 2); }, world_.now() + 5s));
}

}  // namespace
}  // namespace keelson::raft
