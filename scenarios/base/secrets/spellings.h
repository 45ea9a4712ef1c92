// Finds a value in text, although a program or the simulator has escaped, encoded or shortened it.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

namespace keelson::scenarios {

// A shorter text is a placeholder such as "test", and would also match ordinary words.
inline constexpr std::size_t kShortestSecret = 6;

// Returns the value and the texts that give it away: each of its lines, what a fingerprint keeps of
// those, and Base64. None is shorter than kShortestSecret.
std::set<std::string> forms_of(std::string_view value);

// Returns the size of the longest spelling of `form` that begins at `text[at]`, or 0. Its bytes may
// be escaped as in C, JSON, a shell, a URL or XML, and "..." may stand for its start or its end.
// REQUIRES: at < text.size(), and the form is not empty.
std::size_t size_of_spelling(std::string_view text, std::size_t at, std::string_view form);

}  // namespace keelson::scenarios
