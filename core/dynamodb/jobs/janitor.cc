// Tested by tests/core/dynamodb/janitor_test.cc.
#include "core/dynamodb/jobs/janitor.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/aws/bulk_removal.h"
#include "core/date/dates.h"
#include "core/dynamodb/operations/tables.h"
#include "core/dynamodb/store/index_entries.h"
#include "core/dynamodb/store/item_writer.h"
#include "core/dynamodb/store/left_behind.h"
#include "core/dynamodb/store/stream_catalogue.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/item_record.h"
#include "core/runtime/knob.h"

namespace keelson::api::dynamodb {

namespace {

constexpr Knob<std::size_t> kRowsPerPage{"dynamodb.janitor.rows_per_page", 256, 2};
// Each may have 400 KB, and comes whole.
constexpr Knob<std::size_t> kItemsPerPage{"dynamodb.janitor.items_per_page", 32, 2};
constexpr Knob<Duration> kStepTime{"dynamodb.janitor.step_time", std::chrono::seconds(10),
                                   std::chrono::milliseconds(500)};
constexpr Knob<int> kUpkeepsPerStreamPass{"dynamodb.janitor.upkeeps_per_stream_pass", 5, 1};
constexpr std::int64_t kTtlSecondsMax = 5LL * 365 * 24 * 3600;

constexpr const char* kRemovalJob = "The removal of deleted tables and indexes";
constexpr const char* kIndexJob = "The search for new indexes";
constexpr const char* kSweepJob = "The expiry of items";
constexpr const char* kStreamJob = "The upkeep of streams";

// Epoch seconds from the TTL attribute, if it is a number that means a time to expire at by
// `now_s`.
bool is_expired(const Item& item, const std::string& attribute, std::int64_t now_s) {
  const AttributeValue* const value = find(item, attribute);
  if (value == nullptr || value->type != AttributeType::number) return false;
  const auto at = [](std::int64_t seconds) { return *Decimal::parse(std::to_string(seconds)); };
  return value->number() <= at(now_s) && value->number() > at(now_s - kTtlSecondsMax);
}

}  // namespace

Janitor::Janitor(const Context& context, const kv::Leadership& leadership,
                 std::function<bool()> may_have_tables)
    : context_(context),
      leadership_(leadership),
      may_have_tables_(std::move(may_have_tables)),
      health_(context.clock),
      fibers_(context.scheduler) {}

void Janitor::start() {
  const auto repeat = [this](const char* job, Duration interval, auto pass) {
    fibers_.spawn("dynamodb janitor", [this, job, interval, pass] {
      repeat_job(context_.scheduler, leadership_, health_, job, interval, pass);
    });
  };
  const Duration upkeep = context_.options.upkeep_interval;
  repeat(kRemovalJob, upkeep,
         [this] { return may_have_tables_() ? remove_left_behind() : Outcome<void>(); });
  repeat(kIndexJob, upkeep, [this] {
    return may_have_tables_() || !fills_.empty() ? start_fills() : Outcome<void>();
  });
  repeat(kSweepJob, context_.options.sweep_interval, [this] { return sweep(); });
  repeat(kStreamJob, kUpkeepsPerStreamPass() * upkeep,
         [this] { return may_have_tables_() ? tend_streams() : Outcome<void>(); });
}

Deadline Janitor::deadline() const {
  return Deadline::in(context_.clock, kStepTime());
}

template <typename Visit>
Outcome<void> Janitor::for_each_page(kv::KeyRange range, std::size_t value_octets,
                                     const Visit& visit) {
  while (range.from < range.to) {
    const Deadline end = deadline();  // A trace names the knobs in the order of their first use.
    TRY(kv::ScanReply reply, context_.store.scan_around_lost({.from = range.from,
                                                              .to = range.to,
                                                              .rows_limit = kRowsPerPage(),
                                                              .value_octets = value_octets},
                                                             end));
    TRY(visit(std::move(reply.rows)));
    range.from = std::move(reply.covered_to);
  }
  return {};
}

template <typename Visit>
Outcome<void> Janitor::for_each_table(const char* job, const Visit& visit) {
  JobPass<Refusal> pass(leadership_, health_, job);
  const auto visit_page = [&](const std::vector<kv::ScannedRow>& rows) -> Outcome<void> {
    for (const kv::ScannedRow& row : rows) {
      const auto table = Table::decode(row.value.value, row.value.version);
      TRY(table ? pass.add("table " + table->name, visit(*table))
                : pass.add("a table", internal_error(table.error().message)));
    }
    return {};
  };
  TRY(for_each_page(table_records(), SIZE_MAX, visit_page));
  return pass.result();
}

Outcome<void> Janitor::work_off() {
  TRY(remove_left_behind());
  return for_each_table(kIndexJob, [&](const Table& table) -> Outcome<void> {
    for (const Index& index : table.indexes) {
      if (index.is_backfilling) TRY(fill_index(table, index));
    }
    return {};
  });
}

// A large table takes long, so it must not keep the new indexes of other tables waiting.
Outcome<void> Janitor::start_fills() {
  std::set<std::string> wanted;
  TRY(for_each_table(kIndexJob, [&](const Table& table) -> Outcome<void> {
    for (const Index& index : table.indexes) {
      if (!index.is_backfilling) continue;
      const std::string job = "The backfill of the index " + index.name + " of " + table.name;
      wanted.insert(job);
      if (std::exchange(fills_[job], true)) continue;
      fibers_.spawn("dynamodb backfill", [this, job, table, index] {
        health_.note(job, fill_index(table, index));
        fills_.at(job) = false;
      });
    }
    return {};
  }));
  std::erase_if(fills_, [&](const auto& fill) {
    const bool is_over = !fill.second && !wanted.contains(fill.first);
    if (is_over) health_.forget(fill.first);
    return is_over;
  });
  return {};
}

// A stream that fails does not hold up the others.
Outcome<void> Janitor::tend_streams() {
  Outcome<void> result;
  const auto visit = [&](const std::vector<kv::ScannedRow>& rows) -> Outcome<void> {
    for (const kv::ScannedRow& row : rows) {
      const auto stream = decode_stream(row.value);
      Outcome<void> tended = stream ? tend_stream(context_, *stream, kStepTime()) : stream.error();
      if (!tended) result = std::move(tended);
    }
    return {};
  };
  TRY(for_each_page(stream_keys(), SIZE_MAX, visit));
  return result;
}

// --- what is left of deleted tables and indexes ---

Outcome<void> Janitor::remove_left_behind() {
  JobPass<Refusal> pass(leadership_, health_, kRemovalJob);
  const auto remove = [&](const kv::ScannedRow& row) -> Outcome<void> {
    const auto ranges = ranges_left_behind(row.key, row.value.value);
    if (!ranges) return internal_error(ranges.error().message);
    for (const kv::KeyRange& range : *ranges) TRY(remove_rows(range));
    JobBatch batch(version_is(row.key, row.value.version), {{row.key, std::nullopt}});
    TRY(context_.store.execute(batch.take(), deadline()));
    return {};
  };
  const auto visit = [&](const std::vector<kv::ScannedRow>& rows) -> Outcome<void> {
    for (const kv::ScannedRow& row : rows) TRY(pass.add("some rows stay", remove(row)));
    return {};
  };
  TRY(for_each_page(left_behind_keys(), SIZE_MAX, visit));
  return pass.result();
}

// Nobody writes there any more: the marks went with the table, and an index's with its change.
Outcome<void> Janitor::remove_rows(kv::KeyRange range) {
  return remove_range(context_.scheduler, context_.store, std::move(range),
                      [this] { return deadline(); });
}

// --- new indexes ---

// Whoever writes an item from now on enters it himself: the table's marks have changed with the
// index. What was there before is entered here.
Outcome<void> Janitor::fill_index(const Table& table, const Index& index) {
  for (std::uint32_t partition = 0; partition < table.partitions; ++partition) {
    TRY(fill_from(table, index, partition));
  }
  const auto finish = [&](Table& now) -> Outcome<void> {
    for (Index& one : now.indexes) {
      if (now.id == table.id && one.id == index.id) one.is_backfilling = false;
    }
    return {};
  };
  TRY(change_table(context_, table.name, finish, deadline()));
  return {};
}

Outcome<void> Janitor::fill_from(const Table& table, const Index& index, std::uint32_t partition) {
  kv::KeyRange range = RowSpace{table}.rows(partition);
  std::size_t rows_limit = kItemsPerPage();
  while (range.from < range.to) {
    TRY(kv::ScanReply reply, context_.store.scan_around_lost({.from = range.from,
                                                              .to = range.to,
                                                              .rows_limit = rows_limit,
                                                              .value_octets = kScannedOctets},
                                                             deadline()));
    TRY(const std::vector<FullRow> rows, read_full_rows(std::move(reply.rows)));
    TRY(const bool is_done, enter(table, index, partition, rows));
    if (is_done) {
      range.from = std::move(reply.covered_to);
      rows_limit = kItemsPerPage();
      continue;
    }
    // An item has changed since it was read: look again, at fewer.
    rows_limit = std::max<std::size_t>(1, rows_limit / 4);
    TRY(const auto mark, context_.store.get({mark_key(table, partition)}, deadline()));
    if (!TableStore::is_current(table, mark[0])) return resource_not_found("Table: " + table.name);
  }
  return {};
}

// False if one of the items is not as it was read: its entry would be of the past.
Outcome<bool> Janitor::enter(const Table& table, const Index& index, std::uint32_t partition,
                             const std::vector<FullRow>& rows) {
  JobBatch batch;
  batch.require(version_is(mark_key(table, partition), table.version));
  for (const FullRow& row : rows) {
    const auto item = decode_item(row.value.value);
    if (!item) return internal_error(item.error().message);
    const auto entry = entry_of(table, index, *item);
    if (!entry) continue;
    batch.add(version_is(row.key, row.value.version),
              {{RowSpace{table, &index}.row_key(*entry), encode_item(*entry)}});
  }
  const std::size_t count = batch.change_count();
  if (count == 0) return true;
  TRY(const kv::BatchOutcome outcome, context_.store.execute(batch.take(), deadline()));
  if (outcome.applied) counts_.entered += count;
  return outcome.applied;
}

// With the whole of what was too long for a scan; without what has gone meanwhile.
Outcome<std::vector<Janitor::FullRow>> Janitor::read_full_rows(std::vector<kv::ScannedRow> rows) {
  std::vector<FullRow> full;
  for (kv::ScannedRow& row : rows) {
    if (is_lost_row(row.value)) {
      // An index without the item would hide its loss.
      TRY(const bool is_accepted,
          context_.store.is_loss_accepted(row.key, row.value.version, deadline()));
      if (is_accepted) continue;
      return internal_error(kv::stopped_at_loss("An item"));
    }
    if (row.value.value.size() == kScannedOctets) {
      TRY(auto found, context_.store.get({row.key}, deadline()));
      if (!found[0]) continue;
      row.value = *std::move(found[0]);
    }
    full.push_back({std::move(row.key), std::move(row.value)});
  }
  return full;
}

// --- sweeping ---

Outcome<void> Janitor::sweep() {
  Outcome<void> swept =
      for_each_table(kSweepJob, [&](const Table& table) { return sweep_table(table); });
  for (std::uint32_t bucket = 0; bucket < kTokenBuckets; ++bucket) {
    TRY(remove_old_receipts(transaction_receipts(bucket)));
  }
  return swept;
}

Outcome<void> Janitor::sweep_table(Table table) {
  TableSize size;
  const bool expires = !table.ttl_attribute.empty();
  const auto visit = [&](std::vector<kv::ScannedRow> rows) -> Outcome<void> {
    size.items += rows.size();
    for (const kv::ScannedRow& row : rows) {
      if (is_lost_row(row.value)) continue;
      const auto bytes = size_of_record(row.value.value);
      if (!bytes) return internal_error(bytes.error().message);
      size.bytes += *bytes;
    }
    if (!expires) return {};
    TRY(const std::vector<FullRow> full, read_full_rows(std::move(rows)));
    return remove_expired(table, full);
  };
  for (std::uint32_t partition = 0; partition < table.partitions; ++partition) {
    TRY(for_each_page(RowSpace{table}.rows(partition), expires ? kScannedOctets : kSizeOctets,
                      visit));
    TRY(remove_old_receipts(receipts(table, partition)));
  }
  JobBatch batch(version_is(table_record_key(table.name), table.version),
                 {write_size(table, size)});
  TRY(context_.store.execute(batch.take(), deadline()));
  return {};
}

// Replaces `table` if its settings have changed, and judges the rows again. Starting over instead
// would never reach the end of a large table that changes often.
Outcome<void> Janitor::remove_expired(Table& table, const std::vector<FullRow>& rows) {
  while (!table.ttl_attribute.empty()) {
    Outcome<void> removed =
        for_each_at_once(context_.scheduler, rows.size(), kBatchesAtOnce,
                         [&](std::size_t i) { return remove_if_expired(table, rows[i]); });
    if (removed || removed.error().type != ErrorType::resource_not_found) return removed;
    TRY(Table current, context_.store.read(table.name, deadline()));
    // After a recovery, a mark may disagree with its record until the repair has run.
    if (current.id != table.id || current.version == table.version) return removed;
    table = std::move(current);
  }
  return {};
}

// The condition of the removal is that it has still expired: it may have been given more time.
Outcome<void> Janitor::remove_if_expired(const Table& table, const FullRow& row) {
  const std::int64_t now_s = date::to_delete_by(context_.clock, context_.store.now()) / 1000;
  const auto item = decode_item(row.value.value);
  if (!item) return internal_error(item.error().message);
  if (!is_expired(*item, table.ttl_attribute, now_s)) return {};
  TRY(Item key, key_of_item(table, *item));
  Test is_still_so{.kind = Test::Kind::equal};
  DocumentPath path;
  path.steps.emplace_back(table.ttl_attribute);
  is_still_so.operands.push_back({.kind = Operand::Kind::path, .path = std::move(path)});
  is_still_so.operands.push_back(
      {.kind = Operand::Kind::value, .value = *find(*item, table.ttl_attribute)});
  WriteRequest request{.actions = {{.kind = ItemAction::Kind::remove,
                                    .table = table.name,
                                    .item = std::move(key),
                                    .condition = Condition::of(std::move(is_still_so))}}};
  request.answer = [](const std::vector<WrittenItem>&) { return std::string(); };
  request.actions[0].expired_in = &table;
  request.actions[0].is_expiry = true;
  TRY(const WriteOutcome outcome, write_items(context_, request, deadline()));
  if (outcome.reasons.empty()) ++counts_.expired;
  return {};
}

Outcome<void> Janitor::remove_old_receipts(kv::KeyRange range) {
  const auto visit = [&](std::vector<kv::ScannedRow> rows) -> Outcome<void> {
    JobBatch batch;
    for (kv::ScannedRow& row : rows) {
      if (!is_over(context_, row.value)) continue;
      batch.add(version_is(row.key, row.value.version), {{row.key, std::nullopt}});
    }
    if (batch.change_count() == 0) return {};
    TRY(context_.store.execute(batch.take(), deadline()));
    return {};
  };
  return for_each_page(std::move(range), kSizeOctets, visit);
}

}  // namespace keelson::api::dynamodb
