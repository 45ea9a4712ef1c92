// A project with AddressSanitizer and its own macros, which links libraries that have neither.
// test_macros.py runs it. With an argument, it uses freed memory.
#define CHECK(what) what
#define TRY(what) what

#include <cstdio>
#include <vector>

#include "core/runtime/env.h"
#include "sim/machine.h"
#include "tools/gtest/simulation.h"

static_assert(CHECK(1) + TRY(2) == 3);

int main(int argc, char** /*argv*/) {
  using namespace std::chrono_literals;
  const auto serve = [argc](keelson::Env& env) {
    std::vector<int> sessions{1};
    const int* const volatile first = sessions.data();
    env.scheduler.sleep_for(1ms);
    if (argc > 1) sessions.resize(1000);
    env.scheduler.sleep_for(*first * 1h);
  };
  const auto body = [&](keelson::scenarios::RunContext& context) {
    keelson::sim::Machine& server = context.world.add_machine("server");
    for (int i = 0; i < 3; ++i) {
      server.start(serve);
      context.run_for(1s);
      server.crash();
    }
  };
  const keelson::gtest::TestVerdict verdict = keelson::gtest::run_seeds({"Sanitized.Server", body});
  std::puts(verdict.text.c_str());
  return verdict.ending == keelson::gtest::Ending::passed ? 0 : 1;
}
