// Tested by tests/admin/heat_api_test.cc and tests/core/node/damage_test.cc.
#include "admin/operations/owner_names.h"

#include <fmt/format.h>

#include <functional>
#include <memory>

#include "admin/requests/key_text.h"
#include "core/dynamodb/store/table.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/http/http.h"
#include "core/repair/row_kinds.h"
#include "core/s3/store/bucket_keys.h"
#include "core/s3/store/records.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::admin {

namespace {

constexpr Duration kLookInterval = std::chrono::minutes(1);
constexpr std::size_t kRecordsAtOnce = 200;

// Until `visit` has seen enough. False: a read has failed.
bool for_each_record(kv::Store& store, kv::KeyRange range, Deadline deadline,
                     const std::function<bool(const kv::ScannedRow&)>& visit) {
  while (range.from < range.to) {
    auto reply =
        store.scan({.from = range.from, .to = range.to, .rows_limit = kRecordsAtOnce}, deadline);
    if (!reply) return false;
    for (const kv::ScannedRow& row : reply->rows) {
      if (!visit(row)) return true;
    }
    range.from = std::move(reply->covered_to);
  }
  return true;
}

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

void OwnerNames::look_up(const std::set<OwnerId>& owners, Deadline deadline) {
  for (const KeyOwner::Kind kind : {KeyOwner::Kind::table, KeyOwner::Kind::queue}) {
    std::set<OwnerId> wanted;
    for (const OwnerId& owner : owners) {
      if (owner.first == kind && known_.find(owner) == nullptr) wanted.insert(owner);
    }
    if (wanted.empty() || clock_.now() < may_look_at_) continue;
    known_.make_room(wanted.size());
    if (kind == KeyOwner::Kind::table) {
      read_tables(wanted, deadline);
    } else {
      read_queues(wanted, deadline);
    }
    // The numbers in keys are given once: what is not there now never will be.
    for (const OwnerId& deleted : wanted) known_.set(deleted, Known());
  }
}

// Takes those that it finds out of `wanted`, and all when a read fails: then nobody was missed.
void OwnerNames::read_tables(std::set<OwnerId>& wanted, Deadline deadline) {
  const auto note = [&](const kv::ScannedRow& row) {
    const auto table = api::dynamodb::Table::decode(row.value.value, row.value.version);
    if (!table) return true;
    const OwnerId owner{KeyOwner::Kind::table, table->id.substr(0, api::dynamodb::kTableIdOctets)};
    if (wanted.erase(owner) == 0) return true;
    Known known{.name = table->name};
    for (const std::string& attribute : table->key.names()) {
      const auto type = table->attributes.find(attribute);
      if (type != table->attributes.end()) known.key_types.push_back(type->second);
    }
    known_.set(owner, std::move(known));
    return !wanted.empty();
  };
  if (for_each_record(store_, api::dynamodb::table_records(), deadline, note)) return;
  wanted.clear();
  may_look_at_ = clock_.now() + kLookInterval;
}

void OwnerNames::read_queues(std::set<OwnerId>& wanted, Deadline deadline) {
  const auto note = [&](const kv::ScannedRow& row) {
    const auto queue = api::sqs::Queue::decode(row.value.value, row.value.version);
    if (!queue) return true;
    const OwnerId owner{KeyOwner::Kind::queue, queue->content};
    if (wanted.erase(owner) > 0) known_.set(owner, Known{.name = queue->name});
    return !wanted.empty();
  };
  if (for_each_record(store_, api::sqs::queue_records(), deadline, note)) return;
  wanted.clear();
  may_look_at_ = clock_.now() + kLookInterval;
}

std::string OwnerNames::name_of(const OwnerId& owner) const {
  if (owner.first == KeyOwner::Kind::bucket) return owner.second;
  const Known* const known = known_.find(owner);
  return known == nullptr ? "" : known->name;
}

std::string OwnerNames::words_of(BytesView key) const {
  BytesView part = known_part(key);
  const KeyOwner owner = owner_of(key);
  if (owner.kind == KeyOwner::Kind::bucket) return std::string(part);
  const Known* const known = known_.find(OwnerId(owner.kind, owner.id));
  if (known == nullptr || known->key_types.empty()) return key_text(part);
  std::string words;
  for (const api::dynamodb::AttributeType type : known->key_types) {
    const auto value = api::dynamodb::take_key_value(part, type);
    if (!value) return key_text(known_part(key));
    if (!words.empty()) words += ", ";
    words += type == api::dynamodb::AttributeType::number   ? value->number().to_string()
             : type == api::dynamodb::AttributeType::string ? value->octets()
                                                            : key_text(value->octets());
  }
  return words;
}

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
