#include "scenarios/node/cluster/cluster.h"

#include <fmt/format.h>

#include "admin/run_node.h"
#include "core/base/check.h"
#include "core/digest/openssl_configuration.h"
#include "core/node/siblings.h"
#include "core/runtime/address.h"
#include "scenarios/node/cluster/cluster_narrator.h"
#include "sim/hosted_system.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::scenarios {

// Asks a node for the digest of its state, which nothing outside could compute as it goes.
class Cluster::Observer : public raft::RaftObserver, public raft::ReplicaObserverSource {
 public:
  Observer(sim::Machine& machine, Node* const& node, ApplyObserver* told,
           const ObserveReplica& observe_replica)
      : machine_(machine), node_(node), told_(told), observe_replica_(observe_replica) {}

  std::unique_ptr<raft::ReplicaObserver> observe(const raft::StartedReplica& replica) override {
    return observe_replica_ ? observe_replica_(machine_, replica) : nullptr;
  }
  void on_applied(GroupId group, const raft::Entry& entry) override {
    if (told_ != nullptr) told_->on_applied(machine_, group, entry);
  }
  void on_result(GroupId group, const raft::Entry& entry, BytesView result) override {
    if (told_ != nullptr) told_->on_result(group, entry, result);
  }
  void on_installed(GroupId group, const raft::StateLabel& label) override {
    if (told_ != nullptr) told_->on_installed(machine_, group, label);
  }
  void on_appointed(GroupId group, const raft::Configuration& members) override {
    if (told_ != nullptr) told_->on_appointed(machine_, group, members);
  }
  void on_founded(GroupId group, const raft::Configuration& founders) override {
    if (told_ != nullptr) told_->on_founded(machine_, group, founders);
  }
  void on_removed(GroupId group) override {
    if (told_ != nullptr) told_->on_removed(machine_, group);
  }
  void on_starting(const NodeConfig& config) {
    if (told_ != nullptr) told_->on_starting(machine_, config);
  }

  void on_started() {
    if (told_ != nullptr) told_->on_started(machine_);
  }

  void on_row() {
    if (told_ != nullptr) told_->on_row(machine_);
  }
  void on_state_changed(GroupId group) override {
    if (node_ == nullptr || told_ == nullptr) return;
    kv::StateStore& state = node_->state();
    told_->on_state(machine_, group, state.applied_index(group), state.digest(group));
  }

 private:
  sim::Machine& machine_;
  Node* const& node_;  // Null while it does not serve.
  ApplyObserver* const told_;  // May be null.
  const ObserveReplica& observe_replica_;
};

// The nemesis and the report of a run find the cluster through this object.
class Cluster::Hosted : public sim::HostedSystem, public ClusterNarrator {
 public:
  explicit Hosted(const Cluster& its_cluster)
      : ClusterNarrator(its_cluster), cluster(its_cluster) {}

  const sim::Machine* leader() const override {
    const auto number = cluster.leader_of(GroupId(0));
    return number ? cluster.machines()[*number - 1] : nullptr;
  }

  const Cluster& cluster;
  std::function<Address(std::size_t from, const Address& asked)> reroute;
};

// Takes a connection for "n1:7000/1" to the simulated machine of n1.1.
class Cluster::CoreRoutes : public Network {
 public:
  CoreRoutes(const Cluster& cluster, std::size_t from, Network& network)
      : cluster_(cluster), from_(from), network_(network) {}

  Result<std::unique_ptr<Listener>> listen(const Address& asked) override {
    return network_.listen(split_core(asked).address);
  }
  Result<std::unique_ptr<Connection>> connect(const Address& dialled, Deadline deadline) override {
    const auto& reroute = cluster_.hosted_->reroute;
    const Address asked = reroute ? reroute(from_, dialled) : dialled;
    const auto [of_machine, core] = split_core(asked);
    for (std::size_t first = 1; core && first <= cluster_.first_nodes(); ++first) {
      if (of_machine != address(first, kRaftPort)) continue;
      const std::size_t number = cluster_.number_of(node_on_core(NodeId(first), *core));
      return network_.connect(address(number, kRaftPort), deadline);
    }
    return network_.connect(asked, deadline);
  }

 private:
  const Cluster& cluster_;
  const std::size_t from_;
  Network& network_;
};

class Cluster::WatchedLog : public EventLog {
 public:
  WatchedLog(const Cluster& cluster, std::size_t number, EventLog& log)
      : cluster_(cluster), number_(number), log_(log) {}

  void event(std::string_view component, std::string_view text) override {
    log_.event(component, text);
    if (cluster_.log_watcher_) cluster_.log_watcher_(number_, component);
  }

 private:
  const Cluster& cluster_;
  const std::size_t number_;
  EventLog& log_;
};

void Cluster::reroute(std::function<Address(std::size_t from, const Address& asked)> reroute) {
  hosted_->reroute = std::move(reroute);
}

ClientAccess Cluster::client_access(const sim::World& world) {
  const auto* const hosted = dynamic_cast<const Hosted*>(world.system());
  return hosted == nullptr ? ClientAccess() : hosted->cluster.client_access_;
}

SigningKeys* Cluster::signing_keys(const sim::World& world) {
  const auto* const hosted = dynamic_cast<const Hosted*>(world.system());
  return hosted == nullptr ? nullptr : &hosted->cluster.signing_keys_;
}

void Cluster::note_refusal(const sim::World& world, std::string words) {
  if (const auto* const hosted = dynamic_cast<const Hosted*>(world.system()))
    hosted->cluster.last_refusal_ = {world.now(), std::move(words)};
}

std::optional<std::size_t> Cluster::leader_of(GroupId group) const {
  std::optional<std::size_t> leader;
  raft::Term highest;
  for (std::size_t number = 1; number <= size(); ++number) {
    if (node(number) == nullptr || !node(number)->raft().has_group(group)) continue;
    const raft::Raft& core = node(number)->raft().core(group);
    if (core.role() != raft::Role::leader || core.current_term() < highest) continue;
    leader = number;
    highest = core.current_term();
  }
  return leader;
}

Address Cluster::address(std::size_t node, int port) { return fmt::format("n{}:{}", node, port); }

Cluster::Cluster(sim::World& world, const NodeConfig& config, ApplyObserver* observer,
                 std::size_t joiners)
    : world_(world), config_(config),
      console_(std::map<std::string, Bytes>{
          {"index.html", "<!doctype html><title>Keelson</title>"}}),
      nodes_((config.peers.size() + joiners) * config.cores), clients_(nodes_.size()),
      start_failures_(nodes_.size()),
      protocol_versions_(nodes_.size(), config.protocol_version_max),
      admin_keys_(nodes_.size(), config.admin_keys) {
  {
    // A node would otherwise switch the configuration off for the test that hosts it.
    const sim::TripwireLifted lifted;
    load_openssl_configuration();
  }
  for (std::size_t number = 1; number <= nodes_.size(); ++number) {
    sim::Machine& machine = world_.add_machine(fmt::format("n{}", number));
    machines_.push_back(&machine);
    observers_.push_back(
        std::make_unique<Observer>(machine, nodes_[number - 1], observer, observe_replica_));
  }
  hosted_ = std::make_unique<Hosted>(*this);
  world_.set_system(hosted_.get());
}

Cluster::~Cluster() {
  // Programs refer to this object.
  for (sim::Machine* const machine : machines_) machine->kill();
  world_.set_system(nullptr);
}

NodeConfig Cluster::config_of(std::size_t number) const {
  NodeConfig config = config_;
  config.node_id = machine_of(id_of(number));
  config.peers.try_emplace(config.node_id, address(config.node_id.value, kRaftPort));
  config.protocol_version_max = protocol_versions_[(number - 1) % first_nodes()];
  config.raft_listen = address(number, kRaftPort);
  config.s3_listen = address(number, kS3Port);
  config.dynamodb_listen = address(number, kDynamodbPort);
  config.sqs_listen = address(number, kSqsPort);
  config.admin_listen = address(number, kAdminPort);
  if (!config.shared_listen.empty()) config.shared_listen = address(number, kSharedPort);
  config.on_state_row = [observer = observers_[number - 1].get()] { observer->on_row(); };
  if (change_flags_) change_flags_(config);
  return config_of_core(std::move(config), core_of(id_of(number)));
}

void Cluster::start() {
  for (std::size_t number = 1; number <= size(); ++number) {
    sim::Machine& started = machine(number);
    if (started.is_running()) continue;
    started.start([this, number](Env& own) {
      CoreRoutes routes(*this, number, own.network);
      WatchedLog log(*this, number, own.log);
      Env env{own.clock,   routes,      own.disk,           own.random, own.scheduler,
              own.workers, own.process, own.stop_requested, log,        own.marks};
      // However the incarnation ends, nobody finds its node any more.
      struct Registration {
        Node*& place;
        Clients*& clients_place;
        ~Registration() {
          place = nullptr;
          clients_place = nullptr;
        }
      } registration{nodes_[number - 1], clients_[number - 1]};
      Clients clients{env, TaskGroup(env.scheduler)};
      start_failures_[number - 1].clear();
      const NodeConfig config = config_of(number);
      peer_secrets_.insert(config.peer_secret);
      observers_[number - 1]->on_starting(config);
      const auto on_started = [&](Node& node) {
        CHECK(node.renew_admin(admin_keys_[number - 1]));
        registration.place = &node;
        registration.clients_place = &clients;
        observers_[number - 1]->on_started();
      };
      const auto on_stopping = [&] {
        registration.clients_place = nullptr;
        drained_.erase(number);
        (void)clients.fibers.join(Deadline::never());
      };
      const auto ended = run_node(env, config,
                                  {.on_started = on_started,
                                   .on_stopping = on_stopping,
                                   .on_drained = [&] { drained_[number] = world_.now(); },
                                   .observer = observers_[number - 1].get(),
                                   .console = &console_,
                                   .routes = routes_});
      if (ended) return;
      start_failures_[number - 1] = ended.error().message;
      env.log.event("node", "did not start: " + ended.error().message);
    });
  }
}

std::vector<Error> Cluster::reload(Node& node, const NodeConfig& renewed) {
  peer_secrets_.insert(renewed.peer_secret);
  return node.reload(renewed);
}

void Cluster::renew_admin(std::size_t number, const AdminKeys& keys) {
  admin_keys_.at(number - 1) = keys;
  if (Node* const its_node = node(number)) CHECK(its_node->renew_admin(keys));
}

bool Cluster::spawn_client(std::size_t number, std::function<void(Env&, Node&)> body,
                           std::string name) {
  Clients* const clients = clients_.at(number - 1);
  Node* const its_node = node(number);
  if (clients == nullptr || its_node == nullptr) return false;
  clients->fibers.spawn(std::move(name),
                        [&env = clients->env, its_node, run = std::move(body)] {
                          run(env, *its_node);
                        });
  machine(number).spawn("turn", [](Env&) {});  // So that the world gives the process one.
  return true;
}

NodeConfig scenario_config(std::size_t nodes, std::size_t groups) {
  using std::chrono::milliseconds;
  NodeConfig config;
  config.cluster_id = "scenario";
  config.group_count = groups;
  config.bootstrap = true;
  config.bootstrap_wait = Duration::zero();  // Only the scenario about bootstrap needs it.
  config.clock_step_wait = Duration::zero();  // A step of all clocks stands for time that passes.
  config.stores_audit = false;                // Only the part admin reads the audit.
  for (std::size_t number = 1; number <= nodes; ++number) {
    config.peers.emplace(NodeId(number), Cluster::address(number, kRaftPort));
  }
  config.peer_plaintext_off_loopback = true;
  config.heartbeat_interval = milliseconds(50);
  config.election_timeout = milliseconds(250);
  config.timestamps_ahead = milliseconds(1500);
  config.transaction_ttl = milliseconds(400);
  config.probe_timeout = milliseconds(500);
  config.request_timeout = milliseconds(2000);
  config.drain_grace = milliseconds(200);
  config.drain_timeout = milliseconds(2000);
  config.wal_preallocate_bytes = 4 << 10;
  config.state_cache_bytes = 256 << 10;
  config.state_wal_bytes_limit = 256 << 10;
  config.state_checkpoint_write_bytes = 4 << 10;  // Power is lost between any two pages.
  config.disk_reserve_bytes = 16 << 10;
  return config;
}

}  // namespace keelson::scenarios
