// Tested by tests/core/node/damage_test.cc and damage_table_test.cc.
#include "core/node/assembly/node_repairs.h"

#include "core/node/key_owner.h"
#include "core/node/scrub.h"
#include "core/repair/row_kinds.h"

namespace keelson {

namespace {

RepairOptions options_of_repairs(const NodeConfig& config) {
  return {.node_id = config.node_id,
          .election_timeout = config.election_timeout,
          .heartbeat_interval = config.heartbeat_interval,
          .scrub_interval = config.scrub_interval,
          .first_scrub_after = Scrub::kFirstPassAfter,
          .scrub_bytes_per_second = config.scrub_bytes_per_second,
          .disk_reserve_bytes = config.disk_reserve_bytes,
          .snapshot_chunk_bytes = config.snapshot_chunk_bytes,
          .body_bytes_least = config.body_bytes_least};
}

recovery::Options options_of_recovery(const NodeConfig& config, NodeDirectory& directory,
                                      const raft::Transport& transport, Holds& holds) {
  recovery::Options options{
      config.node_id, directory.identity().incarnation, {}, config.election_timeout};
  for (const auto& [id, address] : config.peers) options.peers.insert(id);
  options.holds_data = holds_client_data;
  options.remains_of = remains_of_row;
  options.disk_reserve_bytes = config.disk_reserve_bytes;
  Timeline& timeline = directory.timeline();
  options.is_of_image = std::bind_front(&Timeline::is_of_image, &timeline);
  options.store_point = std::bind_front(&Timeline::store_point, &timeline);
  options.note_seal = [&directory](raft::Epoch epoch) {
    directory.timeline().note_seal(epoch, directory.marks().own());
    if (directory.state().label(GroupId(0)).configuration.members.size() > 1)
      directory.note_lost_peers();
  };
  // A refused node dials, and is told again, at least once in two election timeouts.
  options.has_namesake =
      std::bind_front(&Timeline::has_namesake_within, &timeline, 5 * config.election_timeout);
  options.has_successor =
      std::bind_front(&Timeline::has_met_successor_within, &timeline, 5 * config.election_timeout);
  options.take_part = [&timeline, &holds](const recovery::ReportRequest& request) {
    timeline.store_forks(request.forks);
    holds.take_part(request.seal);
  };
  options.peers_of_other_releases = [&transport] { return transport.peers_of_other_releases(); };
  return options;
}

}  // namespace

NodeRepairs::NodeRepairs(Env& env, const NodeConfig& config, NodeDirectory& directory,
                         raft::RaftNode& raft, raft::Transport& transport,
                         kv::Coordinator& coordinator, NodeCalls& calls)
    : values(env, options_of_repairs(config), raft, directory.state(), directory.wal(),
             calls.caller(CallKind::value)),
      state(env, options_of_repairs(config), raft, directory.state(), coordinator.client(),
            calls.caller(CallKind::replacement)),
      groups(env, options_of_recovery(config, directory, transport, holds), raft, transport,
             directory.state(), coordinator, calls.caller(CallKind::recovery)),
      watcher(env, config.node_id, config.election_timeout, groups, raft, directory.state()),
      log(env, options_of_repairs(config), raft, directory.state(), directory.wal(), groups),
      holds(env, config, directory.timeline(), directory.marks(), raft, directory.state(),
            groups.epochs()) {
  calls.route_to(CallKind::value, values);
  calls.route_to(CallKind::replacement, state);
  calls.route_to(CallKind::recovery, groups);
}

void NodeRepairs::start(const NodeConfig& config, const raft::Transport& transport) {
  values.start();
  state.start([this, patience = config.election_timeout] {
    return !values.has_recalled_damage() ||
           groups.losses().awaits_acceptance(Deadline::in(groups.clock(), patience));
  });
  holds.refresh();
  recovery::Epochs& epochs = groups.epochs();
  epochs.start(config.election_timeout);
  for (const NodeId id : epochs.peers()) {
    if (transport.is_connected(id)) epochs.on_connected(id);
  }
  watcher.start();
  log.start();
  groups.losses().watch();
}

// The epochs stop later, because placement may still add a group.
void NodeRepairs::stop() {
  values.stop();
  state.stop();
  log.stop();
  groups.losses().stop();
  watcher.stop();
  holds.stop();
}

void NodeRepairs::renew_incarnation(Incarnation incarnation) {
  groups.renew_incarnation(incarnation);
  watcher.on_rolled_back();
}

}  // namespace keelson
