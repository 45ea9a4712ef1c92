// A storm fails in the way that the variable DEED names. test_blame.py reads whom its report
// blames.
#include <keelson/cluster.h>

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

KEELSON_TEST(Blame, Deed) {
  const char* const chosen = std::getenv("DEED");
  const std::string deed = chosen == nullptr ? "" : chosen;
  ClusterOptions options{.voters = 1, .draws_parts = false, .faults = {.span = 100ms}};
  if (deed == "no time to heal") options.liveness_bound = 1us;
  ClusterStorm storm(context, options);
  storm.add_client([&](ClusterClient& client) {
    EXPECT_NE(deed, "assertion");
    if (deed == "promise") context.fail("lease", "two clients hold the lock");
    if (deed == "crash of a client") std::abort();
    if (deed == "crash of a node")
      context.world.machine("n1").spawn("bug", [](Env&) { std::abort(); });
    client.sleep_for(deed == "endless client" ? 1h : 1ms);
  });
  storm.add_invariant("calm", [&] { return deed != "invariant"; });
  storm.add_script([&](ClusterScript& script) {
    script.require(deed != "script", "lease", "two holders");
    script.await("order", "no order came", 10ms, [&] { return deed != "wait of a script"; });
  });
  storm.run();
  context.demand("order", "no order came", 1ms, [&] { return deed != "demand"; });
}

}  // namespace
}  // namespace keelson::scenarios
