// Tested by tests/core/node/ and every scenario.
#include "core/node/node.h"

#include <algorithm>

#include "core/http/client_buffer.h"
#include "core/http/request_memory.h"
#include "core/node/assembly/node_calls.h"
#include "core/node/assembly/node_directory.h"
#include "core/node/assembly/node_repairs.h"
#include "core/node/assembly/node_secrets.h"
#include "core/node/assembly/node_services.h"
#include "core/node/cluster_shape.h"
#include "core/node/job_wakeups.h"
#include "core/node/joining.h"
#include "core/node/key_heat.h"
#include "core/node/node_metrics.h"
#include "core/node/readiness.h"
#include "core/node/scrub.h"
#include "core/node/secret_watch.h"
#include "core/node/siblings.h"
#include "core/placement/placement.h"

namespace keelson {

Node::Node(Env& env, NodeConfig config, raft::RaftObserver* observer)
    : clock_(env.clock, config.node_id, 2 * config.election_timeout,
             [this] { return cluster_for_clock(); }),
      env_{clock_,      env.network, env.disk,           env.random, env.scheduler,
           env.workers, env.process, env.stop_requested, env.log,    env.marks},
      config_(std::move(config)),
      secrets_(std::make_unique<NodeSecrets>(env.clock, config_)),
      observer_(observer),
      request_memory_(std::make_unique<api::RequestMemory>(env.scheduler, metrics_,
                                                           config_.request_memory_bytes)),
      directory_(std::make_unique<NodeDirectory>(env_, config_)) {
  request_memory_->set_spool(
      std::make_unique<api::Spool>(env.scheduler, env.disk, 2 * config_.disk_reserve_bytes));
  metrics_.before_rendering([this] {
    if (repairs_ == nullptr) return;
    refresh_metrics(metrics_, {*raft_, *coordinator_, directory_->wal(), directory_->state(),
                               env_.disk, config_.node_id});
    repairs_->values.refresh(metrics_);
    secret_watch_->refresh(metrics_);
    metrics_.gauge("keelson_state_damaged", "1 while a damaged state waits for its replacement")
        .set(repairs_->state.problem().empty() ? 0 : 1);
    metrics_.gauge("keelson_disk_problems", "Damage to the log, and files that cannot be read now")
        .set(std::ssize(disk_problems()));
  });
  expect_listener("s3", config_.s3_listen);
  expect_listener("dynamodb", config_.dynamodb_listen);
  expect_listener("sqs", config_.sqs_listen);
  expect_listener(std::string(kSharedListener), config_.shared_listen);
  expect_listener("metrics", config_.metrics_listen);
}

// These parts outlive the transport, so none of their fibers may still be in a call. A node may end
// without a drain, and the news of an epoch begins a move anew even after one.
Node::~Node() {
  if (scrub_ != nullptr) scrub_->stop();
  if (placement_ != nullptr) placement_->stop();
  if (coordinator_ != nullptr) coordinator_->stop();
}

std::vector<Error> Node::reload(const NodeConfig& renewed) {
  return secrets_->reload(renewed);
}

Result<void> Node::renew(const api::Credentials& credentials, const raft::TlsMaterial& peer_tls) {
  return secrets_->renew(credentials, peer_tls);
}

Result<void> Node::renew_admin(AdminKeys keys) {
  return secrets_->renew_admin(std::move(keys));
}

Result<void> Node::renew_tls(const raft::TlsMaterial& tls) {
  return secrets_->renew_tls(tls);
}

const AdminKeys& Node::admin_keys() const {
  return secrets_->admin_keys();
}

const std::vector<Bytes>& Node::admin_tokens() const {
  return secrets_->admin_tokens();
}

const std::string& Node::certificate() const {
  return secrets_->listener_tls().certificate;
}

const std::string& Node::peer_certificate() const {
  return secrets_->peer_certificate();
}

recovery::Recovery& Node::recovery() {
  return repairs_->groups;
}

ValueRepair& Node::value_repair() {
  return repairs_->values;
}

const StateReplacement& Node::state_replacement() const {
  return repairs_->state;
}

kv::StateStore& Node::state() {
  return directory_->state();
}

ClusterIdentity Node::cluster() const {
  return storage::identity_of_cluster(directory_->identity().founders);
}

const Rollback& Node::rollback() const {
  return directory_->rollback();
}

const raft::PeerMarks& Node::marks() const {
  return directory_->marks();
}

std::map<NodeId, Address> Node::withheld_addresses() const {
  return shape_->withheld_addresses(raft_->core(GroupId(0)).configuration());
}

std::vector<std::string> Node::disk_problems() const {
  if (repairs_ == nullptr) return {};
  std::vector<std::string> all{repairs_->log.problem(), repairs_->values.problem(),
                               scrub_->problem(), repairs_->groups.losses().problem()};
  if (!repairs_->state.problem().empty() && !obstacle_to_resuming().empty())
    all.push_back("The nodes do not recover by themselves: " + obstacle_to_resuming() + ".");
  std::erase(all, "");
  return all;
}

std::vector<std::string> Node::job_stalls() const {
  if (services_ == nullptr) return {};
  return coordinator_->is_leader() ? services_->job_stalls() : std::vector<std::string>();
}

void Node::expect_listener(std::string name, Address address) {
  const bool is_optional = std::ranges::count(config_.optional_listeners, name) > 0;
  ports_.want(std::move(name), std::move(address), is_optional);
}

Result<void> Node::serve(const ListenerEntry& entry) {
  const bool is_optional = std::ranges::count(config_.optional_listeners, entry.name) > 0;
  if (is_optional) return listeners_->open_or_skip(entry);
  TRY(wait_to_listen(env_, config_.listen_patience, [&] { return listeners_->open(entry); }));
  warn_of_loopback(env_.log, entry.name, entry.address, address(entry.name));
  return {};
}

void Node::share_address_with(api::HttpHandler& console) {
  services_->shared.add_console(console);
}

void Node::serve_admin_calls(std::function<Bytes(NodeId from, Bytes request)> serve) {
  serve_admin_call_ = std::move(serve);
}

Result<Bytes> Node::call_admin(NodeId to, BytesView request, Deadline deadline) {
  return calls_->caller(CallKind::admin).call(to, request, deadline);
}

Address Node::address(const std::string& listener_name) const {
  if (listener_name == "raft") return transport_->address();
  return listeners_->address(listener_name);
}

std::string_view Node::scheme(const std::string& listener_name) const {
  return listeners_->has_tls(listener_name) ? "https" : "http";
}

const api::sqs::Context& Node::queues() const {
  return services_->sqs.context();
}

const api::s3::Options& Node::s3() const {
  return services_->s3.context().options;
}

std::size_t Node::connections() const {
  return listeners_ ? listeners_->connections() : 0;
}

void Node::on_message(NodeId from, Incarnation incarnation, GroupId group,
                      const raft::Message& message) {
  if (repairs_ == nullptr) return;
  const raft::Epoch epoch = raft::epoch_of(raft::term_of(message));
  directory_->timeline().note_acceptance(from);
  if (!repairs_->holds.admit(from, incarnation, group, epoch)) return;
  directory_->timeline().note_seal(epoch, marks().own());
  repairs_->groups.epochs().on_message(group, message);
  if (!refusing_successors().empty()) return;
  repairs_->groups.arrivals().on_message(group, message);
  raft_->receive(from, incarnation, group, message);
}

void Node::on_connected(NodeId peer) {
  shape_->on_connected(peer);
  if (repairs_ != nullptr) repairs_->groups.epochs().on_connected(peer);
  key_requirement_->on_connected(peer);
  secret_watch_->on_connected(peer);
}

void Node::on_refused(NodeId peer, Incarnation incarnation, bool may_use_leases) {
  if (repairs_ != nullptr) raft_->peer_refused(peer, incarnation, may_use_leases);
}

Bytes Node::on_call(NodeId from, Bytes request) {
  directory_->timeline().note_acceptance(from);
  return calls_->answer(from, request);
}

}  // namespace keelson
