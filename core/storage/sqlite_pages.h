// Reads the pages of a SQLite database without SQLite, which gives up at the first damaged one. The
// format is at https://www.sqlite.org/fileformat2.html.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace keelson::kv {

// Returns the page of a number, which counts from 1, or no bytes if it is damaged. All functions
// below pass on its errors.
using ReadPage = std::function<Result<Bytes>(std::uint32_t number)>;

struct SqliteColumn {
  std::uint64_t integer = 0;
  Bytes bytes = {};
  bool is_text = false;
};

struct SqliteRecord {
  std::optional<std::uint64_t> row_id;  // An entry of an index has none.
  std::vector<SqliteColumn> columns;    // There are none if the record is damaged.
};

struct TreePage {
  std::vector<std::uint32_t> children;
  std::vector<SqliteRecord> records;  // In an index, they lie between the children.
};

// Returns nothing unless it is a page of a table or an index. `read` gives the overflow pages.
Result<std::optional<TreePage>> parse_tree_page(BytesView page, const ReadPage& read);

// Visits the records in their order. A damaged page counts as one damaged record.
Result<void> walk_tree(const ReadPage& read, std::uint32_t root,
                       const std::function<void(const SqliteRecord&)>& visit);

// A free page keeps its former rows, and passes its checksum.
struct PageUse {
  std::uint32_t count = 0;
  std::set<std::uint32_t> free = {};

  bool has(std::uint32_t number) const { return number <= count && !free.contains(number); }
};

// Returns nothing if page 1 or the list of free pages is damaged.
Result<std::optional<PageUse>> read_page_use(const ReadPage& read);

}  // namespace keelson::kv
