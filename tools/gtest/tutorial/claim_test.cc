#include <keelson/storm.h>
using namespace keelson::scenarios;

KEELSON_TEST(Claim, NoStaleLeaderAnswers200, .must_reach = {kStaleProbes}) {
  ClusterStorm storm(context, {.with = {"replaced_leader"}, .sends_probes = false});
  std::uint64_t newest = 0;  // A leader of this term has answered 200.
  const auto probe = [&](ClusterClient& client, int node) {
    const std::uint64_t known = newest;
    const auto [status, term] = client.probe(node, ProbedListener::admin).value;
    if (status != 200) return;
    EXPECT_GE(term, known) << "n" << node << " is stale";
    newest = std::max(newest, term);
  };
  storm.add_workload(rc::gen::element(1, 2, 3), probe, /*clients=*/6);
  storm.run();
}
