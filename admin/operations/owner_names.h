// OwnerNames: what people call the tables and queues whose keys were counted
// (core/node/key_heat.h), and the objects and items in them. Keys have numbers in the place of
// names; catalogues have both. This file also names the row of a key, for reports of damage.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/aws/service_store.h"
#include "core/dynamodb/values/attribute_value.h"
#include "core/kv/store.h"
#include "core/node/key_owner.h"

namespace keelson::admin {

using OwnerId = std::pair<KeyOwner::Kind, Bytes>;

class OwnerNames {
 public:
  // The references outlive this object.
  OwnerNames(const Clock& clock, kv::Store& store) : clock_(clock), store_(store) {}

  // Reads the catalogues for those that are not known yet. Whoever is not there was deleted, and is
  // looked for no more. After a read that failed nobody is looked for in the next minute.
  void look_up(const std::set<OwnerId>& owners, Deadline deadline);

  // Empty: it is not known.
  std::string name_of(const OwnerId& owner) const;
  // An object's key, or the values of an item's key: "ann", or "ann, 2003". REQUIRES: the key has a
  // known_part().
  std::string words_of(BytesView key) const;

 private:
  struct Known {
    std::string name;
    std::vector<api::dynamodb::AttributeType> key_types = {};  // Of a table.
  };

  void read_tables(std::set<OwnerId>& wanted, Deadline deadline);
  void read_queues(std::set<OwnerId>& wanted, Deadline deadline);

  const Clock& clock_;
  kv::Store& store_;
  Instant may_look_at_{INT64_MIN};
  api::BoundedMap<OwnerId, Known> known_;
};

// What operators call the row of a key, for reports of damage.
// The function returns a text such as "object photos/cat.jpg" or "item people: ann", in printable
// ASCII. It reads catalogues for a second at most. The references outlive it.
std::function<std::string(BytesView key)> row_names(const Clock& clock, kv::Store& store);

}  // namespace keelson::admin
