// Tested by tests/core/node/ and every scenario.
#include "core/node/assembly/node_starter.h"

#include <algorithm>

#include "core/http/request_memory.h"
#include "core/node/assembly/node_repairs.h"
#include "core/node/assembly/node_secrets.h"
#include "core/node/assembly/node_services.h"
#include "core/node/cluster_shape.h"
#include "core/node/job_wakeups.h"
#include "core/node/joining.h"
#include "core/node/key_heat.h"
#include "core/node/readiness.h"
#include "core/node/scrub.h"
#include "core/node/secret_watch.h"
#include "core/node/siblings.h"
#include "core/placement/placement.h"
#include "core/runtime/address.h"
#include "core/runtime/knob.h"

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

}  // namespace

Result<bool> Node::Starter::run(const std::function<void()>& on_waiting) {
  TRY(open());
  const auto listening =
      wait_to_listen(env_, config_.listen_patience, [this] { return listen_to_peers(); });
  if (!listening && env_.stop_requested.is_set()) return false;
  if (!listening) return listening.error();
  warn_of_loopback(env_.log, "raft", config_.raft_listen, node_.transport_->address());
  node_.joining_->seek_members();
  const bool bootstraps_alone = config_.bootstrap && config_.peers.size() == 1;
  if (on_waiting && directory_.identity().founders.empty() && !bootstraps_alone) on_waiting();
  TRY(const bool is_founded, found());
  if (!is_founded) {
    node_.joining_->stop();
    node_.transport_->stop();
    return false;
  }
  env_.log.event("node", "is in the cluster with the identity " + to_string(node_.cluster()));
  adopt_shape();
  build_groups();
  route_calls_of_groups();
  start_groups();
  const auto serving = open_listeners();
  if (serving) start_jobs();
  if (serving || env_.stop_requested.is_set()) return serving.has_value();
  return serving.error();
}

Result<void> Node::Starter::open() {
  TRY(validate(config_));
  const auto deadline = Deadline::in(env_.clock, config_.start_timeout);
  TRY(directory_.open_log(deadline));
  TRY(node_.exclusion_.check_earlier_runs(config_.bootstrap, deadline));
  TRY(Shape stored, read_shape(env_, node_.cluster(), deadline));
  TRY(count_groups(stored));
  TRY(directory_.open_state(deadline));
  TRY(node_.secrets_->open());
  build_transport(stored);
  build_membership(std::move(stored));
  node_.secret_watch_ =
      std::make_unique<SecretWatch>(env_, config_, *node_.transport_, caller(CallKind::secrets));
  node_.secrets_->connect(*node_.transport_, *node_.secret_watch_);
  node_.calls_->route_to(CallKind::secrets, *node_.secret_watch_);
  node_.key_requirement_ = std::make_unique<KeyRequirement>(env_, config_, *node_.transport_);
  return node_.key_requirement_->open(deadline);
}

Result<void> Node::Starter::listen_to_peers() {
  const Address of_core = address_of_core(config_.raft_listen, core_of(config_.node_id));
  auto started = node_.transport_->start(config_.cores > 1 ? of_core : config_.raft_listen);
  if (started) return {};
  return Error{started.error().code, "raft-listen: " + started.error().message};
}

void Node::Starter::build_transport(const Shape& stored) {
  raft::TransportOptions options{
      .self = config_.node_id,
      .incarnation = directory_.identity().incarnation,
      .cluster_id = config_.cluster_id,
      .cluster = storage::identity_of_cluster(directory_.identity().founders),
      .peers = config_.peers,
      .tls = node_.secrets_->peer_tls(),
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
  options.marks = &directory_.marks();
  options.clock = &node_.clock_;
  raft::TransportHandler& handler = node_;
  node_.transport_ = std::make_unique<raft::Transport>(env_, std::move(options), handler);
  node_.calls_ = std::make_unique<NodeCalls>(*node_.transport_);
}

void Node::Starter::build_membership(Shape stored) {
  node_.founding_ =
      std::make_unique<Founding>(env_, caller(CallKind::founding), config_.node_id,
                                 directory_.identity().incarnation, directory_.identity().founders);
  node_.shape_ = std::make_unique<ClusterShape>(env_, config_, *node_.transport_,
                                                caller(CallKind::shape), std::move(stored));
  node_.joining_ = std::make_unique<Joining>(env_, config_, *node_.transport_,
                                             caller(CallKind::admission), *node_.shape_);
  node_.calls_->answer_with(
      CallKind::founding, [&part = *node_.founding_](NodeId, BytesView) { return part.answer(); });
  node_.calls_->answer_with(CallKind::shape,
                            [&part = *node_.shape_](NodeId, BytesView) { return part.answer(); });
  node_.calls_->answer_with(CallKind::admin,
                            [&answer = node_.serve_admin_call_](NodeId from, BytesView request) {
                              return answer ? answer(from, Bytes(request)) : Bytes();
                            });
}

void Node::Starter::build_groups() {
  const raft::RaftNodeOptions node_options{.timer_grain = config_.heartbeat_interval / 16,
                                           .log_bytes_max = config_.log_bytes_max,
                                           .wal_bytes_max = config_.wal_bytes_max,
                                           .compaction_interval = config_.heartbeat_interval,
                                           .give_back_after = kGiveBackAfter(),
                                           .disk_reserve_bytes = config_.disk_reserve_bytes,
                                           .snapshot_patience = config_.election_timeout,
                                           .snapshot_tries_max = kSnapshotTriesMax(),
                                           .balance_interval = config_.balance_interval};
  node_.raft_ = std::make_unique<raft::RaftNode>(
      env_, node_options, directory_.log(), directory_.state(), *node_.transport_, node_.observer_);
  kv::CoordinatorOptions coordinator_options{.self = config_.node_id,
                                             .batch_bytes_max = api::dynamodb::kWriteBytesMax,
                                             .timestamps = {.ahead = config_.timestamps_ahead},
                                             .transaction_ttl = config_.transaction_ttl,
                                             .shard_interval = 5 * config_.heartbeat_interval,
                                             .mirror_list_of = api::s3::mirror_list_of,
                                             .cluster = node_.cluster(),
                                             .batch_hook = config_.batch_hook};
  coordinator_options.timestamps.kept = kVersionsKept();
  coordinator_options.timestamps.kept_after_reader = kKeptAfterReader();
  coordinator_options.read_meter = {
      .try_add = std::bind_front(&api::RequestMemory::try_add_read, node_.request_memory_.get()),
      .wait = std::bind_front(&api::RequestMemory::admit_read, node_.request_memory_.get())};
  for (const auto& [id, address] : config_.peers) coordinator_options.peers.push_back(id);
  for (std::size_t i = 0; i < config_.group_count; ++i) {
    node_.add_group(GroupId(i), directory_.identity().founders);
    coordinator_options.groups.emplace_back(i);
  }
  for (const placement::NewGroup& group : directory_.group_file().groups()) {
    node_.add_group(group.id, group.incarnations());
  }
  directory_.timeline().note_start(node_.raft_->core(GroupId(0)).last_log_index());
  node_.coordinator_ =
      std::make_unique<kv::Coordinator>(env_, std::move(coordinator_options), *node_.raft_,
                                        caller(CallKind::forwarded), directory_.state());
  node_.readiness_ = std::make_unique<Readiness>(env_, config_, directory_.identity().incarnation,
                                                 *node_.raft_, *node_.coordinator_,
                                                 *node_.transport_, caller(CallKind::readiness));
  node_.siblings_ =
      std::make_unique<Siblings>(env_.clock, config_, *node_.coordinator_, *node_.readiness_,
                                 *node_.raft_, node_.metrics_, caller(CallKind::sibling));
  node_.scrub_ = std::make_unique<Scrub>(env_, config_, *node_.raft_, directory_.state(),
                                         caller(CallKind::scrub), node_.metrics_);
}

void Node::Starter::route_calls_of_groups() {
  NodeCalls& calls = *node_.calls_;
  calls.route_to(CallKind::readiness, *node_.readiness_);
  calls.route_to(CallKind::sibling, *node_.siblings_);
  calls.route_to(CallKind::scrub, *node_.scrub_);
  calls.answer_with(CallKind::admission, [&node = node_](NodeId from, BytesView request) {
    return node.joining_->admit(*node.raft_, from, request);
  });
  calls.answer_with(CallKind::forwarded, [&node = node_](NodeId from, BytesView request) {
    raft::Transport& transport = *node.transport_;
    return node.coordinator_->client().serve_forwarded(
        request, transport.call_bytes_max(from), [&] { return transport.is_congested(from); });
  });
}

void Node::Starter::start_groups() {
  node_.raft_->start();
  node_.repairs_ =
      std::make_unique<NodeRepairs>(env_, config_, directory_, *node_.raft_, *node_.transport_,
                                    *node_.coordinator_, *node_.calls_);
  node_.repairs_->start(config_, *node_.transport_);
  node_.coordinator_->start();
  node_.shape_->start(*node_.raft_);
  node_.joining_->seek_admission(node_.coordinator_->client());
  node_.readiness_->start();
  enforce_key_requirement();
  node_.secret_watch_->start();
  start_placement();
  node_.scrub_->start();
}

void Node::Starter::enforce_key_requirement() {
  node_.key_requirement_->start(*node_.raft_, [&node = node_] {
    node.siblings_->withdraw();
    // A request that came before the first peer did is waiting for a leader, and would be served.
    if (node.listeners_ != nullptr) node.listeners_->cut_requests();
  });
}

void Node::Starter::start_placement() {
  const auto adopt = [&node = node_](const placement::NewGroup& group, Deadline deadline) {
    return node.adopt_group(group, deadline);
  };
  const placement::Options options{.self = config_.node_id,
                                   .incarnation = directory_.identity().incarnation,
                                   .cluster = node_.cluster(),
                                   .cores = config_.cores,
                                   .peers = config_.peers,
                                   .interval = 5 * config_.heartbeat_interval,
                                   .disk_reserve_bytes = config_.disk_reserve_bytes,
                                   .adopt_group = adopt};
  node_.placement_ =
      std::make_unique<placement::Placement>(env_, options, *node_.raft_, directory_.state(),
                                             *node_.coordinator_, caller(CallKind::placement));
  node_.calls_->route_to(CallKind::placement, *node_.placement_);
  node_.placement_->start();
}

Result<void> Node::Starter::open_listeners() {
  node_.heat_ = std::make_unique<KeyHeat>(env_.clock, *node_.coordinator_);
  node_.services_ = std::make_unique<NodeServices>(
      env_, config_, *node_.raft_, *node_.transport_, directory_.state(), *node_.heat_,
      *node_.coordinator_, node_.repairs_->groups, node_.metrics_, *node_.request_memory_,
      node_.secrets_->credentials(), *node_.key_requirement_, node_.clock_.machine());
  node_.listeners_ = std::make_unique<Listeners>(
      env_,
      ListenerLimits{.connections_max = config_.connections_max,
                     .handle_time = std::max(config_.request_timeout, config_.probe_timeout),
                     .probe_budget = config_.probe_timeout,
                     .memory = node_.request_memory_.get()},
      *node_.siblings_, node_.metrics_);
  using api::ProbeStyle;
  TRY(const auto proxies, access::TrustedProxies::parse(config_.trusted_proxies));
  const auto serve_data = [&](ListenerEntry entry) {
    entry.tls = &node_.secrets_->listener_tls();
    entry.proxies = proxies;
    entry.is_sandboxed = entry.name == kSharedListener
                             ? config_.sandboxing != Sandboxing::nowhere
                             : config_.sandboxing == Sandboxing::everywhere;
    return node_.serve(entry);
  };
  TRY(serve_data({"s3", config_.s3_listen, node_.services_->s3_guard.front(), ProbeStyle::data}));
  TRY(serve_data({"dynamodb", config_.dynamodb_listen, node_.services_->dynamodb_guard.front(),
                  ProbeStyle::data}));
  TRY(serve_data({"sqs", config_.sqs_listen, node_.services_->sqs_guard.front(), ProbeStyle::sqs,
                  kReceiveWaitMax}));
  if (!config_.shared_listen.empty()) {
    TRY(serve_data({.name = std::string(kSharedListener),
                    .address = config_.shared_listen,
                    .handler = node_.services_->shared,
                    .probes = ProbeStyle::sqs,
                    .wait_time = kReceiveWaitMax,
                    .awaited = &node_.services_->shared.queues()}));
  }
  if (!config_.metrics_listen.empty()) {
    TRY(node_.serve({"metrics", config_.metrics_listen, *node_.siblings_}));
  }
  return {};
}

void Node::Starter::start_jobs() {
  node_.services_->start_jobs();
  node_.wakeups_ =
      std::make_unique<JobWakeups>(env_, config_.node_id, *node_.coordinator_, *node_.raft_,
                                   caller(CallKind::wakeup), node_.services_->event_mover);
  node_.calls_->route_to(CallKind::wakeup, *node_.wakeups_);
  node_.coordinator_->set_write_listener(node_.wakeups_.get());
}

}  // namespace keelson
