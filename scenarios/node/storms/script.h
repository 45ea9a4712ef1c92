// ClusterScript: the verbs of a test's script about a cluster. It has the faults, a client and the
// operator. docs/testing/cluster-reference.md has a table of them.
//
// A script is a plain function with one of these. Verbs that wait run the world. If the run fails
// meanwhile, all machines are stopped and the script's stack unwinds, so no step reports a failure.
// Only the script itself may wait: its clients and the actions of after() may not call such verbs.
//
// Every test of a cluster compiles this file, so the node's classes are only declared here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "scenarios/base/faults/fault_plan.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/clients/cluster_client.h"
#include "scenarios/node/cluster/member_role.h"
#include "scenarios/node/storms/fault_targets.h"
#include "sim/disk/sim_disk.h"
#include "sim/machine.h"
#include "sim/network/sim_network.h"

namespace keelson {
class Node;
struct NodeConfig;
}  // namespace keelson

// The compiler compares this alias with that of core/kv/shard_map.h wherever it sees both.
namespace keelson::kv {
struct FoundShards;
struct SplitShard;
struct MoveShard;
struct SwitchShard;
struct EndMove;
using ShardChange = std::variant<FoundShards, SplitShard, MoveShard, SwitchShard, EndMove>;
}  // namespace keelson::kv

namespace keelson::scenarios {

class ChosenFaults;
class Cluster;
class Storm;
struct StormDraft;

class ClusterScript {
 public:
  // --- what it looks at ---

  // Spare nodes are included, and come after the founders.
  std::vector<NodeId> nodes() const;
  std::vector<GroupId> groups() const;
  // Returns the node that was last seen to become leader of the default group, or else n1.
  NodeId latest_leader() const { return id_of(leader()); }
  // Returns the node that leads the group now, by its own word.
  std::optional<NodeId> leader_of(GroupId group) const;
  bool is_running(NodeId node) const { return machine(node).is_running(); }
  std::uint64_t starts_of(NodeId node) const { return machine(node).incarnation(); }
  sim::ChoiceStream& choices() const;
  NodeId draw_node(sim::ChoiceStream& chance) const { return id_of(1 + chance.choose(size())); }

  // --- what lies below the verbs ---

  sim::SimNetwork& network() const { return world().network(); }
  sim::Machine& machine(NodeId node) const;
  sim::SimDisk& disk(NodeId node) const { return machine(node).disk(); }
  // Returns null while the node is down or starts. The pointer is valid until the script waits.
  Node* serving_node(NodeId node) const;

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

  // --- time ---

  sim::TrueTime now() const { return world().now(); }
  void sleep(Duration span) { sleep_until(now() + span); }
  // Waits for the condition. Returns false if the time comes first, which breaks no promise.
  bool holds_by(sim::TrueTime limit, const std::function<bool()>& condition);
  // The same, but the run fails after `bound`. `what` says what has not happened.
  void await(std::string_view kind, std::string_view what, Duration bound,
             const std::function<bool()>& condition);
  // The action comes later, while the script goes on.
  void after(Duration span, std::function<void()> action);

  // --- faults ---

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
  void lose_disk(NodeId node);
  // Ends the present faults, apart from a frozen clock, and waits until the nodes run. In a test's
  // script, later faults strike again.
  void calm_down();

  // --- the nodes' processes. These are an operator's commands, and count as no faults ---

  // The node stays down until the script starts it, or the faults are healed.
  void kill(NodeId node) { machine(node).kill(); }
  // Sends SIGTERM to a running node, and does not wait.
  void request_stop(NodeId node);
  // Both leave a running node alone, and do not wait.
  void start_node(NodeId node);
  void start_nodes();
  // These two hold from each node's next start on. `change` replaces an earlier one.
  void set_flags(std::function<void(NodeConfig&)> change);
  void set_protocol_version(NodeId node, std::uint32_t version);

  // --- the client ---

  // Waits until the work has ended on the client machine. `what` is as in await().
  void as_client(std::string_view what, Duration bound,
                 const std::function<void(ClusterClient&)>& work);
  // Sends one request to the S3 listener. Without a whole answer the status is 0.
  HttpResponse ask(NodeId node, const HttpRequest& request);
  // Asks the S3 listeners of the running nodes in turn, until one gives a status below 500. Returns
  // the last answer if none has within 20 s.
  HttpResponse insist(const HttpRequest& request) { return insist(request, 500); }
  // The storm's clients probe each listener of the node at once. It does not wait.
  void send_probes(NodeId node);

  // --- the operator ---

  // As ask(), at the admin listener and with the admin token.
  HttpResponse ask_admin(NodeId node, HttpRequest request) {
    return ask_admin(node, std::move(request), {});
  }
  // Waits until each group has a leader, and all its voters run and may vote.
  // REQUIRES: no fault keeps a voter away for long.
  void await_voters() { await_voters({}); }
  // The following verbs try again until they succeed, and fail the run after 20 s.
  // Adds, promotes, demotes or removes the node.
  void set_role(GroupId group, NodeId node, MemberRole role);
  void hand_over(GroupId group, NodeId node);
  // The node saves its state, and cuts its log.
  void compact(NodeId node);
  // Splits a shard, or begins its move. Returns the version of the map before that.
  std::uint64_t change_shards(const kv::ShardChange& change);

  // --- these name a node by its number, from 1 ---

  std::size_t leader() const;
  sim::Machine& machine(std::size_t node) const { return machine(id_of(node)); }
  void restart(std::size_t node) { restart(id_of(node)); }
  void lose_disk(std::size_t node) { lose_disk(id_of(node)); }
  HttpResponse ask(std::size_t node, const HttpRequest& request) {
    return ask(id_of(node), request);
  }
  HttpResponse ask_admin(std::size_t node, HttpRequest request) {
    return ask_admin(id_of(node), std::move(request));
  }
  void set_role(GroupId group, std::size_t node, MemberRole role) {
    set_role(group, id_of(node), role);
  }
  void hand_over(GroupId group, std::size_t node) { hand_over(group, id_of(node)); }
  void compact(std::size_t node) { compact(id_of(node)); }

 private:
  // Only this class makes a script. It publishes and describes the first two groups below.
  friend class BuiltInScript;
  ClusterScript(StormDraft& draft, std::string name) : draft_(draft), name_(std::move(name)) {}

  RunContext& context() const;
  sim::World& world() const { return context().world; }
  Storm& storm() const;
  Cluster& cluster() const;
  std::size_t size() const;
  std::size_t number_of(NodeId node) const;
  NodeId id_of(std::size_t number) const;

  void unwind_if_failed();
  void sleep_until(sim::TrueTime time);
  sim::Machine& client_machine(const std::string& name = {});
  void run_client(std::string_view what, Duration bound, const std::function<void(Env&)>& work);
  HttpResponse ask(std::size_t node, const HttpRequest& request, int port,
                   const std::function<void()>& meanwhile = {});
  HttpResponse insist(const HttpRequest& request, int repeats_from);
  HttpResponse ask_admin(NodeId node, HttpRequest request, const std::function<void()>& meanwhile);
  void await_voters(const std::function<void()>& meanwhile);
  void achieve(std::size_t node, const char* what, const std::function<bool(Node&, Deadline)>& work,
               GroupId group = GroupId(0));

  std::function<void()> strike_line(FaultKind kind, const FaultTargets& targets, Duration duration,
                                    Duration amount, const std::optional<std::string>& until);
  std::string word_for(const FaultTarget& target) const;
  std::size_t checked(std::size_t node) const;
  NodeId checked(NodeId node) const;
  GroupId checked(GroupId group) const;
  bool call_in_loop(const std::function<bool()>& function);

  StormDraft& draft_;
  const std::string name_;
  ChosenFaults* faults_ = nullptr;  // If it is null, the script is one of Keelson's own.
  Evidence::Counts* own_counts_ = nullptr;
  sim::Machine* client_machine_ = nullptr;
  CallWatcher* call_watcher_ = nullptr;
  bool is_in_loop_ = false;
};

}  // namespace keelson::scenarios
