// The list of known failures: a text file in the user's repository. Its failures are counted, and
// fail nothing. docs/testing/known-failures.md is the manual.
//
//   line  = [ entry ] [ "#" comment ]         a comment begins the line, or follows a blank
//   entry = fingerprint [ "; says: " cause ] [ "; needs: " need ] [ "; rate: " N " of " M ]
//         | "timing assumption"
//
// In an entry, "\#" stands for "#".
#pragma once

#include <string>

#include "core/base/result.h"
#include "scenarios/base/verdict/policy.h"

namespace keelson::simulate {

inline constexpr const char* kKnownFailuresFile = "keelson-known.txt";

// Returns the file's text in UTF-8, with "\n" as its line ends. Errors: invalid_argument.
Result<std::string> read_list_as_text(const std::string& path);
std::string as_line_of_list(const std::string& entry, sim::Rate rate = {});

// Reads the list at Policy::path_of_list, which may be "none". If that is empty, the list is that
// of KEELSON_KNOWN, or the nearest kKnownFailuresFile of the repository. Errors: invalid_argument.
Result<void> read_known_failures(scenarios::Policy& policy, bool may_be_missing);

}  // namespace keelson::simulate
