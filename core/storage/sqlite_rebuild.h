// PageRebuilder: makes anew those pages of a damaged database that hold no rows, but lead to many.
// It writes nothing. The format is at https://www.sqlite.org/fileformat2.html.
//
// Page 1 has the schema, which all databases share. An interior page of a table lists its children,
// and the pointer map names each page's parent, too. A database without auto_vacuum has no such
// map, and none of its pages is rebuilt.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "core/storage/sqlite_files.h"

namespace keelson {

class PageRebuilder {
 public:
  // `first_page` is that of a healthy database with the same schema. `files` outlives this object.
  PageRebuilder(SqliteFiles& files, Bytes first_page)
      : files_(&files), first_page_(std::move(first_page)) {}

  // This is a SqliteFiles::RebuildPage. Errors: corrupt (it cannot be rebuilt), io_error.
  Result<void> operator()(std::span<char> page, std::uint64_t number);

 private:
  Result<void> index_frames();
  Result<Bytes> read(std::uint64_t number);
  Result<std::vector<std::uint32_t>> children_of(std::uint64_t parent);
  Result<std::uint64_t> last_row_below(std::uint64_t number);

  SqliteFiles* files_;
  Bytes first_page_;
  std::map<std::uint64_t, std::uint64_t> in_wal_;  // Says where the -wal file has a page.
  std::uint64_t pages_ = 0;                        // It is 0 before index_frames().
};

}  // namespace keelson
