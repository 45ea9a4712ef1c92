// Reads the file that keelson-check is given.
#pragma once

#include <string>

#include "core/base/result.h"

namespace keelson::checker {

// Returns the text in UTF-8, unpacked if it is in gzip format. The path "-" is standard input.
// Errors: invalid_argument: the file is unreadable, or its text is larger than 2 GiB.
Result<std::string> read_history_file(const std::string& path);

}  // namespace keelson::checker
