// Tested by tests/core/coordinator/coordinator_test.cc and
// tests/core/coordinator/leader_search_test.cc.
#include "core/coordinator/group_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/coordinator/batch_sendings.h"
#include "core/coordinator/group_leader.h"
#include "core/kv/tokens.h"
#include "core/raft/epoch.h"
#include "core/raft/quorum.h"
#include "core/runtime/knob.h"

namespace keelson::kv {

namespace {

// A forwarded request is one hop from its client's node, and goes no further.
constexpr std::uint32_t kHopsMax = 1;

// Of a command that is not a batch: what it says of itself beside the rows it carries.
constexpr std::size_t kCommandOverheadMax = 64 << 10;

// A search in the background gives up after this many nodes, and goes on with its next round.
constexpr Knob<int> kNodesAskedAtOnce{"coordinator.group_client.nodes_asked_at_once", 8, 2};
// A node that is asked who leads gets this many retry intervals to answer.
constexpr int kIntervalsForHint = 10;
// A member that knows no leader looks again after this many: it may have left the group meanwhile.
constexpr int kIntervalsForElection = 10;

Effect effect_of(const Work& work) {
  if (const auto* const batch = std::get_if<Batch>(&work)) {
    return batch->token.empty() ? Effect::each_time : Effect::once;
  }
  return std::holds_alternative<CommandRequest>(work) ? Effect::once : Effect::none;
}

}  // namespace

std::optional<NodeId> GroupClient::leader_of(GroupId group) const {
  if (leads(group)) return options_.self;
  if (is_outside(group)) {
    const auto hint = search_.hint(group);
    return hint ? hint->leader : search_.node_to_ask(group, nodes_to_ask(group));
  }
  const std::optional<NodeId> leader = raft_.core(group).leader();
  return leader == options_.self ? std::nullopt : leader;  // It led, and does not any more.
}

// It pauses even if it gives up, because some callers try again at once.
bool GroupClient::wait_for_leader(GroupId group, Deadline deadline) {
  if (env_.clock.now() + options_.retry_interval >= deadline.at) return false;
  if (is_outside(group) && search_.take_news(group)) return true;
  if (!has_group(group)) {
    env_.scheduler.sleep_for(options_.retry_interval);
    return !has_given_up(group);
  }
  // Whatever ends the wait, the next attempt looks again.
  Deadline until = Deadline::in(env_.clock, options_.retry_interval);
  if (!is_outside(group) && !raft_.core(group).leader()) {
    // No attempt can succeed before an election, and its end wakes this fiber.
    const auto later = Deadline::in(env_.clock, kIntervalsForElection * options_.retry_interval);
    until = std::max(until, std::min({later, Deadline{deadline.at - options_.retry_interval},
                                      note_failure(group, env_.clock.now())}));
  }
  (void)raft_.wait_for_leader_change(group, until);
  return !has_given_up(group);
}

bool GroupClient::has_given_up(GroupId group) {
  const Instant now = env_.clock.now();
  return now >= note_failure(group, now).at && !transfers_.has_running_fiber();
}

Deadline GroupClient::note_failure(GroupId group, Instant begun) {
  if (reachable_leader(group)) {
    patience_.on_leader(group);
    return Deadline::never();
  }
  const raft::Raft* const core = is_outside(group) ? nullptr : &raft_.core(group);
  std::set<NodeId> connected{options_.self};
  for (const NodeId node : core != nullptr ? core->configuration().nodes() : nodes_to_ask(group)) {
    if (options_.is_connected(node)) connected.insert(node);
  }
  // A node outside the group knows neither its term nor its voters.
  LeaderPatience::View view{.connected = connected.size(), .has_quorum = connected.size() > 1};
  if (core != nullptr) {
    view.term = core->current_term();
    view.has_quorum = raft::is_quorum(core->configuration(), connected);
  }
  return patience_.on_no_leader(group, view, begun, env_.clock.now());
}

// Only the store's replies have hints, so the node is asked for one.
void GroupClient::correct(GroupId group, NodeId asked, ErrorCode why, Deadline deadline) {
  if (asked == options_.self || !is_outside(group)) return;
  if (may_have_happened(why)) return search_.on_failure(group, nodes_to_ask(group), asked);
  SOMETIMES(env_.marks, "kv: a hint was corrected for an admin request");
  ask_who_leads(asked, group, deadline);
}

// The reply to any request corrects the search.
void GroupClient::ask_who_leads(NodeId node, GroupId group, Deadline deadline) {
  const Deadline soon = Deadline::in(env_.clock, kIntervalsForHint * options_.retry_interval);
  (void)forward(node, group, ReadRequest{.keys = {Bytes(kClockRow)}}, std::min(deadline, soon));
}

bool GroupClient::is_outside(GroupId group) const {
  if (!has_group(group)) return true;
  const raft::Raft& core = raft_.core(group);
  if (core.role() == raft::Role::leader) return false;
  if (core.is_removed() || core.configuration().find(options_.self) == nullptr) return true;
  return (core.needs_snapshot() || core.is_replaced()) && !core.leader();
}

bool GroupClient::knows_leader(GroupId group) const {
  if (is_outside(group)) return search_.hint(group).has_value();
  return raft_.core(group).leader().has_value();
}

std::optional<NodeId> GroupClient::reachable_leader(GroupId group) const {
  const auto leader = knows_leader(group) ? leader_of(group) : std::nullopt;
  if (leader && (*leader == options_.self || options_.is_connected(*leader))) return leader;
  return std::nullopt;
}

void GroupClient::look_for_leaders(Deadline deadline) {
  for (const GroupId group : raft_.groups()) {
    for (int asked = 0; asked < kNodesAskedAtOnce(); ++asked) {
      if (knows_leader(group) || !is_outside(group) || env_.clock.now() >= deadline.at) break;
      if (const auto node = leader_of(group)) ask_who_leads(*node, group, deadline);
    }
  }
}

// First those that belonged to the group when this node last heard of it.
std::vector<NodeId> GroupClient::nodes_to_ask(GroupId group) const {
  std::vector<NodeId> nodes;
  const auto add = [&](const std::vector<NodeId>& more) {
    for (const NodeId node : more) {
      const bool is_new = std::find(nodes.begin(), nodes.end(), node) == nodes.end();
      if (is_new && node != options_.self) nodes.push_back(node);
    }
  };
  if (has_group(group)) add(raft_.core(group).configuration().nodes());
  for (const GroupId other : raft_.groups()) add(raft_.core(other).configuration().nodes());
  add(options_.peers);
  return nodes;
}

Result<Answer> GroupClient::ask(GroupId group, const Work& work, Deadline deadline) {
  const Effect effect = effect_of(work);
  Result<Answer> answer = Error{ErrorCode::unavailable, {}};
  const bool has_token = effect == Effect::once && std::holds_alternative<Batch>(work);
  BatchSendings sendings;
  const auto attempt = [&](std::optional<NodeId> leader) -> std::optional<ErrorCode> {
    const Instant begun = env_.clock.now();
    answer = has_token && leader ? send_batch(group, *leader, work, sendings, deadline)
                                 : try_once(group, leader, work, deadline);
    if (answer) {
      patience_.on_leader(group);
      return std::nullopt;
    }
    note_failure(group, begun);
    const ErrorCode code = answer.error().code;
    if (may_have_happened(code) && effect != Effect::each_time) {
      SOMETIMES(env_.marks, "kv: repeated after an unknown outcome");
    }
    return code;
  };
  const auto refused =
      ask_leader(*this, group, effect, std::ref(attempt), deadline, Correction::by_attempt);
  if (!refused) return answer;
  return Error{*refused, std::move(answer).error().message};
}

Result<Answer> GroupClient::try_once(GroupId group, std::optional<NodeId> leader, const Work& work,
                                     Deadline deadline, Timestamp first_sent) {
  if (!leader) {
    return Error{ErrorCode::unavailable, fmt::format("{} has no leader", to_string(group))};
  }
  if (*leader == options_.self) return here_.work(group, work, deadline, first_sent);
  return forward(*leader, group, work, deadline, first_sent);
}

Result<Answer> GroupClient::send_batch(GroupId group, NodeId leader, const Work& work,
                                       BatchSendings& sendings, Deadline deadline) {
  using enum BatchSendings::Leader;
  const auto kind = leader == options_.self ? self : peer;
  while (true) {
    Timestamp now = here_.last_stamp(group).next();
    // This node may have no current replica.
    if (kind == peer) now = std::max(now, timestamps_.now());
    const auto [only_asks, first_sent] = sendings.next(kind, now);
    if (only_asks) return ask_for_outcome(group, leader, std::get<Batch>(work).token, deadline);
    Result<Answer> answer = try_once(group, leader, work, deadline, first_sent);
    if (answer || !sendings.on_failure(answer.error().code)) return answer;
    SOMETIMES(env_.marks, "kv: a new batch was older than the ring of tokens");
  }
}

Result<Answer> GroupClient::ask_for_outcome(GroupId group, NodeId leader, BytesView token,
                                            Deadline deadline) {
  SOMETIMES(env_.marks, "kv: asked for the outcome of an undated batch");
  const ReadRequest request{.keys = {Bytes(kClockRow)}, .token = Bytes(token)};
  TRY(const Answer answer, try_once(group, leader, request, deadline));
  const std::optional<BatchOutcome>& known = std::get<ReadReply>(answer).outcome;
  if (known && known->source == BatchOutcome::Source::this_batch) return Answer(*known);
  return Error{kTokenIsForgotten,
               fmt::format("{} does not know what became of the write", to_string(group))};
}

Result<void> GroupClient::check_size(const Batch& batch) const {
  const std::size_t allowed = options_.batch_bytes_max;
  std::size_t size = batch.token.size();
  for (const Condition& condition : batch.conditions) {
    size += condition.key.size() + condition.end.size();
  }
  for (const Mutation& mutation : batch.mutations) {
    size += mutation.key.size() + (mutation.value ? mutation.value->size() : 0);
  }
  if (size <= allowed) return {};
  return Error{ErrorCode::invalid_argument,
               fmt::format("batch of {} bytes, {} are allowed", size, allowed)};
}

Result<BatchOutcome> GroupClient::execute(GroupId group, Batch batch, Deadline deadline) {
  TRY(check_size(batch));
  TRY(const Answer answer, ask(group, std::move(batch), deadline));
  return std::get<BatchOutcome>(answer);
}

Result<ReadReply> GroupClient::read(GroupId group, ReadRequest request, Deadline deadline) {
  TRY(Answer answer, ask(group, std::move(request), deadline));
  return std::get<ReadReply>(std::move(answer));
}

Result<CommandResult> GroupClient::command(GroupId group, const Command& command,
                                           Timestamp at_least, Deadline deadline) {
  CommandRequest request{.entry = encode_command(command), .at_least = at_least};
  if (request.entry.size() > options_.batch_bytes_max + kCommandOverheadMax) {
    return Error{ErrorCode::unavailable, "larger than is allowed"};
  }
  // A recovery that this node has not heard of may have lost a part of the rows that it has sent.
  if (std::holds_alternative<OwnRange>(command) && has_group(group)) {
    const raft::Epoch known = raft::epoch_of(raft_.core(group).current_term());
    request.before_term = raft::first_term_of(known.next());
  }
  TRY(Answer answer, ask(group, std::move(request), deadline));
  return std::get<CommandResult>(std::move(answer));
}

Result<CeilingReply> GroupClient::raise_ceiling(const CeilingRequest& request, Deadline deadline) {
  TRY(Answer answer, ask(options_.default_group(), request, deadline));
  return std::get<CeilingReply>(answer);
}

Result<Answer> GroupClient::forward(NodeId leader, GroupId group, const Work& work,
                                    Deadline deadline, Timestamp first_sent) {
  Circuit& circuit = circuits_[group];
  const raft::Term term = has_group(group) ? raft_.core(group).current_term() : raft::Term();
  if (circuit.leader != leader || circuit.term != term) circuit = {.leader = leader, .term = term};
  if (circuit.open_until > env_.clock.now() && !is_outside(group)) {
    SOMETIMES(env_.marks, "kv: a leader that does not answer was not asked");
    ++counts_.refused_by_open_circuit;
    return Error{ErrorCode::unavailable, fmt::format("{} does not answer", to_string(leader))};
  }
  const std::uint64_t request_id = next_request_id_++;
  const Bytes request = to_bytes(ForwardRequest{.request_id = request_id,
                                                .group = group,
                                                .remaining = deadline.at - env_.clock.now(),
                                                .hops = 1,
                                                .now = timestamps_.now(),
                                                .work = work,
                                                .first_sent = first_sent});
  ++counts_.forwarded;
  const Instant sent = env_.clock.now();
  auto bytes = peers_.call(leader, request, deadline);
  // Another call may have learned of a newer leader meanwhile.
  const bool is_the_same = circuit.leader == leader && circuit.term == term;
  if (!bytes && bytes.error().code == ErrorCode::invalid_argument) return std::move(bytes).error();
  if (!bytes) {
    ++counts_.forwards_failed;
    // A refusal that took time came from an overloaded leader, which does answer.
    const bool is_refusal = bytes.error().code == ErrorCode::unavailable;
    if (is_refusal && env_.clock.now() > sent) return bytes.error();
    if (is_outside(group)) {
      search_.on_failure(group, nodes_to_ask(group), leader);
    } else if (is_the_same && ++circuit.failures >= options_.failures_to_open) {
      circuit.failures = 0;
      circuit.open_until = env_.clock.now() + options_.open_for;
    }
    return std::move(bytes).error();
  }
  if (is_the_same) circuit.failures = 0;
  SOMETIMES(env_.marks, "kv: forwarded to the leader");
  auto reply = forward_reply_from_bytes(*bytes);
  if (!reply || reply->request_id != request_id ||
      (reply->result && reply->result->index() != work.index())) {
    if (is_outside(group)) search_.on_failure(group, nodes_to_ask(group), leader);
    return Error{ErrorCode::timed_out, fmt::format("{} gave no usable reply", to_string(leader))};
  }
  timestamps_.observe(reply->now);
  if (is_outside(group)) note_answer(group, leader, *reply);
  return std::move(reply->result);
}

void GroupClient::note_answer(GroupId group, NodeId from, const ForwardReply& reply) {
  const bool leads = reply.result || (reply.result.error().code != ErrorCode::not_leader &&
                                      reply.result.error().code != ErrorCode::unavailable);
  if (leads || reply.leader == from) {
    if (leads) SOMETIMES(env_.marks, "kv: served for a group that the node does not belong to");
    return search_.on_leader(group, {from, reply.term});
  }
  std::optional<LeaderHint> hint;
  if (reply.leader && reply.leader != options_.self) hint = {*reply.leader, reply.term};
  search_.on_failure(group, nodes_to_ask(group), from, hint);
}

Bytes GroupClient::serve_forwarded(BytesView bytes, std::size_t reply_bytes_max,
                                   const std::function<bool()>& is_congested) {
  static constexpr Knob<std::size_t> kLargeReplyBytes{"coordinator.group_client.large_reply_bytes",
                                                      64 << 10, 256};
  ForwardReply reply;
  auto request = forward_request_from_bytes(bytes);
  if (!request) {
    reply.result = std::move(request).error();
    return to_bytes(reply);
  }
  ++counts_.served;
  reply.request_id = request->request_id;
  timestamps_.observe(request->now);
  if (request->hops > kHopsMax) {
    reply.result = Error{ErrorCode::invalid_argument, "not for this node"};
    return to_bytes(reply);
  }
  if (!has_group(request->group)) {
    reply.result = Error{ErrorCode::not_leader, "this node has no " + to_string(request->group)};
    return to_bytes(reply);
  }
  // The longest span that a peer can send would overflow this node's clock.
  const Duration remaining = std::min<Duration>(request->remaining, std::chrono::days(1));
  reply.result = here_.work(request->group, request->work, Deadline::in(env_.clock, remaining),
                            request->first_sent);
  if (!reply.result) SOMETIMES(env_.marks, "kv: forwarded request refused");
  reply.now = timestamps_.now();
  if (!is_outside(request->group)) {
    const raft::Raft& core = raft_.core(request->group);
    reply.term = core.current_term();
    reply.leader = core.leader();
  } else if (const auto hint = search_.hint(request->group)) {
    // The hint may be old. Its own term lets the caller see that.
    reply.term = hint->term;
    reply.leader = hint->leader;
  }
  Bytes whole = to_bytes(reply);
  const bool is_large_read =
      whole.size() >= kLargeReplyBytes() && std::holds_alternative<ReadRequest>(request->work);
  if (is_large_read && is_congested && is_congested()) {
    reply.result = Error{ErrorCode::unavailable, "too many replies wait for the network"};
    return to_bytes(reply);
  }
  if (whole.size() <= reply_bytes_max) return whole;
  // Only a read has so large a reply. The caller would repeat it after any other error.
  reply.result = Error{ErrorCode::invalid_argument,
                       fmt::format("a read of {} bytes is too large: {} are allowed", whole.size(),
                                   reply_bytes_max)};
  return to_bytes(reply);
}

std::optional<NodeId> LeaderSearch::node_to_ask(GroupId group,
                                                const std::vector<NodeId>& nodes) const {
  const auto found = searches_.find(group);
  if (found != searches_.end() && found->second.leader) return found->second.leader;
  if (nodes.empty()) return std::nullopt;
  return nodes[(found == searches_.end() ? 0 : found->second.asked) % nodes.size()];
}

std::optional<LeaderHint> LeaderSearch::hint(GroupId group) const {
  const auto found = searches_.find(group);
  if (found == searches_.end() || !found->second.leader) return std::nullopt;
  return LeaderHint{*found->second.leader, found->second.term};
}

void LeaderSearch::on_leader(GroupId group, LeaderHint leader) {
  searches_[group] = {.leader = leader.leader, .term = leader.term};
}

void LeaderSearch::on_failure(GroupId group, const std::vector<NodeId>& nodes, NodeId asked,
                              std::optional<LeaderHint> its_hint) {
  const bool is_current = node_to_ask(group, nodes) == asked;
  Search& search = searches_[group];
  const bool had_its_turn = is_current && !search.leader;
  if (had_its_turn) ++search.asked;
  if (is_current) search.leader.reset();
  if (!its_hint) return;
  const bool is_newer = its_hint->term > search.term;
  if (is_newer || (had_its_turn && its_hint->term == search.term)) {
    search.leader = its_hint->leader;
    search.term = its_hint->term;
    search.has_news = is_newer;
  }
}

bool LeaderSearch::take_news(GroupId group) {
  return std::exchange(searches_[group].has_news, false);
}

}  // namespace keelson::kv
