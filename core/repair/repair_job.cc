// Tested by tests/core/node/repair_test.cc and tests/real/operations/test_recovery.py.
#include "core/repair/repair_job.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/access/user_repair.h"
#include "core/dynamodb/jobs/table_repair.h"
#include "core/kv/job_mark.h"
#include "core/runtime/knob.h"
#include "core/s3/jobs/bucket_repair.h"
#include "core/sns/topic_repair.h"
#include "core/sqs/jobs/queue_repair.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson {

namespace {

// The default group's log goes to every machine. Beyond this number a finding is stored without
// its item, which only the node's log has then.
constexpr Knob<std::size_t> kFindingsWithItemsMax{"node.repair_job.findings_with_items_max", 1000,
                                                  2};

constexpr api::Damage kRowsLost{"group", "rows_lost", true, "the recovery could not save"};

// If shards may have moved since the loss, any of them may come from a recovered group.
std::vector<api::RepairedShard> shards_to_repair(const kv::ShardMap& map,
                                                 const recovery::RepairOrder& order,
                                                 bool may_have_moved) {
  std::vector<api::RepairedShard> shards;
  for (const kv::Shard& shard : map.shards()) {
    const kv::KeyRange range{kv::first_user_key(shard.from), map.range_of(shard.from).to};
    const auto& move = map.move();
    const bool is_moving = move && move->range.intersects(range);
    shards.push_back({range, may_have_moved || is_moving || order.is_in_doubt(shard.group)});
  }
  return shards;
}

// Clients wait for the first steps, which read only catalogues. The last ones read the data.
Result<void> repair_services_but_indexes(api::RepairPass& pass, Scheduler& scheduler) {
  TRY(api::dynamodb::repair_tables(pass));
  TRY(api::sqs::repair_queues(pass));
  TRY(api::sns::repair_topics(pass));
  TRY(api::s3::repair_buckets(pass));
  TRY(api::dynamodb::repair_streams(pass, scheduler));
  TRY(api::sqs::repair_messages(pass));
  return api::s3::repair_objects(pass);
}

Error repair_is_due() {
  return {ErrorCode::unavailable, "it waits for the repair after a recovery"};
}

}  // namespace

void RepairJob::start() {
  fibers_.spawn("repair", [this] {
    while (true) {
      env_.scheduler.sleep_for(options_.interval);
      repairs_.notice_request();
      if (!repairs_.is_clear() && coordinator_.is_leader()) (void)repair_if_due();
      if (repairs_.is_clear()) map_of_first_attempt_.reset();
    }
  });
}

Result<void> RepairJob::repair_if_due() {
  TRY(const recovery::RepairOrder order,
      repairs_.read_order(Deadline::in(env_.clock, options_.step_time)));
  if (!order.is_due()) return {};
  Result<void> done = run_pass(order);
  const std::string failure = done ? "" : done.error().message;
  if (done) {
    SOMETIMES(env_.marks, "repair: a pass has ended");
    env_.log.event("repair", "is done: `keelsonctl recover` shows its findings");
  } else if (failure != last_failure_) {
    env_.log.event("repair", "begins again: " + failure);
  }
  last_failure_ = failure;
  return done;
}

Result<void> RepairJob::run_pass(const recovery::RepairOrder& order) {
  reported_.clear();
  TRY(const Deadline first, next_step(order));
  TRY(repairs_.begin(order, first));
  const auto note = [&](const api::Damage& damage, std::string_view name,
                        std::string_view item) -> Result<void> {
    TRY(const Deadline deadline, next_step(order));
    return report({std::string(damage.kind), std::string(name), std::string(damage.code),
                   std::string(item), std::string(damage.text), damage.is_loss},
                  deadline);
  };
  const kv::ShardMap map = coordinator_.shards();
  TRY(const bool has_moved, may_have_moved(order, map));
  TRY(const auto gaps, read_gaps(order, map));
  const auto has_gaps = [&](const kv::KeyRange& range) {
    return std::ranges::any_of(gaps, [&](const auto& of) { return of.second.intersects(range); });
  };
  api::RepairPass pass({.store = store_,
                        .random = env_.random,
                        .shards = shards_to_repair(map, order, has_moved),
                        .next_step = [&] { return next_step(order); },
                        .report = note,
                        .has_gaps = has_gaps,
                        .discarded = order.discarded,
                        .may_have_torn_shard = has_moved && !order.recovered.empty()});
  // A full disk gets space only from the collectors. So what they wait for may use the reserve.
  // Indexes may need more than that, so they come last, and wait for the collectors instead.
  if (!repairs_.are_collectors_released(order)) {
    pass.use_reserve(true);
    TRY(access::repair_users(pass));  // The later steps also wait for groups that have no user.
    TRY(remove_mirrors(order, map));
    TRY(repair_services_but_indexes(pass, env_.scheduler));
    pass.use_reserve(false);
    repairs_.release_collectors(order);
  }
  for (const auto& [group, of_group] : gaps) {
    for (const kv::KeyRange& gap : of_group.ranges) {
      TRY(note(kRowsLost, to_string(group), losses_.name_of(gap)));
    }
  }
  TRY(api::dynamodb::repair_indexes(pass));
  TRY(const Deadline last, next_step(order));
  return repairs_.finish(order, last);
}

// The recovery had to leave the mirrors that were locked, and their lists may no longer name them.
// Any mirror may go, because requests add it again.
Result<void> RepairJob::remove_mirrors(const recovery::RepairOrder& order,
                                       const kv::ShardMap& map) {
  constexpr std::size_t kRowsAtOnce = 100;
  std::set<GroupId> groups;
  for (const kv::Shard& shard : map.shards()) groups.insert(shard.group);
  for (const GroupId group : groups) {
    for (kv::KeyRange rest{Bytes(kv::kMirrorRows), kv::end_of(kv::kMirrorRows)};;) {
      TRY(const Deadline deadline, next_step(order));
      TRY(const kv::ReadReply reply,
          coordinator_.client().read(group, {.range = rest, .rows_limit = kRowsAtOnce}, deadline));
      if (reply.rows.empty()) break;
      kv::Batch batch{.token = kv::own_token(env_.random.identifier())};
      for (const auto& row : reply.rows) batch.mutations.push_back({row.key, std::nullopt});
      TRY(coordinator_.client().execute(group, std::move(batch), deadline));
      rest.from = reply.rows.back().key + '\0';
    }
  }
  return {};
}

// The pass needs no group without keys, so it does not wait for one.
Result<std::map<GroupId, kv::Gaps>> RepairJob::read_gaps(const recovery::RepairOrder& order,
                                                         const kv::ShardMap& map) {
  std::map<GroupId, kv::Gaps> gaps;
  for (const GroupId group : order.recovered) {
    if (std::ranges::count(map.shards(), group, &kv::Shard::group) == 0) continue;
    TRY(const Deadline deadline, next_step(order));
    TRY(gaps[group], losses_.gaps_since(group, order.last_end, deadline));
  }
  return gaps;
}

// A recovery stores the version of the map in each group that it resets, as that group's newest
// move. So every node comes to the same answer, also one that has just started.
Result<bool> RepairJob::may_have_moved(const recovery::RepairOrder& order,
                                       const kv::ShardMap& map) {
  constexpr std::uint64_t kFirstMap = 1;
  if (map.version() <= kFirstMap) return false;
  if (!map_of_first_attempt_) map_of_first_attempt_ = map.version();
  if (order.request || map_of_first_attempt_ != map.version()) return true;
  for (const GroupId group : order.recovered) {
    // Then its newest move is this one, and says nothing about earlier ones.
    const auto& move = map.move();
    if (move && (move->source == group || move->target == group)) return true;
    TRY(const Deadline deadline, next_step(order));
    const auto reply =
        coordinator_.client().read(group, {.keys = {Bytes(kv::kOwnershipRow)}}, deadline);
    // The pass needs no group without keys, so it does not wait for one.
    if (!reply && std::ranges::count(map.shards(), group, &kv::Shard::group) == 0) return true;
    if (!reply) return reply.error();
    const std::optional<kv::VersionedValue>& row = reply->values.at(0);
    if (!row) return true;
    TRY(const kv::Ownership ownership, kv::decode_ownership(row->value));
    if (ownership.newest_move() != map.version()) return true;
  }
  return false;
}

Result<Deadline> RepairJob::next_step(const recovery::RepairOrder& order) const {
  if (!coordinator_.is_leader()) return Error{ErrorCode::not_leader, "another node leads g0"};
  if (order.epochs != repairs_.epochs()) return Error{ErrorCode::unavailable, "a recovery began"};
  return Deadline::in(env_.clock, options_.step_time);
}

Result<void> RepairJob::report(recovery::Finding finding, Deadline deadline) {
  const auto line = [&finding] {
    return fmt::format("{} {}: {}{}{}", finding.kind, finding.name, finding.text,
                       finding.item.empty() ? "" : ": ", finding.item);
  };
  if (reported_.contains(line())) return {};
  env_.log.event("repair", line());
  if (reported_.size() >= kFindingsWithItemsMax() && !finding.item.empty()) {
    finding.item.clear();
    finding.text = "there are more findings of this kind in the log of the leader of g0";
    if (reported_.contains(line())) return {};
  }
  TRY(repairs_.add(finding, deadline));
  reported_.insert(line());
  return {};
}

// --- CollectorStore ---

// A call may outlast a whole recovery and its repair, so the epochs are compared afterwards.
template <typename Call>
auto CollectorStore::unless_repair_is_due(Deadline deadline, const Call& call) -> decltype(call()) {
  if (!repairs_.is_clear()) {
    TRY(const recovery::RepairOrder order, repairs_.read_order(deadline));
    if (!repairs_.is_clear() && !repairs_.are_collectors_released(order)) return repair_is_due();
  }
  CHECK(repairs_.has_repaired_epochs());
  const auto epochs = repairs_.epochs();
  auto result = call();
  if (epochs == repairs_.epochs()) return result;
  return Error{ErrorCode::timed_out, repair_is_due().message};
}

Result<kv::BatchOutcome> CollectorStore::execute(kv::Batch batch, Deadline deadline) {
  // The other side of a recovery could not move a message again, if its source's group lives on.
  const bool adds_message = std::ranges::any_of(batch.mutations, [](const kv::Mutation& each) {
    return each.value && api::sqs::is_message_key(each.key);
  });
  if (batch.token.size() == kv::kOwnTokenBytes && !adds_message) kv::mark_as_job(batch.token);
  return unless_repair_is_due(deadline, [&] { return store_.execute(std::move(batch), deadline); });
}

Result<std::vector<std::optional<kv::VersionedValue>>> CollectorStore::get(std::vector<Bytes> keys,
                                                                           Deadline deadline) {
  return unless_repair_is_due(deadline, [&] { return store_.get(std::move(keys), deadline); });
}

Result<kv::ScanReply> CollectorStore::scan(kv::ScanRequest request, Deadline deadline) {
  return unless_repair_is_due(deadline, [&] { return store_.scan(std::move(request), deadline); });
}

}  // namespace keelson
