#include <keelson/storm.h>
using namespace keelson;
using namespace keelson::scenarios;

KEELSON_TEST(Leader, IsReplacedUnderLoad) {
  ClusterStorm storm(context);
  std::set<std::string> stored;
  storm.before_faults([](auto& s3) { s3.until_done([&] { return s3.create_bucket("mine"); }); });
  storm.add_workload(rc::gen::inRange(1, 100), [&](ClusterClient& s3, int number) {
    const std::string key = std::to_string(number);
    if (s3.put_object("mine", key, "cat").is_done()) stored.insert(key);
  });
  const auto replace_leader = [](ClusterScript& s) {
    const NodeId old_leader = s.latest_leader();
    s.strike(FaultKind::isolate, old_leader, std::chrono::seconds(1));
    for (const GroupId group : s.groups()) {
      s.set_role(group, NodeId(4), MemberRole::voter);
      s.set_role(group, old_leader, MemberRole::none);
    }
  };
  storm.add_script_under_load(replace_leader, /*spare_nodes=*/1);
  storm.after_faults([&](ClusterClient& s3) {
    const auto keys = s3.until_done([&] { return s3.list_objects("mine"); });
    EXPECT_TRUE(std::ranges::includes(keys, stored));
  });
  storm.run();
}
