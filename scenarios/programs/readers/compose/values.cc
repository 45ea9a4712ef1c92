// Tested by tests/scenarios/compose/test_reader.py.
#include "scenarios/programs/readers/compose/values.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <csignal>
#include <optional>
#include <utility>

#include "core/base/number.h"
#include "core/base/text.h"
#include "scenarios/base/printed_text.h"

namespace keelson::compose {

namespace {

using namespace std::chrono_literals;

// Takes a number and its unit, such as "1.5s", off the front.
std::optional<Duration> take_time_part(std::string_view& text) {
  constexpr std::pair<std::string_view, Duration> kUnits[] = {
      {"ns", 1ns}, {"us", 1us}, {"\u00b5s", 1us}, {"ms", 1ms}, {"s", 1s},
      {"m", 1min}, {"h", 1h},   {"d", 24h},       {"w", 168h}};
  constexpr Duration kLongest = 24h * 365;
  const std::string number(text.substr(0, text.find_first_not_of("0123456789.")));
  text.remove_prefix(number.size());
  const Words parts = split_at(number, '.');
  const auto whole = parse_number<std::int64_t>("0" + parts[0]);
  if (!whole || number.empty() || number == "." || parts.size() > 2) return std::nullopt;
  for (auto [name, unit] : kUnits) {
    if (!text.starts_with(name)) continue;
    text.remove_prefix(name.size());
    if (*whole > kLongest / unit) return std::nullopt;
    Duration time = *whole * unit;
    for (const char digit : parts.size() == 2 ? parts[1] : "") time += (digit - '0') * (unit /= 10);
    return time;
  }
  return std::nullopt;
}

// Returns what a backslash and this letter stand for in a command. A substitution keeps both.
std::string unescaped(char letter, char closing) {
  if (closing == ')' || closing == '`') return {'\\', letter};
  return {letter == 'n' ? '\n' : letter == 't' ? '\t' : letter};
}

// Adds a letter to a word of a command. Quotes are dropped, and `...` and $(...) stay as they are.
// False: it is a parenthesis that Compose refuses.
bool add_letter(char letter, char& closing, std::string& word) {
  const bool is_quote = letter == '"' || letter == '\'';
  if (closing != 0) {
    if (letter == '(' && closing == ')') return false;
    if (letter != closing || !is_quote) word += letter;
    if (letter == closing) closing = 0;
    return true;
  }
  if (letter == ')' || (letter == '(' && !word.ends_with('$'))) return false;
  if (is_quote || letter == '`') closing = letter;
  if (letter == '(') closing = ')';
  if (!is_quote) word += letter;
  return true;
}

}  // namespace

Error refusal(const Node& node, std::string_view what) {
  return node.error(fmt::format("'{}' {}", node.key, what));
}

Result<bool> as_flag(const Node& node) {
  const std::string word = in_lower_case(node.text);
  if (word == "true" || word == "yes" || word == "y" || word == "on") return true;
  if (node.is_null() || word == "false" || word == "no" || word == "n" || word == "off")
    return false;
  return refusal(node, "must be true or false");
}

Result<std::uint32_t> as_count(const Node& node) {
  const auto number = parse_number<std::uint32_t>(node.is_null() ? "0" : node.text);
  if (!number) return refusal(node, "must be a whole number that is not negative");
  return *number;
}

Result<Duration> as_duration(const Node& node) {
  Duration sum = {};
  if (node.is_null() || node.text == "0") return sum;
  std::string_view text = node.text;
  do {
    const std::optional<Duration> part = take_time_part(text);
    if (!part || sum > 24h * 365) return refusal(node, "must be a time such as 10s or 1m30s");
    sum += *part;
  } while (!text.empty());
  return sum;
}

Result<int> as_signal(const Node& node) {
  constexpr std::string_view kNames =
      "hup int quit ill trap abrt bus fpe kill usr1 segv usr2 pipe alrm term stkflt chld cont stop "
      "tstp ttin ttou urg xcpu xfsz vtalrm prof winch io pwr sys";
  constexpr int kFirstRealTime = 34, kLast = 64;
  std::string name = in_lower_case(node.text);
  if (name.starts_with("sig")) name.erase(0, 3);
  const Words names = split_at(kNames, ' ');
  const auto found = std::ranges::find(names, name);
  if (found != names.end()) return static_cast<int>(found - names.begin()) + SIGHUP;
  const bool is_real_time = name.starts_with("rtmin+");
  const auto number = parse_number<std::uint8_t>(is_real_time ? name.substr(6) : name);
  const int signal = number ? *number + (is_real_time ? kFirstRealTime : 0) : 0;
  if (signal < 1 || signal > kLast) return refusal(node, "must be a signal such as SIGINT");
  return signal;
}

Words texts_of(const Node& list) {
  Words texts;
  for (const Node& item : list.items) texts.push_back(item.text);
  return texts;
}

Result<Words> split_command(const Node& command) {
  const std::string& text = command.text;
  Words words;
  bool is_in_word = false;
  char closing = 0;  // It ends the quote or the substitution that is open.
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char letter = text[at];
    if (closing == 0 && std::string_view(";&|<>").contains(letter)) {
      // The number in "2>file" belongs to the redirection.
      if (letter == '>' && is_in_word && parse_number(words.back())) words.pop_back();
      break;
    }
    if (closing == 0 && std::isspace(static_cast<unsigned char>(letter)) != 0) {
      is_in_word = false;
      continue;
    }
    if (!std::exchange(is_in_word, true)) words.emplace_back();
    if (letter == '\\' && closing != '\'') {
      if (++at == text.size()) return refusal(command, "ends with a backslash");
      words.back() += unescaped(text[at], closing);
    } else if (!add_letter(letter, closing, words.back())) {
      return refusal(command, "has a parenthesis outside quotes; a shell needs sh -c '...'");
    }
  }
  if (closing != 0) return refusal(command, fmt::format("lacks a closing {}", closing));
  return words;
}

std::string in_lower_case(std::string text) {
  return scenarios::in_lower_case(std::move(text));
}

Words split_at(std::string_view text, char separator) {
  Words parts(1);
  for (const char letter : text) {
    if (letter == separator) {
      parts.emplace_back();
    } else {
      parts.back() += letter;
    }
  }
  return parts;
}

Result<void> check_keys(const Node& map, std::string_view known) {
  if (!map.is_null() && !map.is_map()) return refusal(map, "must be a mapping");
  const Words words = split_at(known, ' ');
  for (const Node& item : map.items) {
    if (item.key.starts_with("x-") || std::ranges::count(words, item.key) > 0) continue;
    const std::string meant = nearest(item.key, words);
    return refusal(item, fmt::format("is not a key of {}{}",
                                     map.key.empty() ? "a Compose file" : "'" + map.key + "'",
                                     meant.empty() ? "" : "; did you mean '" + meant + "'?"));
  }
  return {};
}

}  // namespace keelson::compose
