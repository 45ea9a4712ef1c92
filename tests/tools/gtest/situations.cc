// One small system in the situations of tests/tools/test_fronts.py, as a test and as a scenario.
#include <keelson/test.h>
#include <unistd.h>

#include "tools/simulate/program.h"

namespace keelson::scenarios {
namespace {

bool is_in(std::string_view situation) {
  const char* const chosen = std::getenv("SITUATION");
  return chosen != nullptr && chosen == situation;
}

void keep_a_file(Env& env, RunContext& context, bool is_first) {
  if (is_in("a run that does not repeat")) env.log.event("server", std::to_string(getpid()));
  if (is_in("a crash") && !is_first) std::abort();
  if (!env.disk.open("data", is_first ? OpenMode::create : OpenMode::existing, Deadline::never())) {
    context.fail("durable", "the file is gone");
  }
  if (!is_in("a bug") && !is_in("an edited bug")) *env.disk.sync_directory("", Deadline::never());
  (void)env.stop_requested.wait(Deadline::never());
}

void run_situation(RunContext& context) {
  using namespace std::chrono_literals;
  std::puts("a scenario may print");
  sim::Machine& server = context.world.add_machine("server");
  server.start([&](Env& env) { keep_a_file(env, context, server.incarnation() == 1); });
  context.run_for(1s);
  // The edit adds a node, at which the stored fault now aims.
  std::vector nodes = {&server};
  if (is_in("an edited bug")) {
    nodes.insert(nodes.begin(), &context.world.add_machine("cache"));
    nodes[0]->start([](Env& env) { env.scheduler.sleep_for(1h); });
  }
  const FaultProfile profile = FaultProfile().none().set(FaultKind::crash, 1000);
  Nemesis nemesis(context.world, {.nodes = nodes},
                  draw_fault_plan(context.choices, nodes.size(), 3s, profile));
  if (!is_in("no fault struck")) nemesis.start();
  context.run_for(4s);
  if (is_in("no check ran")) context.world.add_machine("audit").start([](Env&) {});
}

KEELSON_TEST(Fronts, Situation) {
  run_situation(context);
}

}  // namespace
}  // namespace keelson::scenarios

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc == 1) return RUN_ALL_TESTS();
  return keelson::simulate::run_program(argc, argv,
                                        {{"situation", "", {}, keelson::scenarios::run_situation}});
}
