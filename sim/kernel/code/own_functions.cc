// Tested by tests/tools/test_coverage.py.
#include "sim/kernel/code/own_functions.h"

#include <elfutils/libdwelf.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>

#include <algorithm>
#include <boost/crc.hpp>
#include <filesystem>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "sim/kernel/code/authors.h"
#include "sim/kernel/code/code_file.h"
#include "sim/kernel/code/dwarf_lines.h"
#include "sim/kernel/code/elf_image.h"
#include "sim/kernel/code/go_lines.h"
#include "sim/tripwire/tripwire.h"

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
    const bool is_for_name = !std::string_view(pattern).contains('/');
    return fnmatch(pattern, path.c_str() + (is_for_name ? path.rfind('/') + 1 : 0), 0) == 0;
  });
}

std::string gnu_build_id(const ElfImage& image) {
  const void* bytes = nullptr;
  const ssize_t size = dwelf_elf_gnu_build_id(image.handle(), &bytes);
  if (size <= 0) return "";
  return fmt::format("{:02x}",
                     fmt::join(std::span(static_cast<const unsigned char*>(bytes), size), ""));
}

std::uint32_t checksum_of_image(const ElfImage& image) {
  std::size_t size = 0;
  const char* const bytes = elf_rawfile(image.handle(), &size);
  boost::crc_32_type sum;
  sum.process_bytes(bytes, size);
  return sum.checksum();
}

std::vector<std::string> places_of_debug_file(const ElfImage& program, const std::string& path,
                                              const char* link) {
  namespace fs = std::filesystem;
  std::error_code unknown;
  const std::string real =
      fs::read_symlink(fmt::format("/proc/self/fd/{}", program.descriptor()), unknown);
  // An unpacked image or package has its own /usr/lib/debug.
  const std::string own_root =
      real.ends_with(path) ? real.substr(0, real.size() - path.size()) : "";
  const std::string folder = fs::path(path).parent_path();
  const std::string id = gnu_build_id(program);
  std::vector<std::string> places;
  for (const std::string& root : {own_root, std::string()}) {
    if (!id.empty()) {
      places.push_back(fmt::format("{}/usr/lib/debug/.build-id/{}/{}.debug", root, id.substr(0, 2),
                                   id.substr(2)));
    }
    if (link == nullptr) continue;
    for (const std::string& each : {folder, folder + "/.debug", "/usr/lib/debug" + folder}) {
      places.push_back(fmt::format("{}{}/{}", root, each, link));
    }
  }
  return places;
}

// Finds the separate debug file of a stripped program, in the places where gdb looks.
// `path` is the program's name on its simulated machine. Returns null unless a file from the same
// build is found. The result depends on this computer, so no run may depend on it.
std::unique_ptr<ElfImage> find_debug_file(const ElfImage& program, const std::string& path) {
  const sim::TripwireLifted lifted;
  GElf_Word checksum = 0;
  const char* const link = dwelf_elf_gnu_debuglink(program.handle(), &checksum);
  const std::string id = gnu_build_id(program);
  for (const std::string& place : places_of_debug_file(program, path, link)) {
    const int descriptor = ::open(place.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (descriptor < 0) continue;
    auto found = std::make_unique<ElfImage>(descriptor);
    if (!found->section(".debug_line")) continue;
    if (id.empty() ? checksum_of_image(*found) == checksum : gnu_build_id(*found) == id)
      return found;
  }
  return nullptr;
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
