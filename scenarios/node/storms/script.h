// ClusterScript: the verbs of a script about a cluster. It has the faults, a client and the
// operator.
//
// A script is a plain function with one of these. Verbs that wait run the world. If the run fails
// meanwhile, all machines are stopped and the script's stack unwinds, so no step reports a failure.
// Only the script itself may wait: its clients and the actions of after() may not call such verbs.
//
// A NodeId names a node. docs/testing/cluster.md has a table of the verbs that tests use.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/node/clients/cluster_client.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/storms/fault_targets.h"
#include "scenarios/node/storms/parts/draft.h"
#include "scenarios/node/workloads/operator.h"

namespace keelson::scenarios {

inline constexpr const char* kOperatorToken = "token-of-the-operator-who-recovers";
inline constexpr const char* kRecoveryRoute = "/admin/api/v1/recovery";

// Calls a function that uses the verbs below. It returns early if the run fails.
void run_script(const std::function<void()>& script);

// Returns a span that just outlasts one of the node's fixed timeouts, from 5 s to 60 s.
Duration draw_long_span(sim::ChoiceStream& chance);

class ClusterScript {
 public:
  // `name` is that of its stream of choices, and of its client machine. Only a script that
  // `runs_storm` may start, rage and finish.
  ClusterScript(StormDraft& draft, std::string name, bool runs_storm = false)
      : draft_(draft), name_(std::move(name)), runs_storm_(runs_storm) {}
  // A test's script shares the rules and the counts of the test's lines. `faults` outlives it.
  void strike_through(ChosenFaults& faults) { faults_ = &faults; }
  // reached() adds to these counts from now on, in place of Keelson's own marks. They outlive it.
  void count_marks_in(Evidence::Counts& counts) { own_counts_ = &counts; }

  // --- the course of a scenario. An episode or a test's script finds the storm under way ---

  // REQUIRES: no other verb was used, apart from context() and stream().
  StormOptions& options();
  // Starts the nodes and the storm's clients. No fault strikes yet.
  void start();
  // The faults of the options strike for their span, and the episodes play.
  void rage();
  // Heals the cluster, demands progress, checks everything, and stops all machines. That happens
  // anyway after the script, but a script must call it if the run refers to its variables.
  void finish();
  // The same for a script that leaves no whole cluster. It only checks.
  void finish_unhealed();
  // A second cluster is about to be founded under the same name, so the oracles of the logs end.
  // REQUIRES: the scenario's row says why.
  void end_logs();

  // --- what it looks at ---

  const NodeConfig& config() const { return storm().config(); }
  const StormOptions& storm_options() const { return storm().options(); }
  std::size_t size() const { return cluster().size(); }
  // Spare nodes are included, and come after the founders.
  std::vector<NodeId> nodes() const;
  // Returns the nodes that share this node's machine, itself included.
  std::vector<NodeId> siblings_of(NodeId node) const;
  std::vector<GroupId> groups() const;
  // Returns the node that was last seen to become leader of the default group, or else n1.
  NodeId latest_leader() const { return id_of(leader()); }
  // Returns the node that leads the group now, by its own word.
  std::optional<NodeId> leader_of(GroupId group) const;
  bool is_running(NodeId node) const { return machine(node).is_running(); }
  // Returns null while the node is down or starts. The pointer is valid until the script waits.
  Node* serving_node(NodeId node) const { return cluster().node(number_of(node)); }
  std::uint64_t starts_of(NodeId node) const { return machine(node).incarnation(); }
  // True while a node has not got back what its disk has lost.
  bool has_damaged_node() const { return storm().nemesis().budget().harmed_count() > 0; }
  bool has(std::string_view part) const { return draft_.has(part); }
  bool has_rules_of_0_10() const { return draft_.has_rules_of_0_10; }
  bool needs(Guarantee guarantee) const { return draft_.needs(guarantee); }
  sim::ChoiceStream& choices() const { return draft_.stream(name_); }
  sim::ChoiceStream& stream(std::string_view name) const { return context().choices.stream(name); }

  // --- what lies below the verbs ---

  RunContext& context() const { return draft_.context; }
  Report& report() const { return draft_.context.report; }
  sim::World& world() const { return draft_.context.world; }
  sim::SimNetwork& network() const { return world().network(); }
  Storm& storm() const { return draft_.storm(); }
  Cluster& cluster() const { return storm().cluster(); }
  sim::Machine& machine(NodeId node) const { return cluster().machine(number_of(node)); }
  sim::SimDisk& disk(NodeId node) const { return machine(node).disk(); }
  // Cluster and the clients know a node by its number, from 1.
  std::size_t number_of(NodeId node) const;
  NodeId id_of(std::size_t number) const { return cluster().id_of(checked(number)); }

  // --- the verdict ---

  // A promise is broken. In a client, an action of after() or a condition, these two return, and
  // the script unwinds next.
  void fail(std::string_view oracle, std::string_view kind, const std::string& message = {});
  void require(bool holds, std::string_view oracle, std::string_view kind,
               const std::string& message = {}) {
    if (!holds) fail(oracle, kind, message);
  }
  // REQUIRES: `path` is a string literal.
  void reached(std::string_view path);
  // Follows a call that runs the world and is no verb, such as one of Storm.
  void unwind_if_failed();

  // --- time ---

  sim::TrueTime now() const { return world().now(); }
  void sleep(Duration span) { sleep_until(now() + span); }
  void sleep_until(sim::TrueTime time);
  // In a run with shared victims, it mostly ends as soon as a fault strikes the victim.
  void sleep_up_to(Duration most);
  // Waits for the condition. Returns false if the time comes first, which breaks no promise.
  bool holds_by(sim::TrueTime limit, const std::function<bool()>& condition);
  // The same, but the run fails after `bound`. `what` says what has not happened.
  void await(std::string_view kind, std::string_view what, Duration bound,
             const std::function<bool()>& condition);
  // The action comes later, while the script goes on.
  void after(Duration span, std::function<void()> action);

  // --- faults ---

  NodeId draw_node(sim::ChoiceStream& chance) const { return id_of(1 + chance.choose(size())); }
  // In some runs it mostly returns the victim of the other parts. REQUIRES: `among` is not empty.
  NodeId draw_victim_of(const std::vector<NodeId>& among) const {
    return among[draw_victim(among.size())];
  }
  // Returns how long a fault lasts. The range is from 44 ms to 67 s, so it crosses every timer.
  Duration draw_span() const;
  // A fault that aims at an election mostly keeps its span, and otherwise draws one.
  Duration vary_span(Duration aimed) const;
  // Strikes like the line "<kind> <targets> by <amount> for <duration>" (fault_script.h). A fault
  // of one machine strikes each target. While the storm is calm, and after the healing, it does
  // nothing in Keelson's own scripts, and fails a test.
  void strike(FaultKind kind, const FaultTargets& targets, Duration duration, Duration amount = {});
  // The fault lasts until the result is called. `until` tells people what will end it.
  std::function<void()> strike_until(FaultKind kind, const FaultTargets& targets,
                                     const std::string& until);
  // Kills the nodes on this node's machine. They start again unless a fault keeps them down.
  void restart(NodeId node) { strike_until(FaultKind::kill, node, "to restart it")(); }
  // The node starts again with an empty disk, whatever the fault budget says.
  void lose_disk(NodeId node) { storm().nemesis().lose_disk(number_of(node) - 1); }
  // See Storm::calm_down(). In a test's script, later faults strike again.
  void calm_down();

  // --- the nodes' processes. These are an operator's commands, and count as no faults ---

  // The node stays down until the script starts it, or the faults are healed.
  void kill(NodeId node) { machine(node).kill(); }
  // Sends SIGTERM to a running node, and does not wait.
  void request_stop(NodeId node);
  // Both leave a running node alone, and do not wait.
  void start_node(NodeId node);
  void start_nodes() { cluster().start(); }
  // A node that ends by itself is not started again from now on.
  void end_supervision();
  // The script has damaged this node's disk beyond the fault budget. The node may end.
  void excuse_ends_of(NodeId node) { storm().excuse_ends_of(number_of(node) - 1); }
  // These two hold from each node's next start on. `change` replaces an earlier one.
  void set_flags(std::function<void(NodeConfig&)> change);
  void set_protocol_version(NodeId node, std::uint32_t version) {
    cluster().set_protocol_version(number_of(node), version);
  }
  // See Cluster::spawn_client().
  bool spawn_in(NodeId node, std::function<void(Env&, Node&)> body) {
    return cluster().spawn_client(number_of(node), std::move(body));
  }

  // --- the client ---

  // The first call adds it to the world, under the name of the script unless it is given one.
  sim::Machine& client_machine(const std::string& name = {});
  // `watcher` hears the calls of as_client() and ask() from now on. It outlives the script.
  void tell_calls_to(CallWatcher& watcher) { call_watcher_ = &watcher; }
  // Both wait until the work has ended on the client machine. `what` is as in await().
  void run_client(std::string_view what, Duration bound, const std::function<void(Env&)>& work);
  void as_client(std::string_view what, Duration bound,
                 const std::function<void(ClusterClient&)>& work);
  // Sends one request. Without a whole answer the status is 0. `meanwhile` runs while it is on its
  // way.
  HttpResponse ask(NodeId node, const HttpRequest& request, int port = kS3Port,
                   const std::function<void()>& meanwhile = {}) {
    return ask(number_of(node), request, port, meanwhile);
  }
  // Asks the S3 listeners of the running nodes in turn, until one gives a status below
  // `repeats_from`. Returns the last answer if none has within 20 s.
  HttpResponse insist(const HttpRequest& request, int repeats_from = 500);
  // A client of run_client() passes this to send_request().
  Endpoint endpoint(NodeId node, int port = kS3Port,
                    Endpoint::Access access = Endpoint::Access::usual) const {
    return {world(), number_of(node), port, access};
  }
  // The storm's clients probe each listener of the node at once. It does not wait.
  void send_probes(NodeId node) { storm().probes().send_burst(number_of(node)); }

  // --- the operator ---

  // As ask(), at the admin listener and with the admin token.
  HttpResponse ask_admin(NodeId node, HttpRequest request,
                         const std::function<void()>& meanwhile = {});
  // Asks once for the recovery of groups whose majority was on the `lost` machines.
  HttpResponse recover(NodeId node, const std::vector<GroupId>& groups,
                       const std::set<NodeId>& lost, const std::function<void()>& meanwhile = {});
  // Waits until each group has a leader, and all its voters run and may vote. It calls `meanwhile`
  // now and then. REQUIRES: no fault keeps a voter away for long.
  void await_voters(const std::function<void()>& meanwhile = {});
  // The following verbs try again until they succeed, and fail the run after 20 s.
  // See achieve_in_node().
  void achieve(NodeId node, const char* what, const NodeWork& work) {
    achieve(number_of(node), what, work);
  }
  // `node` is kAnyNode, kLeader for the leader of `group`, or a number.
  void achieve(std::size_t node, const char* what, const NodeWork& work,
               GroupId group = GroupId(0));
  // Adds, promotes, demotes or removes the node.
  void set_role(GroupId group, NodeId node, MemberRole role);
  void hand_over(GroupId group, NodeId node);
  // The node saves its state, and cuts its log.
  void compact(NodeId node);
  // Splits a shard, or begins its move. Returns the version of the map before that.
  std::uint64_t change_shards(const kv::ShardChange& change);
  void write(const std::vector<kv::Mutation>& rows, NodeId node) { write(rows, number_of(node)); }
  void write(const std::vector<kv::Mutation>& rows, std::size_t node = kAnyNode);

  // --- as released in 0.10.0, these name a node by its number, from 1 ---

  std::size_t leader() const { return storm().latest_leader().value_or(0) + 1; }
  sim::Machine& machine(std::size_t node) const { return machine(id_of(node)); }
  void restart(std::size_t node) { restart(id_of(node)); }
  void lose_disk(std::size_t node) { lose_disk(id_of(node)); }
  HttpResponse ask(std::size_t node, const HttpRequest& request, int port = kS3Port,
                   const std::function<void()>& meanwhile = {});
  HttpResponse ask_admin(std::size_t node, HttpRequest request,
                         const std::function<void()>& meanwhile = {}) {
    return ask_admin(id_of(node), std::move(request), meanwhile);
  }
  HttpResponse recover(std::size_t node, const std::vector<GroupId>& groups,
                       const std::set<std::size_t>& lost,
                       const std::function<void()>& meanwhile = {});
  void set_role(GroupId group, std::size_t node, MemberRole role) {
    set_role(group, id_of(node), role);
  }
  void hand_over(GroupId group, std::size_t node) { hand_over(group, id_of(node)); }
  void compact(std::size_t node) { compact(id_of(node)); }
  // These two count positions from 0, as the nemesis does.
  std::vector<std::size_t> with_siblings(std::size_t position) const;
  std::size_t draw_victim(std::size_t nodes) const {
    return storm().victims().node(choices().choose(nodes), nodes);
  }

 private:
  std::function<void()> strike_line(FaultKind kind, const FaultTargets& targets, Duration duration,
                                    Duration amount, const std::optional<std::string>& until);
  std::string word_for(const FaultTarget& target) const;
  void check_runs_storm(const char* verb) const;
  std::size_t checked(std::size_t node) const;
  NodeId checked(NodeId node) const;
  GroupId checked(GroupId group) const;
  bool call_in_loop(const std::function<bool()>& function);

  StormDraft& draft_;
  const std::string name_;
  const bool runs_storm_;
  ChosenFaults* faults_ = nullptr;  // If it is null, the script is one of Keelson's own.
  Evidence::Counts* own_counts_ = nullptr;
  sim::Machine* client_machine_ = nullptr;
  CallWatcher* call_watcher_ = nullptr;
  bool has_finished_ = false;
  bool is_in_loop_ = false;
};

// A part of the storm that has these verbs, and acts in several of its phases.
class DrawnEpisode : public Episode, protected ClusterScript {
 public:
  Turn turn() const override { return Turn::together; }

 protected:
  DrawnEpisode(StormDraft& draft, const std::string& name) : ClusterScript(draft, name) {}

  // The sum changes whenever a node ends or starts.
  std::uint64_t lives() const;

  Storm& storm_ = storm();
  RunContext& context_ = context();
  Cluster& cluster_ = cluster();
  sim::ChoiceStream& chance_ = choices();
  sim::Machine& client_ = client_machine();
};

}  // namespace keelson::scenarios
