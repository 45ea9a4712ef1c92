// The same machines found a cluster twice, under one name, as a test and a production cluster may
// have one. Then a node of the second starts with its disk of the first. Whatever the others do
// meanwhile, and whoever is asked to lead: what the second has acknowledged is there, and nothing
// of the first. In the end the node is given an empty disk, and is a voter again.
#include "scenarios/node/storms/foreign_directory.h"

#include <fmt/format.h>

#include <set>

#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/model/model_check.h"
#include "scenarios/protocols/s3/s3_client.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t kNodes = 3;
constexpr std::size_t kObjects = 8;

class ForeignDirectory {
 public:
  explicit ForeignDirectory(RunContext& context)
      : context_(context),
        chance_(context.choices.stream("foreign_directory/story")),
        cluster_(context.world, scenario_config(kNodes, 1 + chance_.choose(2))),
        client_(context.world.add_machine("client")) {}
  ~ForeignDirectory() { stop_machines(context_.world); }

  void run() {
    victim_ = 1 + chance_.choose(kNodes);
    if (!store("strange")) return;
    const sim::DiskContent foreign = end_first_cluster();
    if (!store("ours")) return;
    replace_disk(foreign);
    if (!disturb() || !look("with a directory of another cluster")) return;
    replace_disk({});
    if (!await_vote() || !disturb()) return;
    (void)look("after the node was given an empty directory");
  }

 private:
  // Until the time is up, so that an election costs a client no answer.
  template <typename Body>
  bool as_client(Body body) {
    bool done = false;
    client_.start([&](Env& env) {
      body(env);
      done = true;
    });
    const bool in_time =
        context_.demand("clients wait for ever", "a client did not get its answers", seconds(60),
                        [&] { return done; });
    client_.kill();
    return in_time;
  }

  static S3Answer ask(Env& env, const std::string& bucket, std::size_t key, const Call& call) {
    const Deadline deadline = Deadline::in(env.clock, seconds(20));
    S3Answer answer;
    for (std::size_t node = 1; env.clock.now() < deadline.at; node = node % kNodes + 1) {
      S3Client s3(env, Cluster::address(node, kS3Port), bucket);
      if (call.kind == Call::Kind::put) (void)s3.create_bucket(Deadline::in(env.clock, seconds(2)));
      answer = s3.perform(fmt::format("key-{}", key), call, Deadline::in(env.clock, seconds(2)));
      if (answer.outcome == Outcome::ok || answer.status == 404) return answer;
      env.scheduler.sleep_for(milliseconds(50));
    }
    return answer;
  }

  bool store(const std::string& bucket) {
    cluster_.start();
    std::size_t stored = 0;
    const bool done = as_client([&](Env& env) {
      for (std::size_t key = 0; key < kObjects; ++key) {
        const S3Answer answer =
            ask(env, bucket, key, {.kind = Call::Kind::put, .value = bucket, .expected = {}});
        if (answer.outcome == Outcome::ok) ++stored;
      }
    });
    if (done && stored < kObjects) context_.fail("liveness", "a healthy cluster took no writes");
    return done && stored == kObjects;
  }

  sim::DiskContent end_first_cluster() {
    for (sim::Machine* const machine : cluster_.machines()) machine->kill();
    sim::DiskContent kept = cluster_.machine(victim_).disk().visible_content();
    for (sim::Machine* const machine : cluster_.machines()) machine->disk().wipe();
    return kept;
  }

  void replace_disk(const sim::DiskContent& content) {
    sim::Machine& machine = cluster_.machine(victim_);
    machine.kill();
    machine.disk().wipe();
    machine.disk().fill(content);
    cluster_.start();
  }

  // The others restart, one after the other, and the lead is offered to the node.
  bool disturb() {
    if (!context_.run_for(seconds(2))) return false;
    for (std::size_t number = 1; number <= kNodes; ++number) {
      if (number != victim_ && chance_.choose(2) == 1) {
        cluster_.machine(number).crash();
        cluster_.start();
        if (!context_.run_for(seconds(1))) return false;
      }
    }
    for (std::size_t number = 1; number <= kNodes; ++number) {
      (void)cluster_.spawn_client(number, [this](Env& env, Node& node) {
        (void)node.raft().transfer_leadership(GroupId(0), NodeId(victim_),
                                              Deadline::in(env.clock, seconds(1)));
      });
    }
    return context_.run_for(seconds(2));
  }

  bool look(std::string_view when) {
    const Call get{.kind = Call::Kind::get, .value = {}, .expected = {}};
    std::set<std::string> wrong;
    const bool done = as_client([&](Env& env) {
      for (std::size_t key = 0; key < kObjects; ++key) {
        if (ask(env, "ours", key, get).answer.value != Bytes("ours")) {
          wrong.insert("an acknowledged write is missing");
        }
        if (ask(env, "strange", key, get).status != 404) {
          wrong.insert("an object of the other cluster is there");
        }
      }
    });
    for (const std::string& what : wrong) {
      context_.fail("foreign directory", what, fmt::format("{}: {}", when, what));
    }
    return done && wrong.empty();
  }

  bool await_vote() {
    const auto votes = [this] {
      Node* const node = cluster_.node(victim_);
      if (node == nullptr) return false;
      const raft::Configuration& present = node->raft().core(GroupId(0)).configuration();
      const raft::Member* const member = present.find(NodeId(victim_));
      return node->foreign_peers().empty() && member != nullptr && member->is_voter;
    };
    return context_.demand("no voter", "a node with an empty directory did not become a voter",
                           seconds(20), votes);
  }

  RunContext& context_;
  sim::ChoiceStream& chance_;
  Cluster cluster_;
  ModelCheck model_{context_, cluster_};
  sim::Machine& client_;
  std::size_t victim_ = 0;
};

}  // namespace

Scenario foreign_directory() {
  return {.name = "foreign_directory",
          .promise =
              "A node with the directory of another cluster of the same name is refused: "
              "nothing that was acknowledged is lost, and nothing strange appears.",
          .must_reach = {"transport: data directory of another cluster refused",
                         "raft: lost disk admitted as learner"},
          .run = [](RunContext& context) { ForeignDirectory(context).run(); }};
}

}  // namespace keelson::scenarios
