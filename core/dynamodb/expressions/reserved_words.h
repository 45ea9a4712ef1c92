// The words that cannot stand in an expression as the name of an attribute.
#pragma once

#include <string_view>

namespace keelson::api::dynamodb {

// Without regard to case.
bool is_reserved_word(std::string_view word);

}  // namespace keelson::api::dynamodb
