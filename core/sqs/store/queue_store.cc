// Tested by tests/core/sqs/queues_test.cc.
#include "core/sqs/store/queue_store.h"

#include <array>

#include "core/date/dates.h"
#include "core/sqs/store/queue_keys.h"
#include "core/sqs/store/queue_policy.h"

namespace keelson::api::sqs {

QueueStore::QueueStore(kv::Store& store, RandomSource& random)
    : RecordStore(store, random, queue_record_key,
                  [](std::string_view) { return queue_does_not_exist(); }),
      own_memory_(std::make_unique<Memory>()),
      memory_(*own_memory_) {}

bool QueueStore::hears_of(const Queue& queue) const {
  return kv_store().hears_of(mark_key(queue));
}

// A shard may end inside the catalogue. The janitor's sweep covers one between these keys.
bool QueueStore::hears_of_catalogue() const {
  return std::ranges::all_of(
      std::array{left_behind_keys().from, move_task_keys().to, topic_catalogue_key({})},
      [this](const Bytes& key) { return kv_store().hears_of(key); });
}

Outcome<date::Ages> QueueStore::ages_of_messages(const Clock& clock, Deadline deadline) {
  constexpr Duration kPatience = std::chrono::seconds(4);
  std::optional<Instant>& since = memory_.lacks_ages_since;
  const auto is_down = [&] { return since && clock.now() - *since >= kPatience; };
  const Instant begun = clock.now();
  auto found = ages(now_ms(), Deadline::in(clock, (deadline.at - begun) / (is_down() ? 16 : 2)));
  since = found ? std::nullopt : std::optional(since.value_or(begun));
  if (!is_down()) return found;
  return date::Ages::unknown(now_ms());
}

std::int64_t QueueStore::end_of_wait(std::uint64_t version, std::int64_t wait_ms,
                                     const Clock& clock, Deadline deadline) {
  // A receive without a long poll has less than a second for all its steps.
  constexpr Duration kPatience = std::chrono::milliseconds(250);
  constexpr std::int64_t kRetryMs = 1000;
  const std::int64_t stamp_ms = kv::ms_of(kv::Timestamp(version));
  if (wait_ms == 0 || stamp_ms + wait_ms > now_ms()) return stamp_ms + wait_ms;
  // Each leap is longer than kLeapMs, so doubts that were read since then cover every leap.
  while (now_ms() >= memory_.reads_ages_at_ms) {
    const std::int64_t read_ms = now_ms();
    const Duration patience = std::min(kPatience, (deadline.at - clock.now()) / 4);
    // A message may come back early, but a group that is down must not stop other groups' queues.
    auto found = ages(read_ms, Deadline::in(clock, patience));
    memory_.reads_ages_at_ms = found ? read_ms + date::kLeapMs : now_ms() + kRetryMs;
    if (found) memory_.ages_of_waits = *std::move(found);
  }
  // A doubt that still lasts is renewed every few seconds, and that lag is no leap.
  const std::int64_t since_ms = memory_.ages_of_waits.since_stamp(stamp_ms);
  return (since_ms > stamp_ms + date::kLeapMs ? since_ms : stamp_ms) + wait_ms;
}

Outcome<kv::ScanReply> QueueStore::scan_some(kv::ScanRequest request, Deadline deadline) {
  while (true) {
    TRY(kv::ScanReply reply, scan(request, deadline));
    if (!reply.rows.empty() || reply.covered_to == request.to) return reply;
    request.from = std::move(reply.covered_to);
  }
}

Outcome<const access::Policy*> QueueStore::parsed_policy(std::string_view document) {
  const access::Policy* const known = memory_.policies.find(document);
  if (known != nullptr || document.empty()) return known;
  TRY(access::Policy policy, parse_policy(document));
  return &memory_.policies.add(document, std::move(policy));
}

kv::Condition is_current(const Queue& queue, SourceLine site) {
  return version_is(mark_key(queue), queue.version, site);
}

std::vector<kv::Mutation> write_queue(const Queue& queue) {
  const Bytes record = queue.encode();
  return {{queue_record_key(queue.name), record},
          {mark_key(queue), Bytes()},
          {record_copy_key(queue), record}};
}

// A receiver repeats its step until it knows all lost messages of that step. So the latest ones are
// never forgotten, however many they are.
void QueueStore::note_lost(const Bytes& key) {
  constexpr Knob<std::size_t> kLossesKnown{"sqs.queue_store.losses_known", 10'000, 2};
  constexpr std::int64_t kKeptForMs = 1000;
  const std::int64_t until_ms = now_ms() + kLostForMs;
  if (memory_.lost_until_ms.size() >= kLossesKnown() && now_ms() >= memory_.forgets_losses_at_ms) {
    std::erase_if(memory_.lost_until_ms,
                  [&](const auto& loss) { return loss.second + kKeptForMs < until_ms; });
    memory_.forgets_losses_at_ms = now_ms() + kKeptForMs;
  }
  memory_.lost_until_ms[key] = until_ms;
}

bool QueueStore::is_lost(const Queue& queue, BytesView place) {
  const auto loss = memory_.lost_until_ms.find(message_key(queue, place));
  return loss != memory_.lost_until_ms.end() && now_ms() < loss->second;
}

void QueueStore::note_passed(const Queue& queue, BytesView place) {
  std::set<Bytes> places = take_passed(queue, place);
  places.emplace(place);
  memory_.passed_losses.set(queue.content + Bytes(place.substr(0, kGroupOctets)),
                            std::move(places));
}

std::set<Bytes> QueueStore::take_passed(const Queue& queue, BytesView place) {
  const Bytes group = queue.content + Bytes(place.substr(0, kGroupOctets));
  const std::set<Bytes>* const known = memory_.passed_losses.find(group);
  if (known == nullptr || place < *known->begin()) return {};
  std::set<Bytes> places = *known;
  memory_.passed_losses.erase(group);
  return places;
}

}  // namespace keelson::api::sqs
