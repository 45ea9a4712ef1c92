// Tested by tests/core/node/damage_table_test.cc.
#include "core/storage/sqlite_rebuild.h"

#include <algorithm>

#include "core/base/packed.h"
#include "core/storage/sqlite_wal.h"

namespace keelson {

namespace {

constexpr std::size_t kUsableBytes = SqliteFiles::kPageSize - SqliteFiles::kPageReserved;
constexpr char kInteriorOfTable = 5;
constexpr char kLeafOfTable = 13;

// An entry of the pointer map is one of these types, and the number of the parent.
constexpr char kMappedRoot = 1;
constexpr char kMappedChild = 5;
constexpr std::size_t kMapEntryBytes = 5;
constexpr std::uint64_t kFirstMapPage = 2;

Error cannot_rebuild() {
  return {ErrorCode::corrupt, "a damaged page cannot be rebuilt"};
}

// Sizes and row ids stay below 2^56, so both functions leave out the form of nine bytes.
std::uint64_t take_sqlite_varint(BytesView& bytes) {
  std::uint64_t value = 0;
  for (bool has_more = true; has_more && !bytes.empty(); bytes.remove_prefix(1)) {
    const auto byte = static_cast<unsigned char>(bytes.front());
    value = value << 7 | (byte & 0x7fU);
    has_more = byte >= 0x80;
  }
  return value;
}

Bytes sqlite_varint(std::uint64_t value) {
  Bytes bytes(1, static_cast<char>(value & 0x7f));
  while ((value >>= 7) != 0) bytes.insert(0, 1, static_cast<char>(value | 0x80));
  return bytes;
}

// `children` has each page under the id of its last row.
Result<Bytes> interior_page(std::map<std::uint64_t, std::uint32_t> children) {
  if (children.size() < 2) return cannot_rebuild();
  const std::uint32_t rightmost = children.extract(std::prev(children.end())).mapped();
  Bytes pointers;
  Bytes cells;
  for (const auto& [last_row, child] : children) {
    Bytes cell;
    append_number(cell, child);
    cells.insert(0, cell + sqlite_varint(last_row));
    append_number(pointers, static_cast<std::uint16_t>(kUsableBytes - cells.size()));
  }
  Bytes page{kInteriorOfTable, 0, 0};
  append_number(page, static_cast<std::uint16_t>(children.size()));
  append_number(page, static_cast<std::uint16_t>(kUsableBytes - cells.size()));
  page += '\0';
  append_number(page, rightmost);
  page += pointers;
  if (page.size() + cells.size() > kUsableBytes) return cannot_rebuild();
  page.resize(kUsableBytes - cells.size());
  return page + cells;
}

}  // namespace

Result<void> PageRebuilder::operator()(std::span<char> page, std::uint64_t number) {
  if (pages_ == 0) TRY(index_frames());
  TRY(const Bytes map, read(kFirstMapPage));
  if (map.front() != kMappedRoot) return cannot_rebuild();
  if (number == 1) {
    // Without a count of pages, SQLite goes by the size of the file. The free list follows it.
    constexpr std::size_t kPageCountAt = 28;
    std::ranges::copy(first_page_, page.begin());
    std::ranges::fill(page.subspan(kPageCountAt, 12), '\0');
    return {};
  }
  TRY(const std::vector<std::uint32_t> children, children_of(number));
  std::map<std::uint64_t, std::uint32_t> ordered;
  for (const std::uint32_t child : children) {
    TRY(const std::uint64_t last_row, last_row_below(child));
    ordered[last_row] = child;
  }
  TRY(const Bytes rebuilt, interior_page(std::move(ordered)));
  std::ranges::copy(rebuilt, page.begin());
  return {};
}

Result<void> PageRebuilder::index_frames() {
  constexpr std::uint64_t kFirstFrameAt = 32;
  TRY(const std::uint64_t bytes, files_->database_size());
  std::uint64_t pages = bytes / SqliteFiles::kPageSize;
  Bytes head(24, '\0');
  for (std::uint64_t frame = 0; frame < wal_extent(*files_).frames; ++frame) {
    const std::uint64_t at = kFirstFrameAt + frame * (head.size() + SqliteFiles::kPageSize);
    TRY(files_->read_wal(head, at));
    in_wal_[read_number<std::uint32_t>(head)] = at + head.size();
    pages = read_number<std::uint32_t>(head.substr(4));  // The last frame is a commit, and has it.
  }
  pages_ = pages;
  return {};
}

Result<Bytes> PageRebuilder::read(std::uint64_t number) {
  Bytes page(SqliteFiles::kPageSize, '\0');
  if (const auto found = in_wal_.find(number); found != in_wal_.end()) {
    TRY(files_->read_wal(page, found->second));
  } else {
    TRY(files_->read_page(page, (number - 1) * page.size()));
  }
  return page;
}

// Each page of the map describes the pages up to the next one.
Result<std::vector<std::uint32_t>> PageRebuilder::children_of(std::uint64_t parent) {
  constexpr std::uint64_t kEntries = kUsableBytes / kMapEntryBytes;
  std::vector<std::uint32_t> children;
  for (std::uint64_t first = kFirstMapPage; first < pages_; first += kEntries + 1) {
    TRY(const Bytes map, read(first));
    for (std::uint64_t i = 0; i < std::min(kEntries, pages_ - first); ++i) {
      const BytesView entry = BytesView(map).substr(i * kMapEntryBytes);
      if (entry[0] != kMappedChild || read_number<std::uint32_t>(entry.substr(1)) != parent)
        continue;
      children.push_back(static_cast<std::uint32_t>(first + 1 + i));
    }
  }
  return children;
}

Result<std::uint64_t> PageRebuilder::last_row_below(std::uint64_t number) {
  constexpr int kDepthMax = 20;
  TRY(Bytes page, read(number));
  for (int depth = 0; depth < kDepthMax && page[0] == kInteriorOfTable; ++depth) {
    TRY(page, read(read_number<std::uint32_t>(BytesView(page).substr(8))));
  }
  const BytesView leaf = page;
  const std::size_t cells = read_number<std::uint16_t>(leaf.substr(3));
  if (leaf[0] != kLeafOfTable || cells == 0) return cannot_rebuild();
  BytesView cell = leaf.substr(read_number<std::uint16_t>(leaf.substr(8 + 2 * (cells - 1))));
  take_sqlite_varint(cell);  // This is the size of the row.
  return take_sqlite_varint(cell);
}

}  // namespace keelson
