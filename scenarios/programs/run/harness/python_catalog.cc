// Tested by tests/scenarios/programs/test_antithesis.py.
#include "scenarios/programs/run/harness/python_catalog.h"

#include <algorithm>
#include <boost/locale/encoding_utf.hpp>
#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/text.h"
#include "scenarios/programs/description/host_files.h"

namespace keelson::programs {

namespace {

using scenarios::AssertionType;

// Cuts Python source into tokens, as far as a search for calls needs it.

struct PythonToken {
  enum class Kind : std::uint8_t {
    name,      // With its dots, as in "os.path.join". Keywords and numbers are names, too.
    constant,  // A string without its quotes and escapes. Adjacent strings are one.
    other,     // One character, "\n" at the end of a statement, or a string that is not constant.
  };
  Kind kind = Kind::other;
  std::string text;

  bool is(std::string_view word) const { return kind != Kind::constant && text == word; }
};

bool is_one_of(char letter, std::string_view letters) {
  return letters.contains(letter);
}

bool is_in_name(char letter) {
  return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
         (letter >= '0' && letter <= '9') || is_one_of(letter, "_.") || (letter & 0x80) != 0;
}

// Takes the escape at the start of `text`, which follows a backslash. Nothing: it names a
// character.
std::optional<std::string> take_escape(std::string_view& text) {
  constexpr std::string_view kLetters = "abfnrtv\\'\"";
  constexpr std::string_view kMeanings = "\a\b\f\n\r\t\v\\'\"";
  const char first = text.front();
  const bool is_octal = first >= '0' && first <= '7';
  if (!is_octal) text.remove_prefix(1);
  if (first == 'N') return std::nullopt;
  if (first == '\n') return "";
  if (is_one_of(first, kLetters)) return std::string(1, kMeanings[kLetters.find(first)]);
  if (!is_octal && !is_one_of(first, "xuU")) return std::string{'\\', first};
  const std::string_view digits = text.substr(0, is_octal       ? 3
                                                 : first == 'x' ? 2
                                                 : first == 'u' ? 4
                                                                : 8);
  std::uint32_t code = 0;
  const char* const end =
      std::from_chars(digits.data(), digits.data() + digits.size(), code, is_octal ? 8 : 16).ptr;
  text.remove_prefix(static_cast<std::size_t>(end - digits.data()));
  return boost::locale::conv::utf_to_utf<char>(std::u32string(1, static_cast<char32_t>(code)));
}

// Takes the string at the start of `text`. `prefix` has the letters before its quote.
PythonToken take_string(std::string_view& text, std::string_view prefix) {
  const bool is_long = text.starts_with(std::string(3, text.front()));
  const std::string quote(is_long ? 3 : 1, text.front());
  const auto has = [prefix](const char* letters) {
    return prefix.find_first_of(letters) != std::string_view::npos;
  };
  bool is_constant = !has("bB");
  std::string value;
  text.remove_prefix(quote.size());
  while (!text.empty() && !text.starts_with(quote) && (is_long || text.front() != '\n')) {
    const char letter = text.front();
    text.remove_prefix(1);
    if (letter != '\\' || text.empty()) {
      is_constant &= !has("fF") || !is_one_of(letter, "{}");
      value += letter;
    } else if (has("rR")) {
      value += {letter, text.front()};
      text.remove_prefix(1);
    } else {
      const std::optional<std::string> meaning = take_escape(text);
      is_constant &= meaning.has_value();
      value += meaning.value_or("");
    }
  }
  if (text.starts_with(quote)) text.remove_prefix(quote.size());
  return is_constant ? PythonToken{PythonToken::Kind::constant, value}
                     : PythonToken{PythonToken::Kind::other, quote};
}

// Takes a name, or a string with its prefix.
PythonToken take_word(std::string_view& text) {
  const auto size =
      static_cast<std::size_t>(std::ranges::find_if_not(text, is_in_name) - text.begin());
  const std::string_view word = text.substr(0, size);
  text.remove_prefix(size);
  const bool is_prefix = size <= 2 && word.find_first_not_of("rRbBfFuU") == std::string_view::npos;
  if (is_prefix && !text.empty() && is_one_of(text.front(), "'\"")) return take_string(text, word);
  return {PythonToken::Kind::name, std::string(word)};
}

// Drops comments. Any bytes are accepted. The last token is "\n".
std::vector<PythonToken> python_tokens(std::string_view source) {
  source = without_signature(source);
  std::vector<PythonToken> tokens;
  int depth = 0;
  while (!source.empty()) {
    const char first = source.front();
    if (is_in_name(first) || is_one_of(first, "'\"")) {
      PythonToken token = take_word(source);
      if (token.kind == PythonToken::Kind::constant && !tokens.empty() &&
          tokens.back().kind == PythonToken::Kind::constant) {
        tokens.back().text += token.text;
      } else {
        tokens.push_back(std::move(token));
      }
    } else if (first == '#' || first == '\\') {
      // A backslash joins two lines, so it takes the line end along.
      const std::size_t end = std::min(source.find('\n'), source.size());
      source.remove_prefix(std::min(end + (first == '\\' ? 1 : 0), source.size()));
    } else {
      source.remove_prefix(1);
      if (is_one_of(first, "([{")) ++depth;
      if (is_one_of(first, ")]}")) depth = std::max(depth - 1, 0);
      if (is_one_of(first, " \t\r\f") || (first == '\n' && depth > 0)) continue;
      tokens.push_back({PythonToken::Kind::other, std::string(1, first == ';' ? '\n' : first)});
    }
  }
  tokens.push_back({PythonToken::Kind::other, "\n"});
  return tokens;
}

using Tokens = std::span<const PythonToken>;
using Imports = std::map<std::string, std::string>;  // The full name, by the name in this file.

constexpr std::size_t kMaxSourceBytes = std::size_t{16} << 20;
constexpr std::string_view kModule = "antithesis.assertions";

struct SdkFunction {
  std::string_view name;
  AssertionType type;
  std::size_t message_position;
};
constexpr SdkFunction kSdkFunctions[] = {
    {"always", AssertionType::always, 1},
    {"always_or_unreachable", AssertionType::always_or_unreachable, 1},
    {"sometimes", AssertionType::sometimes, 1},
    {"reachable", AssertionType::reachable, 0},
    {"unreachable", AssertionType::unreachable, 0}};

// `names` follow the word "import". `module` is the name after "from", or empty.
void read_import(const std::string& module, Tokens names, Imports& imports) {
  const std::string prefix = module.empty() ? "" : module + ".";
  for (std::size_t i = 0; !names[i].is("\n"); ++i) {
    if (names[i].is("*") && module == kModule) {
      for (const SdkFunction& function : kSdkFunctions) {
        imports[std::string(function.name)] = prefix + std::string(function.name);
      }
    }
    if (names[i].kind != PythonToken::Kind::name) continue;
    const std::string full_name = prefix + names[i].text;
    if (names[i + 1].is("as") && !names[i + 2].is("\n")) i += 2;
    // A fallback for a missing SDK often imports stubs under the same names.
    if (full_name.starts_with("antithesis")) imports[names[i].text] = full_name;
  }
}

// Returns null unless `name` stands for a function of the SDK.
const SdkFunction* function_called(const std::string& name, const Imports& imports) {
  const std::string first = name.substr(0, name.find('.'));
  const auto imported = imports.find(first);
  const std::string full_name =
      imported == imports.end() ? name : imported->second + name.substr(first.size());
  for (const SdkFunction& function : kSdkFunctions) {
    if (full_name == std::string(kModule) + "." + std::string(function.name)) return &function;
  }
  return nullptr;
}

// `tokens` begin after the opening parenthesis of a call.
std::vector<Tokens> arguments_in(Tokens tokens) {
  std::vector<Tokens> arguments;
  std::size_t begin = 0;
  int depth = 0;
  for (std::size_t i = 0; i < tokens.size() && depth >= 0; ++i) {
    const PythonToken& token = tokens[i];
    if (token.is("(") || token.is("[") || token.is("{")) ++depth;
    if (token.is(")") || token.is("]") || token.is("}")) --depth;
    if (depth > 0 || (depth == 0 && !token.is(","))) continue;
    arguments.push_back(tokens.subspan(begin, i - begin));
    begin = i + 1;
  }
  return arguments;
}

std::optional<std::string> message_in(const std::vector<Tokens>& arguments, std::size_t position) {
  Tokens message = position < arguments.size() ? arguments[position] : Tokens();
  for (const Tokens argument : arguments) {
    if (argument.size() > 2 && argument[0].is("message") && argument[1].is("=") &&
        !argument[2].is("=")) {
      message = argument.subspan(2);
    }
  }
  while (message.size() > 2 && message.front().is("(") && message.back().is(")")) {
    message = message.subspan(1, message.size() - 2);
  }
  if (message.size() != 1 || message[0].kind != PythonToken::Kind::constant) return std::nullopt;
  return message[0].text;
}

void search_catalog(const HostFiles& files, const std::string& path, std::set<std::string>& seen,
                    std::vector<DeclaredAssertion>& found) {
  const std::optional<std::string> resolved = files.resolve(path);
  if (!resolved) return;
  const auto source = path.ends_with(".py") ? files.read(path, kMaxSourceBytes) : std::nullopt;
  if (source && source->contains("antithesis")) {
    std::ranges::move(assertions_in_python(*source), std::back_inserter(found));
  }
  if (!seen.insert(*resolved).second) return;  // Links may lead in a circle.
  for (const std::string& name : files.list(*resolved)) {
    search_catalog(files, packaged::RootFolder::join(*resolved, name), seen, found);
  }
}

}  // namespace

std::vector<DeclaredAssertion> assertions_in_python(std::string_view source) {
  const std::vector<PythonToken> all = python_tokens(source);
  const Tokens tokens(all);
  // A function may use a name that is imported further down.
  Imports imports;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens[i].is("import")) continue;
    const bool has_module = i >= 2 && tokens[i - 2].is("from");
    read_import(has_module ? tokens[i - 1].text : "", tokens.subspan(i + 1), imports);
  }
  std::vector<DeclaredAssertion> assertions;
  for (std::size_t i = 0; i + 1 < tokens.size(); ++i) {
    if (tokens[i].kind != PythonToken::Kind::name || !tokens[i + 1].is("(")) continue;
    const SdkFunction* const function = function_called(tokens[i].text, imports);
    if (function == nullptr) continue;
    const auto message =
        message_in(arguments_in(tokens.subspan(i + 2)), function->message_position);
    if (message) assertions.push_back({function->type, *message});
  }
  return assertions;
}

std::vector<DeclaredAssertion> catalog_of(const Host& host) {
  std::set<std::string> seen;
  std::vector<DeclaredAssertion> found;
  search_catalog(HostFiles(host), kCatalog, seen, found);
  return found;
}

}  // namespace keelson::programs
