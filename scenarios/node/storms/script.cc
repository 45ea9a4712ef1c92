// Tested by tests/scenarios/script_test.cc and tests/scenarios/verbs_test.cc.
#include "scenarios/node/storms/script.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/script_failure.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/user/chosen_faults.h"

namespace keelson::scenarios {

namespace {

struct RunHasFailed {};

}  // namespace

void run_script(const std::function<void()>& script) {
  try {
    script();
  } catch (const RunHasFailed&) {
    return;  // The report has the failure.
  }
}

// The machines stop first, because their fibers may refer to the stack that unwinds.
void ClusterScript::unwind_if_failed() {
  if (!context().report.failed() || world().running() != nullptr || is_in_loop_) return;
  stop_machines(world());
  throw RunHasFailed();
}

// The world's loop calls actions and conditions, and no exception may pass through it.
bool ClusterScript::call_in_loop(const std::function<bool()>& function) {
  is_in_loop_ = true;
  const bool result = function();
  is_in_loop_ = false;
  return result;
}

void ClusterScript::fail(std::string_view oracle, std::string_view kind,
                         const std::string& message) {
  context().fail(oracle, kind, message.empty() ? std::string(kind) : message);
  if (faults_ != nullptr) mark_failure_of_script(context().report, oracle, kind);
  unwind_if_failed();
}

void ClusterScript::reached(std::string_view path) {
  if (own_counts_ == nullptr) return context().report.reached(path);
  ++(*own_counts_)[concat({kCountOfMark, path})];
}

// --- mistakes of a script, for which the cluster must not be blamed ---

std::size_t ClusterScript::checked(std::size_t node) const {
  if (node >= 1 && node <= size()) return node;
  misuse(fmt::format("the script names node {}, but the nodes are 1 to {}, spare ones included",
                     node, size()));
}

std::size_t ClusterScript::number_of(NodeId node) const {
  const std::size_t number = cluster().number_of(node);
  if (number >= 1 && number <= size() && cluster().id_of(number) == node) return number;
  misuse(fmt::format("the script names {}, but the nodes are n1 to {}, spare ones included",
                     to_string(node), to_string(cluster().id_of(size()))));
}

NodeId ClusterScript::checked(NodeId node) const {
  return id_of(number_of(node));
}

GroupId ClusterScript::checked(GroupId group) const {
  if (group.value < storm().group_count()) return group;
  misuse(fmt::format("the script names {}, but this run has no such group", to_string(group)));
}

// --- what lies below the verbs ---

RunContext& ClusterScript::context() const {
  return draft_.context;
}

Storm& ClusterScript::storm() const {
  return draft_.storm();
}

Cluster& ClusterScript::cluster() const {
  return storm().cluster();
}

sim::Machine& ClusterScript::machine(NodeId node) const {
  return cluster().machine(number_of(node));
}

Node* ClusterScript::serving_node(NodeId node) const {
  return cluster().node(number_of(node));
}

// --- what it looks at ---

std::size_t ClusterScript::size() const {
  return cluster().size();
}

NodeId ClusterScript::id_of(std::size_t number) const {
  return cluster().id_of(checked(number));
}

std::size_t ClusterScript::leader() const {
  return storm().latest_leader().value_or(0) + 1;
}

sim::ChoiceStream& ClusterScript::choices() const {
  return draft_.stream(name_);
}

std::vector<NodeId> ClusterScript::nodes() const {
  std::vector<NodeId> all;
  for (std::size_t number = 1; number <= size(); ++number) all.push_back(id_of(number));
  return all;
}

std::vector<GroupId> ClusterScript::groups() const {
  std::vector<GroupId> all;
  while (all.size() < storm().group_count()) all.emplace_back(all.size());
  return all;
}

std::optional<NodeId> ClusterScript::leader_of(GroupId group) const {
  const std::optional<std::size_t> number = cluster().leader_of(checked(group));
  return number ? std::optional(id_of(*number)) : std::nullopt;
}

// --- time ---

void ClusterScript::sleep_until(sim::TrueTime time) {
  context().run_until(std::max(time, now()));
  unwind_if_failed();
}

bool ClusterScript::holds_by(sim::TrueTime limit, const std::function<bool()>& condition) {
  const bool holds = context().run_until([&] { return call_in_loop(condition); }, limit);
  unwind_if_failed();
  return holds;
}

void ClusterScript::await(std::string_view kind, std::string_view what, Duration bound,
                          const std::function<bool()>& condition) {
  const auto holds = [&] { return call_in_loop(condition); };
  if (faults_ == nullptr) {
    CatchUpWait(context(), bound).demand(kind, what, holds);
  } else {  // A test's own bound means what it says.
    context().demand(kind, what, bound, holds);
    mark_failure_of_script(context().report, "liveness", kind);
  }
  unwind_if_failed();
}

void ClusterScript::after(Duration span, std::function<void()> action) {
  world().at(now() + span, [this, action = std::move(action)] {
    call_in_loop([&] {
      action();
      return true;
    });
  });
}

// --- faults ---

void ClusterScript::strike(FaultKind kind, const FaultTargets& targets, Duration duration,
                           Duration amount) {
  strike_line(kind, targets, duration, amount, std::nullopt);
}

std::function<void()> ClusterScript::strike_until(FaultKind kind, const FaultTargets& targets,
                                                  const std::string& until) {
  return strike_line(kind, targets, {}, {}, until);
}

std::function<void()> ClusterScript::strike_line(FaultKind kind, const FaultTargets& targets,
                                                 Duration duration, Duration amount,
                                                 const std::optional<std::string>& until) {
  programs::ScriptStep line{.fault = std::string(name_of(kind)), .length = duration};
  for (const FaultTarget& target : targets.all) line.machines.push_back(word_for(target));
  if (amount != Duration::zero()) line.amount = amount;
  if (faults_ != nullptr) return faults_->strike_verb(line, until);
  if (!draft_.own_faults) draft_.own_faults = std::make_shared<ChosenFaults>(storm());
  return draft_.own_faults->strike_verb(line, until);
}

std::string ClusterScript::word_for(const FaultTarget& target) const {
  if (const auto* const node = std::get_if<NodeId>(&target.name)) return machine(*node).name();
  if (const auto* const word = std::get_if<std::string>(&target.name)) return *word;
  return machine(std::get<std::size_t>(target.name)).name();
}

void ClusterScript::lose_disk(NodeId node) {
  storm().nemesis().lose_disk(number_of(node) - 1);
}

void ClusterScript::calm_down() {
  faults_ != nullptr ? faults_->calm_down() : (void)storm().calm_down();
  unwind_if_failed();
}

// --- the nodes' processes ---

void ClusterScript::request_stop(NodeId node) {
  if (is_running(node)) machine(node).request_stop();
}

void ClusterScript::start_node(NodeId node) {
  if (!is_running(node)) machine(node).restart();
}

void ClusterScript::start_nodes() {
  cluster().start();
}

void ClusterScript::set_protocol_version(NodeId node, std::uint32_t version) {
  cluster().set_protocol_version(number_of(node), version);
}

// The flags that the parts have set come first.
void ClusterScript::set_flags(std::function<void(NodeConfig&)> change) {
  cluster().set_flags([&draft = draft_, change = std::move(change)](NodeConfig& config) {
    for (const auto& of_part : draft.flags) of_part(config);
    change(config);
  });
}

// --- the client ---

sim::Machine& ClusterScript::client_machine(const std::string& name) {
  // A test's storm adds it beforehand, so that the nemesis knows it.
  if (client_machine_ == nullptr && faults_ != nullptr && (name.empty() || name == name_))
    client_machine_ = world().find_machine(name_);
  if (client_machine_ == nullptr)
    client_machine_ = &world().add_machine(name.empty() ? name_ : name);
  return *client_machine_;
}

void ClusterScript::run_client(std::string_view what, Duration bound,
                               const std::function<void(Env&)>& work) {
  sim::Machine& client = client_machine();
  client.start([&work](Env& env) { work(env); });
  await(what, what, bound, [&client] { return !client.is_running(); });
}

void ClusterScript::as_client(std::string_view what, Duration bound,
                              const std::function<void(ClusterClient&)>& work) {
  run_client(what, bound, [&](Env& env) {
    ClusterClient client(env, client_machine(), context().report, size(), call_watcher_);
    client.use_node(1 + storm().core().front());
    work(client);
    client.await_fibers();
  });
}

HttpResponse ClusterScript::ask(NodeId node, const HttpRequest& request) {
  return ask(number_of(node), request, kS3Port);
}

HttpResponse ClusterScript::ask(std::size_t node, const HttpRequest& request, int port,
                                const std::function<void()>& meanwhile) {
  constexpr Duration kPatience = std::chrono::seconds(3);
  const Endpoint endpoint{world(), checked(node), port,
                          port == kAdminPort ? Endpoint::Access::direct : Endpoint::Access::usual};
  std::optional<HttpResponse> response;
  client_machine().start([&](Env& env) {
    Exchange got =
        send_watched(call_watcher_, env, endpoint, request, Deadline::in(env.clock, kPatience));
    response = got.status != 0 ? std::move(got.response) : HttpResponse();
  });
  if (meanwhile) meanwhile();
  holds_by(now() + kPatience + std::chrono::seconds(1), [&] { return response.has_value(); });
  client_machine().kill();
  return response.value_or(HttpResponse());
}

HttpResponse ClusterScript::insist(const HttpRequest& request, int repeats_from) {
  const sim::TrueTime limit = now() + std::chrono::seconds(20);
  HttpResponse response;
  for (std::size_t node = 1 + choices().choose(size()); now() < limit; node = 1 + node % size()) {
    if (cluster().node(node) != nullptr) response = ask(node, request);
    if (response.status != 0 && response.status < repeats_from) break;
    sleep(std::chrono::milliseconds(20));
  }
  return response;
}

void ClusterScript::send_probes(NodeId node) {
  storm().probes().send_burst(number_of(node));
}

// --- the operator ---

HttpResponse ClusterScript::ask_admin(NodeId node, HttpRequest request,
                                      const std::function<void()>& meanwhile) {
  request.headers.push_back({"Authorization", "Bearer " + storm().config().admin_token});
  if (!request.body.empty()) request.headers.push_back({"Content-Type", "application/json"});
  return ask(number_of(node), request, kAdminPort, meanwhile);
}

void ClusterScript::await_voters(const std::function<void()>& meanwhile) {
  CatchUpWait wait(context(), 2 * storm().options().liveness_bound);
  while (const auto trouble = find_missing_voter(storm())) {
    // This is Keelson's own check, even in a test's script, so it is no require().
    if (wait.is_over()) context().fail("recovery", trouble->kind, trouble->message);
    unwind_if_failed();
    if (meanwhile) meanwhile();
    sleep(storm().config().election_timeout);
  }
}

void ClusterScript::achieve(std::size_t node, const char* what, const NodeWork& work,
                            GroupId group) {
  if (node != kAnyNode && node != kLeader) checked(node);
  (void)achieve_in_node(context(), cluster(), node, what, work, checked(group));
  unwind_if_failed();
}

void ClusterScript::set_role(GroupId group, NodeId node, MemberRole role) {
  storm().oracles().follow_members();
  const auto take_step = [this, group, role, id = checked(node)](Node& at, Deadline deadline) {
    const raft::Raft& core = at.raft().core(group);
    if (!core.may_change_configuration()) return false;
    const auto step = step_to_role(core.configuration(), id, role);
    if (!step) return true;
    if (!cluster().is_granted(
            at.raft().change_configuration(group, *step, core.configuration().index, deadline)))
      return false;
    return role != MemberRole::voter || std::holds_alternative<raft::Promote>(*step);
  };
  achieve(kLeader, "a group did not change its members", take_step, group);
}

void ClusterScript::hand_over(GroupId group, NodeId node) {
  const auto transfer = [this, group, id = checked(node)](Node& at, Deadline deadline) {
    const raft::Raft& core = at.raft().core(group);
    if (core.leader() != id)
      cluster().is_granted(at.raft().transfer_leadership(group, id, deadline));
    return core.leader() == id;
  };
  achieve(kLeader, "a group did not change its leader", transfer, group);
}

void ClusterScript::compact(NodeId node) {
  achieve(number_of(node), "a healthy node did not cut its log",
          [this](Node& at, Deadline) { return cluster().is_granted(at.raft().compact_now()); });
}

std::uint64_t ClusterScript::change_shards(const kv::ShardChange& change) {
  std::uint64_t before = 0;
  achieve(kLeader, "the cluster did not change its shards", [&](Node& node, Deadline deadline) {
    before = node.coordinator().shards().version();
    return cluster().is_granted(
        node.coordinator().shard_directory().change(change, before, deadline));
  });
  return before;
}

}  // namespace keelson::scenarios
