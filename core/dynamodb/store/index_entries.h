// What the indexes of a table have of an item, and what must be written when it changes.
#pragma once

#include <optional>
#include <vector>

#include "core/dynamodb/store/table.h"
#include "core/dynamodb/values/attribute_value.h"
#include "core/kv/store.h"

namespace keelson::api::dynamodb {

// The attributes that the index has of the item. Nothing if the item is not in it: it lacks a key
// attribute of the index, or has one that cannot be its key.
std::optional<Item> entry_of(const Table& table, const Index& index, const Item& item);

// That no attribute of the item is unfit to be the key of an index. Errors: ValidationException.
Outcome<void> check_index_keys(const Table& table, const Item& item);

// How an index changes with its item.
struct EntryChange {
  const Index& index;
  std::optional<Item> before;
  std::optional<Item> after;

  bool is_needed() const { return before != after; }
  // Another key: one entry is removed, another one is written.
  bool is_move(const Table& table) const;
  void append_to(const Table& table, std::vector<kv::Mutation>& mutations) const;
};

// Empty items are none.
std::vector<EntryChange> entry_changes(const Table& table, const Item& before, const Item& after);

}  // namespace keelson::api::dynamodb
