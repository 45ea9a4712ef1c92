// Keeps JSON and XML answers readable when a message quotes a client's bytes, or half a character.
#pragma once

#include <string>

namespace keelson::api {

// Returns the text with U+FFFD in place of each byte that is not part of well-formed UTF-8.
std::string to_valid_utf8(std::string text);

}  // namespace keelson::api
