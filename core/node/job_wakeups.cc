// Tested by tests/core/node/placed_jobs_test.cc.
#include "core/node/job_wakeups.h"

#include <optional>
#include <utility>

#include "core/base/packed.h"
#include "core/s3/store/outbox.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson {

namespace {

constexpr BytesView kWoken = "woken";
// The writes of this span share one call.
constexpr Duration kBetweenWakeups = std::chrono::milliseconds(50);
constexpr Duration kBetweenWakeupAttempts = std::chrono::milliseconds(250);
constexpr Duration kWakeupCallTime = std::chrono::seconds(1);
// After this long, the periodic look of a job is about as near.
constexpr Duration kWakeupLife = std::chrono::seconds(10);
constexpr std::size_t kPendingWakeupsMax = 1000;

// Returns one key for all the rows that wake the same job, or nothing if no job waits for the row.
std::optional<Bytes> wakeup_key(BytesView key) {
  if (api::sqs::is_of_catalogue(key)) return api::sqs::catalogue().from;
  if (const auto outbox = api::s3::Outbox::of_key(key)) return outbox->rows().from;
  return std::nullopt;
}

}  // namespace

void JobWakeups::on_write(BytesView key, const kv::VersionedValue* value) {
  jobs_.on_write(key, value);
  if (value == nullptr || is_stopped_) return;
  const auto wakeup = wakeup_key(key);
  if (!wakeup || does_leader_apply(key) || pending_.size() >= kPendingWakeupsMax) return;
  pending_[*wakeup] = env_.clock.now() + kWakeupLife;
  if (fibers_.size() == 0) fibers_.spawn("job wake-ups", [this] { send_pending(); });
}

bool JobWakeups::does_leader_apply(BytesView key) const {
  if (coordinator_.is_leader()) return true;
  const std::optional<NodeId> leader = coordinator_.leader_hint();
  const GroupId group = coordinator_.group_of(key);
  return leader && !coordinator_.client().is_outside(group) &&
         raft_.core(group).configuration().is_voter(*leader);
}

void JobWakeups::send_pending() {
  while (!pending_.empty()) {
    std::map<Bytes, Instant> sent = std::exchange(pending_, {});
    std::vector<Bytes> keys;
    keys.reserve(sent.size());
    for (const auto& [key, until] : sent) keys.push_back(key);
    const bool is_woken = send(keys);
    if (!is_woken) {
      std::erase_if(sent, [this](const auto& each) { return each.second <= env_.clock.now(); });
      pending_.merge(sent);
    }
    env_.scheduler.sleep_for(is_woken ? kBetweenWakeups : kBetweenWakeupAttempts);
  }
}

bool JobWakeups::send(const std::vector<Bytes>& keys) {
  const std::optional<NodeId> leader = coordinator_.leader_hint();
  if (!leader) return false;
  if (*leader == self_) return true;  // The jobs here have heard of the writes.
  const Deadline deadline = Deadline::in(env_.clock, kWakeupCallTime);
  const Result<Bytes> reply = peers_.call(*leader, packed(keys), deadline);
  if (reply && *reply == kWoken) {
    SOMETIMES(env_.marks, "node: a job was woken from another node");
    return true;
  }
  coordinator_.client().correct(coordinator_.default_group(), *leader,
                                reply ? ErrorCode::not_leader : reply.error().code, deadline);
  return false;
}

Bytes JobWakeups::serve(BytesView request) {
  std::vector<Bytes> keys;
  if (is_stopped_ || !coordinator_.is_leader() || !unpack(request, keys)) return {};
  const kv::VersionedValue written;
  for (const Bytes& key : keys) {
    if (wakeup_key(key)) jobs_.on_write(key, &written);
  }
  return Bytes(kWoken);
}

}  // namespace keelson
