// Operations on many items, each for itself: BatchGetItem and BatchWriteItem.
#pragma once

#include "core/dynamodb/store/call.h"

namespace keelson::api::dynamodb {

Answer batch_get_item(const Context& context, const Call& call);
Answer batch_write_item(const Context& context, const Call& call);

}  // namespace keelson::api::dynamodb
