// Debian's memcached in a storm: it may forget, but never tells an old value.
#include <fmt/format.h>

#include "core/runtime/env.h"
#include "sim/kernel/program.h"
#include "tests/sim/kernel/storm.h"

namespace keelson::packaged {
namespace {

using namespace std::chrono_literals;

Program memcached() {
  return {.path = "/usr/bin/memcached",
          .arguments = {"-U", "0", "-l", "10.0.0.1", "-u", "nobody", "-m", "16"}};
}

// Counts up below one key. A request whose outcome is unknown may take effect much later, so a new
// key is taken after one.
void count_up(Env& env, int& answers) {
  int generation = 0;
  while (true) {
    Conversation conversation(env, "n1:11211");
    ++generation;
    for (int value = 1; conversation.is_open(); ++value) {
      const std::string text = std::to_string(value);
      const auto stored = conversation.ask(
          fmt::format("set count{} 0 0 {}\r\n{}\r\n", generation, text.size(), text), "\r\n");
      const auto found = conversation.ask(fmt::format("get count{}\r\n", generation), "END\r\n");
      if (!stored || !found) break;
      EXPECT_EQ(*stored, "STORED\r\n");
      EXPECT_EQ(*found,
                fmt::format("VALUE count{} 0 {}\r\n{}\r\nEND\r\n", generation, text.size(), text));
      ++answers;
      env.scheduler.sleep_for(50ms);
    }
    env.scheduler.sleep_for(100ms);
  }
}

class MemcachedTest : public PackagedTest {};

TEST_F(MemcachedTest, SurvivesStormsInTheSameWayTwice) {
  expect_one_digest(3, [](SmallWorld& small) {
    int answers = 0;
    small.start(small.n1, memcached());
    small.n2.start([&](Env& env) { count_up(env, answers); });
    let_it_storm(small, {&small.n1}, 10s);
    EXPECT_GT(answers, 50);
    EXPECT_TRUE(small.exits.empty()) << small.exits.back().why;
  });
}

}  // namespace
}  // namespace keelson::packaged
