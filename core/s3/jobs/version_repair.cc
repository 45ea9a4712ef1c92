// Tested by tests/core/s3/repair_test.cc.
#include "core/s3/jobs/version_repair.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "core/runtime/knob.h"
#include "core/s3/store/versions.h"

namespace keelson::api::s3 {

namespace {

constexpr Damage kObjectLost{"bucket", "object_lost", true,
                             "this object or version was lost, and is no longer listed"};
constexpr Damage kVersionsSorted{"bucket", "versions_corrected", false,
                                 "the versions of some objects agree with their lists again"};

using KeyRows = std::map<Bytes, kv::VersionedValue>;

class VersionRepair {
 public:
  VersionRepair(RepairPass& pass, const std::string& bucket, const std::string& key)
      : pass_(pass), bucket_(bucket), key_(key), object_(object_record_key(bucket, key)) {}

  // Returns false if it has made only some of the changes.
  Result<bool> repair(const kv::ScannedRow* lost) {
    TRY(rows_, read());
    if (lost != nullptr) {
      // An earlier batch may have dealt with that row, and left the other changes.
      const auto row = rows_.find(lost->key);
      if (row == rows_.end() || row->second.version != lost->value.version) lost = nullptr;
    }
    TRY(const std::vector<ObjectRecord> versions, surviving_versions(lost));
    std::vector<kv::Mutation> changes = plan(versions);
    if (changes.empty()) return true;
    // The rows are of one moment only if a second look finds the same.
    TRY(const KeyRows again, read());
    const auto stamp = [](const auto& row) { return std::tie(row.first, row.second.version); };
    if (!std::ranges::equal(rows_, again, {}, stamp, stamp)) return changed_during_repair();
    TRY(report(versions));
    return write(std::move(changes));
  }

 private:
  Result<KeyRows> read() {
    // This fails if the current version is lost, whose place no older one may take.
    TRY(pass_.get_one(object_));
    KeyRows rows;
    for (const kv::KeyRange& range :
         {only(object_), version_records(bucket_, key_), places_of(bucket_, key_)}) {
      TRY(pass_.for_each_row(range, [&](const kv::ScannedRow& row) -> Result<void> {
        rows.emplace(row.key, row.value);
        return {};
      }));
    }
    return rows;
  }

  // Returns the oldest first. Of two records of one version, the later write counts.
  Result<std::vector<ObjectRecord>> surviving_versions(const kv::ScannedRow* lost) const {
    const kv::KeyRange places = places_of(bucket_, key_);
    std::map<Bytes, std::pair<std::uint64_t, ObjectRecord>> by_write;
    for (const auto& [row, value] : rows_) {
      if (places.contains(row) || (lost != nullptr && row == lost->key)) continue;
      TRY(ObjectRecord record, ObjectRecord::decode(value.value));
      auto& [version, known] = by_write[record.head.write];
      if (value.version <= version) continue;
      version = value.version;
      known = std::move(record);
    }
    std::vector<ObjectRecord> versions;
    for (auto& [write, found] : by_write) versions.push_back(std::move(found.second));
    std::ranges::stable_sort(versions, {}, [](const ObjectRecord& record) {
      return std::pair(record.head.place, record.head.modified_ms);
    });
    // A write after the recovery may have taken a place again.
    for (std::size_t i = 1; i < versions.size(); ++i) {
      versions[i].head.place = std::max(versions[i].head.place, versions[i - 1].head.place + 1);
    }
    return versions;
  }

  // Records are written before any is replaced or removed, so an interruption loses none.
  std::vector<kv::Mutation> plan(const std::vector<ObjectRecord>& versions) const {
    std::vector<kv::Mutation> changes;
    KeyRows unwanted = rows_;
    for (const ObjectRecord& record : versions) {
      const ObjectHead& head = record.head;
      const auto want = [&](Bytes row, Bytes value) {
        const auto stored = unwanted.extract(row);
        if (stored && is_same_version(stored.mapped().value, head)) return;
        changes.push_back({std::move(row), std::move(value)});
      };
      const bool is_current = &record == &versions.back() && !head.is_marker;
      want(is_current ? object_ : version_record_key(bucket_, key_, head.write), record.encode());
      Bytes place = place_key(bucket_, key_, head.place);
      // An object from before versioning has no place until something is put on top of it.
      if (is_current && head.place == 0 && !rows_.contains(place)) continue;
      want(std::move(place), record.whole_head().encode());
    }
    for (const auto& [row, value] : unwanted) changes.push_back({row, std::nullopt});
    return changes;
  }

  static bool is_same_version(BytesView stored, const ObjectHead& head) {
    const auto other = ObjectHead::decode(stored);
    return other && std::tie(other->write, other->place, other->modified_ms, other->etag) ==
                        std::tie(head.write, head.place, head.modified_ms, head.etag);
  }

  // A version is lost if some row names it, and it is not among those that stay.
  Result<void> report(const std::vector<ObjectRecord>& versions) {
    bool has_loss = false;
    for (const auto& [row, value] : rows_) {
      TRY(const ObjectHead head, ObjectHead::decode(value.value));
      const auto stays = [&](const ObjectRecord& one) { return one.head.write == head.write; };
      if (std::ranges::any_of(versions, stays)) continue;
      has_loss = true;
      const std::string id = head.write.empty() ? "" : "?versionId=" + VersionId::of(head).text();
      TRY(pass_.report(kObjectLost, bucket_, key_ + id));
    }
    return has_loss ? Result<void>() : pass_.report(kVersionsSorted, bucket_);
  }

  // A client's write changes the object row, or adds a place above all others.
  Result<bool> write(std::vector<kv::Mutation> changes) {
    // A record may have some hundred KB.
    static constexpr Knob<std::size_t> kChangesMax{"s3.version_repair.changes_max", 8, 1};
    const auto unchanged = [this](const Bytes& row) {
      const auto found = rows_.find(row);
      return found == rows_.end() ? is_absent(row) : version_is(row, found->second.version);
    };
    kv::KeyRange newer = places_of(bucket_, key_);
    const auto top = rows_.lower_bound(newer.from);
    if (top != rows_.end() && newer.contains(top->first)) newer.to = top->first;
    kv::Batch batch{.conditions = {unchanged(object_), kv::nothing_between(newer.from, newer.to)}};
    const bool is_all = changes.size() <= kChangesMax();
    changes.resize(std::min(changes.size(), kChangesMax()));
    for (const kv::Mutation& change : changes) batch.conditions.push_back(unchanged(change.key));
    batch.mutations = std::move(changes);
    TRY(pass_.commit(std::move(batch)));
    return is_all;
  }

  RepairPass& pass_;
  const std::string& bucket_;
  const std::string& key_;
  const Bytes object_;
  KeyRows rows_;
};

}  // namespace

Result<void> repair_versions(RepairPass& pass, const std::string& bucket, const std::string& key,
                             const kv::ScannedRow* lost) {
  while (true) {
    TRY(const bool is_done, VersionRepair(pass, bucket, key).repair(lost));
    if (is_done) return {};
  }
}

}  // namespace keelson::api::s3
