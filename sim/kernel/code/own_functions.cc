// Tested by tests/tools/test_coverage.py.
#include "sim/kernel/code/own_functions.h"

#include <fnmatch.h>

#include <algorithm>
#include <map>

#include "sim/kernel/code/authors.h"
#include "sim/kernel/code/code_file.h"
#include "sim/kernel/code/debug_file.h"
#include "sim/kernel/code/dwarf_lines.h"
#include "sim/kernel/code/go_lines.h"

namespace keelson::packaged {

namespace {

// The search for races looks at these sources too, but nobody wants their coverage. Go's -trimpath
// leaves only a version to mark a dependency, and only a name to mark a standard package.
bool is_foreign_source(const std::string& path) {
  constexpr const char* kPatterns[] = {
      "*.pb.*",         "*generated*",      "*@v[0-9]*/*",       "_cgo_*",
      "*/sysdeps/*",    "*/golang.org/x/*", "golang.org/x/*",    "*google.golang.org/*",
      "container/*.go", "context/*.go",     "errors/*.go",       "expvar/*.go",
      "go/*.go",        "html/*.go",        "mime/*.go",         "path/*.go",
      "sync/*.go",      "archive/*.go",     "database/sql/*.go", "debug/*.go",
      "embed/*.go"};
  return std::ranges::any_of(kPatterns, [&](const char* pattern) {
    const bool is_for_name = std::string_view(pattern).find('/') == std::string_view::npos;
    return fnmatch(pattern, path.c_str() + (is_for_name ? path.rfind('/') + 1 : 0), 0) == 0;
  });
}

}  // namespace

void for_each_own_function(const MappedCode& code, const OnOwnFunction& take) {
  const CodeFile& file = *code.file;
  if (file.functions().empty()) return;
  const ElfImage& image = file.image();
  const bool has_lines = file.is_go() || image.section(".debug_line");
  const std::unique_ptr<ElfImage> debug = has_lines ? nullptr : find_debug_file(image, code.path);
  const std::unique_ptr<LineTable> table =
      file.is_go() ? std::make_unique<GoLines>(image) : read_dwarf_lines(debug ? *debug : image);
  std::map<std::uint64_t, std::string_view> debug_symbols;
  if (debug) {
    for (const CodeFunction& each : debug->function_symbols())
      debug_symbols[each.begin] = each.symbol;
  }
  const std::uint64_t to_address = image.code().address - image.code().offset;
  std::map<const char*, bool> foreign;  // The table has each path once for each unit.
  const auto is_foreign = [&](const Statement& statement) {
    const auto [known, is_new] = foreign.try_emplace(statement.file.data());
    if (is_new) known->second = is_foreign_source(std::string(statement.file));
    return known->second;
  };
  for (CodeFunction function : file.functions()) {
    if (function.symbol.empty()) function.symbol = debug_symbols[function.begin + to_address];
    if (author_of_symbol(function.symbol) == Author::runtime) continue;
    std::vector<Statement> statements = table->statements_in(
        {function.begin + to_address, function.end + to_address, function.symbol});
    std::erase_if(statements, is_foreign);
    for (Statement& each : statements) each.address -= to_address;
    if (!statements.empty()) take(function, statements);
  }
}

}  // namespace keelson::packaged
