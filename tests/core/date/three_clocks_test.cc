// Enumerates what may happen to three machines, of which the first has a clock that may be wrong.
// The clocks and the doubts are the node's own. The log's time and its row are a model.
#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "core/date/dates.h"
#include "core/date/doubts.h"
#include "core/date/majority_clock.h"

namespace keelson::date {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kDayMs = 86'400'000;

enum class Event : std::uint8_t {
  toggle_first,  // The machine starts or stops.
  toggle_second,
  toggle_third,
  outage,       // All are off for five days.
  slow_outage,  // The same, and the first clock stands still meanwhile.
  leap,         // All clocks leap by five days, as after a suspension.
  step_ahead,
  step_back,
  set_right,
  recover,  // The only machine that runs becomes the only voter.
  confirm,
};
constexpr int kEvents = static_cast<int>(Event::confirm) + 1;

class ThreeMachines {
 public:
  explicit ThreeMachines(bool does_first_lead) : does_first_lead_(does_first_lead) {
    for (std::size_t each = 0; each < 3; ++each) start(each);
    run();
  }

  // Returns false if the event cannot happen now.
  bool take(Event event) {
    if (!apply(event)) return false;
    run();
    return true;
  }

  // Everything starts and is right again. Returns the age of what was written first.
  std::int64_t heal() {
    machines_[0].error_ms = 0;
    survivor_.reset();
    for (std::size_t each = 0; each < 3; ++each) {
      if (!nodes_[each]) start(each);
    }
    run();
    EXPECT_NEAR(log_ms_, true_ms_, kLeapMs) << "the log has not followed the date";
    EXPECT_EQ(describe_hold(*nodes_[0]), "");
    return log_ms_ - Ages(log_ms_, doubts_).since_stamp(writes_.front().stamp_ms);
  }
  std::int64_t first_true_age() const { return true_ms_ - writes_.front().true_ms; }

 private:
  struct Machine : Clock {
    Instant now() const override { return world->now_; }
    std::int64_t wall_ms() const override { return world->true_ms_ + error_ms; }
    const ThreeMachines* world = nullptr;
    std::int64_t error_ms = 0;
  };
  struct Write {
    std::int64_t true_ms, stamp_ms, date_ms;
  };

  std::vector<std::size_t> running() const {
    std::vector<std::size_t> some;
    for (std::size_t each = 0; each < 3; ++each) {
      if (nodes_[each]) some.push_back(each);
    }
    return some;
  }

  void start(std::size_t each) {
    machines_[each].world = this;
    nodes_[each] = std::make_unique<MajorityClock>(machines_[each], NodeId(each + 1), 4s, [this] {
      return MajorityClock::Cluster{survivor_ ? 1U : 3U, log_ms_, survivor_.has_value()};
    });
  }

  bool apply(Event event) {
    std::int64_t& error_ms = machines_[0].error_ms;
    switch (event) {
      case Event::slow_outage:
        error_ms -= 5 * kDayMs;
        [[fallthrough]];
      case Event::outage:
        nodes_ = {};
        [[fallthrough]];
      case Event::leap:
        true_ms_ += 5 * kDayMs;
        return true;
      case Event::step_ahead:
        return std::exchange(error_ms, 400 * kDayMs) != 400 * kDayMs;
      case Event::step_back:
        return std::exchange(error_ms, -400 * kDayMs) != -400 * kDayMs;
      case Event::set_right:
        return std::exchange(error_ms, 0) != 0;
      case Event::recover:
        if (survivor_ || running().size() != 1) return false;
        survivor_ = running().front();
        return true;
      case Event::confirm:
        return leader() && nodes_[*leader()]->confirm(true_ms_);
      default:
        const auto each = static_cast<std::size_t>(event);
        nodes_[each] ? nodes_[each].reset() : start(each);
        return true;
    }
  }

  std::optional<std::size_t> leader() const {
    if (survivor_) return nodes_[*survivor_] ? survivor_ : std::nullopt;
    const std::vector<std::size_t> some = running();
    if (some.size() < 2) return std::nullopt;
    return does_first_lead_ ? some.front() : some.back();
  }

  // The first writes come before the log has followed the date.
  void run() {
    for (int round = 0; round < 2; ++round) {
      now_ = now_ + 3s;
      true_ms_ += 3000;
      for (const std::size_t to : running()) {
        for (const std::size_t from : running())
          nodes_[to]->note_reading(NodeId(from + 1), machines_[from].wall_ms());
      }
      if (!leader()) continue;
      log_ms_ += 3000;
      for (const std::size_t each : running()) write(*nodes_[each]);
      lead(*nodes_[*leader()]);
      for (const std::size_t each : running()) check(*nodes_[each]);
    }
  }

  void write(const Clock& clock) {
    if (const auto doubt = present_doubt(clock, log())) add_doubt(doubts_, *doubt);
    writes_.push_back({true_ms_, log_ms_, to_stamp(clock, log())});
  }

  void lead(const Clock& clock) {
    log_ms_ = std::max(log_ms_, for_log(clock));
    const WallBounds bounds = clock.wall_bounds();
    if (!present_doubt(clock, log()))
      settle_doubts(doubts_, std::max(bounds.latest_ms, bounds.leapt_ms));
  }

  void check(const Clock& clock) const {
    const Ages of_log(log_ms_, doubts_);
    const Ages of_dates(to_delete_by(clock, log()), doubts_);
    std::int64_t excess_ms = std::max(log_ms_, of_dates.now_ms()) - true_ms_;
    for (const Write& write : writes_) {
      const std::int64_t age_ms = std::max(of_log.now_ms() - of_log.since_stamp(write.stamp_ms),
                                           of_dates.now_ms() - of_dates.since_date(write.date_ms));
      excess_ms = std::max(excess_ms, age_ms - (true_ms_ - write.true_ms));
    }
    EXPECT_LE(excess_ms, Doubt::kCoversMs) << "something seems older than it is";
  }

  kv::Timestamp log() const { return kv::timestamp_of(log_ms_); }

  const bool does_first_lead_;
  Instant now_;
  std::int64_t true_ms_ = 20'000 * kDayMs;
  std::int64_t log_ms_ = true_ms_;
  std::array<Machine, 3> machines_;
  std::array<std::unique_ptr<MajorityClock>, 3> nodes_;
  std::optional<std::size_t> survivor_;
  std::vector<Doubt> doubts_;
  std::vector<Write> writes_;
};

// Plays these events, and then every longer sequence up to `most`. Returns how many were possible.
std::size_t play_all(std::vector<int>& events, std::size_t most, bool does_first_lead) {
  {
    SCOPED_TRACE(testing::PrintToString(events) + (does_first_lead ? ", the first leads" : ""));
    ThreeMachines machines(does_first_lead);
    for (const int event : events) {
      if (!machines.take(static_cast<Event>(event))) return 0;
    }
    const std::int64_t age_ms = machines.heal();
    EXPECT_NEAR(age_ms, machines.first_true_age(), kLeapMs) << "a leap has not aged sure data";
  }
  std::size_t count = 1;
  for (int next = 0; next < kEvents && events.size() < most && !testing::Test::HasFailure();
       ++next) {
    events.push_back(next);
    count += play_all(events, most, does_first_lead);
    events.pop_back();
  }
  return count;
}

TEST(ThreeClocksTest, OneWrongClockMakesNothingSeemOlder) {
  for (const bool does_first_lead : {true, false}) {
    std::vector<int> events;
    EXPECT_GT(play_all(events, 5, does_first_lead), 50'000U);
  }
}

}  // namespace
}  // namespace keelson::date
