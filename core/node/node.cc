// Tested by tests/core/node/ and every scenario.
#include "core/node/node.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/aws/region.h"
#include "core/base/check.h"
#include "core/coordinator/rare_rows.h"
#include "core/dynamodb/dynamodb_adapter.h"
#include "core/dynamodb/jobs/janitor.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/events/destinations.h"
#include "core/events/mover.h"
#include "core/http/request_memory.h"
#include "core/http/spool.h"
#include "core/node/cluster_shape.h"
#include "core/node/collector_contexts.h"
#include "core/node/job_wakeups.h"
#include "core/node/joining.h"
#include "core/node/key_heat.h"
#include "core/node/key_owner.h"
#include "core/node/keyless_guard.h"
#include "core/node/log_repair.h"
#include "core/node/node_calls.h"
#include "core/node/node_log.h"
#include "core/node/node_metrics.h"
#include "core/node/peer_versions.h"
#include "core/node/readiness.h"
#include "core/node/scrub.h"
#include "core/node/secret_watch.h"
#include "core/node/shared_handler.h"
#include "core/node/siblings.h"
#include "core/node/state_replacement.h"
#include "core/node/value_repair.h"
#include "core/placement/group_file.h"
#include "core/placement/placement.h"
#include "core/recovery/gap_guard.h"
#include "core/recovery/recovery.h"
#include "core/recovery/self_recovery.h"
#include "core/runtime/address.h"
#include "core/runtime/knob.h"
#include "core/s3/jobs/expirer.h"
#include "core/s3/jobs/janitor.h"
#include "core/s3/s3_adapter.h"
#include "core/s3/store/log_time.h"
#include "core/sns/sns_service.h"
#include "core/sqs/jobs/janitor.h"
#include "core/sqs/sqs_adapter.h"

namespace keelson {

namespace {

// How long a client of SQS may wait for a message.
constexpr Duration kReceiveWaitMax = std::chrono::seconds(20);

constexpr Knob<Duration> kGiveBackAfter{"raft.give_back_after",
                                        raft::RaftNodeOptions().give_back_after,
                                        std::chrono::milliseconds(200)};
constexpr Knob<std::uint32_t> kSnapshotTriesMax{"raft.snapshot_tries_max",
                                                raft::RaftNodeOptions().snapshot_tries_max, 2};
constexpr Knob<Duration> kVersionsKept{"coordinator.versions_kept", kv::TimestampsOptions().kept,
                                       std::chrono::milliseconds(300)};
constexpr Knob<Duration> kKeptAfterReader{"coordinator.kept_after_reader",
                                          kv::TimestampsOptions().kept_after_reader,
                                          std::chrono::milliseconds(500)};

// Whether the store may have the key, by what this node has applied. It asks no other node, so a
// new key is seen a little later. A node that does not belong to the key's group cannot say.
bool may_have(kv::Coordinator& coordinator, kv::StateStore& state, const Bytes& key) {
  const GroupId group = coordinator.group_of(key);
  if (coordinator.client().is_outside(group)) return true;
  const auto found = state.read(group, {.keys = {key}});
  return !found || !found->reply || found->reply->values.at(0).has_value();
}

// Returns false only if this node leads the range's group, and has neither a row of the range nor a
// transaction that may write one.
bool may_have_any(kv::Coordinator& coordinator, kv::StateStore& state, kv::RareRows& rows) {
  const GroupId group = coordinator.group_of(rows.range().from);
  if (!coordinator.client().leads(group)) return true;
  for (const auto& [owner, part] : coordinator.shards().parts_of(rows.range())) {
    if (owner != group) return true;
  }
  const auto found = rows.scan(group, 1);
  const kv::GroupMemory& memory = state.memory(group);
  return !found || !found->empty() || !memory.ownership.serves(rows.range()) ||
         !memory.locks.is_empty();
}

}  // namespace

// What answers on the data listeners.
class Node::Adapters : public api::s3::BlobSharing {
 public:
  // What is read and written goes by `store`; the coordinator says who leads.
  Adapters(Env& env, const NodeConfig& config, const raft::RaftNode& raft,
           const raft::Transport& transport, kv::StateStore& state, kv::Store& store,
           kv::Coordinator& coordinator, recovery::Recovery& recovery, api::Metrics& to_show,
           api::RequestMemory& memory, const api::Credentials* credentials,
           const KeyRequirement& keys, const Clock& machine)
      : peer_versions(raft, transport, config.node_id),
        guarded(store, recovery.losses(), is_read_by_name, is_read_in_order),
        repaired(coordinator, recovery.losses(), is_read_by_name, [](BytesView) { return false; }),
        s3(env.clock, env.scheduler, env.random, guarded, credentials,
           options_of_listener(config, env.workers, memory, machine)),
        collectors(env, guarded, recovery.repairs()),
        s3_collector(collectors.gate(s3.context()), coordinator,
                     {.interval = config.s3_collect_interval,
                      .writer_grace = config.s3_collect_grace,
                      .reader_grace = std::min(api::s3::kReaderGrace, config.s3_collect_grace),
                      .step_time = config.request_timeout}),
        s3_clocks(s3.context(), config.s3_collect_interval,
                  [&](const Bytes& key) { return may_have(coordinator, state, key); }),
        s3_expirer(collectors.gate(s3.context()), coordinator,
                   {.interval = config.s3_collect_interval, .step_time = config.request_timeout}),
        dynamodb(env.clock, env.scheduler, env.random, guarded, credentials,
                 {.region = api::home_region(config.region),
                  .upkeep_interval = config.dynamodb_upkeep_interval,
                  .sweep_interval = config.dynamodb_sweep_interval,
                  .follows_client_region = config.region == api::kAnyRegion},
                 {config.cluster_id,
                  [this] { return peer_versions.all_speak(raft::kVersionOfStreams); }}),
        dynamodb_catalogue(state, api::dynamodb::catalogue_keys()),
        dynamodb_janitor(collectors.gate(dynamodb.context()), coordinator,
                         [&] { return may_have_any(coordinator, state, dynamodb_catalogue); }),
        sqs(env.clock, env.scheduler, env.random, guarded, credentials, to_show, sqs_options(config)),
        sqs_of_janitor(collectors.gate(sqs.context())),
        sqs_janitor(sqs_of_janitor, coordinator, &topics),
        event_destinations(sqs.context()),
        event_mover(
            sqs.context(), store, coordinator, to_show,
            {.may_have = [&](const Bytes& key) { return may_have(coordinator, state, key); }}),
        repair(env, {.interval = config.election_timeout, .step_time = config.request_timeout},
               coordinator, repaired, recovery.repairs()),
        s3_guard(env, config, keys, s3, &s3),
        dynamodb_guard(env, config, keys, dynamodb),
        sqs_guard(env, config, keys, sqs),
        shared(s3_guard.front(), dynamodb_guard.front(), sqs_guard.front(), config.s3_domains),
        raft_(raft),
        transport_(transport),
        self_(config.node_id) {
    s3.send_events_to(event_destinations);
    sqs.serve_topics(topics);
  }

  bool is_known_to_all_nodes() const override {
    return raft_.all_members_speak(GroupId(0), raft::kVersionOfSharedBlobs);
  }
  bool are_settings_heeded_by_all_nodes() const override {
    return raft_.all_members_speak(GroupId(0), raft::kVersionOfBucketSettings);
  }
  bool may_cache_rules() const override {
    return peer_versions.all_speak(raft::kVersionOfCachedRules);
  }
  bool is_a_node_older() const override {
    for (const std::uint64_t id : members()) {
      const auto version = transport_.version_of(NodeId(id));
      if (version && *version < raft::kVersionOfBucketSettings) return true;
    }
    return false;
  }
  std::uint64_t self() const override { return self_.value; }
  std::vector<std::uint64_t> members() const override {
    std::vector<std::uint64_t> ids;
    for (const NodeId id : raft_.core(GroupId(0)).configuration().nodes()) ids.push_back(id.value);
    return ids;
  }

  api::s3::Options options_of_listener(const NodeConfig& config, Workers& workers,
                                       api::RequestMemory& memory, const Clock& machine) const {
    api::s3::Options options = s3_options(config, workers);
    options.domains = config.s3_domains;
    options.sharing = this;
    options.memory = &memory;
    options.machine_clock = &machine;
    return options;
  }

  api::sqs::Options sqs_options(const NodeConfig& config) {
    const auto self = config.peers.find(config.node_id);
    const Knob<Duration> sweep_interval{"sqs.sweep_interval", api::sqs::Options().sweep_interval,
                                        std::chrono::milliseconds(500)};
    return {.region = api::home_region(config.region),
            .follows_client_region = config.region == api::kAnyRegion,
            .public_url = config.sqs_public_url,
            .action_time = config.request_timeout,
            .upkeep_interval = 5 * config.dynamodb_upkeep_interval,
            .sweep_interval = sweep_interval(),
            .node = static_cast<std::uint32_t>(std::distance(config.peers.begin(), self)),
            .nodes = static_cast<std::uint32_t>(config.peers.size()),
            .is_upgraded = [this] { return peer_versions.all_speak(raft::kVersionOfStreams); },
            .do_all_nodes_check_deliveries =
                [this] { return peer_versions.all_speak(kVersionOfCheckedDeliveries); }};
  }

  // Only the clocks are watched by every node. The other jobs run on the leader.
  std::vector<std::string> job_stalls(bool is_leader) const {
    std::vector<std::string> stalls = s3_clocks.health().stalls();
    if (!is_leader) return stalls;
    for (const api::JobHealth* const health :
         {&s3_collector.health(), &s3_expirer.health(), &dynamodb_janitor.health(),
          &sqs_janitor.health(), &event_mover.health()}) {
      std::ranges::move(health->stalls(), std::back_inserter(stalls));
    }
    return stalls;
  }

  mutable PeerVersions peer_versions;
  recovery::GapGuard guarded;
  recovery::GapGuard repaired;  // The repair must get past a gap, but removes nothing for one.
  api::S3Adapter s3;
  CollectorContexts collectors;
  api::s3::Janitor s3_collector;
  api::s3::ClockWatch s3_clocks;
  api::s3::Expirer s3_expirer;
  api::DynamoDbAdapter dynamodb;
  kv::RareRows dynamodb_catalogue;
  api::dynamodb::Janitor dynamodb_janitor;
  api::sns::SnsService topics;
  api::SqsAdapter sqs;
  const api::sqs::Context sqs_of_janitor;
  api::sqs::Janitor sqs_janitor;
  api::events::Destinations event_destinations;
  api::events::Mover event_mover;
  RepairJob repair;
  KeylessGuard s3_guard, dynamodb_guard, sqs_guard;
  SharedHandler shared;

 private:
  const raft::RaftNode& raft_;
  const raft::Transport& transport_;
  const NodeId self_;
};

Node::Node(Env& env, NodeConfig config, raft::RaftObserver* observer)
    : clock_(env.clock, config.node_id, 2 * config.election_timeout,
             [this] { return cluster_for_clock(); }),
      env_{clock_,      env.network, env.disk,           env.random, env.scheduler,
           env.workers, env.process, env.stop_requested, env.log,    env.marks},
      config_(std::move(config)),
      admin_keys_(config_.admin_keys),
      listener_tls_(config_.tls),
      peer_certificate_(config_.peer_tls.certificate),
      observer_(observer),
      request_memory_(std::make_unique<api::RequestMemory>(env.scheduler, metrics_,
                                                           config_.request_memory_bytes)) {
  request_memory_->set_spool(
      std::make_unique<api::Spool>(env.scheduler, env.disk, 2 * config_.disk_reserve_bytes));
  metrics_.before_rendering([this] {
    if (!raft_) return;
    refresh_metrics(metrics_, {*raft_, *coordinator_, *wal_, *state_, env_.disk, config_.node_id});
    value_repair_->refresh(metrics_);
    secret_watch_->refresh(metrics_);
    metrics_.gauge("keelson_state_damaged", "1 while a damaged state waits for its replacement")
        .set(state_replacement_->problem().empty() ? 0 : 1);
    metrics_.gauge("keelson_disk_problems", "Damage to the log, and files that cannot be read now")
        .set(std::ssize(disk_problems()));
  });
}

Node::~Node() = default;

Result<bool> Node::start() {
  TRY(validate(config_));
  const auto deadline = Deadline::in(env_.clock, config_.start_timeout);
  TRY(open_data_directory(deadline));
  TRY(exclusion_.check_earlier_runs(config_.bootstrap, deadline));
  TRY(Shape stored, read_shape(env_, cluster(), deadline));
  TRY(count_groups(stored));
  TRY(open_state(deadline));
  TRY(open_secrets());
  connect_peers(std::move(stored));
  watch_secrets();
  TRY(open_key_requirement(deadline));
  const auto listening = wait_to_listen(env_, config_.listen_patience, [this]() -> Result<void> {
    const Address of_core = address_of_core(config_.raft_listen, core_of(config_.node_id));
    auto started = transport_->start(config_.cores > 1 ? of_core : config_.raft_listen);
    if (started) return {};
    return Error{started.error().code, "raft-listen: " + started.error().message};
  });
  if (!listening && env_.stop_requested.is_set()) return false;
  if (!listening) return listening.error();
  warn_of_loopback(env_.log, "raft", config_.raft_listen, transport_->address());
  joining_->seek_members();
  TRY(const bool is_founded, found());
  if (!is_founded) {
    joining_->stop();
    transport_->stop();
    return false;
  }
  env_.log.event("node", "is in the cluster with the identity " + to_string(cluster()));
  adopt_shape();
  build_groups();
  raft_->start();
  start_repairs();
  start_recovery();
  coordinator_->start();
  shape_->start(*raft_);
  joining_->seek_admission(coordinator_->client());
  readiness_->start();
  enforce_key_requirement();
  secret_watch_->start();
  start_placement();
  scrub_->start();
  const auto serving = open_listeners();
  if (serving || env_.stop_requested.is_set()) return serving.has_value();
  return serving.error();
}

void Node::connect_peers(Shape stored) {
  raft::TransportOptions options{.self = config_.node_id,
                                 .incarnation = identity_.incarnation,
                                 .cluster_id = config_.cluster_id,
                                 .cluster = storage::identity_of_cluster(identity_.founders),
                                 .peers = config_.peers,
                                 .tls = tls_.get(),
                                 .secret = config_.peer_secret,
                                 .version_max = config_.protocol_version_max,
                                 .ping_interval = config_.election_timeout / 2,
                                 .idle_timeout = config_.election_timeout * 2,
                                 .call_back_interval = config_.bootstrap_wait / 5,
                                 .outgoing_bytes_max = config_.peer_queue_bytes_max,
                                 .incoming_calls_max = config_.peer_calls_max,
                                 .bootstrapped_ms = stored.bootstrapped_ms,
                                 .other_secrets = config_.other_peer_secrets,
                                 .may_use_leases = config_.lease > Duration::zero()};
  options.peers.erase(config_.node_id);
  options.marks = marks_.get();
  options.clock = &clock_;
  raft::TransportHandler& handler = *this;
  transport_ = std::make_unique<raft::Transport>(env_, std::move(options), handler);
  founding_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::founding);
  forwarding_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::forwarded);
  admin_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::admin);
  founding_ = std::make_unique<Founding>(env_, *founding_calls_, config_.node_id,
                                         identity_.incarnation, identity_.founders);
  shape_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::shape);
  shape_ =
      std::make_unique<ClusterShape>(env_, config_, *transport_, *shape_calls_, std::move(stored));
  admission_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::admission);
  joining_ = std::make_unique<Joining>(env_, config_, *transport_, *admission_calls_, *shape_);
}

void Node::build_groups() {
  const raft::RaftNodeOptions node_options{.timer_grain = config_.heartbeat_interval / 16,
                                           .log_bytes_max = config_.log_bytes_max,
                                           .wal_bytes_max = config_.wal_bytes_max,
                                           .compaction_interval = config_.heartbeat_interval,
                                           .give_back_after = kGiveBackAfter(),
                                           .disk_reserve_bytes = config_.disk_reserve_bytes,
                                           .snapshot_patience = config_.election_timeout,
                                           .snapshot_tries_max = kSnapshotTriesMax(),
                                           .balance_interval = config_.balance_interval};
  raft_ =
      std::make_unique<raft::RaftNode>(env_, node_options, *log_, *state_, *transport_, observer_);
  kv::CoordinatorOptions coordinator_options{.self = config_.node_id,
                                             .batch_bytes_max = api::dynamodb::kWriteBytesMax,
                                             .timestamps = {.ahead = config_.timestamps_ahead},
                                             .transaction_ttl = config_.transaction_ttl,
                                             .shard_interval = 5 * config_.heartbeat_interval,
                                             .mirror_list_of = api::s3::mirror_list_of,
                                             .cluster = cluster(),
                                             .batch_hook = config_.batch_hook};
  coordinator_options.timestamps.kept = kVersionsKept();
  coordinator_options.timestamps.kept_after_reader = kKeptAfterReader();
  coordinator_options.read_meter = {
      .try_add = std::bind_front(&api::RequestMemory::try_add_read, request_memory_.get()),
      .wait = std::bind_front(&api::RequestMemory::admit_read, request_memory_.get())};
  for (const auto& [id, address] : config_.peers) coordinator_options.peers.push_back(id);
  for (std::size_t i = 0; i < config_.group_count; ++i) {
    add_group(GroupId(i), identity_.founders);
    coordinator_options.groups.emplace_back(i);
  }
  for (const placement::NewGroup& group : group_file_->groups()) {
    add_group(group.id, group.incarnations());
  }
  coordinator_ = std::make_unique<kv::Coordinator>(env_, std::move(coordinator_options), *raft_,
                                                   *forwarding_calls_, *state_);
  readiness_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::readiness);
  readiness_ = std::make_unique<Readiness>(env_, config_, identity_.incarnation, *raft_,
                                           *coordinator_, *transport_, *readiness_calls_);
  sibling_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::sibling);
  siblings_ = std::make_unique<Siblings>(env_.clock, config_, *coordinator_, *readiness_, *raft_,
                                         metrics_, *sibling_calls_);
  scrub_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::scrub);
  scrub_ = std::make_unique<Scrub>(env_, config_, *raft_, *state_, *scrub_calls_, metrics_);
}

void Node::start_placement() {
  const auto adopt = [this](const placement::NewGroup& group, Deadline deadline) {
    return adopt_group(group, deadline);
  };
  const placement::Options options{.self = config_.node_id,
                                   .incarnation = identity_.incarnation,
                                   .cluster = cluster(),
                                   .cores = config_.cores,
                                   .peers = config_.peers,
                                   .interval = 5 * config_.heartbeat_interval,
                                   .disk_reserve_bytes = config_.disk_reserve_bytes,
                                   .adopt_group = adopt};
  placement_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::placement);
  placement_ = std::make_unique<placement::Placement>(env_, options, *raft_, *state_, *coordinator_,
                                                      *placement_calls_);
  placement_->start();
}

Result<void> Node::open_listeners() {
  heat_ = std::make_unique<KeyHeat>(env_.clock, *coordinator_);
  adapters_ = std::make_unique<Adapters>(
      env_, config_, *raft_, *transport_, *state_, *heat_, *coordinator_, *recovery_,
      metrics_, *request_memory_, credentials_.empty() ? nullptr : &credentials_, *key_requirement_,
      clock_.machine());
  listeners_ = std::make_unique<Listeners>(
      env_,
      ListenerLimits{.connections_max = config_.connections_max,
                     .handle_time = std::max(config_.request_timeout, config_.probe_timeout),
                     .probe_budget = config_.probe_timeout,
                     .memory = request_memory_.get()},
      *siblings_, metrics_);
  using api::ProbeStyle;
  TRY(const auto proxies, access::TrustedProxies::parse(config_.trusted_proxies));
  const auto serve_data = [&](ListenerEntry entry) {
    entry.tls = &listener_tls_;
    entry.proxies = proxies;
    entry.is_sandboxed = entry.name == kSharedListener
                             ? config_.sandboxing != Sandboxing::nowhere
                             : config_.sandboxing == Sandboxing::everywhere;
    return serve(entry);
  };
  TRY(serve_data({"s3", config_.s3_listen, adapters_->s3_guard.front(), ProbeStyle::data}));
  TRY(serve_data(
      {"dynamodb", config_.dynamodb_listen, adapters_->dynamodb_guard.front(), ProbeStyle::data}));
  TRY(serve_data(
      {"sqs", config_.sqs_listen, adapters_->sqs_guard.front(), ProbeStyle::sqs, kReceiveWaitMax}));
  if (!config_.shared_listen.empty()) {
    TRY(serve_data({.name = std::string(kSharedListener),
                    .address = config_.shared_listen,
                    .handler = adapters_->shared,
                    .probes = ProbeStyle::sqs,
                    .wait_time = kReceiveWaitMax,
                    .awaited = &adapters_->shared.queues()}));
  }
  if (!config_.metrics_listen.empty()) {
    TRY(serve({"metrics", config_.metrics_listen, *siblings_}));
  }
  adapters_->repair.start();
  adapters_->s3_collector.start();
  adapters_->s3_clocks.start();
  adapters_->s3_expirer.start();
  adapters_->dynamodb_janitor.start();
  adapters_->sqs_janitor.start();
  adapters_->event_mover.start();
  wakeup_calls_ = std::make_unique<Calls>(transport_, Calls::Kind::wakeup);
  wakeups_ = std::make_unique<JobWakeups>(env_, config_.node_id, *coordinator_, *raft_,
                                          *wakeup_calls_, adapters_->event_mover);
  coordinator_->set_write_listener(wakeups_.get());
  return {};
}

std::vector<std::string> Node::job_stalls() const {
  if (adapters_ == nullptr) return {};
  return adapters_->job_stalls(coordinator_->is_leader());
}

Result<void> Node::serve(const ListenerEntry& entry) {
  const bool is_optional = std::ranges::count(config_.optional_listeners, entry.name) > 0;
  if (is_optional) return listeners_->open_or_skip(entry);
  TRY(wait_to_listen(env_, config_.listen_patience, [&] { return listeners_->open(entry); }));
  warn_of_loopback(env_.log, entry.name, entry.address, address(entry.name));
  return {};
}

void Node::share_address_with(api::HttpHandler& console) {
  adapters_->shared.add_console(console);
}

void Node::serve_admin_calls(std::function<Bytes(NodeId from, Bytes request)> serve) {
  serve_admin_call_ = std::move(serve);
}

Result<Bytes> Node::call_admin(NodeId to, BytesView request, Deadline deadline) {
  return admin_calls_->call(to, request, deadline);
}

Address Node::address(const std::string& listener_name) const {
  if (listener_name == "raft") return transport_->address();
  return listeners_->address(listener_name);
}

std::string_view Node::scheme(const std::string& listener_name) const {
  return listeners_->has_tls(listener_name) ? "https" : "http";
}

const api::sqs::Context& Node::queues() const {
  return adapters_->sqs.context();
}

const api::s3::Options& Node::s3() const {
  return adapters_->s3.context().options;
}

std::size_t Node::connections() const {
  return listeners_ ? listeners_->connections() : 0;
}

void Node::begin_drain() {
  coordinator_->begin_drain();
  listeners_->begin_drain();
}

// The lead goes first, so that balancers find another green node while this one still serves.
void Node::drain(Deadline deadline, const std::function<void()>& on_drained) {
  begin_drain();
  hand_leadership_over(deadline);
  env_.scheduler.sleep_until(std::min(env_.clock.now() + config_.drain_grace, deadline.at));
  hand_leadership_over(deadline);  // What it was elected for meanwhile.
  adapters_->sqs.end_waits();
  listeners_->drain(deadline);
  if (on_drained) on_drained();
  if (wakeups_ != nullptr) wakeups_->stop();
  adapters_->event_mover.stop();
  adapters_->repair.stop();
  adapters_->s3_expirer.stop();
  adapters_->s3_clocks.stop();
  adapters_->s3_collector.stop();
  adapters_->dynamodb_janitor.stop();
  adapters_->sqs_janitor.stop();
  scrub_->stop();
  value_repair_->stop();
  state_replacement_->stop();
  log_repair_->stop();
  recovery_->losses().stop();
  self_recovery_->stop();
  placement_->stop();
  recovery_->epochs().stop();
  readiness_->stop();
  key_requirement_->stop();
  secret_watch_->stop();
  joining_->stop();
  shape_->stop();
  coordinator_->stop();
  raft_->stop();
  transport_->stop();
  rollback_.stop();
  marks_->stop(deadline);
}

void Node::on_message(NodeId from, Incarnation incarnation, GroupId group,
                      const raft::Message& message) {
  if (recovery_ == nullptr) return;
  recovery_->epochs().on_message(group, message);
  raft_->receive(from, incarnation, group, message);
}

void Node::on_connected(NodeId peer) {
  if (recovery_ != nullptr) recovery_->epochs().on_connected(peer);
  shape_->on_connected(peer);
  key_requirement_->on_connected(peer);
  secret_watch_->on_connected(peer);
  if (adapters_ != nullptr) adapters_->peer_versions.note(peer);
}

void Node::on_refused(NodeId peer, Incarnation incarnation, bool may_use_leases) {
  if (recovery_ != nullptr) raft_->peer_refused(peer, incarnation, may_use_leases);
}

// An empty reply is none of any kind: the caller takes it for a failure.
Bytes Node::on_call(NodeId from, Bytes request) {
  if (request.empty()) return {};
  switch (static_cast<Calls::Kind>(request.front())) {
    case Calls::Kind::founding:
      return founding_->answer();
    case Calls::Kind::shape:
      return shape_->answer();
    case Calls::Kind::readiness:
      if (readiness_ == nullptr) return {};
      return readiness_->serve(from, BytesView(request).substr(1));
    case Calls::Kind::admission:
      if (raft_ == nullptr) return {};
      return joining_->admit(*raft_, from, BytesView(request).substr(1));
    case Calls::Kind::forwarded:
      if (coordinator_ == nullptr) return {};
      return coordinator_->client().serve_forwarded(BytesView(request).substr(1),
                                                    transport_->call_bytes_max(from),
                                                    [&] { return transport_->is_congested(from); });
    case Calls::Kind::placement:
      if (placement_ == nullptr) return {};
      return placement_->serve(BytesView(request).substr(1));
    case Calls::Kind::recovery:
      if (recovery_ == nullptr) return {};
      return recovery_->serve(BytesView(request).substr(1));
    case Calls::Kind::sibling:
      if (siblings_ == nullptr) return {};
      return siblings_->serve(from, BytesView(request).substr(1));
    case Calls::Kind::scrub:
      if (scrub_ == nullptr) return {};
      return scrub_->serve(from, BytesView(request).substr(1));
    case Calls::Kind::value:
      if (value_repair_ == nullptr) return {};
      return value_repair_->serve(BytesView(request).substr(1));
    case Calls::Kind::replacement:
      if (state_replacement_ == nullptr) return {};
      return state_replacement_->serve(from, BytesView(request).substr(1));
    case Calls::Kind::wakeup:
      if (wakeups_ == nullptr) return {};
      return wakeups_->serve(BytesView(request).substr(1));
    case Calls::Kind::secrets:
      return secret_watch_->serve(from, BytesView(request).substr(1));
    case Calls::Kind::admin:
      if (!serve_admin_call_) return {};
      return serve_admin_call_(from, request.substr(1));
  }
  return {};
}

}  // namespace keelson
