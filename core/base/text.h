// Text, which is UTF-8 throughout. docs/reference/text-files.md has the rules for users' files.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace keelson {

// Returns the text of a user's file, without a UTF-8 signature. Its lines end with LF or CRLF.
// Errors: invalid_argument, whose message names `file` and the command that converts it.
Result<std::string> utf8_text(std::string bytes, std::string_view file);

// Returns what follows the UTF-8 signature, for a file whose values may be any bytes: a secret, or
// a file that has paths. Errors: as above, but only if the file begins with the mark of UTF-16.
Result<std::string> bytes_after_signature(std::string bytes, std::string_view file);

// Some editors and libraries begin UTF-8 with a signature, the byte-order mark U+FEFF.
std::string_view without_signature(std::string_view text);

// Overlong forms and surrogates are not UTF-8.
bool is_utf8(std::string_view bytes);

// Returns the text with U+FFFD in place of each byte that is not part of well-formed UTF-8. This
// keeps JSON and XML readable when they quote a path, a client's bytes, or half a character.
std::string to_valid_utf8(std::string text);

// These two change only the letters of ASCII, whatever the locale is.
constexpr char to_lower_letter(char letter) {
  return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
}
std::string to_lower(std::string_view text);

// Without the blanks and line ends around it, which editors and shells add to a secret.
std::string_view without_margins(std::string_view text);

// The one of `words` that was probably meant by `word`, which is none of them: it differs in letter
// case, in "_" for "-", or in a letter or two. Empty: none is near.
std::string nearest(std::string_view word, const std::vector<std::string>& words);

}  // namespace keelson
