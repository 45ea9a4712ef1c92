// A leader of a release before 0.10.0 scans forwards only. This finds the last rows of a range all
// the same, by bisection of the bytes that keys are made of. That takes many scans.
#pragma once

#include "core/dynamodb/store/call.h"
#include "core/kv/key_range.h"

namespace keelson::api::dynamodb {

struct LastRows {
  std::vector<kv::ScannedRow> rows;  // In the order of keys: all from `from` to the range's end.
  Bytes from;
};

// Between 1 and `rows_limit` rows, or none if the range is empty. REQUIRES: an end of the range.
Outcome<LastRows> scan_last(const Context& context, const kv::KeyRange& range,
                            std::size_t rows_limit, std::size_t value_octets, Deadline deadline);

// Octets that sort between two others, about in the middle. REQUIRES: from < to.
Bytes middle_of(BytesView from, BytesView to);

}  // namespace keelson::api::dynamodb
