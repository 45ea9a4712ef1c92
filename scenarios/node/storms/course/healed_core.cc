#include "scenarios/node/storms/course/healed_core.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>

#include "core/kv/lost_value.h"
#include "scenarios/base/words.h"
#include "scenarios/clients/s3_client.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/clients/s3_signing.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/oracles/member_checks.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

constexpr Duration kRepeatAfter = std::chrono::milliseconds(20);

bool demand_answers(RunContext& context, sim::Machine& client, const ServiceDemand& demand,
                    const std::vector<std::string>& targets) {
  std::size_t answered = 0;
  client.start([&](Env& env) {
    const Endpoint admin{context.world, demand.node, kAdminPort, Endpoint::Access::direct};
    std::unique_ptr<HttpClient> connection;
    while (answered < targets.size()) {
      const HttpRequest request{.target = targets[answered],
                                .headers = {{"Authorization", "Bearer " + demand.admin_token}}};
      const Exchange result =
          send_request(env, admin, request, Deadline::in(env.clock, demand.bound / 2),
                       {.connection = &connection});
      if (result.status == 200) {
        ++answered;
        continue;
      }
      Cluster::note_refusal(context.world,
                            fmt::format("it got {} {}{}", result.response.status,
                                        result.response.body.substr(0, 200), result.why));
      env.scheduler.sleep_for(kRepeatAfter);
    }
  });
  const bool is_done =
      CatchUpWait(context, demand.bound).run_until([&] { return answered == targets.size(); });
  client.kill();  // It refers to this function's variables.
  if (!is_done && !context.report.failed()) {
    context.fail("every node serves", "admin",
                 fmt::format("n{} did not answer GET {} with 200 in a healthy cluster", demand.node,
                             targets[answered]));
  }
  return !context.report.failed();
}

// No protocol can name a key in each shard, so this client runs inside the node's process.
bool demand_reads(RunContext& context, Cluster& cluster, const ServiceDemand& demand) {
  const auto is_done = std::make_shared<bool>(false);
  const Duration attempt_time = demand.bound / 4;
  const auto read_all = [is_done, attempt_time, &cluster](Env& env, Node& node) {
    const Deadline deadline = Deadline::in(env.clock, attempt_time);
    const kv::ShardMap map = node.coordinator().shards();
    for (const kv::Shard& shard : map.shards()) {
      // A shard may begin at a lost value. The oracles of damage check whether it may be lost.
      const auto read = node.coordinator().get({kv::first_user_key(shard.from)}, deadline);
      if (!cluster.is_granted(read) && read.error().code != kv::kValueIsLost) return;
    }
    *is_done = true;
  };
  CatchUpWait wait(context, demand.bound);
  while (!*is_done && !wait.is_over()) {
    cluster.spawn_client(demand.node, read_all);
    (void)context.run_until([&] { return *is_done; }, context.world.now() + attempt_time);
  }
  if (!*is_done && !context.report.failed()) {
    context.fail("every node serves", "keys",
                 fmt::format("n{} did not read every shard of a healthy cluster", demand.node));
  }
  return !context.report.failed();
}

}  // namespace

bool demand_service(RunContext& context, Cluster& cluster, sim::Machine& client,
                    const ServiceDemand& demand) {
  const std::string api = "/admin/api/v1/";
  std::vector<std::string> targets;
  for (std::size_t group = 0; group < demand.groups; ++group) {
    targets.push_back(fmt::format("{}cluster/groups/g{}", api, group));
  }
  targets.push_back(api + "cluster/shards");
  if (demand.takes_backup) targets.push_back(api + "cluster/backup");
  targets.emplace_back("/admin/healthz/ready");
  // Whichever comes first finds the leaders for the other, so the order is drawn.
  const bool reads_first = context.choices.stream("service/order").chance(500'000);
  return (!reads_first || demand_reads(context, cluster, demand)) &&
         demand_answers(context, client, demand, targets) &&
         (reads_first || demand_reads(context, cluster, demand));
}

using std::chrono::milliseconds;
using std::chrono::seconds;

HealedCore::HealedCore(RunContext& context, Cluster& cluster, ClusterOracles& oracles,
                       const NodeConfig& config, const StormOptions& options)
    : context_(context), cluster_(cluster), oracles_(oracles), config_(config), options_(options) {
  for (std::size_t node = 0; node < cluster.size(); ++node) core_.push_back(node);
}

void HealedCore::heal(Nemesis& nemesis) {
  // A node that was harmed cannot stand in for one that is dead, and who is a majority is another
  // question when members change.
  bool may_leave_dead = !options_.changes_members() && !options_.places_groups &&
                        !keeps_all_nodes_ && nemesis.budget().harmed_count() == 0 &&
                        !oracles_.lacks_a_disk();
  for (GroupId group(0); group.value < oracles_.group_count(); group = group.next())
    may_leave_dead = may_leave_dead && oracles_.do_all_vote(group);
  if (options_.dies_after_storm) {
    std::erase(core_, *options_.dies_after_storm);
    nemesis.heal_core(core_);
  } else if (chance_.chance(500'000) && may_leave_dead) {
    // The rest is dead for good: a majority must do without it.
    const std::size_t majority = core_.size() / 2 + 1;
    const std::size_t first = chance_.choose(core_.size());
    std::rotate(core_.begin(), core_.begin() + static_cast<std::ptrdiff_t>(first), core_.end());
    core_.resize(majority);
    std::sort(core_.begin(), core_.end());
    nemesis.heal_core(core_);
  } else {
    nemesis.heal_everything();
  }
  context_.world.trace().remark(fmt::format("healed; {} nodes must serve", core_.size()));
}

// One node of the core and its siblings answer 200, on all listeners, the others 503, and a write
// sent to it succeeds.
bool HealedCore::core_serves(Env& env) {
  std::optional<std::size_t> leader;
  for (const std::size_t position : core_) {
    std::size_t answered_200 = 0;
    for (const Listener& listener : http_listeners()) {
      const int status =
          send_request(env, {context_.world, position + 1, listener.port, Endpoint::Access::direct},
                       {.target = leader_target(listener.name)},
                       Deadline::in(env.clock, seconds(1)))
              .status;
      if (status == 0) return false;
      if (status == 200) ++answered_200;
    }
    const bool must_lead = leader == position % cluster_.first_nodes();
    if (answered_200 == 0 && !must_lead) continue;
    if (answered_200 != http_listeners().size() || (leader && !must_lead)) return false;
    if (!leader) leader = position;
  }
  if (!leader) {
    Cluster::note_refusal(context_.world, "no node passed its leader probes");
    return false;
  }
  S3Client s3(env, Cluster::address(*leader + 1, kS3Port), "bucket-a",
              root_keys(config_.credentials));
  if (!options_.keeps_writes || options_.own_cluster)
    (void)s3.create_bucket(Deadline::in(env.clock, seconds(1)));
  const bool has_written =
      s3.perform("progress", {.kind = Call::Kind::put, .value = "made", .expected = {}},
                 Deadline::in(env.clock, seconds(1)))
          .outcome == Outcome::ok;
  if (!has_written)
    Cluster::note_refusal(context_.world, fmt::format("the leader n{} took no write", *leader + 1));
  return has_written;
}

bool HealedCore::demand_leader() {
  bool serves = false;
  judge_.start([&](Env& env) {
    while (!core_serves(env)) env.scheduler.sleep_for(milliseconds(20));
    serves = true;
  });
  CatchUpWait wait(context_, options_.liveness_bound);
  const bool has_served = wait.demand(
      "no progress",
      "after faults ended, no single node answered 200 on all listeners and took a write",
      [&] { return serves; });
  judge_.kill();  // It refers to this function's variables.
  return has_served;
}

bool HealedCore::demand_voters() {
  std::string missing;
  const auto has_all = [&] {
    missing.clear();
    for (GroupId group(0); group.value < oracles_.group_count() && missing.empty();
         group = group.next())
      missing = find_missing_vote(group);
    return missing.empty();
  };
  if (!oracles_.follows_logs()) return true;
  // After a recovery, a planner may have to build several replicas, one after the other.
  CatchUpWait wait(context_, options_.liveness_bound * (options_.places_groups ? 3 : 1));
  while (!has_all() && !wait.is_over()) context_.run_for(milliseconds(20));
  if (!missing.empty())
    context_.fail("liveness", "too few voters", "after faults ended, " + missing);
  return !context_.report.failed();
}

// It goes by the logs, because a node that has lost a vote may not know that it is owed one.
std::string HealedCore::find_missing_vote(GroupId group) const {
  const raft::Configuration members = oracles_.members_of(group);
  std::set<NodeId> owed = seats_of(members);
  if (!oracles_.may_have_orders() && !options_.places_groups) {
    for (const auto& [id, address] : config_.peers) owed.insert(id);
  }
  for (const NodeId id : owed) {
    const bool is_alive = std::ranges::count(core_, cluster_.number_of(id) - 1) > 0;
    if (!is_alive || members.is_voter(id)) continue;
    return fmt::format("{} did not get its vote in {} back, whose members are '{}'", to_string(id),
                       to_string(group), raft::describe(members));
  }
  if (oracles_.may_have_orders() || !options_.places_groups || owed.size() >= 3) return {};
  return fmt::format("the planner left {} with the members '{}'", to_string(group),
                     raft::describe(members));
}

bool HealedCore::demand_whole_service() {
  for (const std::size_t position : core_) {
    // A machine that has left the cluster owes nothing.
    if (context_.report.failed() || !oracles_.belongs_to(GroupId(0), position)) continue;
    demand_service(context_, cluster_, judge_,
                   {.node = position + 1,
                    .groups = oracles_.group_count(),
                    .bound = options_.liveness_bound,
                    .admin_token = config_.admin_token});
  }
  if (!context_.report.failed()) compare_contents();
  return !context_.report.failed();
}

// A move that has begun ends. A node may learn of that only from a snapshot of the default group.
bool HealedCore::demand_settled_shards(ShardOperator& mover) {
  std::vector<std::size_t> numbers;
  numbers.reserve(core_.size());
  for (const std::size_t position : core_) numbers.push_back(position + 1);
  return CatchUpWait(context_, options_.liveness_bound)
      .demand("a shard is on its way", "after faults ended, a shard did not end its move",
              [&] { return mover.is_settled(numbers); });
}

// A node that hears everybody but the leader must not keep the others from being led. All have
// caught up: no disk is busy with what was slow. A node that meets only now what had harmed its
// disk ends, and with it the leader's quorum: nothing can be demanded then.
void HealedCore::demand_undisturbed_leader(Nemesis& nemesis) {
  const bool are_all_there =
      core_.size() == cluster_.size() && options_.keeps_writes && oracles_.do_all_vote(GroupId(0));
  if (!are_all_there || core_.size() < 3 || !chance_.chance(300'000)) return;
  const auto lives = [&] {
    std::uint64_t sum = 0;
    for (const sim::Machine* machine : cluster_.machines()) sum += machine->incarnation();
    return sum;
  };
  const std::uint64_t lives_before = lives();
  // Elections that were under way may still end.
  if (!context_.run_for(4 * config_.election_timeout)) return;
  const std::size_t leader = oracles_.latest_leader().value_or(0);
  const std::size_t others = cluster_.size() - 1;
  nemesis.part(leader, (leader + 1 + chance_.choose(others)) % cluster_.size());
  const std::size_t reigns = oracles_.claim().reigns().size();
  bool was_full = false;  // Such a leader hands over by itself.
  for (int look = 0; look < 80; ++look) {
    if (!context_.run_for(config_.election_timeout / 10)) return;
    Node* const node = cluster_.node(leader + 1);
    was_full = was_full || (node != nullptr && node->raft().disk_is_full());
  }
  const bool is_judged = lives() == lives_before && !was_full;
  if (is_judged) {
    context_.report.reached("storm: the leader stayed although a follower did not hear it");
  }
  if (is_judged && oracles_.claim().reigns().size() > reigns) {
    context_.fail("liveness", "leader disturbed",
                  fmt::format("a node that heard nothing from n{}, but from the others, "
                              "made them elect another leader",
                              leader + 1));
  }
  nemesis.heal_everything();
}

// Every node of the core has applied the same entries, in every group.
bool HealedCore::has_converged() {
  for (std::size_t number = 0; number < oracles_.group_count(); ++number) {
    const GroupId group(number);
    std::set<raft::LogIndex> applied;
    for (const std::size_t position : core_) {
      if (!oracles_.belongs_to(group, position)) continue;
      Node* const node = cluster_.node(position + 1);
      // One that was told to stop goes on for a while, and is then started again.
      if (node == nullptr || node->coordinator().is_draining()) return false;
      applied.insert(node->state().label(group).index);
    }
    if (applied.size() > 1) return false;
  }
  return true;
}

// "replicas' digests equal at equal applied index": of everything replicated, tokens included.
void HealedCore::compare_contents() {
  CatchUpWait wait(context_, options_.liveness_bound);
  if (!wait.demand("replicas apart", "after faults ended, some node did not apply what others have",
                   [this] { return has_converged(); })) {
    return;
  }
  std::map<GroupId, std::map<std::pair<raft::LogIndex, std::uint64_t>, std::size_t>> contents;
  std::size_t waiting = 0;
  for (const std::size_t position : core_) {
    // All members serve now. A node that has left every group may still be on its way up.
    if (cluster_.node(position + 1) == nullptr) continue;
    ++waiting;
    cluster_.machine(position + 1).spawn("content digest", [&, position](Env&) {
      kv::StateStore& state = cluster_.node(position + 1)->state();
      for (std::size_t number = 0; number < oracles_.group_count(); ++number) {
        const GroupId group(number);
        const raft::LogIndex index = state.label(group).index;
        const auto digest = state.content_digest(group);
        if (digest && state.label(group).index == index)
          contents[group][{index, *digest}] = position;
      }
      --waiting;
    });
  }
  if (!wait.run_until([&] { return waiting == 0; })) {
    return stop_machines(context_.world);  // What still waits refers to this function's variables.
  }
  for (const auto& [group, found] : contents) {
    for (auto one = found.begin(), next = std::next(one); next != found.end(); ++one, ++next) {
      if (one->first.first != next->first.first) continue;
      context_.fail("equal digests", "contents have parted",
                    fmt::format("n{} and n{} have applied {} up to {} and differ", one->second + 1,
                                next->second + 1, to_string(group), one->first.first.value));
    }
  }
}

void HealedCore::stop_orderly() {
  // Siblings share a process, so they stop together even if the core has only the voters.
  std::set<std::size_t> stopping;
  for (const std::size_t position : core_) {
    const std::size_t step = cluster_.first_nodes();
    for (std::size_t each = position % step; each < cluster_.size(); each += step)
      stopping.insert(each);
  }
  std::size_t running = 0;
  for (const std::size_t position : stopping) {
    sim::Machine& machine = cluster_.machine(position + 1);
    if (!machine.is_running()) continue;  // Between an orderly stop and its supervisor's restart.
    machine.set_on_ended([&, position](sim::EndReason reason, const std::string& why) {
      --running;
      if (reason == sim::EndReason::returned && why.empty()) return;
      // Rot may be found as late as this.
      const bool is_harmed = cluster_.machine(position + 1).disk().is_harmed();
      if (is_harmed && reason == sim::EndReason::fail_stopped) return;
      context_.fail(
          "orderly stop", "left over",
          fmt::format("n{} {} when told to stop: {}", position + 1, name_of(reason), why));
    });
    ++running;
    oracles_.claim().told_to_stop(NodeId(position + 1), context_.world.now());
    machine.request_stop();
  }
  // A clock that is slow shows the timeout later.
  const Duration bound =
      config_.drain_timeout / (1'000'000 - options_.profile.drift_ppm_most) * 1'000'000 +
      milliseconds(500);
  const auto limit = context_.world.now() + bound;
  const auto has_ended = [&] { return running == 0; };
  bool stopped = context_.run_until(has_ended, limit);
  // A node that has used up its time still gets two seconds to save its state.
  const auto is_late = [this](std::size_t position) {
    const auto drained = cluster_.drained_at(position + 1);
    return cluster_.machine(position + 1).is_running() &&
           (!drained || context_.world.now() > *drained + milliseconds(2500));
  };
  while (!stopped && std::ranges::none_of(stopping, is_late))
    stopped = context_.run_until(has_ended, context_.world.now() + milliseconds(100));
  for (const std::size_t position : stopping) cluster_.machine(position + 1).set_on_ended({});
  if (!stopped) {
    context_.fail(
        "orderly stop", "bound",
        fmt::format("{} nodes still run {} after they were told to stop", running, say(bound)));
  }
}

}  // namespace keelson::scenarios
