// What deleted tables and indexes leave behind until the janitor has removed it, and what is known
// of the size of tables.
#pragma once

#include <optional>

#include "core/dynamodb/store/call.h"
#include "core/dynamodb/store/table.h"
#include "core/dynamodb/store/table_definition.h"
#include "core/kv/key_range.h"

namespace keelson::api::dynamodb {

// To be written in the batch that deletes the table, or the index.
kv::Mutation leave_table_behind(const Table& table);
kv::Mutation leave_index_behind(const Table& table, const Index& index);

// What a row among left_behind_keys() says is to be removed. Errors: corrupt.
Result<std::vector<kv::KeyRange>> ranges_left_behind(BytesView key, BytesView value);

// As the janitor has last counted it.
Outcome<TableSize> read_size(const Context& context, const Table& table, Deadline deadline);
kv::Mutation write_size(const Table& table, const TableSize& size);

}  // namespace keelson::api::dynamodb
