// A cluster of production nodes in a simulated world, as scenarios and benchmarks speak of it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "admin/routes.h"
#include "admin/static_bundle.h"
#include "core/node/node.h"
#include "core/raft/replica_observer.h"
#include "core/runtime/clock.h"
#include "core/runtime/task_group.h"
#include "scenarios/clients/signing_keys.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::scenarios {

// The listeners of every node have these ports, at an address that is the machine's name.
constexpr int kRaftPort = 7000;
constexpr int kS3Port = 9000;
constexpr int kDynamodbPort = 9001;
constexpr int kSqsPort = 9002;
constexpr int kAdminPort = 8080;
constexpr int kSharedPort = 4566;  // Only if NodeConfig::shared_listen is not empty.
constexpr int kMetricsPort = 9100;  // Only if NodeConfig::metrics_listen is not empty.

// All clients of a run reach the cluster in this way, whichever workload they belong to.
struct ClientAccess {
  std::optional<std::size_t> nodes = {};  // It replaces the number that a workload assumes.
  std::optional<S3Keys> keys = {};        // Requests are signed with these.
  bool uses_shared_port = false;
  bool may_retry = true;  // Otherwise a request that DynamoDB or SQS may have got is not repeated.
};

// Tells of which machine an entry was applied. Only for state machine safety and digests: what a
// node says of itself proves nothing about what it told its clients.
class ApplyObserver {
 public:
  virtual ~ApplyObserver() = default;
  // A process of the node begins, whoever has started it. It has not touched its disk yet.
  virtual void on_starting(const sim::Machine& /*machine*/, const NodeConfig& /*config*/) {}
  // The node has opened its data directory, and serves.
  virtual void on_started(const sim::Machine& /*machine*/) {}
  virtual void on_applied(const sim::Machine& machine, GroupId group, const raft::Entry& entry) = 0;
  virtual void on_result(GroupId /*group*/, const raft::Entry& /*entry*/, BytesView /*result*/) {}
  virtual void on_installed(const sim::Machine& machine, GroupId group,
                            const raft::StateLabel& label) = 0;
  virtual void on_appointed(const sim::Machine& /*machine*/, GroupId /*group*/,
                            const raft::Configuration& /*members*/) {}
  virtual void on_founded(const sim::Machine& /*machine*/, GroupId /*group*/,
                          const raft::Configuration& /*founders*/) {}
  virtual void on_removed(const sim::Machine& machine, GroupId group) {
    (void)machine;
    (void)group;
  }
  // The node is about to read or write one row of its state.
  virtual void on_row(const sim::Machine& /*machine*/) {}
  // The state after applying up to the index has this digest.
  virtual void on_state(const sim::Machine& machine, GroupId group, raft::LogIndex index,
                        std::uint64_t digest) = 0;
};

class Cluster {
 public:
  // Adds the machines n1, n2, ... to the world: the founders, who are config.peers, and then
  // `joiners`, who know of the founders and wait until an operator admits them; the founders learn
  // of them from the log. `world` and `observer` (may be null) outlive it. With several
  // config.cores each of their siblings gets a simulated machine of its own, with the next numbers.
  Cluster(sim::World& world, const NodeConfig& config, ApplyObserver* observer = nullptr,
          std::size_t joiners = 0);
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Starts every machine that is not running.
  void start();

  std::size_t size() const { return machines_.size(); }
  const std::vector<sim::Machine*>& machines() const { return machines_; }
  // Counts the nodes that are the first of their siblings. They have the lowest numbers.
  std::size_t first_nodes() const { return nodes_.size() / config_.cores; }
  NodeId id_of(std::size_t number) const {
    return node_on_core(NodeId((number - 1) % first_nodes() + 1), (number - 1) / first_nodes());
  }
  std::size_t number_of(NodeId id) const {
    return core_of(id) * first_nodes() + machine_of(id).value;
  }
  // Returns 0 for a machine that is no node.
  std::size_t number_of(const sim::Machine& machine) const {
    const std::size_t position = machine.index() - machines_.front()->index();
    return position < size() ? position + 1 : 0;
  }
  // From 1.
  sim::Machine& machine(std::size_t number) { return *machines_.at(number - 1); }

  // The node on that machine while it serves, otherwise nullptr. For statistics and for waiting;
  // an oracle does not ask it.
  Node* node(std::size_t number) const { return nodes_.at(number - 1); }
  // Begins a client that lives in the node's process and uses the node itself, for what has no wire
  // protocol: false when the node does not serve. It is killed with the process, wherever it is; a
  // process that is told to stop waits for it first, as it does for requests. REQUIRES: all that it
  // asks has deadlines.
  bool spawn_client(std::size_t number, std::function<void(Env&, Node&)> body,
                    std::string name = "client in the process");
  // True if the node has been told to stop, and has not ended yet.
  bool is_stopping(std::size_t number) const {
    return node(number) != nullptr && clients_.at(number - 1) == nullptr;
  }
  // Returns when the stopping node has answered its last client, if it has.
  std::optional<sim::TrueTime> drained_at(std::size_t number) const {
    if (!is_stopping(number) || !drained_.contains(number)) return std::nullopt;
    return drained_.at(number);
  }
  // Returns the number of the node that leads the group in the highest term, by its own word.
  std::optional<std::size_t> leader_of(GroupId group) const;
  // Why the last start of the node failed; empty if it did not.
  const std::string& start_failure(std::size_t number) const {
    return start_failures_.at(number - 1);
  }

  // The highest version of the peer protocol that the node offers from its next start on: less than
  // the present one makes it a node that was not upgraded yet. Siblings are one program, so they
  // all offer the version of the first.
  void set_protocol_version(std::size_t number, std::uint32_t version) {
    protocol_versions_.at(number - 1) = version;
  }

  // The operators that the node lets in, from now on and after each start: as if its files were
  // changed, and it was sent SIGHUP.
  void renew_admin(std::size_t number, const AdminKeys& keys);
  const AdminKeys& admin_keys(std::size_t number) const { return admin_keys_.at(number - 1); }

  // Lets a node read its secrets again, as SIGHUP does. REQUIRES: called in the node's process.
  std::vector<Error> reload(Node& node, const NodeConfig& renewed);
  // Each secret with which a node has ever sealed its frames. Those who listen in need them.
  const std::set<Bytes>& peer_secrets() const { return peer_secrets_; }

  // Changes the flags of each machine from its next start on. Siblings get those of their machine.
  void set_flags(std::function<void(NodeConfig&)> change) { change_flags_ = std::move(change); }

  // Each node answers these from its next start on.
  void set_routes(std::vector<Route> routes) { routes_ = std::move(routes); }

  // Makes an observer for each replica that starts from now on.
  using ObserveReplica = std::function<std::unique_ptr<raft::ReplicaObserver>(
      sim::Machine& machine, const raft::StartedReplica& replica)>;
  void observe_replicas(ObserveReplica observe) { observe_replica_ = std::move(observe); }

  // `watcher` is called on a node's fiber for each line that the node logs.
  using LogWatcher = std::function<void(std::size_t number, std::string_view component)>;
  void watch_logs(LogWatcher watcher) { log_watcher_ = std::move(watcher); }

  // Another machine has taken an address. A node's connection goes where `reroute` says, which gets
  // that node's number. An empty function ends this.
  void reroute(std::function<Address(std::size_t from, const Address& asked)> reroute);

  static Address address(std::size_t node, int port);

  void set_client_access(ClientAccess access) { client_access_ = std::move(access); }
  // Returns the defaults if the world has no cluster.
  static ClientAccess client_access(const sim::World& world);
  // All clients of the world share these. Returns null if it has no cluster.
  static SigningKeys* signing_keys(const sim::World& world);

  // A demand for progress that fails shows what the cluster has last refused a client.
  struct Refusal {
    sim::TrueTime at;
    std::string words;
  };
  static void note_refusal(const sim::World& world, std::string words);
  const std::optional<Refusal>& last_refusal() const { return last_refusal_; }
  // A client inside a node passes each result through this, which notes an error as a refusal.
  template <typename Value>
  bool is_granted(const Result<Value>& result) const {
    if (!result)
      note_refusal(world_, world_.running()->name() + " refused: " + result.error().message);
    return result.has_value();
  }

 private:
  class Observer;
  class CoreRoutes;
  class Hosted;
  class WatchedLog;

  NodeConfig config_of(std::size_t number) const;

  sim::World& world_;
  // What is there while a node serves.
  struct Clients {
    Env& env;
    TaskGroup fibers;
  };

  const NodeConfig config_;
  const admin::StaticBundle console_;
  std::vector<sim::Machine*> machines_;
  std::vector<Node*> nodes_;
  std::vector<Clients*> clients_;
  std::vector<std::unique_ptr<Observer>> observers_;
  std::map<std::size_t, sim::TrueTime> drained_;
  std::vector<std::string> start_failures_;
  std::vector<std::uint32_t> protocol_versions_;
  std::vector<AdminKeys> admin_keys_;
  std::set<Bytes> peer_secrets_;
  std::function<void(NodeConfig&)> change_flags_;
  std::vector<Route> routes_;
  ObserveReplica observe_replica_;
  LogWatcher log_watcher_;
  mutable SigningKeys signing_keys_;
  mutable std::optional<Refusal> last_refusal_;
  ClientAccess client_access_;
  std::unique_ptr<Hosted> hosted_;
};

// The configuration that scenarios start from: short timeouts, so that rare things happen soon.
NodeConfig scenario_config(std::size_t nodes, std::size_t groups);

// The time limits of a storm were chosen for its own election timeouts, which are below half a
// second. They have room for up to a second, and grow in proportion to a longer one.
inline Duration stretched(Duration limit, Duration election_timeout) {
  if (election_timeout <= std::chrono::seconds(1)) return limit;
  return limit / 500 * (election_timeout / std::chrono::milliseconds(1));
}

}  // namespace keelson::scenarios
