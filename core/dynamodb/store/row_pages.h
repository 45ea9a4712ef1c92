// Reads rows of a table or an index in their order, as many as a page of an answer takes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "core/dynamodb/store/call.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/kv/key_range.h"

namespace keelson::api::dynamodb {

// The ranges to read, in this order, and one of the partitions that they are in.
struct RowPlaces {
  std::vector<kv::KeyRange> ranges = {};
  std::uint32_t partition = 0;
  bool is_forward = true;  // Else each range from its end to its beginning.
};

struct RowRequest {
  std::vector<kv::KeyRange> ranges;  // In the order in which they are to be read.
  bool is_forward = true;            // Else each from its end to its beginning.
  std::size_t rows_max = SIZE_MAX;
  std::size_t bytes_max = 1 << 20;  // The row that reaches it is the last.
  const RowSpace* space = nullptr;  // Without it, a row whose value is lost fails the read.
};

struct RowPage {
  std::vector<Item> rows;
  std::size_t bytes = 0;         // This is the size of all rows, as DynamoDB counts it.
  bool is_cut = false;           // A limit or a lost item has ended it: there may be more.
  std::vector<Item> lost = {};   // It has the keys of the lost items that it may pass.
  std::optional<Item> end = {};  // So many of those have cut it at this key.
};

// Takes a lost item that follows the page's rows. The page passes it if its loss is accepted, and
// otherwise ends before it. Errors: InternalServerError (the page would be empty).
Outcome<void> meet_lost_item(const Context& context, const Table& table, Item key,
                             std::uint64_t version, RowPage& page, Deadline deadline);

Outcome<RowPage> read_rows(const Context& context, const RowRequest& request, Deadline deadline);

}  // namespace keelson::api::dynamodb
