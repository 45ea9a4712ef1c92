// Tested by tests/core/coordinator/coordinator_test.cc.
#include "core/coordinator/coordinator.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"

namespace keelson::kv {

namespace {

Error unavailable_because(Error error) {
  return {ErrorCode::unavailable, std::move(error.message)};
}

std::size_t bytes_read(const std::vector<std::optional<VersionedValue>>& values) {
  std::size_t bytes = 0;
  for (const auto& value : values) bytes += value ? value->value.size() : 0;
  return bytes;
}

std::size_t bytes_read(const ScanReply& reply) {
  std::size_t bytes = 0;
  for (const ScannedRow& row : reply.rows) bytes += row.key.size() + row.value.value.size();
  return bytes;
}

template <typename Read>
auto metered(const ReadMeter& meter, Deadline deadline, const Read& read) {
  constexpr std::size_t kMeteredBytesMin = 4 << 10;
  auto result = read();
  const std::size_t bytes = result ? bytes_read(*result) : 0;
  if (bytes < kMeteredBytesMin || !meter.try_add || meter.try_add(bytes)) return result;
  *result = {};
  const Result<void> admitted = meter.wait(deadline);
  result = admitted ? read() : admitted.error();
  return result;
}

}  // namespace

Coordinator::Coordinator(Env& env, CoordinatorOptions options, raft::RaftNode& raft,
                         PeerCaller& peers, StateStore& state)
    : env_(env),
      options_(std::move(options)),
      raft_(raft),
      state_(state),
      client_(env, options_, raft, peers, leader_, timestamps_),
      timestamps_(env, options_.timestamps, raft, client_),
      resolver_(env, options_, client_, timestamps_, raft, state),
      leader_(env, options_, raft, state, timestamps_, resolver_),
      shards_(options_, client_, state),
      shard_mover_(env, options_, client_, shards_, resolver_, raft, state),
      mirrors_(env, options_, *this),
      doubts_(env, *this),
      row_of_doubts_(state, {date::doubts_key(), date::doubts_key() + '\0'}),
      fibers_(env.scheduler) {
  CHECK(!options_.groups.empty());
  CHECK(std::is_sorted(options_.groups.begin(), options_.groups.end()));
  CHECK(raft_.has_group(options_.groups.back()));
}

void Coordinator::start() {
  fibers_.spawn("ceiling", [this] { renew_loop(); });
  resolver_.start();
  shard_mover_.start();
}

void Coordinator::stop() {
  mirrors_.stop();
  shard_mover_.stop();
  resolver_.stop();
  fibers_.stop();
}

void Coordinator::renew_loop() {
  const Duration interval = timestamps_.ahead() / 3;
  while (true) {
    timestamps_.renew_if_leading(Deadline::in(env_.clock, interval));
    leader_.give_groups_ceilings(Deadline::in(env_.clock, interval));
    leader_.forget_closed_proposals();
    ask_other_groups(Deadline::in(env_.clock, interval));
    if (is_leader())
      doubts_.tend([this] { return own_row_of_doubts(); }, Deadline::in(env_.clock, interval));
    env_.scheduler.sleep_for(interval);
  }
}

Result<date::Doubts::Row> Coordinator::own_row_of_doubts() {
  const GroupId group = group_of(row_of_doubts_.range().from);
  if (client_.is_outside(group)) return Error{ErrorCode::unavailable, "another node has the row"};
  TRY(const std::vector<Row> rows, row_of_doubts_.scan(group, 1));
  return rows.empty() ? date::Doubts::Row() : rows.front().value;
}

// This node asks for what the members of a group find in their state: who leads, and of the default
// group the shard map and the time.
void Coordinator::ask_other_groups(Deadline deadline) {
  client_.look_for_leaders(deadline);
  if (!client_.is_outside(default_group())) return;
  shards_.ask_for_map(deadline);
  const auto reply = client_.raise_ceiling({.at_least = timestamps_.now()}, deadline);
  if (reply) timestamps_.raise_ceiling(reply->ceiling);
}

GroupCommit Coordinator::begin_commit(Bytes id) {
  return GroupCommit(env_.scheduler, client_, resolver_, options_.transaction_ttl, std::move(id));
}

GroupId Coordinator::group_of(BytesView key) const {
  if (const auto group = group_of_mirror(key)) return *group;
  return shards().group_of(key);
}

// --- Store ---

// Does the work, and again for as long as a group has given away what this node took it to have.
template <typename T, typename WorkOnce>
Result<T> Coordinator::while_shards_move(Deadline deadline, const WorkOnce& work_once) {
  TRY(shards_.confirm_map(deadline));
  // A shard is fenced for a few commits only, so the first pauses are short.
  Duration pause = options_.retry_interval / 16;
  while (true) {
    Result<T> outcome = work_once();
    if (outcome || outcome.error().code != ErrorCode::conflict) return outcome;
    // Mostly a group knew of a move before this node did.
    SOMETIMES(env_.marks, "kv: looked again where a key is");
    if (env_.clock.now() + options_.retry_interval >= deadline.at) {
      return unavailable_because(std::move(outcome).error());
    }
    env_.scheduler.sleep_for(pause);
    pause = std::min(pause * 5 / 4, options_.retry_interval);
    // A follower would learn of the new map only with the next heartbeat.
    shards_.ask_for_map(std::min(deadline, Deadline::in(env_.clock, options_.shard_interval)));
  }
}

void Coordinator::add_peer(NodeId peer) {
  if (std::ranges::count(options_.peers, peer) == 0) options_.peers.push_back(peer);
}

Result<BatchOutcome> Coordinator::execute(Batch batch, Deadline deadline) {
  TRY(client_.check_size(batch));
  TRY(doubts_.before_write(batch, deadline));
  const auto run = [this, deadline](Batch&& whole) {
    if (!mirrors_.is_mirrored_row_changed(whole)) {
      return execute_as_it_is(std::move(whole), deadline);
    }
    return mirrors_.execute_and_remove(std::move(whole), deadline);
  };
  if (!options_.batch_hook) return run(std::move(batch));
  return options_.batch_hook(env_.scheduler, std::move(batch), run);
}

Result<BatchOutcome> Coordinator::execute_as_it_is(Batch batch, Deadline deadline) {
  if (batch.may_be_repeated && !batch.token.empty() && !batch.conditions.empty()) {
    return execute_call(std::move(batch), deadline);
  }
  Work work(std::move(batch));
  return route(work, deadline);
}

Result<BatchOutcome> Coordinator::route(Work& work, Deadline deadline) {
  auto outcome = while_shards_move<BatchOutcome>(deadline, [&]() -> Result<BatchOutcome> {
    const Batch& whole = std::get<Batch>(work);
    const auto group = only_group_of(whole);
    if (!group) {
      TRY(auto decided, mirrors_.try_execute(whole, deadline));
      if (decided) return *std::move(decided);
      const bool may_be_repeated = whole.may_be_repeated && !whole.token.empty();
      return may_be_repeated ? execute_across_once(whole, deadline)
                             : execute_across(whole, deadline);
    }
    TRY(const Answer& answer, client_.ask(*group, work, deadline));
    return std::get<BatchOutcome>(answer);
  });
  if (outcome && !outcome->applied) outcome->mutations = std::move(std::get<Batch>(work).mutations);
  return outcome;
}

Result<std::vector<std::optional<VersionedValue>>> Coordinator::get(std::vector<Bytes> keys,
                                                                    Deadline deadline) {
  using Values = std::vector<std::optional<VersionedValue>>;
  const Work work(ReadRequest{.keys = std::move(keys)});
  const auto read = [&]() -> Result<Values> {
    const std::vector<Bytes>& all = std::get<ReadRequest>(work).keys;
    const auto group = only_group_of(all);
    if (!group) {
      TRY(auto values, mirrors_.try_get(all, deadline));
      if (values) return *std::move(values);
      return get_across(all, deadline);
    }
    TRY(Answer&& answer, client_.ask(*group, work, deadline));
    return std::get<ReadReply>(std::move(answer)).values;
  };
  return metered(options_.read_meter, deadline,
                 [&] { return while_shards_move<Values>(deadline, read); });
}

Result<ScanReply> Coordinator::scan(ScanRequest request, Deadline deadline) {
  CHECK(request.rows_limit > 0 && (request.to.empty() || request.from < request.to));
  CHECK(!request.folding || !request.folding->delimiter.empty());
  CHECK(!request.folding || !request.is_backward);
  return metered(options_.read_meter, deadline, [&] {
    return while_shards_move<ScanReply>(deadline, [&] { return scan_all(request, deadline); });
  });
}

// Who leads nothing has not asked for a ceiling, and without one his time stands still. The one
// that the default group has agreed on is in its state.
Timestamp Coordinator::now() {
  timestamps_.raise_ceiling(state_.memory(default_group()).clock.ceiling);
  return timestamps_.now();
}

// A learner never stands for election, so it remembers a leader however long that is silent.
bool Coordinator::hears_of(BytesView key) const {
  const GroupId group = group_of(key);
  return !client_.is_outside(group) && client_.reachable_leader(group);
}

// --- Leadership ---

bool Coordinator::is_leader() const { return is_leader_of(default_group()); }

// A leader that hands over is one no more for those who ask.
bool Coordinator::is_leader_of(GroupId group) const {
  return client_.leads(group) && !raft_.is_transferring(group);
}

Result<void> Coordinator::verify_leader(Deadline deadline) {
  return verify_leader_of(default_group(), deadline);
}

Result<void> Coordinator::verify_leader_of(GroupId group, Deadline deadline) {
  // The drain begins only when the node's main fiber has seen the signal.
  const auto is_stopping = [this] { return draining_ || env_.stop_requested.is_set(); };
  if (is_stopping()) return Error{ErrorCode::not_leader, "draining"};
  const auto confirmed = raft_.confirm_leadership(group, deadline);
  if (!confirmed) return confirmed.error();
  // The answer is used after a suspension: what was confirmed may be over.
  if (is_stopping() || !is_leader_of(group)) {
    return Error{ErrorCode::not_leader, "no longer leader"};
  }
  return {};
}

std::optional<NodeId> Coordinator::leader_hint() const {
  if (client_.is_outside(default_group())) return client_.leader_of(default_group());
  return raft_.core(default_group()).leader();
}

raft::Term Coordinator::term() const { return raft_.core(default_group()).current_term(); }

// core/node/readiness.h adds what only the leaders can tell.
bool Coordinator::is_ready() const {
  if (draining_) return false;
  for (const GroupId group : raft_.groups()) {
    if (client_.is_outside(group)) continue;
    const raft::Raft& core = raft_.core(group);
    // Nothing depends on a replica that is still on its way here.
    if (group != default_group() && !core.configuration().is_voter(options_.self)) continue;
    if (core.commit_index().value - raft_.last_applied(group).value > options_.ready_lag_max) {
      return false;
    }
  }
  return true;
}

void Coordinator::begin_drain() {
  if (draining_) return;
  draining_ = true;
  env_.log.event("kv", "draining: probes are red");
}

}  // namespace keelson::kv
