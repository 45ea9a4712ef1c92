// Tested by tests/core/dynamodb/tables_test.cc.
#include "core/dynamodb/store/table_store.h"

#include "core/dynamodb/store/table_keys.h"

namespace keelson::api::dynamodb {

namespace {

Refusal missing_table(std::string_view name) {
  return resource_not_found("Table: " + std::string(name));
}

}  // namespace

TableStore::TableStore(Scheduler& scheduler, kv::Store& store, RandomSource& random)
    : RecordStore(store, random, table_record_key, missing_table),
      own_memory_(std::make_unique<Memory>(scheduler)),
      memory_(*own_memory_) {}

Outcome<Table> TableStore::find(const std::string& name, Deadline deadline) {
  auto table = RecordStore::find(name, deadline);
  if (!table && table.error().type == ErrorType::resource_not_found) return resource_not_found();
  return table;
}

}  // namespace keelson::api::dynamodb
