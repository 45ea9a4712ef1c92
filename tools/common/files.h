// Reads and writes the files that a user names on a command line. Nothing here throws. Every error
// is invalid_argument, and its message has the path and the reason.
#pragma once

#include <memory>
#include <ostream>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace keelson::files {

// Returns the exact bytes.
Result<std::string> read(const std::string& path);
// These two pass the bytes through utf8_text() and bytes_after_signature() of core/base/text.h.
Result<std::string> read_text(const std::string& path);
Result<std::string> read_after_signature(const std::string& path);

Result<void> write(const std::string& path, std::string_view text);
// Opens the file for output that comes bit by bit.
Result<std::unique_ptr<std::ostream>> create(const std::string& path);

// Checks that write() would succeed, without changing the file. A command calls this before long
// work, so that the result is not lost. An empty path means "no file" and passes.
Result<void> check_writable(const std::string& path);

// Creates the directory if it is missing, and checks that files can be created in it. An empty path
// means "no directory" and passes.
Result<void> prepare_directory(const std::string& path);

// Checks that the path names a program that this user may run.
Result<void> check_executable(const std::string& path);

}  // namespace keelson::files
