// Finds the assertions in Python sources. Python's SDK cannot declare an assertion before it is
// reached, so a harness puts its sources, or links to them, below /opt/antithesis/catalog.
#pragma once

#include <string_view>
#include <vector>

#include "scenarios/programs/description/system.h"

namespace keelson::programs {

inline constexpr const char* kCatalog = "/opt/antithesis/catalog";

// Returns the calls of the functions of `antithesis.assertions`, however they were imported, whose
// message is a constant string.
std::vector<DeclaredAssertion> assertions_in_python(std::string_view source);

// Returns the assertions of all .py files below the host's catalog.
std::vector<DeclaredAssertion> catalog_of(const Host& host);

}  // namespace keelson::programs
