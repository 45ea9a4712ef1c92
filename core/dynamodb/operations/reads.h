// The operations that read many items: Query and Scan.
#pragma once

#include <functional>

#include "core/dynamodb/expressions/request_expressions.h"
#include "core/dynamodb/store/call.h"
#include "core/dynamodb/store/row_pages.h"
#include "core/dynamodb/store/table_keys.h"

namespace keelson::api::dynamodb {

Answer query(const Context& context, const Call& call);
Answer scan(const Context& context, const Call& call);

// A Scan of the request's table or index that reads only what `find_selected` names, and takes its
// condition and its projection from `expressions`.
using FindSelected = std::function<Outcome<RowPlaces>(const RowSpace&)>;
Answer read_selected(const Context& context, const Call& call, RequestExpressions expressions,
                     const FindSelected& find_selected);

}  // namespace keelson::api::dynamodb
