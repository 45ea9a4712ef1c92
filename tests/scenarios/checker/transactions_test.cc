#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <random>
#include <utility>

#include "scenarios/checker/isolation.h"
#include "tests/scenarios/checker/checked_text.h"

namespace keelson::checker {
namespace {

// All transactions overlap, so real time orders none of them.
std::string overlapping(const std::vector<std::string>& transactions) {
  std::string text;
  for (const bool is_invocation : {true, false}) {
    int process = 0;
    for (const std::string& each : transactions) {
      const bool fails = each.starts_with('!');
      const char* const type = is_invocation ? "invoke" : fails ? "fail" : "ok";
      text += edn_event(process++, type, "txn", "[" + each.substr(fails ? 1 : 0) + "]");
    }
  }
  return text;
}

std::string alone(int process, const std::string& transaction, const char* type = "ok") {
  return edn_event(process, "invoke", "txn", "[" + transaction + "]") +
         edn_event(process, type, "txn", "[" + transaction + "]");
}

struct AnomalyCase {
  std::string name;
  std::string history;
  std::string forbidden_by;  // An X for each level of kIsolations that forbids it.
  std::string model = "list-append";
};

TEST(Transactions, EachLevelForbidsItsAnomaliesAndNoOthers) {
  const std::string stale = "[:r :x []]";
  const std::vector<AnomalyCase> cases{
      {"G0",
       overlapping({"[:append :x 1] [:append :y 1]", "[:append :x 2] [:append :y 2]",
                    "[:r :x [1 2]] [:r :y [2 1]]"}),
       "XXXXXXXXX"},
      {"duplicate elements", overlapping({"[:append :x 1]", "[:r :x [1 1]]"}), "XXXXXXXXX"},
      {"garbage read", overlapping({"[:r :x [1]]"}), "XXXXXXXXX"},
      {"G1a", overlapping({"![:append :x 1]", "[:r :x [1]]"}), ".XXXXXXXX"},
      {"G1b", overlapping({"[:append :x 1] [:append :x 2]", "[:r :x [1]]"}), ".XXXXXXXX"},
      {"G1c", overlapping({"[:append :x 1] [:r :y [1]]", "[:append :y 1] [:r :x [1]]"}),
       ".XXXXXXXX"},
      {"incompatible order",
       overlapping({"[:append :x 1]", "[:append :x 2]", "[:r :x [1 2]]", "[:r :x [2]]"}),
       ".XXXXXXXX"},
      {"incompatible order", overlapping({"[:append :x 1] [:append :x 2]", "[:r :x [2]]"}),
       ".XXXXXXXX"},
      {"internal", overlapping({"[:append :x 1] [:r :x []]"}), "...XXXXXX"},
      {"internal", overlapping({"[:r :x [1]] [:append :x 1]"}), "...XXXXXX"},
      {"lost update", overlapping({"[:r :x []] [:append :x 1]", "[:r :x nil] [:append :x 2]"}),
       "..XXXXXXX"},
      {"G-single", overlapping({"[:append :x 1] [:append :y 1]", "[:r :x []] [:r :y [1]]"}),
       "..XXXXXXX"},
      {"G-nonadjacent",
       overlapping({"[:append :x 1]", "[:append :y 1]", "[:r :x [1]] [:r :y []]",
                    "[:r :x []] [:r :y [1]]"}),
       "..XXXXXXX"},
      {"G2-item", overlapping({"[:r :x []] [:append :y 1]", "[:r :y []] [:append :x 1]"}),
       "..X...XXX"},
      {"G-single-process", alone(0, "[:append :x 1]") + alone(0, stale), "....XX.XX"},
      {"G-single-realtime", alone(0, "[:append :x 1]") + alone(1, stale), ".....X..X"},
      {"G1c-realtime", alone(0, "[:r :x [1]]") + alone(1, "[:append :x 1]"), ".....X..X"},
      {"", alone(0, "[:append :x 1]", "info") + alone(0, stale) + alone(0, "[:r :x [1]]"),
       "........."},
      {"", alone(0, "[:append :x 1]", "fail") + alone(0, "[:append :x 1] [:r :x [1]]"),
       "........."},
      {"G1a", overlapping({"![:w :x 1]", "[:r :x 1]"}), ".XXXXXXXX", "rw-register"},
      {"internal", overlapping({"[:w :x 1] [:r :x nil]"}), "...XXXXXX", "rw-register"},
      {"G2-item", overlapping({"[:r :x nil] [:w :y 1]", "[:r :y nil] [:w :x 1]"}), "..X...XXX",
       "rw-register"},
      {"G-single",
       overlapping({"[:w :x 1]", "[:r :x 1] [:w :x 2] [:w :y 2]", "[:r :x 1] [:r :y 2]"}),
       "..XXXXXXX", "rw-register"},
      {"G-single-realtime", alone(0, "[:w :x 1]") + alone(1, "[:w :x 2]") + alone(2, "[:r :x 1]"),
       ".....X..X", "rw-register"},
  };
  for (const AnomalyCase& each : cases) {
    for (std::size_t i = 0; i < kIsolations.size(); ++i) {
      const std::string level(kIsolations[i].name);
      const std::string verdict =
          verdict_on(each.history, {.model = each.model, .isolation = level});
      EXPECT_EQ(verdict.substr(0, verdict.find(',')),
                each.forbidden_by[i] == 'X' ? each.name : "valid")
          << level << "\n"
          << each.history;
    }
  }
}

TEST(Transactions, TheSmallestCycleIsExplained) {
  const std::string history =
      overlapping({"[:r 1 []] [:append 2 1]", "[:r 2 []] [:append 3 1]", "[:r 3 []] [:append 1 1]",
                   "[:r 4 []] [:append 5 7]", "[:r 5 []] [:append 4 8]"});
  EXPECT_EQ(checked_text(history, {.model = "list-append"}),
            "invalid (list-append, strict-serializable): G2-item\n"
            "G2-item: each of these 2 transactions must come before the next, in a cycle\n"
            "  T9 (line 9): r 4 [], append 5 7\n"
            "  T10 (line 10): r 5 [], append 4 8\n"
            "  T9 -rw-> T10: T9 read key 4 without 8, which T10 appended\n"
            "  T10 -rw-> T9: T10 read key 5 without 7, which T9 appended");
}

// --- against a naive reference ---

using Lists = std::array<std::vector<int>, 2>;

struct DrawnAccess {
  std::size_t key = 0;
  int written = 0;  // 0 for a read.
  std::vector<int> read = {};
};

struct DrawnTransaction {
  std::vector<DrawnAccess> accesses;
  Outcome outcome = Outcome::ok;
  int process = 0;
  int invoked = 0;
  int completed = 0;
};

// A small history of a database whose snapshots are often stale, and whose reads are sometimes
// wrong.
class DrawnHistory {
 public:
  DrawnHistory(unsigned seed, bool has_lists) : random_(seed), has_lists_(has_lists) {
    std::array<std::optional<std::size_t>, 4> open;
    const std::size_t count = 2 + below(5);
    for (int time = 1; transactions.size() < count || open != decltype(open)(); ++time) {
      const std::size_t process = below(open.size());
      if (const auto number = std::exchange(open[process], std::nullopt)) {
        complete(*number, time);
      } else if (transactions.size() < count) {
        open[process] = transactions.size();
        invoke(static_cast<int>(process), time);
      }
    }
  }

  std::vector<DrawnTransaction> transactions;
  std::string text;

 private:
  std::size_t below(std::size_t limit) { return random_() % limit; }

  void invoke(int process, int time) {
    DrawnTransaction transaction{.accesses = {}, .process = process, .invoked = time};
    for (std::size_t left = 1 + below(3); left > 0; --left) {
      transaction.accesses.push_back({.key = below(2), .written = below(2) == 0 ? ++values_ : 0});
    }
    snapshots_.push_back(below(5) == 0 ? below(states_.size()) : states_.size() - 1);
    write(transaction, "invoke");
    transactions.push_back(transaction);
  }

  void complete(std::size_t number, int time) {
    DrawnTransaction& transaction = transactions[number];
    Lists view = states_[snapshots_[number]];
    Lists next = states_.back();
    for (DrawnAccess& access : transaction.accesses) {
      if (access.written != 0) {
        view[access.key].push_back(access.written);
        next[access.key].push_back(access.written);
        continue;
      }
      access.read = below(8) == 0 ? next[access.key] : view[access.key];
      if (!access.read.empty() && below(20) == 0) {
        access.read.erase(access.read.begin() + static_cast<int>(below(access.read.size())));
      }
    }
    const std::size_t fate = below(20);
    transaction.outcome = fate < 2 ? Outcome::fail : fate < 6 ? Outcome::unknown : Outcome::ok;
    transaction.completed = time;
    if (fate != 1 && fate != 2 && fate != 3) states_.push_back(next);
    write(transaction, fate < 2 ? "fail" : fate < 6 ? "info" : "ok");
  }

  void write(const DrawnTransaction& transaction, const char* type) {
    std::string value;
    for (const DrawnAccess& access : transaction.accesses) {
      const std::string read = has_lists_ ? fmt::format("[{}]", fmt::join(access.read, " "))
                               : access.read.empty() ? "nil"
                                                     : std::to_string(access.read.back());
      value += access.written == 0 ? fmt::format("[:r {} {}]", access.key, read)
                                   : fmt::format("[:{} {} {}]", has_lists_ ? "append" : "w",
                                                 access.key, access.written);
    }
    text += edn_event(transaction.process, type, "txn", "[" + value + "]");
  }

  std::mt19937 random_;
  const bool has_lists_;
  int values_ = 0;
  std::vector<Lists> states_{Lists{}};
  std::vector<std::size_t> snapshots_;
};

// Tries every order of commits and every snapshot. It knows nothing of dependency graphs.
class NaiveIsolation {
 public:
  NaiveIsolation(const std::vector<DrawnTransaction>& all, const Isolation& level, bool has_lists)
      : all_(all), level_(level), has_lists_(has_lists) {}

  bool is_valid() {
    bool is_complete = true;
    for (std::size_t next = 0; next < all_.size(); ++next) {
      if (is_among_first(order_.size(), next) || all_[next].outcome == Outcome::fail) continue;
      is_complete = is_complete && all_[next].outcome != Outcome::ok;
      if (!may_commit(all_[next])) continue;
      order_.push_back(next);
      states_.push_back(states_.back());
      for (const DrawnAccess& access : all_[next].accesses) {
        if (access.written != 0) states_.back()[access.key].push_back(access.written);
      }
      if (is_valid()) return true;
      order_.pop_back();
      states_.pop_back();
    }
    return is_complete;
  }

 private:
  bool is_among_first(std::size_t count, std::size_t number) const {
    const auto end = order_.begin() + static_cast<std::ptrdiff_t>(count);
    return std::find(order_.begin(), end, number) != end;
  }

  bool may_commit(const DrawnTransaction& transaction) const {
    const std::size_t oldest = level_.worst == CycleKind::g2_item ? order_.size() : 0;
    for (std::size_t snapshot = oldest; snapshot <= order_.size(); ++snapshot) {
      if (is_recent(transaction, snapshot) && explains(transaction, snapshot)) return true;
    }
    return false;
  }

  bool is_recent(const DrawnTransaction& transaction, std::size_t snapshot) const {
    for (std::size_t number = 0; number < all_.size(); ++number) {
      const DrawnTransaction& other = all_[number];
      const bool counts = level_.order == Order::real_time ||
                          (level_.order == Order::process && other.process == transaction.process);
      const bool is_before = other.outcome == Outcome::ok && other.completed < transaction.invoked;
      if (counts && is_before && !is_among_first(snapshot, number)) return false;
    }
    return true;
  }

  bool explains(const DrawnTransaction& transaction, std::size_t snapshot) const {
    Lists view = states_[snapshot];
    for (const DrawnAccess& access : transaction.accesses) {
      std::vector<int>& list = view[access.key];
      if (access.written != 0) {
        // The first committer wins.
        if (states_[snapshot][access.key] != states_.back()[access.key]) return false;
        list.push_back(access.written);
      } else if (transaction.outcome == Outcome::ok) {
        const bool has_ends = !has_lists_ && !list.empty() && !access.read.empty();
        if (has_ends ? list.back() != access.read.back() : list != access.read) return false;
      }
    }
    return true;
  }

  const std::vector<DrawnTransaction>& all_;
  const Isolation& level_;
  const bool has_lists_;
  std::vector<std::size_t> order_;
  std::vector<Lists> states_{Lists{}};
};

// Calls `compare` for each history and each level that the reference knows.
template <typename Compare>
void for_drawn_histories(const std::string& model, const Compare& compare) {
  const bool has_lists = model == "list-append";
  for (unsigned seed = 0; seed < 3000 && !testing::Test::HasFailure(); ++seed) {
    const DrawnHistory history(seed, has_lists);
    for (const Isolation& level : kIsolations) {
      if (!level.forbids_internal()) continue;
      const std::string words =
          checked_text(history.text, {.model = model, .isolation = std::string(level.name)});
      SCOPED_TRACE(history.text + words);
      ASSERT_FALSE(words.starts_with("h:"));
      compare(level, !words.starts_with("invalid"),
              NaiveIsolation(history.transactions, level, has_lists).is_valid());
    }
  }
}

// No read shows the order of the last appends to a list. Serializability allows any order for them,
// but under snapshot isolation each order may close another cycle, and the checker tries none.
TEST(Transactions, ListsGetTheVerdictOfTheNaiveReference) {
  std::array<int, 2> verdicts{};
  int missed = 0;
  for_drawn_histories("list-append", [&](const Isolation& level, bool passes, bool is_valid) {
    const bool may_miss = passes && level.worst != CycleKind::g2_item;
    EXPECT_TRUE(passes == is_valid || may_miss);
    missed += passes == is_valid ? 0 : 1;
    ++verdicts[is_valid ? 1 : 0];
  });
  EXPECT_GT(std::min(verdicts[0], verdicts[1]), 3000);
  EXPECT_LT(20 * missed, verdicts[0]);
}

TEST(Transactions, RegistersRaiseNoFalseAlarmAndMissLittle) {
  int invalid = 0;
  int missed = 0;
  for_drawn_histories("rw-register", [&](const Isolation&, bool passes, bool is_valid) {
    EXPECT_TRUE(passes || !is_valid);
    invalid += is_valid ? 0 : 1;
    missed += passes && !is_valid ? 1 : 0;
  });
  EXPECT_LT(10 * missed, invalid);
}

}  // namespace
}  // namespace keelson::checker
