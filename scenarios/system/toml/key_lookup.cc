// Finds keys and tables among the rows of key_table.cc.
// Tested by tests/scenarios/programs/test_keys.py.
#include <algorithm>

#include "core/base/check.h"
#include "scenarios/system/toml/key_table.h"

namespace keelson::programs {

namespace {

void collect_tables(const KeyTable& table, std::vector<const KeyTable*>& into) {
  if (std::ranges::count(into, &table) > 0) return;
  into.push_back(&table);
  for (const KeyTable* shared : table.shares) collect_tables(*shared, into);
  for (const Key& key : table.keys) {
    if (key.table != nullptr) collect_tables(*key.table, into);
  }
}

}  // namespace

std::vector<const Key*> KeyTable::all_keys() const {
  std::vector<const Key*> all;
  for (const KeyTable* shared : shares) {
    for (const Key* key : shared->all_keys()) all.push_back(key);
  }
  for (const Key& key : keys) all.push_back(&key);
  return all;
}

const Key* KeyTable::find(std::string_view name) const {
  for (const Key* key : all_keys()) {
    if (key->name == name) return key;
  }
  return nullptr;
}

Texts KeyTable::names() const {
  Texts all;
  for (const Key* key : all_keys()) all.push_back(key->name);
  return all;
}

std::vector<const KeyTable*> all_key_tables() {
  std::vector<const KeyTable*> all;
  collect_tables(top_level_keys(), all);
  return all;
}

const KeyTable& key_table(std::string_view id) {
  const std::vector<const KeyTable*> all = all_key_tables();
  const auto found = std::ranges::find(all, id, &KeyTable::id);
  CHECK(found != all.end());
  return **found;
}

}  // namespace keelson::programs
