// Debian's redis with an append-only file, in a storm with losses of power: an increment that was
// acknowledged is never undone.
#include <fmt/format.h>

#include <charconv>

#include "core/runtime/env.h"
#include "sim/kernel/program.h"
#include "tests/sim/kernel/storm.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;

Program redis() {
  return {.path = "/usr/bin/redis-server",
          .arguments = {"--bind", "10.0.0.1", "--protected-mode", "no", "--appendonly", "yes",
                        "--appendfsync", "always", "--save", "", "--dir", "/var/lib/redis"},
          .user = "redis"};
}

struct Increments {
  int answers = 0;
  int undone = 0;  // Answers that are no larger than an earlier one.
};

// Increments one number again and again. A request without an answer may have had an effect.
void increment(Env& env, Increments& increments) {
  int last = 0;
  while (true) {
    Conversation conversation(env, "n1:6379");
    while (const auto answer = conversation.ask("INCR count\r\n", "\r\n")) {
      if (answer->starts_with("-LOADING")) break;
      int value = 0;
      std::from_chars(answer->data() + 1, answer->data() + answer->size(), value);
      ++increments.answers;
      if (value <= last) ++increments.undone;
      last = value;
      env.scheduler.sleep_for(50ms);
    }
    env.scheduler.sleep_for(100ms);
  }
}

class RedisTest : public PackagedTest {};

TEST_F(RedisTest, KeepsWhatItAcknowledged) {
  expect_one_digest(2, [](SmallWorld& small) {
    keep_names(small.n1);  // The next test shows why.
    Increments increments;
    small.start(small.n1, redis());
    small.n2.start([&](Env& env) { increment(env, increments); });
    let_it_storm(small, {&small.n1}, 10s);
    EXPECT_GT(increments.answers, 50);
    EXPECT_EQ(increments.undone, 0);
    EXPECT_TRUE(small.exits.empty()) << small.exits.back().why << small.output;
  });
}

// redis 7.0 makes the folder of its append-only files, and never syncs the one that this is in. An
// early loss of power takes the folder's name, and with it all that was acknowledged.
TEST_F(RedisTest, LosesItsFolderInAnEarlyLossOfPower) {
  expect_one_digest(1, [](SmallWorld& small) {
    Increments increments;
    small.start(small.n1, redis());
    small.n2.start([&](Env& env) { increment(env, increments); });
    small.run_for(2s);
    EXPECT_EQ(increments.undone, 0);
    small.n1.crash();
    small.n1.restart();
    small.run_for(5s);
    EXPECT_EQ(increments.undone, 1);
  });
}

}  // namespace
}  // namespace keelson::packaged
