// The key condition of a Query: which rows of a table or an index it means.
#pragma once

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/refusal.h"
#include "core/kv/key_range.h"

namespace keelson::api::dynamodb {

struct KeyedRows {
  AttributeValue partition_key;
  kv::KeyRange range;
};

// Errors: ValidationException: the condition is not "partition key = value", with or without one
// test of the sort key, or a value has another type than its attribute.
Outcome<KeyedRows> find_rows(const RowSpace& rows, const Condition& condition);

}  // namespace keelson::api::dynamodb
