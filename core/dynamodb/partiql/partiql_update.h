// The changes behind SET of an UPDATE. The grammar is in partiql_parser.h.
#pragma once

#include <cstddef>

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/partiql/partiql_reader.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

// Takes one change into `update`, and adds its operators to `operators`.
Outcome<void> take_change(PartiqlReader& reader, Update& update, std::size_t& operators);

}  // namespace keelson::api::dynamodb
