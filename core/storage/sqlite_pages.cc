// Tested by tests/core/state/damaged_database_test.cc.
#include "core/storage/sqlite_pages.h"

#include <algorithm>

#include "core/storage/sqlite_files.h"

namespace keelson::kv {

namespace {

constexpr std::size_t kUsableBytes = SqliteFiles::kPageSize - SqliteFiles::kPageReserved;
constexpr char kInteriorOfIndex = 2;
constexpr char kInteriorOfTable = 5;
constexpr char kLeafOfIndex = 10;
constexpr char kLeafOfTable = 13;

// Never reads beyond the end, because a page may not be of the kind that its parent says.
BytesView take_up_to(BytesView& bytes, std::uint64_t size) {
  const BytesView taken = bytes.substr(0, size);
  bytes.remove_prefix(taken.size());
  return taken;
}

std::uint64_t big_endian(BytesView bytes, std::uint64_t value = 0) {
  for (const char byte : bytes) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

std::uint32_t take_page_number(BytesView& bytes) {
  return static_cast<std::uint32_t>(big_endian(take_up_to(bytes, 4)));
}

// Sizes and row ids stay below 2^56, so this leaves out the form of nine bytes.
std::uint64_t take_sqlite_varint(BytesView& bytes) {
  std::uint64_t value = 0;
  for (std::uint64_t byte = 0x80; byte >= 0x80;) {
    byte = big_endian(take_up_to(bytes, 1));
    value = value << 7 | (byte & 0x7f);
  }
  return value;
}

std::vector<SqliteColumn> parse_columns(BytesView payload) {
  constexpr std::size_t kIntegerBytes[] = {0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0};
  constexpr std::uint64_t kTypeOfOne = 9;
  BytesView types = payload;
  types = take_up_to(payload, take_sqlite_varint(types));
  take_sqlite_varint(types);
  std::vector<SqliteColumn> columns;
  while (!types.empty()) {
    const std::uint64_t type = take_sqlite_varint(types);
    if (type >= std::size(kIntegerBytes)) {
      const BytesView bytes = take_up_to(payload, (type - std::size(kIntegerBytes)) / 2);
      columns.push_back({.bytes = Bytes(bytes), .is_text = type % 2 == 1});
      continue;
    }
    const BytesView bytes = take_up_to(payload, kIntegerBytes[type]);
    const bool is_negative = big_endian(bytes.substr(0, 1)) >= 0x80;
    columns.push_back({type == kTypeOfOne ? 1 : big_endian(bytes, is_negative ? UINT64_MAX : 0)});
  }
  return columns;
}

std::uint64_t bytes_in_cell(std::uint64_t size, bool is_table) {
  constexpr std::uint64_t kLeast = (kUsableBytes - 12) * 32 / 255 - 23;
  const std::uint64_t most = is_table ? kUsableBytes - 35 : (kUsableBytes - 12) * 64 / 255 - 23;
  if (size <= most) return size;
  const std::uint64_t rest = kLeast + (size - kLeast) % (kUsableBytes - 4);
  return rest <= most ? rest : kLeast;
}

Result<SqliteRecord> parse_cell(BytesView cell, bool is_table, const ReadPage& read) {
  SqliteRecord record;
  const std::uint64_t size = take_sqlite_varint(cell);
  if (is_table) record.row_id = take_sqlite_varint(cell);
  Bytes payload(take_up_to(cell, bytes_in_cell(size, is_table)));
  std::set<std::uint32_t> seen{0};  // Pages of several moments may form a cycle.
  for (std::uint32_t next = take_page_number(cell); payload.size() < size;) {
    TRY(const Bytes page, seen.insert(next).second ? read(next) : Bytes());
    if (page.empty()) return record;
    BytesView rest = BytesView(page).substr(0, kUsableBytes);
    next = take_page_number(rest);
    payload += rest.substr(0, size - payload.size());
  }
  record.columns = parse_columns(payload);
  return record;
}

}  // namespace

Result<std::optional<TreePage>> parse_tree_page(BytesView page, const ReadPage& read) {
  std::optional<TreePage> tree;
  const char kind = page.empty() ? '\0' : page.front();
  const bool is_interior = kind == kInteriorOfIndex || kind == kInteriorOfTable;
  if (!is_interior && kind != kLeafOfIndex && kind != kLeafOfTable) return tree;
  tree.emplace();
  BytesView pointers = page.substr(8);
  const std::uint32_t last_child = is_interior ? take_page_number(pointers) : 0;
  for (std::uint64_t cells = big_endian(page.substr(3, 2)); cells > 0; --cells) {
    BytesView cell = page;
    take_up_to(cell, big_endian(take_up_to(pointers, 2)));
    if (is_interior) tree->children.push_back(take_page_number(cell));
    if (kind == kInteriorOfTable) continue;
    TRY(tree->records.emplace_back(), parse_cell(cell, kind == kLeafOfTable, read));
  }
  if (is_interior) tree->children.push_back(last_child);
  return tree;
}

Result<void> walk_tree(const ReadPage& read, std::uint32_t root,
                       const std::function<void(const SqliteRecord&)>& visit) {
  std::set<std::uint32_t> parents;  // Pages of several moments may form a cycle.
  // Each step is a page, or a record with the number 0.
  std::vector<std::pair<std::uint32_t, SqliteRecord>> steps{{root, {}}};
  while (!steps.empty()) {
    const auto [number, record] = std::move(steps.back());
    steps.pop_back();
    TRY(const Bytes page, number == 0 || parents.contains(number) ? Bytes() : read(number));
    TRY(std::optional<TreePage> tree, parse_tree_page(page, read));
    if (!tree) {
      visit(record);
      continue;
    }
    if (!tree->children.empty()) parents.insert(number);
    for (std::size_t i = std::max(tree->children.size(), tree->records.size()); i-- > 0;) {
      if (i < tree->records.size()) steps.emplace_back(0, std::move(tree->records[i]));
      if (i < tree->children.size()) steps.emplace_back(tree->children[i], SqliteRecord());
    }
  }
  return {};
}

Result<std::optional<PageUse>> read_page_use(const ReadPage& read) {
  constexpr std::size_t kPageCountAt = 28;
  TRY(const Bytes first, read(1));
  if (first.empty()) return std::optional<PageUse>();
  BytesView header = BytesView(first).substr(kPageCountAt);
  PageUse use{take_page_number(header)};
  for (std::uint32_t trunk = take_page_number(header); trunk != 0;) {
    TRY(const Bytes page, read(trunk));
    if (page.empty() || !use.free.insert(trunk).second) return std::optional<PageUse>();
    BytesView rest = page;
    trunk = take_page_number(rest);
    for (std::uint32_t left = take_page_number(rest); left > 0 && !rest.empty(); --left) {
      use.free.insert(take_page_number(rest));
    }
  }
  if (use.free.size() != take_page_number(header)) return std::optional<PageUse>();
  return std::optional(std::move(use));
}

}  // namespace keelson::kv
