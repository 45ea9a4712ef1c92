// Quoting for the command lines that reports print.
#pragma once

#include <string>
#include <string_view>

namespace keelson {

// Returns `text` as one word of a shell's command line.
inline std::string shell_word(std::string_view text) {
  if (text.find_first_of(" \t\n'\"\\$`!*?[](){}<>|&;#~") == std::string_view::npos) {
    return std::string(text);
  }
  std::string word = "'";
  for (const char letter : text) word += letter == '\'' ? "'\\''" : std::string(1, letter);
  return word + "'";
}

// The same for a path, which a program must not take for a flag.
inline std::string shell_path(std::string_view path) {
  return shell_word((path.starts_with('-') ? "./" : "") + std::string(path));
}

}  // namespace keelson
