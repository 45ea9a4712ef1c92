#include "scenarios/node/storms/course/cluster_oracles.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/node/oracles/entry_checks.h"
#include "scenarios/node/oracles/member_checks.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// What the way to a node and back may add to an answer's time under these conditions.
Duration allowance(const sim::LinkConditions& links) {
  Duration allowed = milliseconds(100);
  if (links.tail_per_million > 0) allowed += 4 * links.tail_most;
  if (links.loss_per_million > 0) allowed += 16 * links.retransmit_after;
  if (links.bytes_per_second > 0) allowed += seconds(1);
  return allowed;
}

}  // namespace

ClusterOracles::ClusterOracles(RunContext& context, Cluster& cluster, const NodeConfig& config,
                               const StormOptions& options)
    : context_(context), cluster_(cluster), config_(config), options_(options) {
  if (options.has_model) model_ = std::make_unique<ModelCheck>(context, cluster);
  if (config.lease > Duration::zero() && !options.broken_clocks) {
    leases_ = std::make_unique<LeaseChecks>(context.world, cluster, group_count_, context.report);
  }
  begin_logs(config.cluster_id);
  entries_ = std::make_unique<EntryChecks>(context.report);
  watch_nodes();
}

ClusterOracles::~ClusterOracles() {
  end_logs();
}

ProbeWorkloadOptions ClusterOracles::probe_options(const sim::LinkConditions& links) {
  ProbeWorkloadOptions probes;
  probes.nodes = cluster_.size();
  probes.first_nodes = cluster_.first_nodes();
  if (options_.model_sees_probes) probes.model = model_.get();
  probes.has_shared_port = !config_.shared_listen.empty();
  probes.interval = options_.probe_interval;
  probes.bound.budget = config_.probe_timeout;
  probes.bound.allowance = allowance_of_probes_ = allowance(links);
  probes.bound.drift_ppm_most = options_.profile.drift_ppm_most;
  probes.stale_probes = &stale_probes_;
  probes.has_stalled = [this](std::size_t number, sim::TrueTime since) {
    return last_stalled_[number - 1] >= since;
  };
  return probes;
}

void ClusterOracles::start() {
  if (leases_ && !std::exchange(compares_leases_, true)) leases_->start();
}

// A shorter stall fits into the allowance of a probe.
void ClusterOracles::watch_nodes() {
  watch_.look();
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    sim::Machine& machine = cluster_.machine(node + 1);
    if (machine.is_paused() || machine.clock().is_frozen() || machine.slowness() > Duration())
      last_stalled_[node] = std::max(last_stalled_[node], context_.world.now());
    watch_way_of_probes(node);
  }
  context_.world.at(context_.world.now() + milliseconds(50), [this] { watch_nodes(); });
}

// A message that has entered a slow link is still under way when the link is fast again.
void ClusterOracles::watch_way_of_probes(std::size_t node) {
  const sim::Machine* const client =
      context_.world.find_machine(ProbeWorkload::client_of(node + 1));
  if (client == nullptr) return;
  const sim::Machine& server = cluster_.machine(node + 1);
  const sim::SimNetwork& network = context_.world.network();
  for (const auto* link :
       {network.find_link(*client, server), network.find_link(server, *client)}) {
    if (link == nullptr) continue;
    const Duration excess = allowance(link->conditions()) - allowance_of_probes_;
    const Duration delay = link->clogged_by() + std::max(excess, Duration());
    if (link->is_cut() || link->is_holding() || delay > Duration())
      last_stalled_[node] = std::max(last_stalled_[node], context_.world.now() + delay);
  }
}

// --- logs ---

void ClusterOracles::begin_logs(const std::string& cluster_id) {
  Report& report = context_.report;
  claim_ = {};
  ++logs_begun_;
  logs_ = std::make_unique<Logs>(
      Logs{cluster_id, RaftChecks(report), StampCheck(report), ShardChecks(report)});
  logs_->wire = std::make_unique<WireTap>(context_.world, GroupId(0), logs_->raft, claim_, report,
                                          cluster_.peer_secrets());
  logs_->wire->tell_reads_to(stale_probes_);
  context_.world.network().set_tap(logs_->wire.get());
  logs_->raft.expect_durable_evidence();
  logs_->raft.set_founders(members_of(GroupId(0)));
  logs_->raft.tell_lone_leaders_to([this](NodeId node, GroupId group, raft::Term term) {
    if (group == GroupId(0)) claim_.leads(node, term, context_.world.now());
  });
  claim_.demand_own_entry(
      [this](raft::Term term) { return logs_->raft.quorum_has_held(GroupId(0), term); });
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    sim::Machine& machine = cluster_.machine(number);
    logs_->wire->add_node(machine, cluster_.id_of(number));
    logs_->taps.push_back(
        std::make_unique<LogTap>(machine, cluster_.id_of(number), logs_->raft, context_.report));
    machine.disk().set_tap(logs_->taps.back().get());
  }
}

void ClusterOracles::end_logs() {
  logs_->have_ended = true;
  entries_.reset();
  context_.world.network().set_tap(nullptr);
  for (sim::Machine* const machine : cluster_.machines()) machine->disk().set_tap(nullptr);
}

void ClusterOracles::read_restored_logs() {
  logs_->shards.forget_moves();
  logs_->raft.set_restoring(true);
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    sim::Machine& machine = cluster_.machine(node + 1);
    for (const auto& [path, bytes] : machine.disk().visible_content().files) {
      logs_->taps[node]->on_write(machine, path, 0, bytes);
      logs_->taps[node]->on_synced(machine, path);
    }
  }
  logs_->raft.set_restoring(false);
}

std::function<void()> ClusterOracles::take_image(std::size_t node, Incarnation directory) {
  sim::Machine& machine = cluster_.machine(node + 1);
  return [this, node, directory, &machine, image = machine.disk().visible_content(),
          tap = *logs_->taps[node], restore = logs_->raft.take_image(cluster_.id_of(node + 1))] {
    CHECK(!machine.is_running());
    machine.disk().fill(image);
    logs_->taps[node] = std::make_unique<LogTap>(tap);
    logs_->taps[node]->on_power_loss(machine);  // Unsynced writes of that moment are durable now.
    machine.disk().set_tap(logs_->taps[node].get());
    restore();
    if (model_) model_->on_rolled_back(directory);
    rolled_back_.insert(node);
  };
}

// --- what the nodes do ---

void ClusterOracles::on_starting(const sim::Machine& machine, const NodeConfig& config) {
  if (logs_->have_ended) {
    if (config.cluster_id == logs_->cluster_id) return;
    logs_->raft.finish();
    begin_logs(config.cluster_id);
    read_restored_logs();
  }
  const std::size_t number = cluster_.number_of(machine);
  watch_.on_starting(number, config);
  claim_.started_again(NodeId(number));
  claim_.handed_over(NodeId(number));
  LogTap& tap = *logs_->taps[number - 1];
  if (tap.syncs() > 0 && !cluster_.machine(number).disk().has_visible_files()) {
    tap.on_wiped();
    logs_->raft.on_wiped(id_of(machine));
    logs_->wiped.insert(number - 1);
  }
  tap.on_restart();
  logs_->raft.on_restart(id_of(machine));
}

// A restore has chosen the members of each group, and no log says so.
void ClusterOracles::on_started(const sim::Machine& machine) {
  if (logs_->cluster_id == config_.cluster_id) return;
  Node& node = *cluster_.node(cluster_.number_of(machine));
  for (const GroupId group : node.raft().groups()) {
    const raft::Configuration members = node.state().label(group).configuration;
    if (members.members.empty()) continue;
    logs_->raft.on_appointed(group, members);
    note_members(group, members);
  }
}

void ClusterOracles::on_applied(const sim::Machine& machine, GroupId group,
                                const raft::Entry& entry) {
  if (logs_->have_ended) return;
  const sim::TrueTime now = context_.world.now();
  logs_->raft.on_applied(id_of(machine), group, entry, now);
  if (logs_->raft.has_left_epoch(id_of(machine), group, entry.index)) {
    logs_->shards.forget_moves();  // The oracle misses this entry, which may be a step of a move.
    return entries_.reset();
  }
  // A scenario's own oracle gets each epoch from its first entry, but may miss the end of one.
  if (options_.on_applied && logs_->cluster_id == config_.cluster_id)
    options_.on_applied(group, entry);
  logs_->stamps.on_applied(group, entry, now);
  logs_->shards.on_applied(group, entry, now);
  if (!raft::is_configuration(entry.kind)) return;
  auto members = raft::decode_configuration(entry.data);
  CHECK(members.has_value());
  members->index = entry.index;
  note_members(group, *members);
}

void ClusterOracles::on_result(GroupId group, const raft::Entry& entry, BytesView result) {
  if (entries_ && !entries_->on_result(group, entry, result, context_.world.now()))
    entries_.reset();
}

std::function<void()> ClusterOracles::note_order(GroupId group, const raft::Configuration& seen,
                                                 const raft::ConfigurationChange& order) {
  std::set<NodeId> taken = seats_of(seen);
  for (const NodeId id : seats_of(members_after(seen, order))) taken.erase(id);
  std::multiset<NodeId>& orders = seats_ordered_away_[group];
  orders.insert(taken.begin(), taken.end());
  return [&orders, taken] {
    for (const NodeId id : taken) orders.extract(id);
  };
}

void ClusterOracles::note_members(GroupId group, const raft::Configuration& members) {
  const raft::Configuration before = members_of(group);
  const bool is_known = logs_->members.contains(group) || logs_->cluster_id == config_.cluster_id;
  if (members.index < before.index) return;
  logs_->members[group] = members;
  // A recovery names the members of its epoch anew.
  const bool is_recovered = epoch_of_index(members.index) != epoch_of_index(before.index);
  if (!is_known || is_recovered) return;
  // A planner adds a voter before it removes one of three.
  // It also swaps a voter of a group that an operator has made smaller.
  const std::size_t seats_least =
      options_.changes_members() ? std::min<std::size_t>(3, seats_of(before).size()) : 3;
  const bool is_planned = options_.places_groups && seats_of(members).size() >= seats_least;
  const bool knows_orders = options_.knows_all_orders && !follows_members_ && !is_planned;
  std::multiset<NodeId>& orders = seats_ordered_away_[group];
  const std::set<NodeId> ordered =
      knows_orders ? std::set(orders.begin(), orders.end()) : seats_of(before);
  const std::string wrong = find_lost_seat(before, members, ordered);
  // An order excuses one loss.
  for (const NodeId id : seats_of(before)) {
    if (!seats_of(members).contains(id)) orders.extract(id);
  }
  if (!wrong.empty())
    context_.fail("members", "a vote was lost", "in " + to_string(group) + ", " + wrong);
}

raft::Configuration ClusterOracles::members_of(GroupId group) const {
  const auto changed = logs_->members.find(group);
  if (changed != logs_->members.end()) return changed->second;
  raft::Configuration founders;
  for (const auto& [id, address] : config_.peers) founders.members[id] = {};
  return founders;
}

void ClusterOracles::on_installed(const sim::Machine& machine, GroupId group,
                                  const raft::StateLabel& label) {
  if (logs_->have_ended) return;
  logs_->raft.on_installed(id_of(machine), group, label, context_.world.now());
  if (raft::epoch_of(label.term) != raft::Epoch()) note_members(group, label.configuration);
}

void ClusterOracles::on_appointed(const sim::Machine& /*machine*/, GroupId group,
                                  const raft::Configuration& members) {
  if (!logs_->have_ended) logs_->raft.on_appointed(group, members);
  // The new leader acts on what its merge has applied, even before it commits an entry.
  logs_->shards.forget_moves();
  entries_.reset();
}

void ClusterOracles::on_founded(const sim::Machine& /*machine*/, GroupId group,
                                const raft::Configuration& founders) {
  if (group.value < config_.group_count) return;
  group_count_ = std::max<std::size_t>(group_count_, group.value + 1);
  if (logs_->have_ended) return;
  logs_->members.try_emplace(group, founders);
  logs_->raft.on_founded(group, founders, context_.world.now());
  if (leases_) leases_->set_groups(group_count_);
  if (options_.on_founded) options_.on_founded(group, founders);
}

void ClusterOracles::on_removed(const sim::Machine& machine, GroupId group) {
  logs_->raft.on_removed(id_of(machine), group);
}

void ClusterOracles::on_state(const sim::Machine& machine, GroupId group, raft::LogIndex index,
                              std::uint64_t digest) {
  if (logs_->have_ended) return;
  logs_->raft.on_state(id_of(machine), group, index, digest, context_.world.now());
}

// --- what follows from that ---

std::optional<std::size_t> ClusterOracles::latest_leader() const {
  if (logs_->have_ended) {
    const auto number = cluster_.leader_of(GroupId(0));
    return number ? std::optional(*number - 1) : std::nullopt;
  }
  const auto reign = claim_.latest();
  if (!reign) return std::nullopt;
  return reign->node.value - 1;
}

// Goes by the logs. Without a planner, the whole core must belong to every group.
bool ClusterOracles::belongs_to(GroupId group, std::size_t node) const {
  if (logs_->have_ended) {
    // No oracle follows these logs, so the leader is asked.
    const auto leader = cluster_.leader_of(group);
    if (!leader) return true;
    const raft::Raft& core = cluster_.node(*leader)->raft().core(group);
    return core.configuration().find(cluster_.id_of(node + 1)) != nullptr;
  }
  // A machine that joins by itself only becomes a learner of the default group.
  const bool has_joined_itself = node >= config_.peers.size() && !options_.changes_members();
  // A recovery leaves out the machines that were lost.
  if (!options_.places_groups && !has_joined_itself && options_.keeps_writes && !follows_members_)
    return true;
  const auto changed = logs_->members.find(group);
  const NodeId id = cluster_.id_of(node + 1);
  if (changed == logs_->members.end()) return config_.peers.contains(id);
  return changed->second.find(id) != nullptr;
}

bool ClusterOracles::do_all_vote(GroupId group) const {
  if (!follows_members_) return true;
  const auto changed = logs_->members.find(group);
  const bool has_changed = changed != logs_->members.end();
  return (has_changed ? changed->second.voters_count() : config_.peers.size()) == cluster_.size();
}

bool ClusterOracles::is_whole(std::size_t node) const {
  return is_admitted(node) && !cluster_.machine(node + 1).disk().is_harmed() && has_state(node);
}

bool ClusterOracles::lacks_a_disk() const {
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    if (!cluster_.machine(node + 1).disk().has_visible_files() || !is_admitted(node)) return true;
  }
  return false;
}

// A state that was put aside is no harm on the disk any more, and what was in it is still missing.
bool ClusterOracles::has_state(std::size_t node) const {
  Node* const its_node = cluster_.node(node + 1);
  if (its_node == nullptr) return false;  // Who knows.
  for (std::size_t number = 0; number < group_count_; ++number) {
    if (!its_node->raft().has_group(GroupId(number))) return false;
    if (its_node->raft().core(GroupId(number)).needs_snapshot()) return false;
  }
  return true;
}

// Whether the node is a voter of every group, by what was committed, with the disk that it has now.
bool ClusterOracles::is_admitted(std::size_t node) const {
  if (!logs_->wiped.contains(node) && !log_of(node).has_lost_end()) return true;
  const auto identity = cluster_.machine(node + 1).disk().read_visible("IDENTITY");
  if (!identity) return false;
  for (std::size_t number = 0; number < group_count_; ++number) {
    if (!logs_->members.contains(GroupId(number))) return false;
    const auto& members = logs_->members[GroupId(number)].members;
    const auto member = members.find(cluster_.id_of(node + 1));
    if (member == members.end() || !member->second.is_voter) return false;
    const auto line = fmt::format("incarnation {:016x}\n", member->second.incarnation.value);
    if (identity->find(line) == Bytes::npos) return false;
  }
  return true;
}

void ClusterOracles::check_no_false_rollback() {
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    const bool is_accused = cluster_.machine(node + 1).disk().visible_file(Rollback::kPath);
    if (!is_accused || rolled_back_.contains(node) || log_of(node).has_lost_end()) continue;
    if (called_by_copy_.contains(node)) continue;
    context_.fail("rollback", "false alarm",
                  fmt::format("n{} gave up its votes, but its disk had not gone back", node + 1));
  }
}

void ClusterOracles::check() {
  // A script that ends the logs and gives up writes puts images back without take_image().
  if (!logs_->have_ended || options_.keeps_writes) check_no_false_rollback();
  logs_->raft.finish();
  if (context_.report.failed()) return;
  context_.report.count("raft messages seen", logs_->wire->raft_messages());
  for (const auto& tap : logs_->taps) context_.report.count("log batches seen", tap->batches());
  context_.report.count("entries applied", logs_->raft.seen().applied);
  context_.report.count("stamps compared", logs_->stamps.seen());
  if (options_.shards) context_.report.count("shards moved", logs_->shards.ended());
  context_.report.count("snapshots installed", logs_->raft.seen().installed);
  context_.report.count("states compared", logs_->raft.seen().states_compared);
  const QuorumChecks::Seen& quorums = logs_->raft.seen_quorums();
  if (leases_) context_.report.count("leases seen", leases_->seen());
  context_.report.count("elections won", quorums.elections);
  context_.report.count("quorums recomputed", quorums.elections + quorums.commits);
  // The oracles must have looked: a run in which they saw nothing proves nothing.
  const bool is_deaf = config_.peers.size() > 1 && logs_->wire->raft_messages() == 0;
  if (is_deaf || logs_->raft.seen().durable_records == 0 || quorums.elections == 0 ||
      quorums.commits == 0) {
    context_.fail("vacuity", "blind", "the oracles saw no message, record or quorum");
  }
}

}  // namespace keelson::scenarios
