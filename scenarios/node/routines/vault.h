// The vault: objects, items and messages that lie on the disks while those are damaged. Each record
// has its name in its key and in its value, so an oracle can tell which rows belong to it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "core/kv/rows.h"
#include "scenarios/node/routines/routine.h"

namespace keelson::scenarios {

struct Vault {
  // A value of this size and more lies outside the database's pages.
  static constexpr std::size_t kLargeBytes = 1000;

  static bool owns(const kv::Row& row);
  // This row has no good copy any more. Its record may fail, unless the row can be derived.
  void give_up(const kv::Row& row);

  std::function<void()> accept_losses;  // It asks the operator for that, and does not wait.
  // It says which node had a good copy of the record, from which entry, and in which file.
  std::function<std::string(const std::string& name)> name_good_copy;
  bool is_damaged = false;
  // The operator could not wait for the audit, because gaps held up the move of a shard.
  bool were_gaps_accepted = false;
  std::set<std::string> lost;              // The names of the records that may fail.
  std::map<std::string, Bytes> item_keys;  // It has the key in the store of each lost item.
  // The keys in the store of lost records that were answered as if they did not exist.
  std::set<Bytes> missing;
  // The values that the audit has read, of objects that are never overwritten.
  std::map<std::string, Bytes> objects;
};

// `vault` outlives the routine.
std::unique_ptr<Routine> vault_routine(const RoutineGround& ground, Vault& vault);

}  // namespace keelson::scenarios
