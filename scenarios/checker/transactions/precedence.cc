// Tested by tests/scenarios/checker/brute_force_test.cc.
#include "scenarios/checker/transactions/precedence.h"

#include "core/base/check.h"

namespace keelson::checker {

bool Precedence::reset(const Successors& successors) {
  events_ = static_cast<std::uint32_t>(successors.size());
  words_ = (events_ + 63) / 64;
  rows_.assign(events_ * words_, 0);
  std::vector<std::uint32_t> waits_for(events_);
  for (const auto& later : successors) {
    for (const std::uint32_t event : later) ++waits_for[event];
  }
  std::vector<std::uint32_t> sorted;
  for (std::uint32_t event = 0; event < events_; ++event) {
    if (waits_for[event] == 0) sorted.push_back(event);
  }
  for (std::size_t next = 0; next < sorted.size(); ++next) {
    for (const std::uint32_t event : successors[sorted[next]]) {
      if (--waits_for[event] == 0) sorted.push_back(event);
    }
  }
  if (sorted.size() < events_) return false;
  for (auto first = sorted.rbegin(); first != sorted.rend(); ++first) {
    for (const std::uint32_t second : successors[*first]) {
      if (!precedes(*first, second)) extend_row(*first, second);
    }
    trail_.clear();
  }
  return true;
}

void Precedence::add(std::uint32_t first, std::uint32_t second) {
  CHECK(first != second && !precedes(second, first));
  if (precedes(first, second)) return;
  steps_ += events_;
  for (std::uint32_t event = 0; event < events_; ++event) {
    const bool is_affected = event == first || precedes(event, first);
    if (is_affected && !precedes(event, second)) extend_row(event, second);
  }
}

void Precedence::extend_row(std::uint32_t first, std::uint32_t second) {
  steps_ += words_;
  for (std::size_t word = 0; word < words_; ++word) {
    const std::uint64_t own = word == second / 64 ? std::uint64_t{1} << (second % 64) : 0;
    const std::uint64_t added = rows_[second * words_ + word] | own;
    const std::size_t at = first * words_ + word;
    if ((added & ~rows_[at]) == 0) continue;
    trail_.emplace_back(at, rows_[at]);
    rows_[at] |= added;
  }
}

void Precedence::undo(std::size_t mark) {
  for (; trail_.size() > mark; trail_.pop_back()) rows_[trail_.back().first] = trail_.back().second;
}

}  // namespace keelson::checker
