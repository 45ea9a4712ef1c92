// The operations on one item.
#pragma once

#include <boost/json/fwd.hpp>

#include "core/dynamodb/store/call.h"
#include "core/dynamodb/store/item_writer.h"

namespace keelson::api::dynamodb {

Answer put_item(const Context& context, const Call& call);
Answer get_item(const Context& context, const Call& call);
Answer update_item(const Context& context, const Call& call);
Answer delete_item(const Context& context, const Call& call);

// Carries out an action, and answers what the request wants to know of it (ReturnValues, …).
Answer write_item(const Context& context, const Call& call, ItemAction action);

// What PutItem, UpdateItem, DeleteItem, and the actions of a transaction have in common.
// `has_legacy`: it may have Expected in the place of a ConditionExpression.
Outcome<ItemAction> parse_action(const Members& request, ItemAction::Kind kind, bool has_legacy);

// ItemCollectionMetrics of a write; null if the table has no local index.
boost::json::value collection_metrics(const WrittenItem& item);

}  // namespace keelson::api::dynamodb
