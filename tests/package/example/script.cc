// A script with each verb of the manual. It is only compiled, to show that <keelson/storm.h> is
// enough for it.
#include <keelson/storm.h>

using namespace keelson;
using namespace keelson::scenarios;
using namespace std::chrono_literals;

void strike_and_operate(ClusterScript& s) {
  const GroupId group = s.groups().front();
  const NodeId node = s.leader_of(group).value_or(s.draw_node(s.choices()));
  s.strike(FaultKind::isolate, {s.latest_leader(), s.nodes().back()}, 1s);
  s.after(1s, s.strike_until(FaultKind::pause, "follower", "for a second"));
  s.restart(node);
  s.lose_disk(node);
  s.calm_down();
  s.kill(node);
  s.request_stop(node);
  s.set_flags([](NodeConfig&) {});
  s.set_protocol_version(node, 12);
  s.start_node(node);
  s.start_nodes();
  s.set_role(group, node, MemberRole::learner);
  s.hand_over(group, node);
  s.compact(node);
  s.await_voters();
}

// Only the making of a change needs <keelson/cluster.h>.
void reshape(ClusterScript& s, const kv::ShardChange& change) {
  s.change_shards(change);
}

void ask_and_check(ClusterScript& s, NodeId node) {
  s.as_client("no bucket", 1s, [](ClusterClient& client) { client.create_bucket("mine"); });
  s.require(s.ask(node, {"GET", "/"}).status == s.insist({"GET", "/"}).status, "test", "status");
  if (s.ask_admin(node, {"GET", "/admin/healthz/leader"}).status == 0) s.fail("test", "silent");
  s.send_probes(node);
  s.sleep(1s);
  if (s.holds_by(s.now() + 1s, [&] { return s.starts_of(node) > 1; })) s.reached("a restart");
  s.await("start", "no start", 1s, [&] { return s.serving_node(node) != nullptr; });
  s.after(1s, [s, node] { EXPECT_TRUE(s.is_running(node)); });
  s.network().isolate(s.machine(node));
  EXPECT_FALSE(s.disk(node).is_harmed());
}

void name_nodes_by_number(ClusterScript& s) {
  const std::size_t node = s.leader();
  s.machine(node).pause();
  s.restart(node);
  s.lose_disk(node);
  s.ask(node, {"GET", "/"});
  s.ask_admin(node, {"GET", "/"});
  s.set_role(GroupId(0), node, MemberRole::none);
  s.hand_over(GroupId(0), 1);
  s.compact(1);
}
