// ClusterScript: the verbs of a script about a cluster. It has the faults, a client and the
// operator.
//
// A script is a plain function with one of these. Verbs that wait run the world. If the run fails
// meanwhile, all machines are stopped and the script's stack unwinds, so no step reports a failure.
// Only the script itself may wait: its clients and the actions of after() may not call such verbs.
//
// Nodes are named by their numbers, from 1.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/node/clients/cluster_client.h"
#include "scenarios/node/clients/exchange.h"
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

  RunContext& context() const { return draft_.context; }
  sim::World& world() const { return draft_.context.world; }
  Storm& storm() const { return draft_.storm(); }
  Cluster& cluster() const { return storm().cluster(); }
  const NodeConfig& config() const { return storm().config(); }
  std::size_t size() const { return cluster().size(); }
  sim::Machine& machine(std::size_t node) const { return cluster().machine(checked(node)); }
  // Returns the node that was last seen to become leader of the default group, or else 1.
  std::size_t leader() const { return storm().latest_leader().value_or(0) + 1; }
  // Returns the positions, from 0, of the nodes on the machine of the node at this position.
  std::vector<std::size_t> with_siblings(std::size_t position) const;
  bool has(std::string_view part) const { return draft_.has(part); }
  bool has_rules_of_0_10() const { return draft_.has_rules_of_0_10; }
  bool needs(Guarantee guarantee) const { return draft_.needs(guarantee); }
  sim::ChoiceStream& choices() const { return draft_.stream(name_); }
  sim::ChoiceStream& stream(std::string_view name) const { return context().choices.stream(name); }

  // --- the verdict ---

  // A promise is broken. In a client, an action of after() or a condition, these two return, and
  // the script unwinds next.
  void fail(std::string_view oracle, std::string_view kind, const std::string& message = {});
  void require(bool holds, std::string_view oracle, std::string_view kind,
               const std::string& message = {}) {
    if (!holds) fail(oracle, kind, message);
  }
  // REQUIRES: `path` is a string literal.
  void reached(std::string_view path) { context().report.reached(path); }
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

  // Returns a position below `nodes`. In some runs it is mostly the victim of the other parts.
  std::size_t draw_victim(std::size_t nodes) const {
    return storm().victims().node(choices().choose(nodes), nodes);
  }
  // Returns how long a fault lasts. The range is from 44 ms to 67 s, so it crosses every timer.
  Duration draw_span() const;
  // A fault that aims at an election mostly keeps its span, and otherwise draws one.
  Duration vary_span(Duration aimed) const;
  // It does nothing while the storm is calm, or after the healing.
  void strike(FaultKind kind, std::vector<std::size_t> nodes, Duration duration,
              Duration amount = {});
  // The fault lasts until the result is called. `until` tells people what will end it.
  std::function<void()> strike_until(FaultKind kind, std::vector<std::size_t> nodes,
                                     const std::string& until);
  // Kills the nodes on this node's machine. They start again unless a fault keeps them down.
  void restart(std::size_t node) { strike_until(FaultKind::kill, {node}, "to restart it")(); }
  // The node starts again with an empty disk, whatever the fault budget says.
  void lose_disk(std::size_t node) { storm().nemesis().lose_disk(checked(node) - 1); }
  // See Storm::calm_down().
  void calm_down();

  // --- the client ---

  // The first call adds it to the world, under the name of the script unless it is given one.
  sim::Machine& client_machine(const std::string& name = {});
  // Both wait until the work has ended on the client machine. `what` is as in await().
  void run_client(std::string_view what, Duration bound, const std::function<void(Env&)>& work);
  void as_client(std::string_view what, Duration bound,
                 const std::function<void(ClusterClient&)>& work);
  // Sends one request. Without a whole answer the status is 0. `meanwhile` runs while it is on its
  // way.
  HttpResponse ask(std::size_t node, const HttpRequest& request, int port = kS3Port,
                   const std::function<void()>& meanwhile = {});
  // Asks the S3 listeners of the running nodes in turn, until one gives a status below
  // `repeats_from`. Returns the last answer if none has within 20 s.
  HttpResponse insist(const HttpRequest& request, int repeats_from = 500);

  // --- the operator ---

  // As ask(), at the admin listener and with the admin token.
  HttpResponse ask_admin(std::size_t node, HttpRequest request,
                         const std::function<void()>& meanwhile = {});
  // Asks once for the recovery of groups whose majority was on the `lost` machines.
  HttpResponse recover(std::size_t node, const std::vector<GroupId>& groups,
                       const std::set<std::size_t>& lost,
                       const std::function<void()>& meanwhile = {});
  // The following verbs try again until they succeed, and fail the run after 20 s.
  // See achieve_in_node(). `node` may be kAnyNode, or kLeader for the leader of `group`.
  void achieve(std::size_t node, const char* what, const NodeWork& work,
               GroupId group = GroupId(0));
  // Adds, promotes, demotes or removes the node.
  void set_role(GroupId group, std::size_t node, MemberRole role);
  void hand_over(GroupId group, std::size_t node);
  // The node saves its state, and cuts its log.
  void compact(std::size_t node);
  // Splits a shard, or begins its move. Returns the version of the map before that.
  std::uint64_t change_shards(const kv::ShardChange& change);
  void write(const std::vector<kv::Mutation>& rows, std::size_t node = kAnyNode);

 private:
  void check_runs_storm(const char* verb) const;
  std::size_t checked(std::size_t node) const;
  GroupId checked(GroupId group) const;
  bool call_in_loop(const std::function<bool()>& function);

  StormDraft& draft_;
  const std::string name_;
  const bool runs_storm_;
  sim::Machine* client_machine_ = nullptr;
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
