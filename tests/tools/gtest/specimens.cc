// Tests as users write them. Many fail on purpose, and test_macros.py reads what they print.
#include <keelson/test.h>

#include <random>

using namespace keelson;
using namespace keelson::scenarios;
using namespace std::chrono_literals;

constexpr Deadline kNever = Deadline::never();

void on_a_machine(RunContext& context, sim::Machine::Program program) {
  context.world.add_machine("server").start(std::move(program));
  context.run_for(1s);
}

void load_settings(Env& env) {
  *env.disk.open("settings", OpenMode::existing, kNever);
}
void roll_dice(Env&) {
  std::random_device()();
}
void parse_header(Env&) {
  throw std::runtime_error("no header");
}
void nap(Env& env) noexcept {
  env.scheduler.sleep_for(1h);
}

KEELSON_TEST(Fails, Expect) {
  on_a_machine(context, [](Env&) { EXPECT_EQ(1 + 1, 3) << "a bad \xff sum"; });
}
KEELSON_TEST(Fails, Assert) {
  on_a_machine(context, [](Env&) { ASSERT_LT(2, 1); });
}
KEELSON_TEST(Fails, RcAssert) {
  on_a_machine(context, [](Env&) { RC_ASSERT(2 < 1); });
}
KEELSON_TEST(Fails, RcAssertInTheBody) {
  RC_ASSERT(3 < 1);
}
KEELSON_TEST(Fails, Promise) {
  context.fail("order", "the first failure");
  FAIL();
}
KEELSON_TEST(Fails, Result) {
  on_a_machine(context, load_settings);
}
KEELSON_TEST(Fails, Tripwire) {
  on_a_machine(context, roll_dice);
}
KEELSON_TEST(Fails, Exception) {
  on_a_machine(context, parse_header);
}
KEELSON_TEST(Fails, NeverRuns) {
  context.world.add_machine("server").start(nap);
}
KEELSON_TEST(Fails, Cancellation) {
  on_a_machine(context, [](Env& env) {
    TaskGroup group(env.scheduler);
    group.spawn("napper", [&] { nap(env); });
    env.scheduler.sleep_for(1ms);
  });
}

KEELSON_PROPERTY(Fails, Abort, (const std::vector<unsigned>& numbers, unsigned limit)) {
  on_a_machine(context, [&](Env&) {
    if (numbers.size() >= 2 && limit >= 10) std::abort();
  });
}

KEELSON_TEST(Fails, AfterAFault) {
  sim::Machine& server = context.world.add_machine("server");
  server.start(nap);
  const FaultProfile profile = FaultProfile().none().set(FaultKind::crash, 1000);
  Nemesis nemesis(context.world, {.nodes = {&server}},
                  draw_fault_plan(context.choices, 1, 5s, profile));
  nemesis.start();
  context.run_for(6s);
  EXPECT_EQ(server.incarnation(), 1U);
}

KEELSON_TEST(Odd, Exits) {
  std::_Exit(0);
}
KEELSON_TEST(Odd, Discards) {
  RC_DISCARD("never");
}
KEELSON_TEST(Odd, Skips) {
  GTEST_SKIP() << "not today";
}

KEELSON_TEST(Passes, Prints) {
  std::printf("drew %lu\n", context.choices.stream("test").choose(UINT64_MAX));
}

KEELSON_PROPERTY(Passes, Precondition, (int number)) {
  on_a_machine(context, [&](Env&) { RC_PRE(number % 2 == 0); });
  EXPECT_EQ(number % 2, 0);
}

class PassesWithFixture : public testing::Test {
 protected:
  void SetUp() override { runs_ = 10; }
  int runs_ = 0;
};
TEST_F(PassesWithFixture, BesideAnOrdinaryTest) {
  EXPECT_EQ(runs_, 10);
}
KEELSON_TEST_F(PassesWithFixture, EachRunHasACopy) {
  EXPECT_EQ(++runs_, 11);
}

struct Goodbye {
  ~Goodbye() { action(); }
  std::function<void()> action;
};

KEELSON_PROPERTY(Passes, ADeadMachineHasNoEffect, (bool loses_power)) {
  int connections = 0;
  context.world.add_machine("peer").start([&](Env& env) {
    const auto listener = *env.network.listen("peer:1");
    while (listener->accept(kNever)) ++connections;
  });
  bool has_gone_on = false;
  sim::Machine& server = context.world.add_machine("server");
  server.start([&](Env& env) {
    const auto file = *env.disk.open("log", OpenMode::create, kNever);
    *env.disk.sync_directory("", kNever);
    const auto listener = *env.network.listen("server:1");
    const auto peer = *env.network.connect("peer:1", kNever);
    const std::vector<std::function<void()>> effects = {
        [&] { *file->pwrite("ghost", 0, kNever); },
        [&] { *file->truncate(5, kNever); },
        [&] { *file->sync(kNever); },
        [&] { *env.disk.remove("log", kNever); },
        [&] { *env.disk.sync_directory("", kNever); },
        [&] { *peer->write("ghost", kNever); },
        [&] { *listener->accept(kNever); },
        [&] { *env.network.listen("server:2"); },
        [&] { *env.network.connect("peer:1", kNever); },
        [&] { env.process.fail_stop("ghost"); },
        [&] {
          ADD_FAILURE();
          RC_FAIL("ghost");
        }};
    const std::size_t effect = *within<std::size_t>(0, effects.size() - 1);
    const Goodbye goodbye{[&] {
      effects[effect]();
      has_gone_on = true;
    }};
    env.scheduler.sleep_for(1h);
  });
  context.run_for(1s);
  loses_power ? server.crash() : server.kill();
  server.start([](Env& env) {
    EXPECT_EQ(*(*env.disk.open("log", OpenMode::existing, kNever))->size(), 0U);
    EXPECT_TRUE(env.network.listen("server:2"));
  });
  context.run_for(1s);
  EXPECT_FALSE(server.is_running());
  EXPECT_FALSE(has_gone_on);
  EXPECT_EQ(connections, 1);
}
