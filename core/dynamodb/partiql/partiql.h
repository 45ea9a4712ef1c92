// The operations that take PartiQL. Each statement is carried out by the operation that does the
// same without it: a put, an update, a deletion, or a read of what its keys name (partiql_keys.h).
#pragma once

#include "core/dynamodb/store/call.h"

namespace keelson::api::dynamodb {

Answer execute_statement(const Context& context, const Call& call);
Answer batch_execute_statement(const Context& context, const Call& call);
Answer execute_transaction(const Context& context, const Call& call);

}  // namespace keelson::api::dynamodb
