// Tested by tests/tools/test_command.py.
#include "scenarios/base/secrets.h"

#include <algorithm>
#include <cctype>

namespace keelson::scenarios {

namespace {

// A shorter value is a placeholder such as "test", and would also match ordinary words.
constexpr std::size_t kShortestSecret = 6;

bool has_password_in_url(std::string_view value) {
  const std::size_t scheme = value.find("://");
  if (scheme == value.npos) return false;
  value.remove_prefix(scheme + 3);
  return value.find('@') < value.find('/') || has_password_in_url(value);
}

}  // namespace

bool looks_secret(std::string_view name, std::string_view value) {
  constexpr std::string_view kMarks[] = {"TOKEN_", "SECRET",     "PASSW",  "PASSPHRASE", "_PASS_",
                                         "KEY_",   "CREDENTIAL", "_AUTH_", "COOKIE"};
  std::string words = "_";
  for (const unsigned char each : name) words += static_cast<char>(std::toupper(each));
  words += '_';
  const auto is_in_name = [&](std::string_view mark) { return words.contains(mark); };
  return value.size() >= kShortestSecret &&
         (std::ranges::any_of(kMarks, is_in_name) || has_password_in_url(value));
}

std::string without_secrets(std::string text,
                            const std::map<std::string, std::string>& environment) {
  for (const auto& [name, value] : environment) {
    if (!looks_secret(name, value)) continue;
    for (std::size_t at = 0; (at = text.find(value, at)) != text.npos; at += name.size() + 1) {
      text.replace(at, value.size(), std::string(1, '$').append(name));
    }
  }
  return text;
}

}  // namespace keelson::scenarios
