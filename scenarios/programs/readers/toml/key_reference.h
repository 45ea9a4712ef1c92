// Describes the keys of key_table.h for people and for editors.
#pragma once

#include <string>

namespace keelson::programs {

// Returns the page docs/reference/keys.md.
std::string key_reference();

// Returns a JSON Schema (draft 7) of a scenario file.
std::string key_schema();

}  // namespace keelson::programs
