// Tested by tests/core/state/state_tokens_test.cc.
#include "core/state/state_tokens.h"

#include "core/base/check.h"

namespace keelson::kv {

std::vector<std::uint64_t> TokenIndex::find(std::uint64_t hash) const {
  std::vector<std::uint64_t> numbers;
  const auto newest = newest_.find(hash);
  if (newest == newest_.end()) return numbers;
  const std::uint64_t oldest = next_ - count_;
  for (std::uint64_t plus_1 = newest->second + 1; plus_1 > oldest;) {
    numbers.push_back(plus_1 - 1);
    plus_1 = tokens_[static_cast<std::size_t>((plus_1 - 1) % limit_)].before_plus_1;
  }
  return numbers;
}

std::optional<std::uint64_t> TokenIndex::newest(std::uint64_t hash) const {
  const auto found = newest_.find(hash);
  if (found == newest_.end()) return std::nullopt;
  CHECK(found->second < next_ && found->second >= next_ - count_);
  return found->second;
}

void TokenIndex::complete_times(Timestamp last) {
  for (std::uint64_t number = next_; number > next_ - count_; --number) {
    Timestamp& time = tokens_[(number - 1) % limit_].time;
    if (time == Timestamp()) time = last;
    last = time;
  }
  if (next_ > count_) doubt_until(last);
}

void TokenIndex::begin_at(std::uint64_t number) {
  CHECK(count_ == 0);
  next_ = number;
}

void TokenIndex::add(std::uint64_t hash, std::uint64_t number, Timestamp time) {
  CHECK(number == next_);
  const auto at = static_cast<std::size_t>(number % limit_);
  if (tokens_.size() <= at) tokens_.resize(at + 1);
  doubt_until(tokens_[at].time);
  if (count_ < limit_) {
    ++count_;
  } else if (const auto forgotten = newest_.find(tokens_[at].hash);
             forgotten != newest_.end() && forgotten->second == number - limit_) {
    newest_.erase(forgotten);
  }
  const auto [newest, is_first] = newest_.try_emplace(hash, number);
  tokens_[at] = {.hash = hash, .before_plus_1 = is_first ? 0 : newest->second + 1, .time = time};
  newest->second = number;
  ++next_;
}

}  // namespace keelson::kv
