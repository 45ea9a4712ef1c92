// Tested by tests/core/node/damage_test.cc.
#include "admin/operations/row_names.h"

#include <fmt/format.h>

#include "admin/operations/owner_names.h"
#include "admin/requests/key_text.h"
#include "core/http/http.h"
#include "core/s3/store/bucket_keys.h"
#include "core/s3/store/records.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::admin {

namespace {

std::string name_of_object(std::string_view bucket, std::string_view object) {
  return fmt::format("object {}/{}", bucket, api::percent_encode(object, /*keep_slash=*/true));
}

// Copies of an object share its chunks. Returns an empty text if the key is not that of a chunk.
std::string objects_of_chunk(kv::Store& store, const std::string& bucket, BytesView key,
                             Deadline deadline) {
  const kv::KeyRange chunks = api::s3::all_chunks(bucket);
  if (!chunks.contains(key) || key.size() < chunks.from.size() + api::s3::kIdBytes) return {};
  const BytesView blob = key.substr(chunks.from.size(), api::s3::kIdBytes);
  const auto found = store.get({api::s3::blob_record_key(bucket, blob)}, deadline);
  if (!found || !found->front()) return {};
  const auto record = api::s3::BlobRecord::decode(found->front()->value);
  if (!record) return {};
  std::string names;
  for (const api::s3::BlobOwner& owner : record->owners) {
    if (!names.empty()) names += " and ";
    names += name_of_object(owner.bucket.empty() ? bucket : owner.bucket, owner.key);
  }
  return names;
}

}  // namespace

std::string name_of_row(const Clock& clock, kv::Store& store, BytesView key) {
  const Deadline deadline = Deadline::in(clock, std::chrono::seconds(1));
  const KeyOwner owner = owner_of(key);
  const OwnerId id(owner.kind, owner.id);
  OwnerNames names(clock, store);
  names.look_up({id}, deadline);
  const std::string name = names.name_of(id);
  if (name.empty()) return "key " + key_text(key);
  const BytesView part = known_part(key);
  if (owner.kind == KeyOwner::Kind::bucket) {
    const std::string objects =
        part.empty() ? objects_of_chunk(store, name, key, deadline) : name_of_object(name, part);
    return objects.empty() ? fmt::format("key {} of bucket {}", key_text(key), name) : objects;
  }
  if (!part.empty()) return fmt::format("item {}: {}", name, key_text(names.words_of(key)));
  if (owner.kind == KeyOwner::Kind::queue && holds_client_data(key)) {
    return fmt::format("a message of queue {} (row {})", name,
                       to_hex(key.substr(api::sqs::kKindAt + 1)));
  }
  if (holds_client_data(key)) {
    return fmt::format("a stream record of table {} (row {:016x})", name, hash64(key));
  }
  return fmt::format("key {} of {} {}", key_text(key),
                     owner.kind == KeyOwner::Kind::table ? "table" : "queue", name);
}

}  // namespace keelson::admin
