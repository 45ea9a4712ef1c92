#include "tests/core/node/damaged_cluster.h"

#include <fmt/format.h>

#include "core/recovery/plan.h"
#include "core/recovery/recovery.h"
#include "scenarios/node/storms/harm/disk_spots.h"

namespace keelson::scenarios {

namespace {

constexpr Duration kDamageStepTime = std::chrono::seconds(10);

std::string target_of_object(const std::string& name) {
  return fmt::format("/{}/{}", DamagedCluster::kBucket, name);
}

}  // namespace

DamagedCluster::DamagedCluster(RunContext& context, const NodeConfig& config, bool restarts)
    : context_(context),
      chance_(context.choices.stream("damage/client")),
      cluster_(context.world, config),
      client_(context.world.add_machine("client")) {
  for (sim::Machine* const machine : cluster_.machines()) {
    machine->set_on_ended([this, machine, restarts](sim::EndReason reason, const std::string& why) {
      if (reason != sim::EndReason::fail_stopped) return;
      if (!restarts) {
        return context_.fail("damage", "a node ended", machine->name() + " ended itself: " + why);
      }
      context_.world.at(context_.world.now() + std::chrono::milliseconds(50), [machine] {
        if (!machine->is_running()) machine->restart();
      });
    });
  }
  start();
  expect({.method = "PUT", .target = fmt::format("/{}", kBucket)}, 200);
}

DamagedCluster::~DamagedCluster() {
  for (sim::Machine* const machine : cluster_.machines()) machine->set_on_ended({});
  stop_machines(context_.world);
}

const std::string& DamagedCluster::draw_object() {
  const auto position = static_cast<std::ptrdiff_t>(chance_.choose(objects_.size()));
  return std::next(objects_.begin(), position)->first;
}

void DamagedCluster::start() {
  cluster_.start();
  for (std::size_t node = 1; node <= cluster_.size(); ++node) {
    (void)context_.demand("start", fmt::format("n{} did not start", node), kDamageStepTime,
                          [&] { return cluster_.node(node) != nullptr; });
  }
}

HttpResponse DamagedCluster::ask(const HttpRequest& request, int port) {
  if (context_.report.failed()) return {};
  CallResult result;
  client_.start([&](Env& env) {
    const Deadline deadline = Deadline::in(env.clock, kDamageStepTime);
    for (std::size_t turn = chance_.choose(cluster_.size()); env.clock.now() < deadline.at;
         ++turn) {
      const std::size_t node = 1 + turn % cluster_.size();
      if (cluster_.node(node) != nullptr) {
        result = HttpClient(env.network, env.scheduler, Cluster::address(node, port))
                     .call(request, Deadline::in(env.clock, kDamageStepTime / 3));
        if (result.end == CallResult::End::answered && result.response.status != 503) return;
      }
      env.scheduler.sleep_for(std::chrono::milliseconds(10));
    }
  });
  if (!context_.run_until([&] { return !client_.is_running(); }, sim::TrueTime::end())) {
    end_process(client_);
  }
  if (result.end == CallResult::End::answered) return std::move(result.response);
  HttpResponse none;
  none.body = "no whole answer: " + result.why;
  return none;
}

void DamagedCluster::expect(const HttpRequest& request, int status) {
  const HttpResponse response = ask(request);
  if (response.status == status) return;
  context_.fail("damage", "a write failed",
                fmt::format("{} {} got {} {}", request.method, request.target, response.status,
                            response.body));
}

void DamagedCluster::put(const std::string& name, std::size_t bytes) {
  Bytes body;
  for (++bodies_; body.size() < bytes;) append_u64(body, hash64(name, bodies_ << 32 | body.size()));
  expect({.method = "PUT", .target = target_of_object(name), .body = body}, 200);
  objects_[name] = std::move(body);
}

void DamagedCluster::remove(const std::string& name) {
  expect({.method = "DELETE", .target = target_of_object(name)}, 204);
  expect({.target = target_of_object(name)}, 404);
  objects_.erase(name);
}

std::set<std::string> DamagedCluster::read_all(const std::set<std::string>& owed,
                                               std::string_view failure) {
  std::set<std::string> failed;
  for (const auto& [name, body] : objects_) {
    const HttpResponse response = ask({.target = target_of_object(name)});
    if (response.status == 200 && response.body == body) continue;
    failed.insert(name);
    const std::string got = fmt::format("GET {} got {}", target_of_object(name), response.status);
    if (response.status == 200) {
      context_.fail("damage", "wrong bytes", got + " with bytes that were not written last");
    } else if (owed.contains(name)) {
      context_.fail("damage", "a good copy was not used",
                    fmt::format("{}, although a disk had a good copy{}: {}", got, places_of(body),
                                response.body));
    } else if (response.body.find(failure) == Bytes::npos) {
      context_.fail("damage", "an unclear error", fmt::format("{}: {}", got, response.body));
    }
  }
  return failed;
}

std::string DamagedCluster::places_of(const Bytes& body) {
  std::string places;
  for (std::size_t node = 1; node <= cluster_.size(); ++node)
    places += fmt::format("; n{} has it in {}", node, files_with(disk(node), body));
  return places;
}

void DamagedCluster::on(std::size_t node, const std::function<void(Env&, Node&)>& work) {
  bool is_done = false;
  const auto run = [&](Env& env, Node& its_node) {
    work(env, its_node);
    is_done = true;
  };
  if (context_.report.failed() || !cluster_.spawn_client(node, run)) return;
  if (!context_.demand("operator", "an operator's command did not end", kDamageStepTime,
                       [&] { return is_done || cluster_.node(node) == nullptr; })) {
    stop_machines(context_.world);  // The fiber refers to this function's variables.
  }
}

void DamagedCluster::compact() {
  (void)context_.run_for(std::chrono::milliseconds(120));
  for (std::size_t node = 1; node <= cluster_.size(); ++node) {
    on(node, [](Env&, Node& its_node) { (void)its_node.raft().compact_now(); });
  }
}

bool DamagedCluster::is_whole() {
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    Node* const node = cluster_.node(number);
    if (node == nullptr) return false;
    for (const GroupId group : node->raft().groups()) {
      const raft::Raft& core = node->raft().core(group);
      const bool do_all_vote = core.committed_configuration().voters_count() == cluster_.size();
      if (!core.leader() || !core.may_stand() || !do_all_vote) return false;
    }
  }
  return true;
}

Bytes DamagedCluster::accept_losses() {
  const HttpRequest request{"POST",
                            "/admin/api/v1/recovery",
                            {{"Content-Type", "application/json"}},
                            R"({"accept_lost_values":true})"};
  return ask(request, kAdminPort).body;
}

bool DamagedCluster::recover(std::size_t node, const std::set<NodeId>& lost_machines,
                             std::vector<kv::KeyRange>& lost) {
  bool has_recovered = false;
  on(node, [&](Env& env, Node& its_node) {
    const Deadline deadline = Deadline::in(env.clock, kDamageStepTime / 2);
    const std::set<GroupId> groups = recovery::plan(its_node.recovery().survey(deadline)).ids();
    const auto recovered = its_node.recovery().recover(groups, lost_machines, deadline);
    if (!recovered) return;
    for (const recovery::Recovered& group : *recovered) {
      lost.insert(lost.end(), group.lost.begin(), group.lost.end());
      has_recovered = true;
    }
  });
  return has_recovered;
}

}  // namespace keelson::scenarios
