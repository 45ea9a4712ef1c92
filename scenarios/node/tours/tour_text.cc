// Tested by tests/scenarios/node/tours/tours_test.cc.
#include "scenarios/node/tours/tour_text.h"

#include <algorithm>

#include "core/base/number.h"
#include "core/base/text.h"
#include "core/digest/checksums.h"
#include "core/http/json.h"

namespace keelson::scenarios::tours {

namespace {

std::string_view take(std::string_view& text, std::size_t bytes) {
  const std::string_view taken = text.substr(0, bytes);
  text.remove_prefix(taken.size());
  return taken;
}

bool skip(std::string_view& text, std::string_view prefix) {
  return text.starts_with(prefix) && !take(text, prefix.size()).empty();
}

std::string take_name(std::string_view& text) {
  return std::string(take(text, text.find_first_not_of("abcdefghijklmnopqrstuvwxyz_0123456789")));
}

Result<std::string_view> take_argument(std::string_view& text) {
  int depth = 1;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '(') ++depth;
    if (text[at] == ')' && --depth == 0) return take(text, at + 1).substr(0, at);
  }
  return Error{ErrorCode::invalid_argument, "a function lacks its closing parenthesis"};
}

std::string repeated(std::size_t times, const std::string& piece) {
  const std::size_t bytes = times * piece.size();
  std::string text = piece;
  while (text.size() < bytes) text += text;
  text.resize(bytes);
  return text;
}

// Each copy of the piece has its number in place of '@'.
std::string numbered(std::size_t times, std::string_view piece, std::string_view separator) {
  std::string text;
  for (std::size_t number = 1; number <= times; ++number) {
    if (number > 1) text += separator;
    for (std::string_view rest = piece; !rest.empty();) {
      text += take(rest, rest.find('@'));
      if (skip(rest, "@")) text += std::to_string(number);
    }
  }
  return text;
}

Result<std::string> call_function(const std::string& name, const std::string& argument) {
  if (name == "quote") return api::json_quote(argument);
  if (name == "line") return argument + "\r\n";
  if (const auto bytes = api::base64_decode(argument); bytes && name == "bytes") return *bytes;
  const auto [count, piece] = cut(argument, ",");
  const auto times = parse_number<std::size_t>(count);
  if (times && name == "repeat") return repeated(*times, piece);
  if (times && name == "series") return numbered(*times, piece, "");
  if (times && name == "list") return numbered(*times, piece, ",");
  return Error{ErrorCode::invalid_argument, "cannot evaluate $" + name + "(" + argument + ")"};
}

std::string_view take_literal(std::string_view& pattern) {
  return take(pattern, std::min(pattern.find("..."), pattern.find("$>")));
}

bool starts_with_pattern(std::string_view pattern, std::string_view text, Variables& variables) {
  if (pattern.empty()) return true;
  if (skip(pattern, "...")) return find_pattern(pattern, text, variables);
  if (skip(pattern, "$>")) {
    const std::string name = take_name(pattern);
    variables[name] = take(text, text.find(pattern.empty() ? '\n' : pattern.front()));
  } else if (!skip(text, take_literal(pattern))) {
    return false;
  }
  return starts_with_pattern(pattern, text, variables);
}

}  // namespace

std::string substitute(std::string_view text, const Variables& variables) {
  std::string result;
  while (true) {
    result += take(text, text.find('$'));
    if (!skip(text, "$")) return result;
    const std::string name = skip(text, "$") ? "$" : take_name(text);
    const auto found = variables.find(name);
    result += found == variables.end() ? "$" + name : found->second;
  }
}

Result<std::string> expand(std::string_view text, const Variables& variables) {
  std::string result;
  while (true) {
    result += take(text, text.find('$'));
    if (!skip(text, "$")) return result;
    const std::string name = skip(text, "$") ? "" : take_name(text);
    if (name.empty()) {
      result += '$';
    } else if (skip(text, "(")) {
      TRY(const std::string_view written, take_argument(text));
      TRY(const std::string argument, expand(written, variables));
      TRY(const std::string value, call_function(name, argument));
      result += value;
    } else if (variables.contains(name)) {
      result += variables.at(name);
    } else {
      return Error{ErrorCode::invalid_argument, "$" + name + " has no value"};
    }
  }
}

bool find_pattern(std::string_view pattern, std::string_view text, Variables& variables) {
  const std::string_view first = take_literal(pattern);
  for (auto at = text.find(first); at != std::string_view::npos; at = text.find(first, at + 1)) {
    if (starts_with_pattern(pattern, text.substr(at + first.size()), variables)) return true;
  }
  return false;
}

std::pair<std::string, std::string> cut(std::string_view text, std::string_view separator) {
  const std::string_view before = take(text, text.find(separator));
  skip(text, separator);
  return {std::string(without_margins(before)), std::string(without_margins(text))};
}

std::vector<std::string> split(std::string_view text, std::string_view separator) {
  std::vector<std::string> parts;
  for (bool has_more = !text.empty(); has_more; has_more = skip(text, separator)) {
    parts.emplace_back(without_margins(take(text, text.find(separator))));
  }
  return parts;
}

}  // namespace keelson::scenarios::tours
