// Tests with settings in their code, and others whose runs test_settings.py counts.
#include <keelson/test.h>
#include <unistd.h>

#include <fstream>

#include "sim/tripwire/tripwire.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

// Unlike the output, the file also shows the runs that repeat a seed.
void note_run(RunContext& context) {
  const std::uint64_t drawn = context.choices.stream("test").choose(UINT64_MAX);
  const sim::TripwireLifted lifted;
  std::ofstream("runs", std::ios::app) << drawn << '\n';
}

KEELSON_TEST(Settings, Default) {
  note_run(context);
}
KEELSON_TEST(Settings, Seeds, .seeds = 7) {
  note_run(context);
}
KEELSON_PROPERTY(Settings, FirstSeed, (bool /*flag*/), .seeds = 2, .first_seed = 6, .jobs = 1) {
  note_run(context);
}
KEELSON_TEST(Settings, Time, .time = 200ms) {
  note_run(context);
}
KEELSON_TEST(Settings, SeedsBeforeTime, .seeds = 3, .time = 1h) {
  note_run(context);
}
KEELSON_TEST(Settings, NoTime, .time = 1ns) {
  note_run(context);
}
KEELSON_TEST(Settings, NoSeeds, .seeds = 0) {}

KEELSON_PROPERTY(Settings, NoShrinking, (unsigned number), .shrink_time = 0s) {
  EXPECT_LT(number, 10U);
}

KEELSON_TEST(Settings, VariableInBody) {
  setenv("KEELSON_SEEDS", "1000", /*overwrite=*/1);
}

KEELSON_PROPERTY(Settings, DiffersAfterDiscards, (), .seeds = 1) {
  RC_PRE(context.choices.stream("test").choose(8) == 7);
  context.world.add_machine("server").start(
      [](Env& env) { env.log.event("server", std::to_string(getpid())); });
  context.run_for(1s);
}

// The variable stands for a rebuild with an edit.
KEELSON_PROPERTY(Rare, Failure, (unsigned number)) {
  const char* const least = std::getenv("LEAST_BAD");
  if (context.choices.stream("test").choose(50) == 49) {
    EXPECT_LT(number, least == nullptr ? 10 : std::stoul(least));
  }
}

KEELSON_TEST(Traces, OfTwoClients) {
  SCOPED_TRACE("the whole test");
  const auto order = [&](const char* name, sim::Duration takes, bool is_lost) {
    context.world.add_machine(name).start([=](Env& env) {
      SCOPED_TRACE(testing::Message() << "order " << name);
      env.scheduler.sleep_for(takes);
      SCOPED_TRACE(7);
      EXPECT_FALSE(is_lost);
    });
  };
  order("A", 1ms, false);
  order("B", 2ms, true);
  order("C", 3ms, false);
  context.run_for(1s);
}

}  // namespace
}  // namespace keelson::scenarios
