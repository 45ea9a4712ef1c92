// Tested by tests/core/node/damage_test.cc.
#include "admin/operations/row_names.h"

#include <fmt/format.h>

#include <memory>

#include "admin/operations/owner_names.h"
#include "admin/requests/key_text.h"
#include "core/http/http.h"
#include "core/node/row_kinds.h"
#include "core/s3/store/bucket_keys.h"
#include "core/s3/store/records.h"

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

std::string name_of_row(OwnerNames& names, kv::Store& store, BytesView key, Deadline deadline) {
  const KeyOwner owner = owner_of(key);
  const OwnerId id(owner.kind, owner.id);
  names.look_up({id}, deadline);
  const std::string name = names.name_of(id).empty() ? to_hex(owner.id) : names.name_of(id);
  const auto [kind, rest] = kind_of_row(key);
  std::string part = to_hex(rest);
  if (owner.kind == KeyOwner::Kind::bucket) {
    std::string objects = objects_of_chunk(store, name, key, deadline);
    if (!objects.empty()) return objects;
    // In the keys of versions and uploads, a NUL follows the object's key.
    const BytesView object = known_part(key).empty() ? rest.substr(0, rest.find('\0')) : rest;
    part = api::percent_encode(object, /*keep_slash=*/true);
  } else if (!known_part(key).empty()) {
    part = key_text(names.words_of(key));
  } else if (owner.kind == KeyOwner::Kind::none) {
    part = key_text(rest);
  }
  return fmt::format(fmt::runtime(kind.words), name, part);
}

}  // namespace

// A loss may have many rows, so the catalogues are read once a second. A repair may restore them.
std::function<std::string(BytesView key)> row_names(const Clock& clock, kv::Store& store) {
  constexpr Duration kSecond = std::chrono::seconds(1);
  return [&clock, &store, kSecond, known = std::shared_ptr<OwnerNames>(),
          renew_at = clock.now()](BytesView key) mutable {
    const bool renews = clock.now() >= renew_at;
    const auto names = renews ? std::make_shared<OwnerNames>(clock, store) : known;
    std::string name = name_of_row(*names, store, key, Deadline::in(clock, kSecond));
    if (renews) {
      known = names;
      renew_at = clock.now() + kSecond;
    }
    return name;
  };
}

}  // namespace keelson::admin
