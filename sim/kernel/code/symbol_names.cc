// Tested by tests/tools/test_hangs.py.
#include "sim/kernel/code/symbol_names.h"

#include <cxxabi.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include "sim/kernel/code/elf_image.h"

namespace keelson::packaged {

namespace {

void replace_in_name(std::string& name, std::string_view part, std::string_view by) {
  for (std::size_t at = 0; (at = name.find(part, at)) != name.npos; at += by.size()) {
    name.replace(at, part.size(), by);
  }
}

std::string without_types(std::string name) {
  replace_in_name(name, "(anonymous namespace)::", "");
  std::string brief;
  int depth = 0;
  for (const char letter : name) {
    if (letter == '<' || letter == '(' || letter == '[') ++depth;
    if (depth == 0) brief += letter;
    if ((letter == '>' || letter == ')' || letter == ']') && depth > 0) --depth;
  }
  replace_in_name(brief, " const", "");
  return brief.substr(0, brief.find_last_not_of(' ') + 1);
}

// Rust's first scheme is that of C++, with escapes and a hash at the end.
std::string without_rust_escapes(std::string name) {
  constexpr std::size_t kHashLetters = 19;
  if (name.size() <= kHashLetters || name.rfind("::h") != name.size() - kHashLetters ||
      name.find_last_not_of("0123456789abcdef") != name.size() - kHashLetters + 2) {
    return name;
  }
  name.resize(name.size() - kHashLetters);
  constexpr std::pair<std::string_view, std::string_view> kEscapes[] = {
      {"_$", "$"},    {"$LT$", "<"}, {"$GT$", ">"}, {"$u20$", " "}, {"$u7b$", "{"},
      {"$u7d$", "}"}, {"$RF$", "&"}, {"$C$", ","},  {"..", "::"}};
  for (const auto& [escape, meaning] : kEscapes) replace_in_name(name, escape, meaning);
  return name;
}

// In Rust's second scheme, each name follows its length. This joins the first few.
std::string names_in_rust_symbol(std::string_view symbol) {
  constexpr int kMaxNames = 7;
  std::string joined;
  for (int names = 0; !symbol.empty() && symbol.front() != '.' && names < kMaxNames;) {
    std::size_t size = 0;
    std::size_t taken = std::from_chars(symbol.begin(), symbol.end(), size).ptr - symbol.begin();
    if (size > 0 && symbol.front() != '0') {
      if (symbol.substr(taken).starts_with('_')) ++taken;
      joined.append(names++ > 0 ? "::" : "").append(symbol.substr(taken, size));
      taken += std::min(size, symbol.size());
    } else {
      // A disambiguator and a back reference end with an underscore.
      taken = symbol.front() == 's' || symbol.front() == 'B' ? symbol.find('_') : 1;
    }
    symbol.remove_prefix(std::min(taken, symbol.size()));
  }
  return joined;
}

}  // namespace

std::string readable_name(std::string_view symbol) {
  if (symbol.starts_with("_RN") || symbol.starts_with("_RI")) return names_in_rust_symbol(symbol);
  std::string name(symbol);
  if (!symbol.starts_with("_Z")) return name;
  on_large_stack([&] {
    char* const demangled = abi::__cxa_demangle(name.c_str(), nullptr, nullptr, nullptr);
    if (demangled != nullptr) name = without_rust_escapes(without_types(demangled));
    std::free(demangled);
  });
  return name;
}

}  // namespace keelson::packaged
