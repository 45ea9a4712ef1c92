// Tested by tests/scenarios/script_test.cc.
#include "scenarios/node/storms/script.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/script_failure.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/user/storm_recipe.h"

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
  if (faults_ != nullptr) mark_failure_of_script(report(), oracle, kind);
  unwind_if_failed();
}

void ClusterScript::reached(std::string_view path) {
  if (own_counts_ == nullptr) return report().reached(path);
  ++(*own_counts_)[concat({kCountOfMark, path})];
}

// --- mistakes of a script, for which the cluster must not be blamed ---

void ClusterScript::check_runs_storm(const char* verb) const {
  if (runs_storm_) return;
  misuse(fmt::format("this script may not call {}(), because its storm runs by itself", verb));
}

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

// --- the course of a scenario ---

StormOptions& ClusterScript::options() {
  if (draft_.made_storm) misuse("a script can change its options only before it uses the cluster");
  return draft_.options;
}

void ClusterScript::start() {
  check_runs_storm("start");
  (void)storm().begin();
  unwind_if_failed();
  storm().oracles().start();
}

void ClusterScript::rage() {
  check_runs_storm("rage");
  storm().rage();
  unwind_if_failed();
}

void ClusterScript::finish() {
  check_runs_storm("finish");
  if (!std::exchange(has_finished_, true)) storm().finish();
  stop_machines(world());
}

void ClusterScript::finish_unhealed() {
  check_runs_storm("finish_unhealed");
  if (!std::exchange(has_finished_, true) && !context().report.failed()) storm().check();
  stop_machines(world());
}

void ClusterScript::end_logs() {
  if (!draft_.may_end_logs) misuse("only a scenario whose row says why may end the logs' oracles");
  storm().end_epoch();
  storm().keep_all_nodes();  // No oracle knows any more which nodes are a majority.
}

// --- what it looks at ---

std::vector<NodeId> ClusterScript::nodes() const {
  std::vector<NodeId> all;
  for (std::size_t number = 1; number <= size(); ++number) all.push_back(id_of(number));
  return all;
}

std::vector<NodeId> ClusterScript::siblings_of(NodeId node) const {
  std::vector<NodeId> all;
  for (const std::size_t position : with_siblings(number_of(node) - 1))
    all.push_back(id_of(position + 1));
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

std::vector<std::size_t> ClusterScript::with_siblings(std::size_t position) const {
  std::vector<std::size_t> all;
  const std::size_t machines = cluster().first_nodes();
  for (position %= machines; position < size(); position += machines) all.push_back(position);
  return all;
}

// --- time ---

void ClusterScript::sleep_until(sim::TrueTime time) {
  context().run_until(std::max(time, now()));
  unwind_if_failed();
}

// Connections end after 4 s, and steps of transactions and moves after 5. Jobs give up after 10
// and 20 s, a decision is kept for 30, and an old version or an idle connection for 60.
Duration draw_long_span(sim::ChoiceStream& chance) {
  constexpr int kSeconds[] = {5, 10, 20, 30, 60};
  const Duration timeout =
      std::chrono::seconds(kSeconds[chance.choose_weighted({72, 10, 4, 12, 2})]);
  return timeout + timeout / 10 + std::chrono::milliseconds(chance.choose(1000));
}

// It draws an octave, and a span within it. Long ones are rare, because they make a run dear.
Duration ClusterScript::draw_span() const {
  constexpr std::uint64_t kOctavesMs[] = {700, 44, 88, 175, 350, 1400, 2800};
  sim::ChoiceStream& chance = draft_.stream(name_ + "/spans");
  const bool is_long = chance.chance(40'000);
  if (is_long) return draw_long_span(chance);
  const std::uint64_t least = kOctavesMs[chance.choose_weighted({26, 5, 7, 13, 22, 16, 11})];
  return std::chrono::milliseconds(least + chance.choose(least));
}

Duration ClusterScript::vary_span(Duration aimed) const {
  return draft_.stream(name_ + "/spans").chance(200'000) ? draw_span() : aimed;
}

void ClusterScript::sleep_up_to(Duration most) {
  const Duration span = most / 1000 * static_cast<std::int64_t>(choices().choose(1001));
  if (!has("shared_victims") || !storm().victims().follows()) return sleep(span);
  const Victims& victims = storm().victims();
  holds_by(now() + span,
           [&victims, before = victims.faults()] { return victims.faults() > before; });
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
    mark_failure_of_script(report(), "liveness", kind);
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

void ClusterScript::end_supervision() {
  for (const NodeId node : nodes()) machine(node).set_on_ended({});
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
  });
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

// --- the operator ---

HttpResponse ClusterScript::ask_admin(NodeId node, HttpRequest request,
                                      const std::function<void()>& meanwhile) {
  request.headers.push_back({"Authorization", "Bearer " + config().admin_token});
  if (!request.body.empty()) request.headers.push_back({"Content-Type", "application/json"});
  return ask(node, request, kAdminPort, meanwhile);
}

HttpResponse ClusterScript::recover(std::size_t node, const std::vector<GroupId>& groups,
                                    const std::set<std::size_t>& lost,
                                    const std::function<void()>& meanwhile) {
  std::set<NodeId> machines;
  for (const std::size_t number : lost) machines.emplace(number);
  return recover(id_of(node), groups, machines, meanwhile);
}

HttpResponse ClusterScript::recover(NodeId node, const std::vector<GroupId>& groups,
                                    const std::set<NodeId>& lost,
                                    const std::function<void()>& meanwhile) {
  std::vector<std::string> names(groups.size());
  std::ranges::transform(groups, names.begin(), [](GroupId group) { return to_string(group); });
  std::vector<std::string> machines(lost.size());
  std::ranges::transform(lost, machines.begin(), [](NodeId id) { return to_string(id); });
  const Bytes body = fmt::format(R"({{"accept_data_loss":{},"lost":{}}})", names, machines);
  return ask_admin(node, {"POST", kRecoveryRoute, {}, body}, meanwhile);
}

void ClusterScript::await_voters(const std::function<void()>& meanwhile) {
  CatchUpWait wait(context(), 2 * storm_options().liveness_bound);
  while (const auto trouble = find_missing_voter(storm())) {
    // This is Keelson's own check, even in a test's script, so it is no require().
    if (wait.is_over()) context().fail("recovery", trouble->kind, trouble->message);
    unwind_if_failed();
    if (meanwhile) meanwhile();
    sleep(config().election_timeout);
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
  achieve(node, "a healthy node did not cut its log",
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

void ClusterScript::write(const std::vector<kv::Mutation>& rows, std::size_t node) {
  achieve(node, "a healthy cluster took no write", [&](Node& at, Deadline deadline) {
    return cluster().is_granted(at.coordinator().execute({.mutations = rows}, deadline));
  });
}

std::uint64_t DrawnEpisode::lives() const {
  std::uint64_t sum = 0;
  for (const sim::Machine* const each : cluster_.machines()) {
    sum += 2 * each->incarnation() + (each->is_running() ? 0 : 1);
  }
  return sum;
}

}  // namespace keelson::scenarios
