// Tested by tests/real/operations/test_recovery.py.
#include "admin/operations/affected.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <string>
#include <vector>

#include "core/dynamodb/store/table_keys.h"
#include "core/kv/spread.h"
#include "core/s3/store/records.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::admin {

namespace {

// A bucket, table or queue.
struct Owner {
  std::string name;
  std::vector<kv::KeyRange> ranges = {};
};

kv::KeyRange whole_spread(BytesView name) {
  return {kv::spread(name), kv::end_of(kv::spread(name))};
}

Owner bucket_in(const kv::Row& row) {
  const std::string name = api::s3::bucket_of_entry(row.key);
  return {name, {whole_spread(name)}};
}

// Every request for a table or a queue needs its record, so the record's own key counts.
Owner table_in(const kv::Row& row) {
  Owner owner{api::dynamodb::name_of_table_record(row.key), {{row.key, row.key + '\0'}}};
  const auto table = api::dynamodb::Table::decode(row.value.value, row.value.version);
  for (std::uint32_t i = 0; table && i < table->partitions; ++i) {
    owner.ranges.push_back(api::dynamodb::partition_range(table->id, i, table->partitions));
  }
  return owner;
}

Owner queue_in(const kv::Row& row) {
  const std::string name = api::sqs::name_of_queue_record(row.key);
  return {name, {whole_spread(name), {row.key, row.key + '\0'}}};
}

struct OwnerList {
  const char* name;
  kv::KeyRange range;
  Owner (*read)(const kv::Row&) = nullptr;
};

// Looks at the survivors' replicas, and needs no leader.
class Survivors {
 public:
  using Visit = std::function<void(const kv::Row&)>;

  Survivors(const std::set<GroupId>& lost, recovery::Recovery& recovery,
            const recovery::Survey& survey, const kv::ShardMap& map)
      : lost_(lost), recovery_(recovery), survey_(survey), maps_{map} {}

  // The recovery may end with a later map than any that a survivor has applied.
  Result<void> add_map_of_log(Deadline deadline) {
    const recovery::Replica* const best = survey_.best_replica(GroupId(0));
    if (!lost_.contains(GroupId(0)) || best == nullptr) return {};
    const auto note = [this](const kv::Row& row) {
      auto map = kv::decode_shard_map(row.value.value);
      if (map && map->version() > maps_.front().version()) maps_.push_back(*std::move(map));
    };
    const Bytes row(kv::kShardMapRow);
    return recovery_.visit_rows_with_log(*best, {row, row + '\0'}, note, deadline);
  }

  bool is_affected(const kv::KeyRange& range) const {
    return std::ranges::any_of(parts_of(range),
                               [&](const auto& part) { return lost_.contains(part.first); });
  }

  // Returns false if a part of the catalogue has no replica.
  Result<bool> visit_catalogue(const kv::KeyRange& range, const Visit& visit, Deadline deadline) {
    bool is_complete = true;
    for (const auto& [group, part] : parts_of(range)) {
      const recovery::Replica* const replica = survey_.best_replica(group);
      is_complete = is_complete && replica != nullptr;
      if (replica != nullptr) TRY(recovery_.visit_rows_with_log(*replica, part, visit, deadline));
    }
    return is_complete;
  }

  // Earlier releases let a copy share the bytes of another bucket.
  Result<bool> has_affected_copy(const std::string& bucket, Deadline deadline) {
    bool is_found = false;
    const auto note = [&](const kv::Row& row) {
      const auto object = api::s3::ObjectRecord::decode(row.value.value);
      if (!object) return;
      for (const api::s3::Piece& piece : object->pieces) {
        is_found = is_found || (!piece.bucket.empty() && is_affected(whole_spread(piece.bucket)));
      }
    };
    for (const auto& rows :
         {api::s3::object_records(bucket), api::s3::all_version_records(bucket)}) {
      for (const auto& [group, part] : parts_of(rows)) {
        const recovery::Replica* const leader = survey_.leader(group);
        const recovery::Replica* const best =
            leader != nullptr ? leader : survey_.best_replica(group);
        if (best != nullptr) TRY(recovery_.visit_rows(*best, part, note, deadline));
      }
    }
    return is_found;
  }

 private:
  std::vector<std::pair<GroupId, kv::KeyRange>> parts_of(const kv::KeyRange& range) const {
    std::vector<std::pair<GroupId, kv::KeyRange>> parts;
    for (const kv::ShardMap& map : maps_) {
      for (auto& part : map.parts_of(range)) {
        if (std::ranges::count(parts, part) == 0) parts.push_back(std::move(part));
      }
    }
    return parts;
  }

  const std::set<GroupId>& lost_;
  recovery::Recovery& recovery_;
  const recovery::Survey& survey_;
  std::vector<kv::ShardMap> maps_;
};

}  // namespace

Result<boost::json::object> affected_by(const std::set<GroupId>& groups,
                                        recovery::Recovery& recovery,
                                        const recovery::Survey& survey, const kv::ShardMap& map,
                                        Deadline deadline) {
  // The search for copies reads the records of all objects, and the operator is waiting.
  constexpr Duration kSearchTime = std::chrono::seconds(2);
  Survivors survivors(groups, recovery, survey, map);
  TRY(survivors.add_map_of_log(deadline));
  const auto is_affected = [&](const kv::KeyRange& range) { return survivors.is_affected(range); };
  const OwnerList lists[] = {{"buckets", api::s3::bucket_entries(), bucket_in},
                             {"tables", api::dynamodb::table_records(), table_in},
                             {"queues", api::sqs::queue_records(), queue_in},
                             {"topics", whole_spread("sns")},
                             {"users", whole_spread("access")}};
  std::map<std::string, std::set<std::string>> names;
  std::set<std::string> other_buckets;
  boost::json::array catalogues;
  boost::json::array unknown;
  for (const OwnerList& list : lists) {
    if (is_affected(list.range)) catalogues.emplace_back(list.name);
    if (list.read == nullptr) continue;
    std::set<std::string>& named = names[list.name];
    const auto note = [&](const kv::Row& row) {
      const Owner owner = list.read(row);
      if (std::ranges::any_of(owner.ranges, is_affected)) {
        named.insert(owner.name);
      } else if (list.read == bucket_in) {
        other_buckets.insert(owner.name);
      }
    };
    TRY(const bool is_complete, survivors.visit_catalogue(list.range, note, deadline));
    if (!is_complete) unknown.emplace_back(list.name);
  }
  const Deadline soon = std::min(deadline, Deadline::in(recovery.clock(), kSearchTime));
  boost::json::array unsearched;
  for (const std::string& bucket : other_buckets) {
    const Result<bool> has_copy = survivors.has_affected_copy(bucket, soon);
    if (!has_copy) unsearched.emplace_back(bucket);
    if (has_copy && *has_copy) names["buckets"].insert(bucket);
  }
  boost::json::object affected{{"catalogues", std::move(catalogues)},
                               {"unknown", std::move(unknown)},
                               {"unsearched", std::move(unsearched)}};
  for (const auto& [list, named] : names) {
    affected[list] = boost::json::array(named.begin(), named.end());
  }
  return affected;
}

}  // namespace keelson::admin
