// The condition behind WHERE. The grammar is in partiql_parser.h.
#pragma once

#include "core/dynamodb/expressions/expression.h"
#include "core/dynamodb/partiql/partiql_reader.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

// Takes what follows WHERE. Errors: ValidationException: it is malformed, or a test does not take
// its operands.
Outcome<Condition> take_condition(PartiqlReader& reader);

// "Unrecognized function: …", for the call that is next.
Refusal unknown_function(const PartiqlReader& reader);

// "The expression contains too many operators; …" if they are.
Outcome<void> check_operators(std::size_t count);

}  // namespace keelson::api::dynamodb
