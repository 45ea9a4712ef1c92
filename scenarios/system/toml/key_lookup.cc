// Finds the keys of a table.
// Tested by tests/scenarios/programs/test_keys.py.
#include "scenarios/system/toml/key_table.h"

namespace keelson::programs {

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

std::vector<std::string> KeyTable::names() const {
  std::vector<std::string> all;
  for (const Key* key : all_keys()) all.push_back(key->name);
  return all;
}

}  // namespace keelson::programs
