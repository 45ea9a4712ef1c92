// The kinds of the services' rows, and what a recovery leaves of a row that a lost write may have
// changed. Such a row never keeps its bytes, because they may be outdated:
//   * It gets a lost value if clients read it, and can write it again. Reads of it fail.
//   * The record of a table or a queue keeps what its data needs, and loses its settings.
//   * Any other row is removed, also one of a kind that is not listed. The repair does the rest.
#pragma once

#include <optional>
#include <string_view>

#include "core/base/bytes.h"

namespace keelson {

struct RowKind {
  // The key has this after its spread. "?" stands for one byte, and "*" for those up to a "/".
  std::string_view pattern;
  // For people. {0} is the bucket, table or queue, and {1} the name that follows the pattern.
  std::string_view words;
  bool gets_lost_value = false;
  std::optional<Bytes> (*remains)(BytesView value) = nullptr;
};

struct KindOfKey {
  const RowKind& kind;
  BytesView rest;  // This part of the key follows the pattern.
};

KindOfKey kind_of_row(BytesView key);
// Returns nothing if the row is to be removed.
std::optional<Bytes> remains_of_row(BytesView key, BytesView value);

}  // namespace keelson
