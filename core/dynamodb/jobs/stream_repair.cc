// Tested by tests/core/dynamodb/repair_test.cc.
#include <set>
#include <utility>

#include "core/dynamodb/jobs/table_repair.h"
#include "core/dynamodb/store/stream_catalogue.h"
#include "core/dynamodb/store/stream_shard.h"
#include "core/dynamodb/store/table_keys.h"

namespace keelson::api::dynamodb {

namespace {

constexpr Damage kStreamRestored{"table", "stream_restored", false,
                                 "the list of streams agrees with the table again"};
constexpr Damage kRecordsLost{"table", "stream_records_lost", true,
                              "records of the stream with this label were lost"};

// A table's enabled stream has a row that says so.
Result<void> list_stream(RepairPass& pass, const Bytes& record_key) {
  TRY(const RepairPass::Value record, pass.get_one(record_key));
  if (!record) return {};
  TRY(const Table table, Table::decode(record->value, record->version));
  if (!table.has_stream()) return {};
  const kv::Mutation wanted = catalogue_row(table);
  TRY(const RepairPass::Value row, pass.get_one(wanted.key));
  if (row) {
    TRY(const Table listed, Table::decode(row->value, row->version));
    if (listed.has_stream()) return {};
  }
  TRY(pass.commit({.conditions = {version_is(record_key, table.version)}, .mutations = {wanted}}));
  return pass.report(kStreamRestored, table.name);
}

// A stream that no table writes to would stay open, and so never be removed.
Result<void> close_if_abandoned(RepairPass& pass, Table stream) {
  if (!stream.has_stream()) return {};
  const Bytes record_key = table_record_key(stream.name);
  TRY(const RepairPass::Value record, pass.get_one(record_key));
  if (record) {
    TRY(const Table table, Table::decode(record->value, record->version));
    const bool is_written = table.id == stream.id && table.has_stream() &&
                            table.stream->created_ms == stream.stream->created_ms;
    if (is_written) return {};
  }
  const kv::Mutation closed = close_stream(stream);
  TRY(pass.commit(
      {.conditions = {is_unchanged(record_key, record), version_is(closed.key, stream.version)},
       .mutations = {closed}}));
  return pass.report(kStreamRestored, stream.name);
}

// In a torn shard a number without its change would stop all readers, and a change without a number
// would never be trimmed. The scans follow the way that a record takes, so they miss none.
Result<void> match_changes(RepairPass& pass, const Table& stream, const Bytes& prefix) {
  constexpr std::size_t kSizeBytes = sizeof(std::uint32_t);
  const std::string label = stream_name_of(stream).label;
  std::set<Bytes> unmatched;
  const auto note = [&](const RepairPass::Rows& rows) {
    for (const kv::ScannedRow& row : rows) unmatched.insert(row.key);
    return Result<void>();
  };
  TRY(pass.for_each_page(beginning_with(prefix + kChangeRow), note, /*with_lost=*/true));
  const auto match = [&](const kv::ScannedRow& row) -> Result<void> {
    const bool is_numbered = row.key[prefix.size()] == kNumberedRow;
    const Bytes change =
        prefix + kChangeRow +
        (is_numbered ? row.value.value.substr(kSizeBytes) : row.key.substr(prefix.size() + 1));
    if (unmatched.erase(change) > 0) return {};
    TRY(const auto found, pass.get_around_lost({change}));
    if (found[0]) return {};
    TRY(pass.report(kRecordsLost, stream.name, label));
    return pass.commit({.conditions = {exists(row.key)}, .mutations = {{row.key, std::nullopt}}});
  };
  TRY(pass.for_each_row(beginning_with(prefix + kUnnumberedRow), match));
  TRY(pass.for_each_row(beginning_with(prefix + kNumberedRow), match));
  if (!unmatched.empty()) TRY(pass.report(kRecordsLost, stream.name, label));
  for (const Bytes& change : unmatched) TRY(pass.commit({.mutations = {{change, std::nullopt}}}));
  return {};
}

// Takes the stream's shards out of `strays`.
Result<void> repair_stream(RepairPass& pass, TableStore& store, const Bytes& key,
                           std::set<Bytes>& strays) {
  TRY(const RepairPass::Value row, pass.get_one(key));
  if (!row) return {};
  TRY(const Table stream, Table::decode(row->value, row->version));
  if (!stream.stream) return Error{ErrorCode::corrupt, "the row of a stream"};
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    const Bytes prefix = stream_prefix(stream, partition);
    strays.erase(prefix);
    const kv::Mutation bounds = StreamShard(store, stream, partition).creation();
    TRY(const RepairPass::Value found, pass.get_one(bounds.key));
    if (!found) {
      TRY(pass.report(kRecordsLost, stream.name, stream_name_of(stream).label));
      TRY(pass.commit({.conditions = {is_absent(bounds.key), version_is(key, row->version)},
                       .mutations = {bounds}}));
    }
    if (pass.may_disagree(beginning_with(prefix))) TRY(match_changes(pass, stream, prefix));
  }
  return close_if_abandoned(pass, stream);
}

Result<std::set<Bytes>> find_shards(RepairPass& pass) {
  TRY(const std::vector<Bytes> partitions, pass.prefixes_of(PartitionKeys::kService, [](BytesView) {
    return PartitionKeys::kPrefixBytes;
  }));
  std::set<Bytes> shards;
  for (const Bytes& partition : partitions) {
    const kv::KeyRange all = PartitionKeys{partition}.streams();
    TRY(const std::vector<Bytes> some,
        pass.prefixes(all, [&](BytesView) { return all.from.size() + sizeof(std::uint64_t); }));
    shards.insert(some.begin(), some.end());
  }
  return shards;
}

}  // namespace

// A shard that the catalogue does not list has no ARN, and no janitor would trim it.
Result<void> repair_streams(RepairPass& pass, Scheduler& scheduler) {
  TableStore store(scheduler, pass.store(), pass.random());
  TRY(std::set<Bytes> strays, find_shards(pass));
  TRY(pass.for_each_row(table_records(), [&](const kv::ScannedRow& row) {
    return pass.attempt("table", name_of_table_record(row.key),
                        [&] { return list_stream(pass, row.key); });
  }));
  bool are_all_read = true;
  TRY(pass.for_each_row(stream_keys(), [&](const kv::ScannedRow& row) {
    are_all_read = are_all_read && decode_stream(row.value).has_value();
    return pass.attempt("table", row.key.substr(stream_keys().from.size()),
                        [&] { return repair_stream(pass, store, row.key, strays); });
  }));
  if (!are_all_read || pass.has_gaps(stream_keys())) return {};
  for (const Bytes& shard : strays) TRY(pass.remove_all(beginning_with(shard)));
  return {};
}

}  // namespace keelson::api::dynamodb
