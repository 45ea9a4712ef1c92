// Tested by tests/tools/test_places.py.
#include "sim/kernel/code/go_lines.h"

#include <elf.h>

#include <algorithm>
#include <cstring>
#include <map>

#include "core/base/check.h"
#include "sim/kernel/code/authors.h"

namespace keelson::packaged {

namespace {

constexpr std::uint64_t kFilesField = 16, kLinesField = 20, kTablesField = 24, kUnitField = 28;
constexpr char kGo116 = '\xfa', kGo118 = '\xf0', kGo120 = '\xf1';

// An external linker may merge the table into another section.
std::string_view find_go_table(const ElfImage& image) {
  using namespace std::string_view_literals;
  for (const char* const name : {".gopclntab", ".data.rel.ro.gopclntab", ".data.rel.ro"}) {
    const std::string_view bytes = image.section(name).value_or(ElfImage::Part()).bytes;
    const std::size_t at = bytes.find("\xff\xff\xff\0\0\x01\x08"sv, 1);
    if (at == bytes.npos) continue;
    const char version = bytes[at - 1];
    if (version == kGo116 || version == kGo118 || version == kGo120) return bytes.substr(at - 1);
  }
  return {};
}

// Since Go 1.26, only the runtime's `moduledata` says where the code begins. Returns 0 without it.
std::uint64_t start_in_go_module(const ElfImage& image) {
  constexpr std::size_t kTextField = 176;
  std::uint64_t start = 0;
  const auto data = image.section(".go.module");
  if (!data || data->bytes.size() < kTextField + sizeof start) return 0;
  std::memcpy(&start, &data->bytes[kTextField], sizeof start);
  // Some linkers leave the field of a position-independent program to the loader.
  std::string_view rest = image.section(".rela.dyn").value_or(ElfImage::Part()).bytes;
  for (Elf64_Rela each; start == 0 && rest.size() >= sizeof each; rest.remove_prefix(sizeof each)) {
    std::memcpy(&each, rest.data(), sizeof each);
    if (each.r_offset == data->address + kTextField) start = each.r_addend;
  }
  return start - image.code().address < image.code().bytes.size() ? start : 0;
}

// Returns 0 if it is not known. An external linker puts code of its own first.
std::uint64_t start_of_go_code(const ElfImage& image) {
  for (const CodeFunction& function : image.function_symbols()) {
    if (function.symbol == "runtime.text") return function.begin;
  }
  if (const std::uint64_t start = start_in_go_module(image); start != 0) return start;
  return image.section(".init") ? 0 : image.section(".text").value_or(ElfImage::Part()).address;
}

int value_at(const std::vector<std::pair<std::uint64_t, int>>& values, std::uint64_t address) {
  const auto after = std::ranges::upper_bound(values, std::pair(address, INT32_MAX));
  return after == values.begin() ? 0 : std::prev(after)->second;
}

// Returns where the inlined call at this address begins. Calls are numbered as they appear, but
// callers first. So a lower number that appears later is a caller, whose line says more.
std::uint64_t start_of_inlined_call(const std::vector<std::pair<std::uint64_t, int>>& calls,
                                    std::uint64_t address) {
  const auto first_of = [&](int call) {
    return std::ranges::find(calls, call, &std::pair<std::uint64_t, int>::second);
  };
  const int call = value_at(calls, address);
  if (calls.empty() || call < 0) return address;
  const auto own = first_of(call), caller = first_of(call - 1);
  return (call > 0 && caller != calls.end() && caller > own ? caller : own)->first;
}

}  // namespace

bool GoLines::is_go(const ElfImage& image) {
  return image.section(".go.buildinfo") || image.section(".gopclntab");
}

GoLines::GoLines(const ElfImage& image) : table_(find_go_table(image)) {
  if (table_.empty()) return;
  const bool is_old = table_.front() == kGo116;
  const std::size_t width = is_old ? 8 : 4;
  const auto header = [&](std::uint64_t field) {
    return number_at((is_old ? 24 : 32) + 8 * field, 8);
  };
  const std::uint64_t count = number_at(8, 8), names = header(0), index = header(4);
  units_ = header(1);
  paths_ = header(2);
  values_ = header(3);
  std::uint64_t text = is_old ? 0 : number_at(24, 8);
  if (!is_old && text == 0) text = start_of_go_code(image);
  if ((!is_old && text == 0) || count > table_.size() / (2 * width)) return;
  for (std::uint64_t at = index; at < index + 2 * width * count; at += 2 * width) {
    records_.push_back(index + number_at(at + width, width) + width);
    functions_.push_back({text + number_at(at, width), text + number_at(at + 2 * width, width),
                          text_at(names + number_at(records_.back(), 4))});
    if (functions_.back().symbol != "runtime.main") continue;
    root_ = path_at(functions_.size() - 1, functions_.back().begin);
    root_ = root_.substr(0, root_.rfind("runtime/"));
  }
  if (!std::ranges::is_sorted(functions_, {}, &CodeFunction::begin)) functions_.clear();
}

// The compiler marks each inlined call with an instruction of the caller's line.
std::optional<SourceLine> GoLines::line_at(std::uint64_t address) {
  const std::optional<std::size_t> function = function_at(address);
  if (!function) return std::nullopt;
  const CodeFunction& whole = functions_[*function];
  const auto author_at = [&](std::uint64_t at) {
    return author_of_go(whole.symbol, path_at(*function, at), root_);
  };
  const Author author = author_at(whole.begin);
  const bool has_inlined_calls = number_at(records_[*function] + kTablesField, 4) > 2;
  if (has_inlined_calls && author == Author::user && author_at(address) != Author::user) {
    const std::uint64_t field_of_calls = table_.front() == kGo120 ? 48 : 44;
    address = start_of_inlined_call(values_of(*function, field_of_calls), address);
  }
  while (author == Author::user && author_at(address) != Author::user) --address;
  CHECK(address >= whole.begin);
  return SourceLine{.file = std::string(path_at(*function, address)),
                    .number = value_at(values_of(*function, kLinesField), address),
                    .author = author};
}

std::optional<Author> GoLines::author_of(const CodeFunction& function) {
  const std::optional<std::size_t> found = function_at(function.begin);
  if (!found) return std::nullopt;
  return author_of_go(function.symbol, path_at(*found, function.begin), root_);
}

std::vector<std::uint64_t> GoLines::addresses_of(std::string_view file, int line) {
  CHECK(line > 0);
  std::vector<std::uint64_t> addresses;
  for (std::size_t function = 0; function < functions_.size(); ++function) {
    for (const auto& [address, number] : values_of(function, kLinesField)) {
      if (number == line && is_same_source(path_at(function, address), file)) {
        addresses.push_back(address);
      }
    }
  }
  return addresses;
}

std::vector<Statement> GoLines::statements_in(const CodeFunction& function) {
  std::vector<Statement> found;
  const std::optional<std::size_t> index = function_at(function.begin);
  if (!index) return found;
  // A small method may run only inside the wrapper that an interface calls.
  const bool is_wrapper = path_at(*index, function.begin) == "<autogenerated>";
  if (!is_wrapper && author_of(function) != Author::user) return found;
  const Values files = values_of(*index, kFilesField);
  std::map<int, std::string_view> paths;  // The path of another author's file is empty.
  const Values lines = values_of(*index, kLinesField);
  for (std::size_t row = 0; row < lines.size(); ++row) {
    const auto [address, line] = lines[row];
    const std::uint64_t end = row + 1 < lines.size() ? lines[row + 1].first : address + 1;
    const auto [path, is_new] = paths.try_emplace(value_at(files, address));
    if (is_new) path->second = path_of(*index, path->first);
    if (is_new && author_of_go(function.symbol, path->second, root_) != Author::user)
      path->second = {};
    if (path->second.empty() || line <= 0) continue;
    found.push_back({address, path->second, line, static_cast<std::uint32_t>(end - address)});
  }
  return found;
}

std::uint64_t GoLines::number_at(std::uint64_t position, std::size_t bytes) const {
  std::uint64_t number = 0;
  CHECK(bytes <= sizeof number);
  if (position < table_.size() && bytes <= table_.size() - position) {
    std::memcpy(&number, &table_[position], bytes);
  }
  return number;
}

std::string_view GoLines::text_at(std::uint64_t position) const {
  const std::string_view rest = table_.substr(std::min(position, table_.size()));
  return rest.substr(0, rest.find('\0'));
}

std::uint64_t GoLines::take_varint(std::uint64_t& position) const {
  std::uint64_t number = 0;
  for (int shift = 0; shift < 35; shift += 7) {
    const std::uint64_t byte = number_at(position++, 1);
    number |= (byte & 0x7f) << shift;
    if (byte < 0x80) break;
  }
  return number;
}

std::optional<std::size_t> GoLines::function_at(std::uint64_t address) const {
  const auto found = std::ranges::upper_bound(functions_, address, {}, &CodeFunction::end);
  if (found == functions_.end() || address < found->begin) return std::nullopt;
  return found - functions_.begin();
}

GoLines::Values GoLines::values_of(std::size_t function, std::uint64_t field) const {
  Values values;
  std::uint64_t position = values_ + number_at(records_.at(function) + field, 4);
  if (position == values_) return values;
  std::uint64_t value = ~std::uint64_t{0};
  for (std::uint64_t address = functions_[function].begin; address < functions_[function].end;) {
    const std::uint64_t change = take_varint(position);
    if (change == 0 && !values.empty()) break;
    value += change % 2 == 0 ? change / 2 : ~(change / 2);
    values.emplace_back(address, static_cast<int>(value));
    address += take_varint(position);
  }
  return values;
}

std::string_view GoLines::path_of(std::size_t function, int file) const {
  const std::uint64_t first = number_at(records_.at(function) + kUnitField, 4);
  return text_at(paths_ + number_at(units_ + 4 * (first + file), 4));
}

std::string_view GoLines::path_at(std::size_t function, std::uint64_t address) const {
  const Values files = values_of(function, kFilesField);
  return files.empty() ? "" : path_of(function, value_at(files, address));
}

// bench/tester/races measures the effect of this search.
bool is_go_statement(CodeFile& file, std::uint64_t place) {
  constexpr char kCall = '\xe8';
  if (!file.is_go() || !file.code_at(place).starts_with(kCall)) return false;
  std::int32_t distance = 0;
  std::memcpy(&distance, file.code_at(place).data() + 1, sizeof distance);
  return place + 1 + sizeof distance + distance == file.find_function("runtime.newproc");
}

}  // namespace keelson::packaged
