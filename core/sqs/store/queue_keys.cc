// Tested by tests/core/sqs/queue_keys_test.cc.
#include "core/sqs/store/queue_keys.h"

#include <algorithm>

#include "core/aws/keys.h"
#include "core/base/check.h"
#include "core/base/packed.h"
#include "core/digest/digest.h"
#include "core/kv/spread.h"

namespace keelson::api::sqs {

namespace {

constexpr std::size_t kContentOctets = 8;
constexpr std::string_view kCatalogue = "sqs/";
constexpr std::string_view kTopicCatalogue = "sns/";
constexpr std::string_view kQueueRows = ContentKeys::kService;

// Where a timed place has its tenant. A MessageId is a UUID of version 4, which stands in the upper
// half of its 7th octet; another number there says that the place has a tenant.
constexpr std::size_t kTimedOctets = 16;
constexpr std::size_t kTenantAt = 8 + 4;
constexpr std::size_t kVersionAt = 8 + 6;
constexpr unsigned char kHasTenant = 0x80;

Bytes of_catalogue(std::string_view rest) {
  return kv::spread("sqs") + Bytes(kCatalogue) + Bytes(rest);
}

Bytes content_prefix(std::string_view name, BytesView content) {
  CHECK(content.size() == kContentOctets);
  return kv::spread(name) + Bytes(kQueueRows) + Bytes(content);
}

Bytes row_key(const Queue& queue, char kind, BytesView rest = {}) {
  Bytes key = content_prefix(queue.name, queue.content);
  key += kind;
  key += rest;
  return key;
}

// Names of any length become keys of one, and nobody can make two names meet.
Bytes short_digest(BytesView octets) {
  return sha256(octets).substr(0, kGroupOctets);
}

}  // namespace

Bytes queue_record_key(std::string_view name) {
  return of_catalogue("queue/") + Bytes(name);
}
kv::KeyRange queue_records(std::string_view name_prefix) {
  return beginning_with(queue_record_key(name_prefix));
}
std::string name_of_queue_record(BytesView key) {
  return std::string(key.substr(queue_record_key({}).size()));
}

Bytes left_behind_key(const Queue& queue) {
  return of_catalogue("left/") + queue.content + queue.name;
}
kv::KeyRange left_behind_keys() {
  return beginning_with(of_catalogue("left/"));
}
kv::KeyRange content_left_behind(BytesView key) {
  const BytesView rest = key.substr(of_catalogue("left/").size());
  CHECK(rest.size() > kContentOctets);
  return beginning_with(
      content_prefix(rest.substr(kContentOctets), rest.substr(0, kContentOctets)));
}
std::string name_left_behind(BytesView key) {
  return std::string(key.substr(of_catalogue("left/").size() + kContentOctets));
}

Bytes move_task_key(BytesView id) {
  return of_catalogue("task/") + Bytes(id);
}
kv::KeyRange move_task_keys() {
  return beginning_with(move_task_key({}));
}

kv::KeyRange catalogue() {
  return beginning_with(of_catalogue({}));
}

Bytes topic_catalogue_key(std::string_view rest) {
  return kv::spread("sns") + Bytes(kTopicCatalogue) + Bytes(rest);
}
Bytes recent_publication_key(BytesView rest) {
  return kv::spread("sns") + "sns-recent/" + Bytes(rest);
}

ContentKeys ContentKeys::of(const Queue& queue) {
  return {content_prefix(queue.name, queue.content)};
}

Bytes mark_key(const Queue& queue) {
  return ContentKeys::of(queue).mark();
}
Bytes record_copy_key(const Queue& queue) {
  return ContentKeys::of(queue).record_copy();
}
Bytes message_key(const Queue& queue, BytesView place) {
  return row_key(queue, 'b', place);
}
kv::KeyRange messages(const Queue& queue) {
  return beginning_with(row_key(queue, 'b'));
}

Bytes due_key(const Queue& queue, kv::Timestamp due, BytesView place) {
  Bytes key = row_key(queue, 'i');
  append_number(key, due.value);
  return key += place;
}
kv::KeyRange due_rows(const Queue& queue, kv::Timestamp until) {
  return {row_key(queue, 'i'), due_key(queue, until.next(), {})};
}
kv::KeyRange due_rows(const Queue& queue) {
  return beginning_with(row_key(queue, 'i'));
}

Bytes changed_visibility_key(const Queue& queue, BytesView place) {
  return row_key(queue, 'v', place);
}

Bytes latest_receive_key(const Queue& queue, BytesView place) {
  return row_key(queue, 'l', place);
}
Bytes encode_due(kv::Timestamp due) {
  return packed(due);
}

Bytes ordered_key(const Queue& queue, BytesView place) {
  return row_key(queue, 'o', place);
}
kv::KeyRange ordered_rows(const Queue& queue, BytesView group) {
  return beginning_with(row_key(queue, 'o', group));
}
kv::KeyRange ordered_rows(const Queue& queue) {
  return beginning_with(row_key(queue, 'o'));
}

kv::KeyRange state_rows(const Queue& queue) {
  return queue.is_fifo() ? ordered_rows(queue) : due_rows(queue);
}
Bytes place_of_state_row(const Queue& queue, BytesView key) {
  return queue.is_fifo() ? Bytes(key.substr(kKindAt + 1)) : parse_due_key(key).place;
}

Bytes deduplication_key(const Queue& queue, std::string_view group, std::string_view id) {
  const Bytes scope = queue.deduplicates_by_group() ? digest_of_group(group) : Bytes();
  return row_key(queue, 'd', short_digest(scope + Bytes(id)));
}
kv::KeyRange deduplication_rows(const Queue& queue) {
  return beginning_with(row_key(queue, 'd'));
}

Bytes attempt_key(const Queue& queue, std::string_view id) {
  return row_key(queue, 'a', short_digest(id));
}
kv::KeyRange attempt_rows(const Queue& queue) {
  return beginning_with(row_key(queue, 'a'));
}

DuePlace parse_due_key(BytesView key) {
  CHECK(key.size() > kKindAt + 1 + 8 && key[kKindAt] == 'i');
  const BytesView rest = key.substr(kKindAt + 1);
  return {kv::Timestamp(read_number<std::uint64_t>(rest)), Bytes(rest.substr(8))};
}

bool is_of_catalogue(BytesView key) {
  return behind_spread(key).starts_with(kCatalogue) ||
         behind_spread(key).starts_with(kTopicCatalogue);
}

BytesView content_of_key(BytesView key) {
  if (key.size() <= kKindAt || !behind_spread(key).starts_with(kQueueRows)) return {};
  return key.substr(kKindAt - kContentOctets, kContentOctets);
}

bool is_message_key(BytesView key) {
  return !content_of_key(key).empty() && key[kKindAt] == 'b';
}

Bytes timed_place(kv::Timestamp sent, BytesView message_id, std::string_view group) {
  CHECK(message_id.size() == 16);
  Bytes place;
  append_number(place, sent.value);
  place += message_id.substr(0, 8);
  if (group.empty()) return place;
  const std::uint64_t tenant = hash64(group);
  place[kTenantAt] = static_cast<char>(tenant >> 8);
  place[kTenantAt + 1] = static_cast<char>(tenant);
  place[kVersionAt] = static_cast<char>((place[kVersionAt] & 0x0f) | kHasTenant);
  return place;
}

std::optional<std::uint16_t> tenant_of(BytesView place) {
  if (place.size() != kTimedOctets || (place[kVersionAt] & 0xf0) != kHasTenant) return std::nullopt;
  const auto octet = [&](std::size_t at) { return static_cast<unsigned char>(place[at]); };
  return static_cast<std::uint16_t>(octet(kTenantAt) << 8 | octet(kTenantAt + 1));
}

Bytes digest_of_group(std::string_view group) {
  return short_digest(group);
}

kv::Timestamp number_of_place(BytesView place) {
  return kv::Timestamp(read_number<std::uint64_t>(place.substr(kGroupOctets)));
}

Bytes numbered_place(BytesView group, kv::Timestamp number, std::size_t which_of_batch) {
  CHECK(group.size() == kGroupOctets && which_of_batch < 16);
  Bytes place(group);
  append_number(place, number.value);
  place += static_cast<char>(which_of_batch);
  return place;
}

}  // namespace keelson::api::sqs
