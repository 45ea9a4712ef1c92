#include <keelson/storm.h>

using namespace keelson::scenarios;

KEELSON_PROPERTY(Cluster, KeepsAcknowledgedObjects, ()) {
  ClusterStorm storm(context, {.with = {"replaced_leader"}});
  std::set<std::string> acknowledged;
  storm.before_faults([](ClusterClient& client) {
    while (!client.create_bucket("photos").is_done()) continue;
  });
  storm.add_workload(rc::gen::inRange(1, 100), [&](ClusterClient& client, int number) {
    const std::string key = std::to_string(number);
    if (client.probe(number).value) client.use_node(number);  // A balancer does the same.
    if (client.put_object("photos", key, "cat").is_done()) acknowledged.insert(key);
  });
  storm.after_faults([&](ClusterClient& client) {
    auto listing = client.list_objects("photos");
    while (!listing.is_done()) listing = client.list_objects("photos");
    for (const auto& key : acknowledged) EXPECT_EQ(std::ranges::count(listing.value, key), 1);
  });
  storm.run();
}
