// Tested by tests/tools/test_places.py and tests/tools/test_hangs.py.
#include "sim/kernel/code/authors.h"

#include <cxxabi.h>
#include <fnmatch.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <initializer_list>

#include "sim/kernel/code/elf_image.h"

namespace keelson::packaged {

namespace {

using Parts = std::initializer_list<std::string_view>;

bool begins_with_any(std::string_view text, Parts parts) {
  return std::ranges::any_of(parts, [&](std::string_view part) { return text.starts_with(part); });
}

bool has_any(std::string_view text, Parts parts) {
  return std::ranges::any_of(parts, [&](std::string_view part) { return text.contains(part); });
}

struct InterpreterFile {
  const char* pattern;
  std::string_view language;
};

// clang-format off
constexpr InterpreterFile kInterpreterFiles[] = {
    {"*/python", "Python"}, {"*/python[23]", "Python"}, {"*/python[23].[0-9]", "Python"},
    {"*/python3.[0-9][0-9]", "Python"}, {"*/libpython*", "Python"},
    {"*/bin/node", kJavaScript}, {"*/bin/nodejs", kJavaScript}, {"*/libnode.so*", kJavaScript},
    {"*/bin/java", "Java"}, {"*/libjvm.so", "Java"}, {"*/libruby*", "Ruby"},
    {"*/bin/ruby*", "Ruby"}, {"*/libperl*", "Perl"}, {"*/bin/perl*", "Perl"},
    {"*/beam.smp", "Erlang"}, {"*/libcoreclr.so", ".NET"}};

// The cryptographic libraries keep tables among their instructions, and some check their own code.
// The addons of Node in this list compile tests, or find their modules.
constexpr const char* kRuntimeBinaries[] = {
    "*/ld-*.so*", "*/libc.so*", "*/libc-2*", "*/libm.so*", "*/libpthread*", "*/libdl.so*",
    "*/librt.so*", "*/libgcc_s*", "*/libstdc++*", "*/libc++*", "*/libunwind*", "*/libstd-*.so",
    "*/lib[almt]san*", "*/libubsan*", "*/libclang_rt*", "*/lib[jt][ec]malloc*", "*/libvoidstar.so",
    "*/libcrypto*", "*/libgcrypt*", "*/libgnutls*", "*/fips.so", "*/.keelson-*",
    "*/lib-dynload/*", "*/libicu*", "*/lib/jvm/*", "*/libjli.so", "*/libjava.so", "*/libjimage.so",
    "*/libnio.so", "*/libclrjit.so", "*/bin/sh", "*/bin/dash", "*/bin/bash", "*/bin/busybox",
    "*/rollup.*.node", "*/rolldown-*.node", "*/swc.*.node", "*/@unrs/*.node"};
// clang-format on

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

std::string_view language_of_binary(const std::string& path) {
  for (const auto& [pattern, language] : kInterpreterFiles) {
    if (fnmatch(pattern, path.c_str(), 0) == 0) return language;
  }
  return {};
}

Author author_of_binary(const std::string& path) {
  if (!language_of_binary(path).empty()) return Author::runtime;
  for (const char* const pattern : kRuntimeBinaries) {
    if (fnmatch(pattern, path.c_str(), 0) == 0) return Author::runtime;
  }
  const bool is_installed =
      begins_with_any(path, {"/usr/lib", "/lib"}) || author_of_source(path) != Author::user;
  return is_installed && has_any(path, {".so"}) ? Author::library : Author::user;
}

Author author_of_source(std::string_view path) {
  const bool is_library =
      begins_with_any(path, {"/usr/include/", "/usr/lib/", "/rustc/", "/rust/deps/", "<frozen"}) ||
      has_any(path, {"/include/c++/", "cargo/registry/", "/rustlib/", "/pkg/mod/", "/vendor/",
                     "/googletest/", "/lib/python", "/site-packages/", "/node_modules/"});
  return is_library ? Author::library : Author::user;
}

Author author_of_symbol(std::string_view symbol) {
  if (has_any(symbol, {"__sanitizer", "__tsan", "__asan", "__msan", "__lsan", "__ubsan",
                       "__interceptor", "_cgo_"})) {
    return Author::runtime;
  }
  // The body of a lambda is inlined into these.
  if (has_any(symbol, {"6_M_run", "9_M_invoke", "__thread_proxy"})) return Author::user;
  const bool is_reserved = symbol.starts_with('_') && !begins_with_any(symbol, {"_Z", "_R"});
  const bool is_library =
      begins_with_any(symbol, {"_ZSt", "_ZNSt", "_ZNKSt", "_ZN9__gnu_cxx", "_ZN7testing",
                               "_ZNK7testing", "_ZN5Catch", "_ZN7doctest", "_ZN4test"});
  return is_reserved || is_library ? Author::library : Author::user;
}

Author author_of_go(std::string_view function, std::string_view path, std::string_view root) {
  // Packages are initialised before any goroutine of theirs runs.
  if (!path.ends_with(".go") || function.ends_with(".init") || path.ends_with("_testmain.go")) {
    return Author::runtime;
  }
  if (begins_with_any(function, {"sync.", "context."})) return Author::library;
  const bool is_standard =
      root.empty()
          ? begins_with_any(
                path, {"runtime/", "internal/", "syscall/",  "reflect/",  "os/",    "testing/",
                       "time/",    "fmt/",      "strconv/",  "strings/",  "bytes/", "unicode/",
                       "math/",    "crypto/",   "encoding/", "regexp/",   "sort/",  "flag/",
                       "net/",     "io/",       "bufio/",    "compress/", "hash/",  "text/",
                       "log/",     "vendor/"})
          : path.starts_with(root);
  return is_standard ? Author::runtime : author_of_source(path);
}

bool is_same_source(std::string_view path, std::string_view wanted) {
  if (wanted.starts_with("./")) wanted.remove_prefix(2);
  return path == wanted || (path.ends_with(wanted) && path[path.size() - wanted.size() - 1] == '/');
}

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
