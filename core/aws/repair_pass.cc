// Tested by tests/core/aws/repair_pass_test.cc.
#include "core/aws/repair_pass.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/aws/bulk_removal.h"
#include "core/aws/lost_rows.h"
#include "core/kv/full_disk.h"
#include "core/kv/lost_value.h"
#include "core/runtime/knob.h"

namespace keelson::api {

bool RepairPass::is_in_doubt(const kv::KeyRange& range) const {
  return std::ranges::any_of(ground_.shards, [&](const RepairedShard& shard) {
    return shard.is_in_doubt && shard.range.intersects(range);
  });
}

bool RepairPass::is_torn(const kv::KeyRange& range) const {
  // Two shards of one group count too: one of them may have moved there in the entries that are
  // lost, and so be of another moment.
  const auto has_part = [&](const RepairedShard& shard) { return shard.range.intersects(range); };
  const bool is_cut = std::ranges::count_if(ground_.shards, has_part) > 1;
  return (is_cut || ground_.may_have_torn_shard) && is_in_doubt(range);
}

Result<void> RepairPass::attempt(std::string_view kind, std::string_view name,
                                 const std::function<Result<void>()>& work) {
  constexpr int kAttemptsMax = 1000;
  for (int attempts = 0; attempts < kAttemptsMax; ++attempts) {
    Result<void> done = work();
    if (done) return done;
    const Error& error = done.error();
    if (error.code == ErrorCode::corrupt || error.code == kv::kValueIsLost) {
      return report({kind, "unreadable", true, "a row cannot be read, and was left as it is"}, name,
                    error.message);
    }
    if (error.code != ErrorCode::conflict) return done;
  }
  return Error{ErrorCode::unavailable,
               "the " + std::string(kind) + " " + std::string(name) + " keeps changing"};
}

// --- reading ---

Result<std::vector<RepairPass::Value>> RepairPass::get(std::vector<Bytes> keys) {
  TRY(const Deadline deadline, ground_.next_step());
  return ground_.store.get(std::move(keys), deadline);
}

Result<RepairPass::Value> RepairPass::get_one(Bytes key) {
  TRY(std::vector<Value> values, get({std::move(key)}));
  return std::move(values.at(0));
}

Result<std::vector<RepairPass::Value>> RepairPass::get_around_lost(const std::vector<Bytes>& keys) {
  TRY(const Deadline deadline, ground_.next_step());
  return api::get_around_lost(ground_.store, keys, deadline);
}

Result<kv::ScanReply> RepairPass::scan(const kv::KeyRange& range, std::size_t rows,
                                       std::size_t value_bytes) {
  TRY(const Deadline deadline, ground_.next_step());
  return ground_.store.scan(
      {.from = range.from, .to = range.to, .rows_limit = rows, .value_octets = value_bytes},
      deadline);
}

Result<std::optional<Bytes>> RepairPass::first_key(kv::KeyRange range) {
  while (range.to.empty() ? !range.from.empty() : range.from < range.to) {
    TRY(kv::ScanReply reply, scan(range, 1, 0));
    if (!reply.rows.empty()) return std::optional(std::move(reply.rows.front().key));
    range.from = std::move(reply.covered_to);
  }
  return std::optional<Bytes>();
}

// A long value is read by itself, so that no reply is large.
Result<void> RepairPass::for_each_page(kv::KeyRange range,
                                       const std::function<Result<void>(Rows&)>& visit,
                                       bool with_lost) {
  static constexpr Knob<std::size_t> kPageRows{"aws.repair_pass.page_rows", 128, 3};
  static constexpr Knob<std::size_t> kScannedBytes{"aws.repair_pass.scanned_bytes", 8 << 10, 128};
  CHECK(!range.to.empty());
  while (range.from < range.to) {
    TRY(const Deadline deadline, ground_.next_step());
    std::set<Bytes> lost;
    TRY(kv::ScanReply reply,
        scan_around_lost(ground_.store, {range.from, range.to, kPageRows(), kScannedBytes()},
                         deadline, &lost));
    Rows rows;
    for (kv::ScannedRow& row : reply.rows) {
      if (!with_lost && lost.contains(row.key)) continue;
      if (row.value.value.size() == kScannedBytes()) {
        TRY(Value whole, get_one(row.key));
        if (!whole) continue;
        row.value = *std::move(whole);
      }
      rows.push_back(std::move(row));
    }
    if (!rows.empty()) TRY(visit(rows));
    range.from = std::move(reply.covered_to);
  }
  return {};
}

Result<void> RepairPass::for_each_row(
    kv::KeyRange range, const std::function<Result<void>(const kv::ScannedRow&)>& visit) {
  return for_each_page(std::move(range), [&](const Rows& rows) -> Result<void> {
    for (const kv::ScannedRow& row : rows) TRY(visit(row));
    return {};
  });
}

Result<std::vector<Bytes>> RepairPass::prefixes(kv::KeyRange range, const PrefixSize& size_of) {
  std::vector<Bytes> found;
  while (true) {
    TRY(const std::optional<Bytes> key, first_key(range));
    if (!key) return found;
    const std::size_t size = size_of(*key);
    found.push_back(key->substr(0, size));
    range.from = size <= key->size() ? kv::end_of(found.back()) : *key + '\0';
    if (range.from.empty()) return found;
  }
}

// A scan within one shard asks only one group.
Result<std::vector<Bytes>> RepairPass::prefixes_of(std::string_view service,
                                                   const PrefixSize& size_of) {
  const auto up_to_slash = [](BytesView key) {
    const std::size_t slash = key.find('/', kSpreadOctets);
    return slash == BytesView::npos ? slash : slash + 1;
  };
  if (!services_) {
    std::set<Bytes> all;
    for (const RepairedShard& shard : ground_.shards) {
      TRY(const std::vector<Bytes> some, prefixes(shard.range, up_to_slash));
      all.insert(some.begin(), some.end());
    }
    services_.emplace(all.begin(), all.end());
  }
  std::vector<Bytes> found;
  for (const Bytes& beginning : *services_) {
    if (behind_spread(beginning) != service) continue;
    TRY(const std::vector<Bytes> some, prefixes(beginning_with(beginning), size_of));
    found.insert(found.end(), some.begin(), some.end());
  }
  return found;
}

// --- writing ---

Result<kv::BatchOutcome> RepairPass::execute(kv::Batch batch) {
  TRY(const Deadline deadline, ground_.next_step());
  if (uses_reserve_) kv::allow_on_full_disk(batch);
  batch.token = kv::own_token(ground_.random.identifier());
  return ground_.store.execute(std::move(batch), deadline);
}

Result<void> RepairPass::commit(kv::Batch batch) {
  TRY(const kv::BatchOutcome outcome, execute(std::move(batch)));
  if (!outcome.applied) return changed_during_repair();
  return {};
}

Result<void> RepairPass::remove_all(kv::KeyRange range,
                                    const std::vector<kv::Condition>& conditions) {
  const auto remove = [&](Rows& rows) -> Result<void> {
    Removals removals;
    for (kv::ScannedRow& row : rows) removals.add(std::move(row.key), row.value.value.size());
    for (kv::Batch& batch : removals.take()) {
      batch.conditions = conditions;
      TRY(commit(std::move(batch)));
    }
    return {};
  };
  return for_each_page(std::move(range), remove, /*with_lost=*/true);
}

// A deletion removes the record and all marks at once. So a mark that is left means that its group
// has lost the deletion, or that the catalogue has lost the creation.
Stray::Fate Stray::fate() const {
  if (!has_mark || is_deleted) return Fate::remove;
  // The catalogue may have lost the record in an earlier recovery, whose repair kept the data.
  if (!has_copy) return Fate::keep;
  return are_marks_in_doubt && !is_catalogue_in_doubt ? Fate::remove : Fate::restore;
}

}  // namespace keelson::api
