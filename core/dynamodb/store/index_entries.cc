// Tested by tests/core/dynamodb/index_test.cc.
#include "core/dynamodb/store/index_entries.h"

#include <algorithm>
#include <utility>

#include "core/dynamodb/store/table_keys.h"
#include "core/dynamodb/values/item_record.h"

namespace keelson::api::dynamodb {

namespace {

bool is_projected(const Table& table, const Index& index, const std::string& attribute) {
  return index.projection == Index::Projection::all || table.key.has(attribute) ||
         index.key.has(attribute) ||
         std::find(index.included.begin(), index.included.end(), attribute) != index.included.end();
}

}  // namespace

std::optional<Item> entry_of(const Table& table, const Index& index, const Item& item) {
  if (item.empty()) return std::nullopt;
  for (const std::string& name : index.key.names()) {
    const AttributeValue* const value = find(item, name);
    if (value == nullptr || !check_key_value(table, name, *value, index.name)) return std::nullopt;
  }
  if (index.projection == Index::Projection::all) return item;
  Item entry;
  for (const auto& [name, value] : item) {
    if (is_projected(table, index, name)) entry.emplace_hint(entry.end(), name, value);
  }
  return entry;
}

Outcome<void> check_index_keys(const Table& table, const Item& item) {
  for (const Index& index : table.indexes) {
    for (const std::string& name : index.key.names()) {
      const AttributeValue* const value = find(item, name);
      if (value != nullptr) TRY(check_key_value(table, name, *value, index.name));
    }
  }
  return {};
}

bool EntryChange::is_move(const Table& table) const {
  if (!before || !after) return false;
  const RowSpace entries{table, &index};
  return entries.row_key(*before) != entries.row_key(*after);
}

void EntryChange::append_to(const Table& table, std::vector<kv::Mutation>& mutations) const {
  if (!is_needed()) return;
  const RowSpace entries{table, &index};
  if (before && (!after || is_move(table))) {
    mutations.push_back({entries.row_key(*before), std::nullopt});
  }
  if (after) mutations.push_back({entries.row_key(*after), encode_item(*after)});
}

std::vector<EntryChange> entry_changes(const Table& table, const Item& before, const Item& after) {
  std::vector<EntryChange> changes;
  for (const Index& index : table.indexes) {
    EntryChange change{index, entry_of(table, index, before), entry_of(table, index, after)};
    if (change.is_needed()) changes.push_back(std::move(change));
  }
  return changes;
}

}  // namespace keelson::api::dynamodb
