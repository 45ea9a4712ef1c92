// Tested by tests/core/kv/token_filter_test.cc.
#include "core/kv/token_filter.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/kv/rows.h"

namespace keelson::kv {

void TokenFilter::add(BytesView row, Timestamp version) {
  CHECK(row.starts_with(kTokenRows));
  if (row.size() < kTokenRows.size() + kNameBytes) return;
  // The earlier rows count no more, so the filter need not fill up over the years.
  if (is_empty() || newest_ + kTokenRowLife < version) bits_.assign(kBits, false);
  newest_ = std::max(newest_, version);
  bits_[bit_of(row.substr(kTokenRows.size()))] = true;
}

}  // namespace keelson::kv
