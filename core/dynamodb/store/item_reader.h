// Reads items by their keys, all at one moment.
#pragma once

#include <string>
#include <vector>

#include "core/dynamodb/store/call.h"
#include "core/dynamodb/store/table.h"

namespace keelson::api::dynamodb {

struct WantedItem {
  std::string table;
  Item key;
};

struct FoundItem {
  Table table;
  Item item = {};  // Empty: there is none.
};

// In the order of `wanted`. Errors: ResourceNotFoundException, ValidationException for a key that
// is none of its table's.
Outcome<std::vector<FoundItem>> read_items(const Context& context,
                                           const std::vector<WantedItem>& wanted,
                                           Deadline deadline);

}  // namespace keelson::api::dynamodb
