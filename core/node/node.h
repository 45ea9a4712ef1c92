// START HERE: one Keelson node, built out of an Env and a NodeConfig, the same in both worlds.
//
//   clients -> HttpServer x4 -> probes, S3 / DynamoDB / SQS adapters     core/http, probe, s3, ...
//                                  |
//                             Coordinator                                core/coordinator
//                              |        |  one hop
//                           RaftNode  Transport -> peers                 core/raft, transport
//                            |      |
//                           Wal  StateStore                              core/storage, state
//
// The admin listener stands beside it: admin/run_node.h, which is what programs and scenarios call.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/aws/credentials.h"
#include "core/coordinator/coordinator.h"
#include "core/http/metrics.h"
#include "core/node/admin_keys.h"
#include "core/node/exclusion.h"
#include "core/node/founding.h"
#include "core/node/listeners.h"
#include "core/node/node_config.h"
#include "core/node/rollback.h"
#include "core/raft/raft_node.h"
#include "core/state/state_store.h"
#include "core/storage/data_directory.h"
#include "core/transport/transport.h"

namespace keelson {

namespace api::s3 {
struct Options;
}
namespace api::sqs {
struct Context;
}
namespace placement {
class Placement;
struct NewGroup;
}  // namespace placement
namespace recovery {
class Recovery;
}  // namespace recovery
class ClusterShape;
class JobWakeups;
class Joining;
class KeyHeat;
class KeyRequirement;
class NodeCalls;
class NodeDirectory;
struct NodeRepairs;
class NodeSecrets;
class NodeServices;
class Readiness;
class Scrub;
class SecretWatch;
struct Shape;
class Siblings;
class StateReplacement;
class ValueRepair;

class Node : private raft::TransportHandler {
 public:
  // `env` outlives the node, and so does `observer`, which may be null.
  Node(Env& env, NodeConfig config, raft::RaftObserver* observer = nullptr);
  ~Node() override;

  // Lets start() bind the port of a listener that serve() opens afterwards.
  void expect_listener(std::string name, Address address);

  // Opens the data directory, joins the peers and serves (true). A node with a new directory waits
  // for a cluster, as long as it takes; false when env.stop_requested was set meanwhile, and there
  // is nothing to drain. Errors: invalid_argument (configuration, a directory of another node),
  // unavailable (an address that could not be listened on for config.listen_patience), corrupt,
  // io_error, no_space. `on_waiting` is called before that wait, if there is one.
  Result<bool> start(const std::function<void()>& on_waiting = {});

  // Takes every secret and certificate of `renewed`. Each is taken or refused by itself. Returns an
  // error for each that stays as it was. REQUIRES: start() has returned true.
  std::vector<Error> reload(const NodeConfig& renewed);
  // Takes other access keys and certificates, as an operator has renewed them, from now on. Each of
  // the two is taken or refused by itself, so that a revoked key ends although a certificate is
  // bad. Errors: invalid_argument: a certificate that cannot be used; keys where there were none,
  // or none any more, as that would lock everybody out, or let everybody in.
  Result<void> renew(const api::Credentials& credentials, const raft::TlsMaterial& peer_tls);
  // Takes other operators, roles, session keys and another certificate for the admin listener, from
  // now on. Errors: invalid_argument: the certificate cannot be used with its key; the listener
  // goes on with the old pair, and all else is taken.
  Result<void> renew_admin(AdminKeys keys);
  // The ones in force.
  const AdminKeys& admin_keys() const;
  const std::vector<Bytes>& admin_tokens() const;
  // Gives the S3, DynamoDB, SQS and shared listeners another certificate for new connections.
  // Errors: invalid_argument: it cannot be used with its key; the old pair stays in use.
  Result<void> renew_tls(const raft::TlsMaterial& tls);
  // Returns the certificate of those listeners in PEM, or an empty text if they speak plain HTTP.
  const std::string& certificate() const;

  // Probes are red from now on; everything else is served as before. drain() begins with it.
  void begin_drain();

  // An orderly stop, after which nothing runs: probes turn red, the lead of every group is handed
  // over, listeners take no more, requests in flight end, groups stop. Suspends at most until the
  // deadline; then what is left is cut off. `on_drained` is called before the groups stop.
  void drain(Deadline deadline, const std::function<void()>& on_drained = {});

  // Serves one more listener, whose handler outlives the node. Waits and fails as start() does; it
  // is unavailable, too, when env.stop_requested was set meanwhile.
  Result<void> serve(const ListenerEntry& entry);

  // Lets the console answer below /admin at config.shared_listen, too. It outlives the node.
  // REQUIRES: start() has returned true.
  void share_address_with(api::HttpHandler& console);

  // Calls between the admin listeners of nodes: `serve` answers a peer's call_admin() on a fiber of
  // its own, and outlives this node. Errors of the second: those of Transport::call().
  void serve_admin_calls(std::function<Bytes(NodeId from, Bytes request)> serve);
  Result<Bytes> call_admin(NodeId to, BytesView request, Deadline deadline);

  // Where a listener ("raft", "s3", "dynamodb", "sqs", "shared", "admin", "metrics") really
  // listens. REQUIRES: it was started.
  Address address(const std::string& listener_name) const;
  // Returns "https" or "http". REQUIRES: an HTTP listener of this name was started.
  std::string_view scheme(const std::string& listener_name) const;

  const NodeConfig& config() const { return config_; }
  const Clock& clock() const { return clock_; }
  date::MajorityClock& majority_clock() { return clock_; }
  kv::Coordinator& coordinator() { return *coordinator_; }
  const Readiness& readiness() const { return *readiness_; }
  const KeyRequirement& key_requirement() const { return *key_requirement_; }
  SecretWatch& secret_watch() { return *secret_watch_; }
  Siblings& siblings() { return *siblings_; }
  placement::Placement& placement() { return *placement_; }
  recovery::Recovery& recovery();
  raft::RaftNode& raft() { return *raft_; }
  api::Metrics& metrics() { return metrics_; }
  kv::StateStore& state();
  ValueRepair& value_repair();
  const StateReplacement& state_replacement() const;
  // What the SQS listener works with. Whoever else changes queues does it by this, so that those
  // who wait for messages hear of it. REQUIRES: start() has returned true.
  const api::sqs::Context& queues() const;
  // The options of the S3 listener. REQUIRES: as above.
  const api::s3::Options& s3() const;
  // What clients have asked of this node. REQUIRES: as above.
  const KeyHeat& heat() const { return *heat_; }
  // The identity that tells this cluster from others of the same name. REQUIRES: start() has
  // returned true.
  ClusterIdentity cluster() const;
  // The peers that were refused because their data directories are of another cluster.
  std::map<NodeId, ClusterIdentity> foreign_peers() const { return transport_->foreign_peers(); }
  std::map<NodeId, std::string> peers_of_other_releases() const {
    return transport_->peers_of_other_releases();
  }
  // Why the node has asked itself to stop: it has bootstrapped a second cluster, or has the id of a
  // running node (exclusion.h). Nothing while it has no reason.
  const std::optional<Error>& reason_to_stop() const { return exclusion_.reason(); }
  // What this node shows its peers, in PEM; empty: they speak without TLS.
  const std::string& peer_certificate() const;
  // Returns a sentence for each background job of this node that keeps failing.
  std::vector<std::string> job_stalls() const;
  // Returns advice on a damaged log, and on files that cannot be read now.
  std::vector<std::string> disk_problems() const;
  const Rollback& rollback() const;
  // Returns the groups whose members, as far as this node knows, have it as it was before that.
  std::vector<GroupId> groups_before_rollback() const;
  // Returns why the nodes do not recover from their images by themselves, or an empty text.
  std::string obstacle_to_resuming() const;
  // Returns the date of the last write that such a recovery has kept, in milliseconds since 1970.
  std::optional<std::int64_t> resumed_from_ms() const;
  // Returns the peers that this node refuses because they are of another timeline (timeline.h).
  std::vector<NodeId> parted_peers() const;
  // Returns the machines whose later epoch keeps this node from serving (timeline.h).
  std::set<NodeId> successors() const;
  // Returns the recovered groups that this node keeps as they were, for its writes (holds.h).
  std::set<GroupId> kept_groups() const;
  // Returns the addresses of absent members that this node does not use (cluster_shape.h).
  std::map<NodeId, Address> withheld_addresses() const;
  const raft::PeerMarks& marks() const;
  // What is still held, for leak checks after a drain.
  std::size_t connections() const;

 private:
  class Stopper;

  // The steps of start(), in their order.
  Result<void> open_parts();
  Result<void> count_groups(const Shape& stored);
  void build_transport(const Shape& stored);
  void build_membership(Shape stored);
  Result<void> bind_ports();
  Result<void> listen_to_peers();
  Result<bool> join_cluster(const std::function<void()>& on_waiting);
  Result<bool> find_cluster();
  void adopt_shape();
  void build_groups();
  void route_calls_of_groups();
  void start_groups();
  void enforce_key_requirement();
  void start_placement();
  Result<void> open_listeners();
  void start_jobs();

  void on_message(NodeId from, Incarnation incarnation, GroupId group,
                  const raft::Message& message) override;
  Bytes on_call(NodeId from, Bytes request) override;
  Incarnation directory_of_member(NodeId id) const override;
  void on_claimed(const raft::Session& caller) override;
  void on_namesake(NodeId witness) override;
  void on_rolled_back(NodeId witness) override;
  raft::Outlook outlook() const override;
  Result<void> check_timeline(const raft::Session& peer, bool is_witness) override;
  BytesView timeline_news() const override;
  void on_timeline_news(BytesView news) override;
  void on_connected(NodeId peer) override;
  void on_refused(NodeId peer, Incarnation incarnation, bool may_use_leases) override;
  date::MajorityClock::Cluster cluster_for_clock() const;
  std::set<NodeId> refusing_successors() const;
  void add_group(GroupId group, const std::map<NodeId, Incarnation>& founders);
  Result<void> adopt_group(const placement::NewGroup& group, Deadline deadline);

  date::MajorityClock clock_;
  Env env_;            // It has that clock in the place of the machine's.
  NodeConfig config_;  // start() corrects its groups and peers; it does not change afterwards.
  const std::unique_ptr<NodeSecrets> secrets_;
  raft::RaftObserver* const observer_;
  api::Metrics metrics_;
  const std::unique_ptr<api::RequestMemory> request_memory_;

  // Each part is destroyed before those above it, which it may use.
  Exclusion exclusion_{env_};
  BoundPorts ports_{env_.network};
  const std::unique_ptr<NodeDirectory> directory_;
  std::unique_ptr<NodeCalls> calls_;
  std::function<Bytes(NodeId from, Bytes request)> serve_admin_call_;
  std::unique_ptr<Founding> founding_;
  std::unique_ptr<raft::RaftNode> raft_;
  std::unique_ptr<kv::Coordinator> coordinator_;
  std::unique_ptr<Siblings> siblings_;
  std::unique_ptr<placement::Placement> placement_;
  std::unique_ptr<Scrub> scrub_;
  std::unique_ptr<raft::Transport> transport_;
  std::unique_ptr<NodeRepairs> repairs_;
  std::unique_ptr<ClusterShape> shape_;
  std::unique_ptr<Joining> joining_;
  std::unique_ptr<Readiness> readiness_;
  std::unique_ptr<KeyRequirement> key_requirement_;
  std::unique_ptr<SecretWatch> secret_watch_;
  std::unique_ptr<KeyHeat> heat_;  // Between the adapters and the coordinator.
  std::unique_ptr<NodeServices> services_;
  std::unique_ptr<JobWakeups> wakeups_;
  std::unique_ptr<Listeners> listeners_;
};

}  // namespace keelson
