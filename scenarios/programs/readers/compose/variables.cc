// Tested by tests/scenarios/compose/test_reader.py.
#include "scenarios/programs/readers/compose/variables.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <cctype>
#include <utility>

#include "core/base/number.h"
#include "core/base/text.h"

namespace keelson::compose {

namespace {

using images::invalid;
using scenarios::Secrets;

constexpr std::size_t kMaxValueBytes = std::size_t{4} << 20;

std::size_t name_length(std::string_view text) {
  if (text.empty() || std::isdigit(static_cast<unsigned char>(text[0])) != 0) return 0;
  const auto is_part = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '_';
  };
  return static_cast<std::size_t>(std::find_if_not(text.begin(), text.end(), is_part) -
                                  text.begin());
}

// `text` begins with "{". A default may have an opening brace of its own that it never closes.
std::size_t closing_brace(std::string_view text) {
  std::size_t open = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '{') ++open;
    if (text[at] == '}' && --open == 0) return at;
  }
  return text.rfind('}');
}

Result<std::string> expand(std::string_view text, const Variables& variables, Secrets& secrets,
                           int depth);

// `inside` is what stands between "${" and "}".
Result<std::string> expand_braces(std::string_view inside, const Variables& variables,
                                  Secrets& secrets, int depth) {
  const std::string name(inside.substr(0, name_length(inside)));
  std::string_view rest = inside.substr(name.size());
  const std::string* const found = take_variable(name, variables, secrets);
  std::string value = found != nullptr ? *found : "";
  if (!name.empty() && rest.empty()) return value;
  const bool is_set = rest.starts_with(':') ? !value.empty() : found != nullptr;
  if (rest.starts_with(':')) rest.remove_prefix(1);
  if (name.empty() || rest.find_first_of("-+?") != 0) {
    return invalid(
        fmt::format("'${{{}}}' is not a valid variable; write $$ for a dollar sign", inside));
  }
  if (rest[0] == '+' ? !is_set : is_set) return value;
  TRY(std::string other, expand(rest.substr(1), variables, secrets, depth + 1));
  if (rest[0] != '?') return other;
  return invalid(
      fmt::format("the variable {} needs a value{}{}", name, other.empty() ? "" : ": ", other));
}

Result<std::string> expand(std::string_view text, const Variables& variables, Secrets& secrets,
                           int depth) {
  if (depth > 64) return invalid("variables are nested more than 64 levels deep");
  std::string result;
  for (std::size_t dollar = text.find('$'); dollar != text.npos; dollar = text.find('$')) {
    result += text.substr(0, dollar);
    text.remove_prefix(dollar + 1);
    const bool has_braces = text.starts_with('{');
    const std::size_t end = has_braces ? closing_brace(text) : name_length(text);
    if (end == text.npos) return invalid("'${' has no closing brace; write $$ for a dollar sign");
    if (end == 0) {
      result += '$';
      if (text.starts_with('$')) text.remove_prefix(1);
      continue;
    }
    TRY(const std::string value,
        expand_braces(has_braces ? text.substr(1, end - 1) : text.substr(0, end), variables,
                      secrets, depth));
    result += value;
    if (result.size() > kMaxValueBytes) return invalid("a value expands to more than 4 MiB");
    text.remove_prefix(has_braces ? end + 1 : end);
  }
  return result + std::string(text);
}

std::string_view take_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(line.size());
  return line;
}

void skip(std::string_view& text, std::string_view letters) {
  text.remove_prefix(std::min(text.find_first_not_of(letters), text.size()));
}

// The value may span lines. Only double quotes know escapes and variables.
Result<std::string> take_quoted(std::string_view& text, const Variables& variables,
                                Secrets& secrets) {
  constexpr std::string_view kEscapes = "abfnrtv\\", kMeanings = "\a\b\f\n\r\t\v\\";
  const char quote = text[0];
  std::string value;
  for (std::size_t at = 1; at < text.size(); ++at) {
    if (text[at] == quote) {
      text.remove_prefix(at + 1);
      return quote == '"' ? expand(value, variables, secrets, 0) : value;
    }
    if (text[at] != '\\' || at + 1 == text.size()) {
      value += text[at];
      continue;
    }
    const char next = text[++at];
    if (next == quote) {
      value += next;
    } else if (const auto code = parse_number<std::uint8_t>(text.substr(at + 1, 3), 8);
               quote == '"' && next == '0' && code) {
      value += static_cast<char>(*code);
      at += 3;
    } else if (quote == '"' && kEscapes.contains(next)) {
      value += kMeanings[kEscapes.find(next)];
    } else {
      value += {quote == '"' && next == '$' ? '$' : '\\', next};
    }
  }
  return invalid("a quoted value does not end");
}

// Reads one assignment. `known` has the variables that values may use.
Result<void> take_assignment(std::string_view& text, const Variables& outer, bool is_raw,
                             Variables& known, Variables& set, Secrets& secrets) {
  if (text.starts_with("export ") || text.starts_with("export\t")) text.remove_prefix(7);
  const std::size_t end = std::min(text.find_first_of(is_raw ? "=\n" : "=:\n"), text.size());
  const std::string name(without_margins(text.substr(0, end)));
  if (name.empty() || name.find_first_of(" \t\"'$#") != name.npos) {
    return invalid(fmt::format("'{}' is not the name of a variable", name));
  }
  text.remove_prefix(end);
  if (text.empty() || text[0] == '\n') {
    if (const std::string* value = take_variable(name, outer, secrets)) set[name] = *value;
    return {};
  }
  text.remove_prefix(1);
  if (!is_raw) skip(text, " \t");
  std::string& value = set[name];
  if (is_raw) {
    value = take_line(text);
  } else if (text.starts_with('"') || text.starts_with('\'')) {
    TRY(value, take_quoted(text, known, secrets));
  } else {
    const std::string_view line = take_line(text);
    TRY(value, expand(without_margins(line.substr(0, line.find(" #"))), known, secrets, 0));
  }
  if (!outer.contains(name)) known[name] = value;
  return {};
}

}  // namespace

std::string value_or_empty(const Variables& variables, const std::string& name) {
  const auto found = variables.find(name);
  return found != variables.end() ? found->second : "";
}

const std::string* take_variable(const std::string& name, const Variables& variables,
                                 Secrets& secrets) {
  // These say where and how the project runs, and every caller has other values.
  const bool is_of_project = name == "PWD" || name == "COMPOSE_PROJECT_NAME";
  if (!is_of_project) return secrets.take(name, variables);
  return variables.contains(name) ? &variables.at(name) : nullptr;
}

Result<void> interpolate(Node& tree, const Variables& variables, Secrets& secrets) {
  for (Node& item : tree.items) TRY(interpolate(item, variables, secrets));
  if (tree.kind != Node::Kind::text) return {};
  Result<std::string> text = expand(tree.text, variables, secrets, 0);
  if (!text) return tree.error(text.error().message);
  tree.text = *std::move(text);
  return {};
}

Result<std::string> read_text_file(const images::Path& path) {
  TRY(std::string bytes, images::read_file(path, kMaxValueBytes));
  return utf8_text(std::move(bytes), path.string());
}

Result<Variables> read_env_file(const images::Path& path, const Variables& outer, bool is_raw,
                                const Variables& earlier, Secrets& secrets) {
  TRY(std::string whole, read_text_file(path));
  boost::replace_all(whole, "\r\n", "\n");
  Variables known = outer, set;
  known.insert(earlier.begin(), earlier.end());
  std::string_view text = whole;
  for (skip(text, " \t\n"); !text.empty(); skip(text, " \t\n")) {
    const std::string_view before = std::string_view(whole).substr(0, whole.size() - text.size());
    if (text[0] == '#') {
      take_line(text);
    } else if (const auto taken = take_assignment(text, outer, is_raw, known, set, secrets);
               !taken) {
      return invalid(fmt::format("{}:{}: {}", path.string(), 1 + std::ranges::count(before, '\n'),
                                 taken.error().message));
    }
  }
  return set;
}

}  // namespace keelson::compose
