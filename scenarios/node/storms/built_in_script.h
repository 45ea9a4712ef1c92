// BuiltInScript: the verbs of Keelson's own scenarios and parts. It adds to those of ClusterScript,
// whose header says how a script runs. These are not installed, and may change freely.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/storms/parts/draft.h"
#include "scenarios/node/storms/script.h"
#include "scenarios/node/workloads/operator.h"

namespace keelson::scenarios {

inline constexpr const char* kOperatorToken = "token-of-the-operator-who-recovers";
inline constexpr const char* kRecoveryRoute = "/admin/api/v1/recovery";

// Calls a function that uses the verbs below. It returns early if the run fails.
void run_script(const std::function<void()>& script);

// Returns a span that just outlasts one of the node's fixed timeouts, from 5 s to 60 s.
Duration draw_long_span(sim::ChoiceStream& chance);

class BuiltInScript : public ClusterScript {
 public:
  // `name` is that of its stream of choices, and of its client machine. Only a script that
  // `runs_storm` may start, rage and finish.
  BuiltInScript(StormDraft& draft, std::string name, bool runs_storm = false)
      : ClusterScript(draft, std::move(name)), runs_storm_(runs_storm) {}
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
  using ClusterScript::size;
  // Returns the nodes that share this node's machine, itself included.
  std::vector<NodeId> siblings_of(NodeId node) const;
  // True while a node has not got back what its disk has lost.
  bool has_damaged_node() const { return storm().nemesis().budget().harmed_count() > 0; }
  bool has(std::string_view part) const { return draft_.has(part); }
  bool has_rules_of_0_10() const { return draft_.has_rules_of_0_10; }
  bool needs(Guarantee guarantee) const { return draft_.needs(guarantee); }
  sim::ChoiceStream& stream(std::string_view name) const { return context().choices.stream(name); }

  // --- what lies below the verbs ---

  using ClusterScript::cluster;
  using ClusterScript::context;
  using ClusterScript::storm;
  using ClusterScript::world;
  Report& report() const { return draft_.context.report; }
  // Cluster and the clients know a node by its number, from 1.
  using ClusterScript::id_of;
  using ClusterScript::number_of;
  // Follows a call that runs the world and is no verb, such as one of Storm.
  using ClusterScript::unwind_if_failed;

  // --- time ---

  using ClusterScript::sleep_until;
  // In a run with shared victims, it mostly ends as soon as a fault strikes the victim.
  void sleep_up_to(Duration most);

  // --- faults ---

  // In some runs it mostly returns the victim of the other parts. REQUIRES: `among` is not empty.
  NodeId draw_victim_of(const std::vector<NodeId>& among) const {
    return among[draw_victim(among.size())];
  }
  // Returns how long a fault lasts. The range is from 44 ms to 67 s, so it crosses every timer.
  Duration draw_span() const;
  // A fault that aims at an election mostly keeps its span, and otherwise draws one.
  Duration vary_span(Duration aimed) const;

  // --- the nodes' processes. These are an operator's commands, and count as no faults ---

  // A node that ends by itself is not started again from now on.
  void end_supervision();
  // The script has damaged this node's disk beyond the fault budget. The node may end.
  void excuse_ends_of(NodeId node) { storm().excuse_ends_of(number_of(node) - 1); }
  // See Cluster::spawn_client().
  bool spawn_in(NodeId node, std::function<void(Env&, Node&)> body) {
    return cluster().spawn_client(number_of(node), std::move(body));
  }

  // --- the client ---

  // The first call adds it to the world, under the name of the script unless it is given one.
  using ClusterScript::client_machine;
  // `watcher` hears the calls of as_client() and ask() from now on. It outlives the script.
  void tell_calls_to(CallWatcher& watcher) { call_watcher_ = &watcher; }
  // As as_client(), with the Env of the client machine.
  using ClusterScript::run_client;
  // The request goes to any port. `meanwhile` runs while it is on its way.
  using ClusterScript::ask;
  HttpResponse ask(NodeId node, const HttpRequest& request, int port,
                   const std::function<void()>& meanwhile = {}) {
    return ask(number_of(node), request, port, meanwhile);
  }
  // It goes on until a node gives a status below `repeats_from`.
  using ClusterScript::insist;
  // A client of run_client() passes this to send_request().
  Endpoint endpoint(NodeId node, int port = kS3Port,
                    Endpoint::Access access = Endpoint::Access::usual) const {
    return {world(), number_of(node), port, access};
  }

  // --- the operator ---

  // It takes a `meanwhile`, as ask() does.
  using ClusterScript::ask_admin;
  // Asks once for the recovery of groups whose majority was on the `lost` machines.
  HttpResponse recover(NodeId node, const std::vector<GroupId>& groups,
                       const std::set<NodeId>& lost, const std::function<void()>& meanwhile = {});
  // It calls `meanwhile` now and then.
  using ClusterScript::await_voters;
  // The following verbs try again until they succeed, and fail the run after 20 s.
  // See achieve_in_node().
  void achieve(NodeId node, const char* what, const NodeWork& work) {
    achieve(number_of(node), what, work);
  }
  // `node` is kAnyNode, kLeader for the leader of `group`, or a number.
  using ClusterScript::achieve;
  void write(const std::vector<kv::Mutation>& rows, NodeId node) { write(rows, number_of(node)); }
  void write(const std::vector<kv::Mutation>& rows, std::size_t node = kAnyNode);

  // --- these name a node by its number, from 1 ---

  HttpResponse recover(std::size_t node, const std::vector<GroupId>& groups,
                       const std::set<std::size_t>& lost,
                       const std::function<void()>& meanwhile = {});
  // These two count positions from 0, as the nemesis does.
  std::vector<std::size_t> with_siblings(std::size_t position) const;
  std::size_t draw_victim(std::size_t nodes) const {
    return storm().victims().node(choices().choose(nodes), nodes);
  }

 private:
  void check_runs_storm(const char* verb) const;

  const bool runs_storm_;
  bool has_finished_ = false;
};

// A part of the storm that has these verbs, and acts in several of its phases.
class DrawnEpisode : public Episode, protected BuiltInScript {
 public:
  Turn turn() const override { return Turn::together; }

 protected:
  DrawnEpisode(StormDraft& draft, const std::string& name) : BuiltInScript(draft, name) {}

  // The sum changes whenever a node ends or starts.
  std::uint64_t lives() const;

  Storm& storm_ = storm();
  RunContext& context_ = context();
  Cluster& cluster_ = cluster();
  sim::ChoiceStream& chance_ = choices();
  sim::Machine& client_ = client_machine();
};

}  // namespace keelson::scenarios
