// The operands and types that a test may compare, whatever the source of the test: an expression,
// an older member or PartiQL.
#pragma once

#include <string_view>

#include "core/base/result.h"
#include "core/dynamodb/expressions/expression.h"

namespace keelson::api::dynamodb {

// "=", "BETWEEN", "begins_with", …
std::string_view name_of(Test::Kind kind);
// The function of that name that holds or does not, or nullptr.
const Test::Kind* find_function(std::string_view name);
// The comparator of that sign ("=", "<>", …), or nullptr.
const Test::Kind* find_comparator(std::string_view sign);

// Errors: invalid_argument, in DynamoDB's words: operands of a number, a type or an order that the
// test does not take.
Result<void> check_test(const Test& test);

// "Incorrect operand type for operator or function; …"
Error wrong_operand(std::string_view operation, std::string_view type);

// The size of a value: characters of a string, octets of a binary, elements of all others. Errors:
// invalid_argument: a type that has none.
Result<AttributeValue> size_as_value(const AttributeValue& value);

}  // namespace keelson::api::dynamodb
