// Reads the names of code: who wrote it, and how people spell it. A wrong guess at the author only
// makes a search slower.
#pragma once

#include <string>
#include <string_view>

#include "sim/kernel/source_line.h"

namespace keelson::packaged {

inline constexpr std::string_view kJavaScript = "JavaScript";

// Takes the path of a program or a shared library.
Author author_of_binary(const std::string& path);
// Returns the language that this program or shared library interprets, or "".
std::string_view language_of_binary(const std::string& path);
Author author_of_source(std::string_view path);
// Takes a symbol of C, C++ or Rust as it stands in the file.
Author author_of_symbol(std::string_view symbol);
// `root` is the folder of Go's standard library. It is empty in a build with -trimpath.
Author author_of_go(std::string_view function, std::string_view path, std::string_view root);

// True if `path` is `wanted`, or ends with it after a slash.
bool is_same_source(std::string_view path, std::string_view wanted);

// Makes the symbols of C++ and Rust readable.
// Returns a name like "shop::Till::sell", without any types. Other symbols stay as they are.
std::string readable_name(std::string_view symbol);

}  // namespace keelson::packaged
