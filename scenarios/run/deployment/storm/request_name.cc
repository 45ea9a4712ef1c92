// Tested by tests/scenarios/programs/test_aimed_resets.py.
#include "scenarios/run/deployment/storm/request_name.h"

#include <algorithm>
#include <cctype>

namespace keelson::programs {

namespace {

// Returns an empty text if the mark is missing.
std::string_view text_after(std::string_view text, char mark) {
  const std::size_t at = text.find(mark);
  return at == std::string_view::npos ? "" : text.substr(at + 1);
}

bool is_plain_text(std::string_view text) {
  return std::ranges::all_of(text, [](char each) {
    return (each >= ' ' && each <= '~') || each == '\t' || each == '\r' || each == '\n';
  });
}

// Returns the first word in capitals.
std::string verb_of_command(std::string_view command) {
  constexpr std::size_t kMaxLetters = 20;
  command.remove_prefix(std::min(command.find_first_not_of(" \t\r\n"), command.size()));
  std::string verb;
  for (const char each : command.substr(0, kMaxLetters)) {
    const auto letter = static_cast<unsigned char>(each);
    if (letter > 'z' || (std::isalpha(letter) == 0 && letter != '_')) break;
    verb += static_cast<char>(std::toupper(letter));
  }
  return verb.size() < 2 ? kUnnamedRequest : verb;
}

// Keeps the first three segments of the path. One with a digit is an id, and becomes '#'.
std::string route_of_target(std::string_view target) {
  constexpr std::size_t kMaxBytes = 60;
  target = target.substr(0, std::min(target.find_first_of(" ?\t\r"), kMaxBytes));
  std::string route;
  for (int count = 0; count < 3 && !target.empty(); ++count) {
    const std::string_view segment = target.substr(0, target.find('/', 1));
    const bool is_version = segment.size() == 3 && segment[1] == 'v';
    const bool has_digit = segment.find_first_of("0123456789") != std::string_view::npos;
    route += has_digit && !is_version ? "/#" : segment;
    target.remove_prefix(segment.size());
  }
  return route;
}

}  // namespace

std::string name_of_request(std::string_view bytes) {
  if (bytes.size() > 5) {
    const std::string_view body = bytes.substr(5);
    // PostgreSQL has a type and a length. A statement to prepare follows its name.
    if (bytes[0] == 'Q' && bytes[1] == 0) return verb_of_command(body);
    if (bytes[0] == 'P' && bytes[1] == 0) return verb_of_command(text_after(body, '\0'));
    // MySQL has a length, the packet's number and COM_QUERY, and may then count attributes.
    if (bytes[2] == 0 && bytes[3] == 0 && bytes[4] == 3) {
      return verb_of_command(body.substr(body.size() > 2 && body[0] == 0 ? 2 : 0));
    }
  }
  const std::string_view line = bytes.substr(0, bytes.find('\n'));
  if (!is_plain_text(line)) return kUnnamedRequest;
  if (line.starts_with('*')) return verb_of_command(text_after(text_after(bytes, '\n'), '\n'));
  if (line.find(" HTTP/1.") == std::string_view::npos) return verb_of_command(line);
  return verb_of_command(line) + " " + route_of_target(text_after(line, ' '));
}

}  // namespace keelson::programs
