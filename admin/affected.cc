// Tested by tests/real/operations/test_recovery.py.
#include "admin/affected.h"

#include <algorithm>
#include <boost/json.hpp>
#include <string>
#include <vector>

#include "core/dynamodb/table_keys.h"
#include "core/kv/spread.h"
#include "core/s3/bucket_keys.h"
#include "core/sqs/queue_keys.h"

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

}  // namespace

Result<boost::json::object> affected_by(const std::set<GroupId>& groups,
                                        recovery::Recovery& recovery,
                                        const recovery::Survey& survey, const kv::ShardMap& map,
                                        Deadline deadline) {
  const auto is_affected = [&](const kv::KeyRange& range) {
    return std::ranges::any_of(map.parts_of(range),
                               [&](const auto& part) { return groups.contains(part.first); });
  };
  const OwnerList lists[] = {{"buckets", api::s3::bucket_entries(), bucket_in},
                             {"tables", api::dynamodb::table_records(), table_in},
                             {"queues", api::sqs::queue_records(), queue_in},
                             {"topics", whole_spread("sns")},
                             {"users", whole_spread("access")}};
  boost::json::object affected;
  boost::json::array catalogues;
  boost::json::array unknown;
  for (const OwnerList& list : lists) {
    if (is_affected(list.range)) catalogues.emplace_back(list.name);
    if (list.read == nullptr) continue;
    boost::json::array names;
    const auto note = [&](const kv::Row& row) {
      const Owner owner = list.read(row);
      if (std::ranges::any_of(owner.ranges, is_affected)) names.emplace_back(owner.name);
    };
    bool is_complete = true;
    for (const auto& [group, range] : map.parts_of(list.range)) {
      const recovery::Replica* const replica = survey.best_replica(group);
      is_complete = is_complete && replica != nullptr;
      if (replica != nullptr) TRY(recovery.visit_rows(*replica, range, note, deadline));
    }
    if (!is_complete) unknown.emplace_back(list.name);
    affected[list.name] = std::move(names);
  }
  affected["catalogues"] = std::move(catalogues);
  affected["unknown"] = std::move(unknown);
  return affected;
}

}  // namespace keelson::admin
