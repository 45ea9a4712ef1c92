#include <keelson/cluster.h>
using namespace keelson;
using namespace keelson::scenarios;

KEELSON_TEST(Primary, IsNeverAStaleLeader) {
  ClusterStorm storm(context, {.with = {"replaced_leader"}, .draws_parts = false});
  storm.add_leader_probe("/primary", [](const RouteCall& call) {
    return api::HttpResponse{.status = call.is_rightful_leader() ? 200 : 503};
  });
  storm.run();
}
