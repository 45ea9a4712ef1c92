// Tested by tests/scenarios/node/walk/walk_test.cc.
#include "scenarios/node/walk/walked_cluster.h"

#include <algorithm>
#include <bit>

#include "core/base/check.h"
#include "scenarios/node/walk/raft_narration.h"
#include "sim/machine.h"

namespace keelson::scenarios {

void OrderChecks::demand(bool holds, const char* oracle, const ExploredNode& node,
                         std::string_view what) {
  if (!holds) context_.fail(oracle, what, concat({to_string(node.observed().node), " ", what}));
}

OrderChecks::Contact& OrderChecks::contact_of(const ExploredNode& node, raft::Term term) {
  return terms_[term].contacts.at(disk_number(node.observed().node, node.observed().incarnation));
}

void OrderChecks::on_received(const ExploredNode& node, const WalkedPacket& packet) {
  const raft::Message& message = packet.message;
  if (term_of(message) != node.core().current_term()) return;
  if (std::holds_alternative<raft::AppendEntries>(message) ||
      std::holds_alternative<raft::InstallSnapshot>(message)) {
    Contact& contact = contact_of(node, term_of(message));
    contact.newest_sent = std::max(contact.newest_sent, packet.sent_at);
    contact.waits_until = context_.world.now() + material_.options.election_timeout;
    contact.loyal_until = contact.waits_until;
  }
  const auto* const reply = std::get_if<raft::AppendEntriesReply>(&message);
  if (reply == nullptr || !reply->needs_snapshot) return;
  demand(node.core().match_indexes()[packet.from].value == 0, "progress", node,
         "counts a member without its state as a copy");
}

// Of the probes that share a token, the last one demands most.
void OrderChecks::on_probe(const ExploredNode& node, raft::ReadToken token) {
  const Observed& seen = node.observed();
  probes_[{seen.node, token}] = {
      seen.term, context_.world.now(), committed_[seen.epoch()], {seen.voters}};
}

void OrderChecks::on_refused(const ExploredNode& node, NodeId peer) {
  const ExploredNode& refuser = *nodes_[peer.value - 1];
  if (refuser.leads()) contact_of(node, refuser.observed().term).loyal_until = {};
}

void OrderChecks::on_step(const ExploredNode& node, const ExploredNode::Effects& effects) {
  const Observed& seen = node.observed();
  if (seen.commit_index != effects.commit_before && !seen.is_sealed()) {
    committed_[seen.epoch()] = std::max(committed_[seen.epoch()], seen.commit_index);
  }
  for (auto& [key, probe] : probes_) {
    if (key.first != seen.node || probe.term != seen.term) continue;
    if (probe.voters.back() != seen.voters) probe.voters.push_back(seen.voters);
  }
  for (const raft::Outgoing& outgoing : effects.sent) on_sent(node, outgoing.message);
  for (const raft::ReadResult& read : effects.reads) check_answer(node, read);
  if (effects.has_left_group) check_departure(node);
  demand(!node.core().needs_snapshot() || !effects.has_new_log || effects.is_restart, "lost state",
         node, "takes entries without its state, so it can commit the removal of the last copy");
  check_configurations(node);
  if (node.leads()) check_progress(node);
  for (const auto& each : nodes_) {
    if (each->leads()) check_leader(*each);
  }
}

void OrderChecks::on_sent(const ExploredNode& node, const raft::Message& message) {
  const auto* const request = std::get_if<raft::RequestVote>(&message);
  const auto* const vote = std::get_if<raft::RequestVoteReply>(&message);
  if (vote != nullptr && vote->pre_vote && vote->vote_granted) return;
  const bool is_pre_vote = request != nullptr && request->pre_vote;
  const raft::Term term = is_pre_vote ? request->term.previous() : term_of(message);
  demand(term <= node.observed().durable.current_term, "durable promise", node,
         "sends a term before it is stored");
  const auto acknowledge = [&](raft::LogIndex index, raft::Round round) {
    Contact& contact = contact_of(node, term);
    contact.acknowledged = std::max(contact.acknowledged, index);
    contact.echoed = std::max(contact.echoed, round);
  };
  if (const auto* const appended = std::get_if<raft::AppendEntriesReply>(&message)) {
    acknowledge(appended->success ? appended->match_index : raft::LogIndex(), appended->round);
  } else if (const auto* const staged = std::get_if<raft::InstallSnapshotReply>(&message)) {
    acknowledge(staged->installed ? staged->id.index : raft::LogIndex(), staged->round);
  } else if (std::holds_alternative<raft::TimeoutNow>(message)) {
    terms_[term].is_handed_over = true;
  } else if ((request != nullptr && !is_pre_vote) || (vote != nullptr && vote->vote_granted)) {
    check_vote(node, term);
    check_loyalty(node, term);
  }
}

// A voter that lacks committed entries may be told not to wait, by a candidate that cannot win.
void OrderChecks::check_vote(const ExploredNode& voter, raft::Term term) {
  for (const auto& each : nodes_) {
    const raft::Term led = each->observed().term;
    const auto index = each->core().lease_read_index(*material_.walk_time);
    if (!index || led.next() != term || !voter.log().holds({*index, led})) continue;
    demand(context_.world.now() >= contact_of(voter, led).waits_until, "lease", voter,
           "votes while a lease may rest on it");
  }
}

void OrderChecks::check_loyalty(const ExploredNode& voter, raft::Term term) {
  for (const NodeId id : material_.without_leases) {
    const ExploredNode& leader = *nodes_[id.value - 1];
    const raft::Term led = leader.observed().term;
    if (!leader.leads() || led.next() != term || terms_[led].is_handed_over) continue;
    if (!voter.log().holds({leader.core().commit_index(), led})) continue;
    demand(context_.world.now() >= contact_of(voter, led).loyal_until, "loyalty", voter,
           "votes against a leader that it hears, and that has not refused it");
  }
}

void OrderChecks::check_answer(const ExploredNode& node, const raft::ReadResult& read) {
  const auto asked = probes_.extract({node.observed().node, read.token});
  if (!asked || !read.read_index) return;
  const Probe& probe = asked.mapped();
  demand(*read.read_index >= probe.committed, "stale read", node,
         "confirms a read that misses a committed entry");
  const auto& contacts = terms_[probe.term].contacts;
  DiskSet fresh = node.observed().disk();
  for (std::size_t disk = 0; disk < contacts.size(); ++disk) {
    if (contacts[disk].newest_sent > probe.arrived) fresh |= DiskSet{1} << disk;
  }
  const auto has_heard = [fresh](const VoterSets& each) { return each.have_quorum_in(fresh); };
  demand(std::ranges::any_of(probe.voters, has_heard), "probe round", node,
         "answers 200, although no quorum has heard it since the probe arrived");
}

// A node without its state has lost the configurations up to the start of its log.
void OrderChecks::check_configurations(const ExploredNode& node) {
  const raft::Raft& core = node.core();
  const auto is_right = [&](const raft::Configuration& used, raft::LogIndex at) {
    return core.needs_snapshot() || used.members.empty() ||
           VoterSets::of(used) == node.log().at(length_at(at)).voters;
  };
  demand(is_right(core.configuration(), core.last_log_index()) &&
             is_right(core.committed_configuration(), core.commit_index()),
         "configuration", node, "uses other voters than its log names");
}

void OrderChecks::check_progress(const ExploredNode& leader) {
  const auto& contacts = terms_[leader.observed().term].contacts;
  for (const auto& [id, member] : leader.core().configuration().members) {
    const raft::Progress* const believed = leader.core().progress_of(id);
    if (believed == nullptr) continue;
    const Contact& real = contacts.at(disk_number(id, member.incarnation));
    demand(believed->match_index() <= real.acknowledged && believed->echoed_round() <= real.echoed,
           "progress", leader, "counts what its follower never said");
  }
}

void OrderChecks::check_leader(const ExploredNode& leader) {
  const Observed& seen = leader.observed();
  const bool is_stale = seen.term < facts_.newest_leader_in(seen.epoch());
  if (const auto index = leader.core().lease_read_index(*material_.walk_time)) {
    demand(!is_stale && *index >= committed_[seen.epoch()], "stale read", leader,
           "would serve a stale read under its lease");
    demand(!terms_[seen.term].is_handed_over, "lease", leader, "keeps its lease after a handover");
  }
  if (!is_stale) return;
  DiskSet loyal = 0;
  for (const auto& each : nodes_) {
    if (each->observed().durable.current_term <= seen.term) loyal |= each->observed().disk();
  }
  demand(!seen.voters.have_quorum_in(loyal), "quorum", leader,
         "was replaced, and still has a quorum");
}

void OrderChecks::check_departure(const ExploredNode& node) {
  const std::optional<NodeId> leader = node.core().leader();
  if (!leader) return;
  demand(nodes_[leader->value - 1]->core().progress_of(node.observed().node) == nullptr,
         "lost state", node, "deletes its state, although its leader counts it as a member");
}

namespace {

// Each step has a time of its own, so that times also order the steps.
constexpr Duration kStepTime = std::chrono::microseconds(2);

Bytes wire_bytes(const raft::Message& message) {
  Bytes bytes;
  encode(message, bytes);
  return bytes;
}

std::string describe_stalled(WalkedCluster::Jobs jobs, std::uint64_t nodes) {
  using Walked = WalkedCluster;
  std::string text;
  for (NodeId id(1); id.value <= nodes; id = id.next()) {
    if ((jobs & Walked::job(Walked::sync_job, id)) != 0) text += ", disk of " + to_string(id);
    if ((jobs & Walked::job(Walked::apply_job, id)) != 0) text += ", applier of " + to_string(id);
    for (NodeId to(1); to.value <= nodes; to = to.next()) {
      if (to == id || (jobs & Walked::link(id, to)) == 0) continue;
      text += concat({", ", to_string(id), ">", to_string(to)});
    }
  }
  return text.empty() ? "nothing is stalled" : "stalled:" + text.substr(1);
}

}  // namespace

WalkedCluster::WalkedCluster(RunContext& context, std::uint64_t nodes, const raft::Options& options,
                             const raft::Configuration& founders, std::set<NodeId> without_leases)
    : context_(context),
      material_{.options = options,
                .founders = founders,
                .disks_are_slow = true,
                .random = this,
                .marks = &marks_,
                .walk_time = &now_,
                .without_leases = std::move(without_leases)} {
  CHECK(nodes <= kNodesMax && context.world.machines().empty());
  for (NodeId id(1); id.value <= nodes; id = id.next()) {
    context.world.add_machine(to_string(id));
    nodes_.push_back(std::make_unique<ExploredNode>(material_, id));
    record(id, sim::Kind::start, [] { return "starts"; });
  }
}

WalkedCluster::~WalkedCluster() {
  context_.report.count("steps of the walk", steps_);
  for (const auto& [path, times] : marks_.counts()) context_.report.reached(path, times);
}

NodeId WalkedCluster::work(Jobs among, Mishap mishap) {
  const auto number = static_cast<std::uint64_t>(std::countr_zero(among));
  const NodeId id(number % kNodesMax + 1);
  const std::uint64_t kind = number / kNodesMax;
  if (kind == attend_job) {
    node(id).attend();
  } else if (kind == sync_job) {
    node(id).complete_write();
    record(id, sim::Kind::disk_sync, [] { return "syncs its log"; });
  } else if (kind == apply_job) {
    node(id).apply(mishap != Mishap::no_room);
  } else {
    deliver(NodeId(kind - deliver_job + 1), id, mishap);
  }
  look_at(id);
  if (kind == attend_job && !node(id).core().has_ready()) waiting_ &= ~job(attend_job, id);
  return id;
}

void WalkedCluster::stall(Jobs jobs, std::size_t backlog) {
  backlog_ = backlog;
  if (std::exchange(stalled_, jobs) == jobs) return;
  context_.world.trace().record(0, sim::Kind::note, jobs,
                                [&] { return describe_stalled(jobs, nodes_.size()); });
}

void WalkedCluster::time_out(NodeId id) {
  if (!node(id).has_timer()) return;
  pass_until(std::max(now_, node(id).core().next_deadline()));
  give(id, "reaches its deadline", [](ExploredNode& at) { at.timeout(); });
}

void WalkedCluster::probe(NodeId id) {
  give(id, "gets a probe", [this](ExploredNode& at) {
    const auto token = at.probe();
    if (!token) return;
    facts_.on_probe(at.observed(), *token);
    checks_.on_probe(at, *token);
  });
}

void WalkedCluster::refuse(NodeId id, NodeId peer) {
  const bool may_use_leases = !material_.without_leases.contains(peer);
  give(id, "is refused by " + to_string(peer), [&](ExploredNode& at) {
    checks_.on_refused(at, peer);
    at.call([&](raft::Raft& core) {
      if (core.peer_refused(peer, may_use_leases, now_)) count_fault("walk.false_refusal");
    });
  });
}

void WalkedCluster::restart(NodeId id, Loss loss) {
  constexpr const char* kWords[] = {"loses power", "loses its state", "loses its disk"};
  record(id, sim::Kind::end, [&] { return kWords[static_cast<int>(loss)]; });
  count_fault("walk.restart");
  if (loss == Loss::disk) {
    const Incarnation next = node(id).observed().incarnation.next();
    nodes_[id.value - 1] = std::make_unique<ExploredNode>(material_, id, next);
  } else if (loss == Loss::state) {
    node(id).lose_state_and_restart();
  } else {
    node(id).crash_and_restart();
  }
  record(id, sim::Kind::start, [] { return "starts"; });
  look_at(id);
}

void WalkedCluster::restore(const ExploredNode& image) {
  const NodeId id = image.observed().node;
  record(id, sim::Kind::end, [] { return "goes back to an image of its disk"; });
  count_fault("walk.restored_image");
  const Incarnation next = node(id).observed().incarnation.next();
  nodes_[id.value - 1] = std::make_unique<ExploredNode>(image);
  node(id).restart_as_image(next);
  record(id, sim::Kind::start, [] { return "starts"; });
  look_at(id);
}

void WalkedCluster::damage_command(NodeId id, std::uint64_t nth) {
  if (!node(id).damage_command(nth)) return;
  record(id, sim::Kind::log, [] { return "has a damaged entry on its disk"; });
  count_fault("walk.damaged_entry");
}

void WalkedCluster::ask_for_entry(NodeId id, NodeId peer) {
  const auto wanted = raft::EntryRepair::wanted_by(node(id).core());
  if (!wanted || peer == id) return;
  raft::EntryRepair& repair = repairs_.try_emplace(id, *wanted).first->second;
  if (repair.entry() != *wanted) repair = raft::EntryRepair(*wanted);
  const ExploredNode& asked = node(peer);
  repair.add(peer,
             raft::EntryRepair::answer(asked.core(), asked.applier().applied(), id, *wanted, now_));
}

void WalkedCluster::conclude_repair(NodeId id) {
  if (!repairs_.contains(id)) return;
  give(id, "repairs its log", [&](ExploredNode& at) {
    std::vector<NodeId> donors;
    at.call([&](raft::Raft& core) { donors = repairs_.at(id).conclude(core, now_); });
    for (const NodeId donor : donors) {
      if (at.fetch_snapshot(node(donor))) context_.report.reached(kFetchedSnapshot);
    }
  });
}

void WalkedCluster::deliver(NodeId from, NodeId to, Mishap mishap) {
  auto& [packets, copy] = links_[std::countr_zero(link(from, to))];
  const auto place = mishap == Mishap::overtaken ? packets.end() - 1 : packets.begin();
  const WalkedPacket packet = std::move(*place);
  packets.erase(place);
  if (packets.empty()) waiting_ &= ~link(from, to);
  if (mishap == Mishap::lost) return count_fault("walk.lost_message");
  if (mishap == Mishap::repeated) {
    if (auto earlier = std::exchange(copy, packet)) send(*std::move(earlier));
  }
  record(to, sim::Kind::net_deliver, [&] {
    return concat({"from ", to_string(from), ": ", describe(packet.message)});
  });
  if (context_.watcher != nullptr) {
    context_.watcher->on_read(machine(to), machine(from), packet.number,
                              wire_bytes(packet.message));
  }
  // A real node does these two in Epochs::on_message() and RaftNode::receive().
  ExploredNode& receiver = node(to);
  const raft::Epoch epoch = raft::epoch_of(term_of(packet.message));
  if (epoch.value > 0) receiver.call([&](raft::Raft& core) { core.enter_epoch(epoch, now_); });
  const raft::Member* const member = receiver.core().configuration().find(from);
  if (is_reply(packet.message) && member != nullptr && member->incarnation != packet.sender) return;
  receiver.step(from, packet.message);
  checks_.on_received(receiver, packet);
}

// The watcher sees each packet on a connection of its own, so that it can be lost or overtaken.
void WalkedCluster::send(WalkedPacket packet) {
  packet.number = ++packets_;
  if (context_.watcher != nullptr) {
    context_.watcher->on_write(machine(packet.from), machine(packet.to), packet.number,
                               wire_bytes(packet.message));
  }
  const Jobs delivery = link(packet.from, packet.to);
  std::vector<WalkedPacket>& packets = links_[std::countr_zero(delivery)].packets;
  if ((stalled_ & delivery) != 0 && packets.size() >= backlog_) return count_fault("walk.cut");
  packets.push_back(std::move(packet));
  waiting_ |= delivery;
}

void WalkedCluster::look_at(NodeId id) {
  ExploredNode& at = node(id);
  others_.clear();
  for (const auto& other : nodes_) {
    if (other.get() != &at) others_.push_back(&other->observed());
  }
  ExploredNode::Effects effects = at.report_to(facts_, others_);
  if (const auto& broken = facts_.violation()) {
    context_.fail(broken->oracle, "invariant", broken->message);
  }
  checks_.on_step(at, effects);
  if (effects.has_left_group) record(id, sim::Kind::log, [] { return "leaves the group"; });
  for (raft::Outgoing& each : effects.sent) {
    send({std::move(each.message), id, each.to, at.observed().incarnation, context_.world.now()});
  }
  const auto note = [&](JobKind kind, bool waits) {
    waiting_ = waits ? waiting_ | job(kind, id) : waiting_ & ~job(kind, id);
  };
  note(attend_job, at.core().has_ready() || at.core().is_removed());
  note(sync_job, at.has_write());
  note(apply_job, at.applier().can_work(at.core()));
  ++steps_;
  pass_until(now_ + kStepTime);
}

// A fault is counted only where it takes effect.
void WalkedCluster::count_fault(std::string_view kind) {
  ++context_.world.ledger().plans().begun[kind];
  context_.world.ledger().injected(kind);
  context_.world.ledger().effective(kind);
}

void WalkedCluster::pass_until(Instant time) {
  context_.world.run_for(time - std::exchange(now_, time));
}

// Election timeouts are no choices: shrinking would make them equal, and split every vote.
std::uint64_t WalkedCluster::below(std::uint64_t bound) {
  return hash64("election timeout", ++draws_) % bound;
}

void WalkedCluster::hear(const sim::Machine&, const sim::Machine&, std::uint64_t, BytesView written,
                         std::uint64_t end, const std::function<void(const HeardMessage&)>& tell) {
  const auto message = raft::decode(written);
  CHECK(message.has_value());
  tell({kind_of(*message), 0, term_of(*message).value, end, describe(*message)});
}

void WalkedCluster::look_at(const sim::Machine& at,
                            const std::function<void(const NodeState&)>& tell) {
  const ExploredNode& shown = node(NodeId(at.index()));
  const raft::Raft& core = shown.core();
  const raft::HardState& stored = shown.observed().durable;
  const bool is_current = stored.current_term == core.current_term();
  tell({.role = role_of(core.role()),
        .term = core.current_term().value,
        .leader = core.leader().value_or(NodeId()).value,
        .vote = is_current ? stored.voted_for.value_or(NodeId()).value : 0,
        .commit = core.commit_index().value,
        .applied = shown.applier().state().label.index.value,
        .last = core.last_log_index().value,
        .configuration = describe(core.configuration())});
}

}  // namespace keelson::scenarios
