// ItemHistory: the states that DynamoDB items had before their recent writes, from which eventually
// consistent reads are answered. Each state was read from the node, so it has really existed.
#pragma once

#include <boost/json/fwd.hpp>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/aws_faults/upstream.h"
#include "core/dynamodb/partiql/partiql_parser.h"
#include "core/dynamodb/store/table.h"

namespace keelson::aws_faults {

// Returns the item's key as JSON that is the same however the client spelt its values, or an empty
// text if the item has no valid key.
std::string key_text(const api::dynamodb::Table& table, const api::dynamodb::Item& item);
// Returns an empty item if the JSON is not a valid one.
api::dynamodb::Item item_of(const boost::json::value& attributes);
// Reads the members Statement and Parameters.
std::optional<api::dynamodb::PartiqlStatement> statement_in(const boost::json::value& entry);

// The methods that take a call suspend.
class ItemHistory {
 public:
  struct ItemName {
    std::string table;
    std::string key;  // From key_text().

    auto operator<=>(const ItemName&) const = default;
  };
  struct State {
    ItemName name;
    Instant replaced_at;
    api::dynamodb::Item item;  // Empty: the item did not exist.
    bool is_from_partiql;
  };

  // The references outlive this object.
  ItemHistory(const Clock& clock, const Upstream& node) : clock_(clock), node_(node) {}

  // Returns a table that has only its name, keys and indexes, or nothing if it does not exist.
  std::optional<api::dynamodb::Table> schema_of(const Call& call, const std::string& table);
  // Returns one name for each entry of the call. Its key is empty unless it names one valid item.
  std::vector<ItemName> items_named_by(const Call& call);
  // Call this before the write is carried out.
  void remember_items_of(const Call& call);
  // Call this when a table is created, changed or deleted.
  void forget_table(const std::string& table);

  // The oldest is first.
  const std::deque<State>& recent_states();

 private:
  ItemName item_named_by(const Call& call, const api::dynamodb::PartiqlStatement& statement);

  const Clock& clock_;
  const Upstream& node_;
  std::map<std::string, api::dynamodb::Table> schemas_;
  std::deque<State> states_;
};

}  // namespace keelson::aws_faults
