// After each durable step of a recovery, each node in turn loses its power or its disk.
#include "scenarios/node/workloads/operator.h"
#include "tests/core/node/damage_fixture.h"

namespace keelson::scenarios::recovery_steps_test {

using namespace std::chrono_literals;

enum class Accident : std::uint8_t {
  equal_images,
  images_with_cut_logs,
  equal_learner,  // Only the learner n3 can begin the epoch together with the founder n2.
  bad_pages,
};

// Three nodes begin a recovery by themselves. Any two of them have every object.
class Recovering : public DamageBench, private sim::DiskTap {
 public:
  explicit Recovering(Accident accident) : DamageBench(3) {
    accident == Accident::bad_pages ? damage_pages() : restore_images(accident);
    cluster.nodes().set_flags([accident](NodeConfig& config) {
      config.snapshot_chunk_bytes = 32 << 10;
      if (accident != Accident::bad_pages) config.scrub_interval = {};
    });
    cluster.nodes().start();
    EXPECT_TRUE(
        run_until([&] { return count([](auto& core) { return core.is_replaced(); }) > 0; }));
    for (const std::size_t node : {1, 2, 3}) cluster.disk(node).set_tap(this);
  }
  ~Recovering() override {
    for (const std::size_t node : {1, 2, 3}) cluster.disk(node).set_tap(nullptr);
  }

  // Returns false if all replicas are of the new epoch before that.
  bool reach_sync(std::size_t number) {
    EXPECT_TRUE(run_until([&] { return syncs_ >= number || is_over(); }));
    return syncs_ >= number;
  }
  bool is_over() {
    return count([](const raft::Raft& core) {
             const raft::Term term = core.last_log_term();
             return raft::epoch_of(term).value > 0 &&
                    term > raft::first_term_of(raft::epoch_of(term));
           }) == 3;
  }
  bool run_until(const std::function<bool()>& holds, Duration span = 20s) {
    return context.run_until(holds, world.now() + span);
  }
  void strike(std::size_t node, bool wipes) {
    if (cluster.nodes().machine(node).is_running()) cluster.nodes().machine(node).crash();
    if (wipes) cluster.disk(node).wipe();
    cluster.nodes().start();
    // The others cannot always tell what a lost disk had. A restart needs no operator.
    for (int tries = 0; wipes && tries < 8 && !run_until([&] { return is_over(); }, 1s); ++tries)
      follow_advice();
  }

 private:
  int count(bool (*holds)(const raft::Raft&)) {
    int found = 0;
    for (const std::size_t number : {1, 2, 3}) {
      Node* const node = cluster.nodes().node(number);
      found += node != nullptr && holds(node->raft().core(GroupId(0))) ? 1 : 0;
    }
    return found;
  }

  void damage_pages() {
    put_many("small", 36, 400);
    settle();
    stop();
    for (const std::size_t node : {1, 2, 3})
      erase(node, kDatabase, page_with(node, fmt::format("small-{}0", node)), kPage);
  }

  void make_learner(NodeId id) {
    cluster.on(cluster.nodes().leader_of(GroupId(0)).value_or(1), [id](Env& env, Node& node) {
      const raft::Configuration present = node.raft().core(GroupId(0)).configuration();
      const auto step = step_to_role(present, id, MemberRole::learner);
      EXPECT_TRUE(node.raft().change_configuration(GroupId(0), step.value(), present.index,
                                                   Deadline::in(env.clock, 1s)));
    });
  }

  // No disk has room for a second copy.
  void restore_images(Accident accident) {
    put_many("large", 4, 150'000);
    if (accident == Accident::equal_learner) make_learner(NodeId(3));
    settle();
    std::vector<sim::DiskContent> images;
    for (const std::size_t node : {1, 2, 3}) {
      cluster.put("passing", 10);
      cluster.remove("passing");
      if (accident != Accident::equal_images) cluster.compact();
      world.run_for(600ms);
      images.push_back(cluster.disk(node).visible_content());
    }
    if (accident == Accident::equal_learner) images[1] = cluster.disk(2).visible_content();
    stop();
    for (const std::size_t node : {1, 2, 3}) {
      cluster.disk(node).fill(images[node - 1]);
      cluster.disk(node).leave_free(450'000);
    }
  }

  void on_synced(const sim::Machine&, const std::string&) override { ++syncs_; }
  void on_write(const sim::Machine&, const std::string&, std::uint64_t, BytesView) override {}
  void on_truncate(const sim::Machine&, const std::string&, std::uint64_t) override {}
  void on_power_loss(const sim::Machine&) override {}

  std::size_t syncs_ = 0;
};

class RecoveryStepsTest : public testing::TestWithParam<Accident> {};

TEST_P(RecoveryStepsTest, NoObjectIsLostWithOneNode) {
  // Long snapshots have many syncs that are alike, so the six faults take turns at those.
  const std::size_t stride = GetParam() == Accident::images_with_cut_logs ? 5 : 1;
  for (std::size_t turn = 0; !HasFailure(); turn += stride) {
    const std::size_t node = 1 + turn % 3;
    const bool wipes = turn / 3 % 2 == 1;
    SCOPED_TRACE(
        fmt::format("n{} {} after sync {}", node, wipes ? "is wiped" : "crashes", turn / 6));
    Recovering bench(GetParam());
    if (!bench.reach_sync(turn / 6)) {
      EXPECT_GT(turn / 6, 10U);
      return;
    }
    bench.strike(node, wipes);
    ASSERT_TRUE(bench.run_until([&] { return bench.is_over(); }));
    bench.cluster.read_all(bench.all_objects(), "");
  }
}

TEST_P(RecoveryStepsTest, OnlyReplicasThatCannotBecomeEqualGetSnapshots) {
  Recovering bench(GetParam());
  ASSERT_FALSE(bench.reach_sync(SIZE_MAX));
  std::uint64_t snapshots = 0;
  for (const std::size_t node : {1, 2, 3})
    snapshots += bench.cluster.nodes().node(node)->raft().snapshot_counts().installed;
  const std::map<Accident, std::uint64_t> expected{{Accident::equal_images, 0},
                                                   {Accident::images_with_cut_logs, 2},
                                                   {Accident::equal_learner, 1},
                                                   {Accident::bad_pages, 2}};
  EXPECT_EQ(snapshots, expected.at(GetParam()));
}

// n1 runs the recovery, and n3 has the newest image. n1 waits for the slow disk of n2 while n3 is
// replaced, so none of its calls fails.
TEST(RecoveryFounderTest, NoEpochBeginsFromAFounderThatWasWipedAfterItsSeal) {
  Recovering bench(Accident::images_with_cut_logs);
  Cluster& nodes = bench.cluster.nodes();
  bench.cluster.disk(2).slow_down(400ms);
  ASSERT_TRUE(bench.run_until([&] { return nodes.node(3)->raft().core(GroupId(0)).is_sealed(); }));
  // The news of the epoch may reach n3 before n1 asks it, which is once n2 has answered.
  ASSERT_TRUE(bench.run_until([&] { return nodes.node(2)->raft().core(GroupId(0)).is_sealed(); }));
  bench.world.run_for(100ms);
  nodes.machine(3).crash();
  bench.cluster.disk(3).wipe();
  nodes.start();
  bench.world.run_for(3s);
  bench.cluster.disk(2).slow_down(0ms);
  for (int tries = 0; tries < 8 && !bench.run_until([&] { return bench.is_over(); }, 1s); ++tries)
    bench.follow_advice();
  ASSERT_TRUE(bench.is_over());
  bench.cluster.read_all(bench.all_objects(), "");
}

// A founder that restarts from a damaged page would merge, and give up rows that nobody has
// planned.
TEST(RecoveryFounderTest, AFounderRefusesToBeginFromAnotherReplicaThanTheSealedOne) {
  for (const bool is_wiped : {true, false}) {
    SCOPED_TRACE(is_wiped);
    DamageBench bench(3);
    bench.put_many("small", 36, 400);
    bench.settle();
    const auto ask_founder = [&](const recovery::Request& request) {
      recovery::Reply reply;
      bench.cluster.on(3, [&](Env&, Node& node) {
        reply = *recovery::decode_reply(node.recovery().serve(encode(request)));
      });
      return reply;
    };
    const raft::Epoch epoch(1025);
    const recovery::NodeReport sealed =
        ask_founder({recovery::ReportRequest{{GroupId(0)}, epoch}}).report;
    bench.world.run_for(300ms);
    bench.cluster.nodes().machine(3).crash();
    is_wiped ? bench.cluster.disk(3).wipe() : bench.erase(3, bench.kDatabase, 0, 4 * bench.kPage);
    (void)bench.heals(4);
    const recovery::RefoundRequest request{
        .epoch = epoch, .shards = sealed.shards, .at = sealed.now, .sealed = sealed.replicas.at(0)};
    EXPECT_THAT(ask_founder({request}).refusal, testing::HasSubstr("has changed"));
  }
}

INSTANTIATE_TEST_SUITE_P(Accidents, RecoveryStepsTest,
                         testing::Values(Accident::equal_images, Accident::images_with_cut_logs,
                                         Accident::equal_learner, Accident::bad_pages));

}  // namespace keelson::scenarios::recovery_steps_test
