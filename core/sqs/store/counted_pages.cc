// Tested by tests/core/sqs/queue_counts_test.cc.
#include "core/sqs/store/counted_pages.h"

#include <utility>

#include "core/runtime/knob.h"

namespace keelson::api::sqs {

namespace {

// They take about 12 MiB.
constexpr Knob<std::size_t> kCountedPagesMax{"sqs.counted_pages.counted_pages_max", 50'000, 2};

}  // namespace

CountedPages::Reading::Reading(CountedPages& pages, Bytes from)
    : pages_(pages),
      place_(pages.readings_.insert(pages.readings_.end(), this)),
      from_(std::move(from)) {}

void CountedPages::Reading::keep(const CountedPage& page) {
  auto& all = pages_.pages_;
  pages_.forget_page_of(page.from);
  all.erase(all.lower_bound(page.from), all.lower_bound(page.to));
  if (all.size() >= kCountedPagesMax()) all.clear();
  if (!lowest_written_ || *lowest_written_ >= page.to) all.emplace(page.from, page);
}

const CountedPage* CountedPages::first_from(BytesView key) const {
  const auto found = pages_.lower_bound(key);
  return found == pages_.end() ? nullptr : &found->second;
}

void CountedPages::on_write(BytesView key) {
  forget_page_of(key);
  for (Reading* const reading : readings_) {
    std::optional<Bytes>& lowest = reading->lowest_written_;
    if (key >= reading->from_ && (!lowest || key < *lowest)) lowest = key;
  }
}

void CountedPages::on_replaced() {
  pages_.clear();
  for (Reading* const reading : readings_) reading->lowest_written_ = reading->from_;
}

void CountedPages::forget_page_of(BytesView key) {
  auto page = pages_.upper_bound(key);
  if (page != pages_.begin() && key < (--page)->second.to) pages_.erase(page);
}

}  // namespace keelson::api::sqs
