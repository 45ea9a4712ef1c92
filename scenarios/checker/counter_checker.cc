// A counter: a read lies between the sum of the adds that it must include and of those that it may
// include. Tested by tests/scenarios/checker/models_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "scenarios/checker/anomaly_list.h"
#include "scenarios/checker/model_checker.h"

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

class CounterChecker : public ModelChecker {
 public:
  Result<void> invoke(const Event& event) override {
    if (event.op == "read" || event.op == "final-read") return {};
    if (event.op != "add") return unknown_operation(event, "add, read");
    return check_integer(event.value);
  }

  Result<void> complete(const Event& event) override {
    if (event.op == "add") {
      const std::int64_t amount = event.argument.get_int64();
      if (event.outcome == Outcome::ok) acknowledged_.add(event.position, amount);
      if (event.outcome != Outcome::fail) possible_.emplace_back(event.invoked_position, amount);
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
    std::sort(possible_.begin(), possible_.end());
    RunningSums invoked;
    for (const auto& [position, amount] : possible_) invoked.add(position, amount);
    AnomalyList anomalies;
    for (const CounterRead& read : reads_) {
      const RunningSums::Sums& must = acknowledged_.before(read.invoked);
      const RunningSums::Sums& may = invoked.before(read.completed);
      const CounterSum lowest = must.up + may.down;
      const CounterSum highest = may.up + must.down;
      if (lowest <= read.value && read.value <= highest) continue;
      anomalies.add(read.value < lowest ? "read too low" : "read too high", [&] {
        return fmt::format("the read in line {} returns {}, but the adds allow only {} to {}",
                           read.line, read.value, lowest, highest);
      });
    }
    return anomalies.conclusion();
  }

 private:
  struct CounterRead {
    std::size_t invoked = 0;
    std::size_t completed = 0;
    std::size_t line = 0;
    std::int64_t value = 0;
  };

  static Result<void> check_integer(const boost::json::value& value) {
    if (value.is_int64()) return {};
    return bad_record("\"value\" should be a 64-bit integer, not " + short_text_of(value));
  }

  RunningSums acknowledged_;
  // The adds that did not fail: the position of the invocation, and the amount.
  std::vector<std::pair<std::size_t, std::int64_t>> possible_;
  std::vector<CounterRead> reads_;
};

}  // namespace

std::unique_ptr<ModelChecker> make_counter_checker(const CheckOptions& /*options*/) {
  return std::make_unique<CounterChecker>();
}

}  // namespace keelson::checker
