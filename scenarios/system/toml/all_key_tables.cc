// Finds the tables among the rows of key_table.cc and cluster_keys.cc.
// Tested by tests/scenarios/programs/test_keys.py.
#include <algorithm>

#include "core/base/check.h"
#include "scenarios/system/toml/cluster_keys.h"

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

std::vector<const KeyTable*> all_key_tables() {
  std::vector<const KeyTable*> all;
  collect_tables(top_level_keys(), all);
  collect_tables(cluster_file_keys(), all);
  return all;
}

const KeyTable& key_table(std::string_view id) {
  const std::vector<const KeyTable*> all = all_key_tables();
  const auto found = std::ranges::find(all, id, &KeyTable::id);
  CHECK(found != all.end());
  return **found;
}

}  // namespace keelson::programs
