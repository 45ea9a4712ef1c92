// Janitor: does what no request waits for. It enters old items in new indexes, removes what deleted
// tables and indexes have left, expired items and receipts, and counts how large tables are.
// It also numbers and trims the records of streams. Each job and each new index has its own fiber.
//
// The node that leads the default group does it. That two may believe to be the one is harmless:
// every change is on condition that what it was judged by is still so.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "core/aws/job_health.h"
#include "core/dynamodb/store/call.h"
#include "core/dynamodb/store/table.h"
#include "core/dynamodb/store/table_definition.h"
#include "core/kv/key_range.h"
#include "core/kv/store.h"
#include "core/runtime/task_group.h"

namespace keelson::api::dynamodb {

// For metrics and tests.
struct JanitorCounts {
  std::uint64_t entered = 0;  // Items, in new indexes.
  std::uint64_t expired = 0;  // Items that were removed.
};

class Janitor {
 public:
  // What `context` refers to, and `leadership`, outlive this object.
  // `may_have_tables` returns false if this node knows by itself that catalogue_keys() is empty.
  // The janitor then skips its round, whose reads would each need a quorum.
  Janitor(
      const Context& context, const kv::Leadership& leadership,
      std::function<bool()> may_have_tables = [] { return true; });

  void start();
  void stop() {
    fibers_.stop();
    fills_.clear();
  }

  // Suspend. Errors: those of the store; the rest is done by the next call.
  // What somebody may wait for: new indexes, and the remains of deleted tables.
  Outcome<void> work_off();
  // One pass over all tables: expired items and receipts, and sizes.
  Outcome<void> sweep();
  // Makes one pass over all streams: see tend_stream().
  Outcome<void> tend_streams();

  const JanitorCounts& counts() const { return counts_; }
  const JobHealth& health() const { return health_; }

 private:
  struct FullRow {
    Bytes key;
    kv::VersionedValue value;
  };

  Outcome<void> start_fills();
  Outcome<void> remove_left_behind();
  Outcome<void> remove_rows(kv::KeyRange range);
  Outcome<void> fill_index(const Table& table, const Index& index);
  Outcome<void> fill_from(const Table& table, const Index& index, std::uint32_t partition);
  Outcome<bool> enter(const Table& table, const Index& index, std::uint32_t partition,
                      const std::vector<FullRow>& rows);
  Outcome<std::vector<FullRow>> read_full_rows(std::vector<kv::ScannedRow> rows);
  Outcome<void> sweep_table(Table table);
  Outcome<void> remove_expired(Table& table, const std::vector<FullRow>& rows);
  Outcome<void> remove_if_expired(const Table& table, const FullRow& row);
  Outcome<void> remove_old_receipts(kv::KeyRange range);

  // Calls visit(table) -> Outcome<void> for all tables, also after one has failed.
  template <typename Visit>
  Outcome<void> for_each_table(const char* job, const Visit& visit);
  // Calls visit(rows) -> Outcome<void> for pages of the range's rows.
  template <typename Visit>
  Outcome<void> for_each_page(kv::KeyRange range, std::size_t value_octets, const Visit& visit);
  Deadline deadline() const;

  const Context context_;
  const kv::Leadership& leadership_;
  const std::function<bool()> may_have_tables_;
  JanitorCounts counts_;
  JobHealth health_;
  std::map<std::string, bool> fills_;  // By the job's name. True while the index has a fiber.
  TaskGroup fibers_;
};

}  // namespace keelson::api::dynamodb
