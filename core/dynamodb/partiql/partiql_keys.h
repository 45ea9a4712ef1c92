// Finds out from the keys in a condition where its items are. A SELECT reads only what they name:
// some partitions, whole or in part. Without a partition key it reads everything.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/partiql/partiql_parser.h"
#include "core/dynamodb/store/row_pages.h"
#include "core/dynamodb/store/table.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

// Every row that `where` holds for is in one of these ranges. They are disjoint, and in the order
// that ORDER BY asks for, or else that of the keys. Errors: ValidationException: a key of another
// type than the table's, an order that cannot be had, more than 50 ranges.
Outcome<RowPlaces> find_selected(const RowSpace& space, const PartiqlStatement& select);

// The key that `where` demands by "=" and AND, for a statement about one item. `is_alone` says that
// it demands nothing else.
struct DemandedKey {
  Item key;
  bool is_alone = false;
};
// Errors: ValidationException: one part has no value, or two.
Outcome<DemandedKey> find_key(const Table& table, const Condition& where);

}  // namespace keelson::api::dynamodb
