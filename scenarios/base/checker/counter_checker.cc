// A counter: a read is the sum of the adds that it must include and of some that it may include.
// Reads are not compared with each other, as in Jepsen.
// Tested by tests/scenarios/checker/models_test.cc and brute_force_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <optional>

#include "scenarios/base/checker/anomaly_list.h"
#include "scenarios/base/checker/history_checker.h"

namespace keelson::checker {

namespace {

// No sum of the 64-bit numbers in a history overflows it.
__extension__ using CounterSum = __int128;

// The sums of all increments and of all decrements up to each position.
class RunningSums {
 public:
  struct Sums {
    std::size_t position = 0;
    CounterSum up = 0;
    CounterSum down = 0;
  };

  // REQUIRES: positions grow.
  void add(std::size_t position, std::int64_t amount) {
    Sums next = sums_.back();
    next.position = position;
    (amount > 0 ? next.up : next.down) += amount;
    sums_.push_back(next);
  }

  const Sums& before(std::size_t position) const {
    return *std::prev(std::partition_point(
        sums_.begin(), sums_.end(), [&](const Sums& each) { return each.position < position; }));
  }

 private:
  std::vector<Sums> sums_{Sums{}};
};

// The sums of all subsets of some amounts. Similar amounts leave few gaps, so it keeps ranges.
class SubsetSums {
 public:
  void add(std::int64_t amount) {
    std::vector<Range> all = ranges_;
    for (const auto& [first, last] : ranges_) all.emplace_back(first + amount, last + amount);
    std::inplace_merge(all.begin(), all.begin() + std::ssize(ranges_), all.end());
    ranges_.clear();
    for (const Range& range : all) {
      if (ranges_.empty() || ranges_.back().second + 1 < range.first) ranges_.push_back(range);
      ranges_.back().second = std::max(ranges_.back().second, range.second);
    }
  }

  bool contains(CounterSum sum) const {
    return std::ranges::any_of(
        ranges_, [&](const Range& range) { return range.first <= sum && sum <= range.second; });
  }
  std::size_t size() const { return ranges_.size(); }

 private:
  using Range = std::pair<CounterSum, CounterSum>;

  std::vector<Range> ranges_{Range{}};
};

class CounterChecker : public ModelChecker {
 public:
  explicit CounterChecker(const CheckOptions& options) : names_(options.line_names) {}

  Result<void> invoke(const Event& event) override {
    if (event.op == "read" || event.op == "final-read") return {};
    if (event.op != "add") return unknown_operation(event, "add, read");
    return check_integer(event.value);
  }

  Result<void> complete(const Event& event) override {
    if (event.op == "add") {
      const std::int64_t amount = event.argument.get_int64();
      if (event.outcome == Outcome::ok) acknowledged_.add(event.position, amount);
      if (event.outcome == Outcome::fail) return {};
      possible_.push_back({.invoked = event.invoked_position,
                           .acknowledged = event.outcome == Outcome::ok ? event.position : kNone,
                           .amount = amount});
    } else if (event.outcome == Outcome::ok) {
      // A counter that does not exist yet is read as null.
      if (!event.value.is_null()) TRY(check_integer(event.value));
      reads_.push_back({.invoked = event.invoked_position,
                        .completed = event.position,
                        .line = event.line,
                        .value = event.value.is_null() ? 0 : event.value.get_int64()});
    }
    return {};
  }

  Conclusion check() override {
    if (reads_.empty()) {
      return {.kind = Conclusion::Kind::unknown, .summary = "the counter was never read"};
    }
    std::ranges::sort(possible_, {}, &CounterAdd::invoked);
    RunningSums invoked;
    for (const CounterAdd& add : possible_) invoked.add(add.invoked, add.amount);
    AnomalyList anomalies;
    for (const CounterRead& read : reads_) {
      const RunningSums::Sums& must = acknowledged_.before(read.invoked);
      const RunningSums::Sums& may = invoked.before(read.completed);
      const CounterSum lowest = must.up + may.down;
      const CounterSum highest = may.up + must.down;
      if (lowest <= read.value && read.value <= highest) continue;
      const auto explain = [&] {
        return fmt::format("the read {} returns {}, but the adds allow only {} to {}",
                           names_.where(read.line), read.value, lowest, highest);
      };
      anomalies.add(read.value < lowest ? "read too low" : "read too high", explain, {read.line});
    }
    // Steps of one reach every number between the bounds.
    const auto is_step = [](const CounterAdd& add) { return -1 <= add.amount && add.amount <= 1; };
    if (!anomalies.is_empty() || std::ranges::all_of(possible_, is_step)) {
      return anomalies.conclusion();
    }
    return check_sums();
  }

 private:
  struct CounterAdd {
    std::size_t invoked = 0;
    std::size_t acknowledged = kNone;
    std::int64_t amount = 0;
  };

  struct CounterRead {
    std::size_t invoked = 0;
    std::size_t completed = 0;
    std::size_t line = 0;
    std::int64_t value = 0;
  };

  Conclusion check_sums() {
    std::ranges::sort(reads_, {}, &CounterRead::invoked);
    AnomalyList anomalies;
    std::size_t unchecked = 0;
    std::vector<CounterAdd> open;  // By invocation. It may hold some that began after a read ended.
    auto next = possible_.begin();
    for (const CounterRead& read : reads_) {
      for (; next != possible_.end() && next->invoked < read.completed; ++next)
        open.push_back(*next);
      const std::optional<bool> is_sum = is_possible_sum(read, open);
      if (!is_sum) ++unchecked;
      if (is_sum.value_or(true)) continue;
      const auto explain = [&] {
        return fmt::format(
            "the read {} returns {}, but no choice among the adds that were "
            "open gives that sum",
            names_.where(read.line), read.value);
      };
      anomalies.add("impossible sum", explain, {read.line});
    }
    if (unchecked == 0 || !anomalies.is_empty()) return anomalies.conclusion();
    return {.kind = Conclusion::Kind::unknown,
            .summary = fmt::format("{} reads overlap too many adds, and were only checked against "
                                   "their lowest and highest sum",
                                   unchecked)};
  }

  // Removes from `open` what was acknowledged before the read. Returns nothing if it gives up.
  std::optional<bool> is_possible_sum(const CounterRead& read, std::vector<CounterAdd>& open) {
    constexpr std::size_t kRangesMax = 1 << 16;
    const RunningSums::Sums& must = acknowledged_.before(read.invoked);
    const CounterSum rest = read.value - must.up - must.down;
    if (rest == 0) return true;
    if (steps_left_ <= 0) return std::nullopt;
    steps_left_ -= std::ssize(open);
    std::erase_if(open, [&](const CounterAdd& add) { return add.acknowledged < read.invoked; });
    SubsetSums sums;
    for (const CounterAdd& add : open) {
      if (add.invoked > read.completed) break;
      if (sums.size() > kRangesMax || steps_left_ <= 0) return std::nullopt;
      sums.add(add.amount);
      steps_left_ -= static_cast<std::int64_t>(sums.size());
      if (sums.contains(rest)) return true;
    }
    return false;
  }

  static Result<void> check_integer(const boost::json::value& value) {
    if (value.is_int64()) return {};
    return bad_record("\"value\" should be a 64-bit integer, not " + short_text_of(value));
  }

  const LineNames names_;
  RunningSums acknowledged_;
  std::vector<CounterAdd> possible_;  // The adds that did not fail.
  std::vector<CounterRead> reads_;
  std::int64_t steps_left_ = 10'000'000;
};

}  // namespace

std::unique_ptr<ModelChecker> make_counter_checker(const CheckOptions& options) {
  return std::make_unique<CounterChecker>(options);
}

}  // namespace keelson::checker
