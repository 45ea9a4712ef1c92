// Tested by tests/scenarios/checker/brute_force_test.cc.
#include "scenarios/checker/transactions/write_order_search.h"

#include <algorithm>

#include "scenarios/checker/transactions/precedence.h"

namespace keelson::checker {

namespace {

class WriteOrderSearch {
 public:
  WriteOrderSearch(const WriteOrderProblem& problem, std::int64_t steps_max)
      : problem_(problem), steps_max_(steps_max) {}

  WriteOrderAnswer run() {
    Precedence::Successors known(std::size_t{problem_.transactions} *
                                 (problem_.has_snapshots ? 2 : 1));
    add_known_edges(known);
    for (const VersionsOfKey& key : problem_.keys) add_pairs(key.versions, known);
    if (!precedence_.reset(known)) return WriteOrderAnswer::impossible;
    open_ = pairs_.size();
    while (steps() < steps_max_) {
      if (!settle_forced_pairs()) {
        if (!backtrack()) return WriteOrderAnswer::impossible;
      } else if (open_ > 0) {
        guess();
      } else if (steps() < steps_max_) {
        return WriteOrderAnswer::exists;
      }
    }
    return WriteOrderAnswer::undecided;
  }

  std::int64_t steps() const { return steps_ + static_cast<std::int64_t>(precedence_.steps()); }

 private:
  // Two versions of a key whose order is not known.
  struct Pair {
    const InstalledVersion* first = nullptr;
    const InstalledVersion* second = nullptr;
    std::uint32_t conflicts = 0;
  };

  // The pair at index `open` was guessed to be in its own order.
  struct Guess {
    std::size_t open = 0;
    std::size_t mark = 0;
  };

  std::uint32_t start(std::uint32_t transaction) const {
    return problem_.has_snapshots ? 2 * transaction : transaction;
  }
  std::uint32_t commit(std::uint32_t transaction) const {
    return problem_.has_snapshots ? 2 * transaction + 1 : transaction;
  }

  // Calls `visit` with the edges that hold if `earlier` is before `later`.
  template <typename Visit>
  void for_each_edge(const InstalledVersion& earlier, const InstalledVersion& later,
                     const Visit& visit) {
    steps_ += 2 + std::ssize(earlier.readers);
    if (earlier.writer != kNil) visit(commit(earlier.writer), start(later.writer));
    for (const std::uint32_t reader : earlier.readers) {
      if (reader != later.writer) visit(start(reader), commit(later.writer));
    }
  }

  void add_known_edges(Precedence::Successors& known) {
    for (std::uint32_t each = 0; problem_.has_snapshots && each < problem_.transactions; ++each) {
      known[start(each)].push_back(commit(each));
    }
    for (const auto& [first, second] : problem_.ordered)
      known[commit(first)].push_back(start(second));
    steps_ += std::ssize(problem_.ordered);
    for (const VersionsOfKey& key : problem_.keys) {
      for (const InstalledVersion& version : std::span(key.versions).subspan(1)) {
        for (const std::uint32_t reader : version.readers) {
          known[commit(version.writer)].push_back(start(reader));
        }
      }
    }
  }

  void add_pairs(const std::vector<InstalledVersion>& versions, Precedence::Successors& known) {
    constexpr std::int64_t kStepsPerPair = 8;  // This bounds the memory, too.
    const auto add = [&](std::uint32_t from, std::uint32_t to) { known[from].push_back(to); };
    for (auto second = versions.begin() + 1; second != versions.end(); ++second) {
      if (steps() >= steps_max_) return;
      for_each_edge(versions.front(), *second, add);
      for (auto first = versions.begin() + 1; first != second; ++first) {
        steps_ += kStepsPerPair;
        if (first->rank < second->rank) {
          for_each_edge(*first, *second, add);
        } else if (second->rank < first->rank) {
          for_each_edge(*second, *first, add);
        } else if (problem_.has_snapshots || !first->readers.empty() || !second->readers.empty()) {
          // Without snapshots, two writes that no transaction read fit into any serial order.
          pairs_.push_back({.first = &*first, .second = &*second});
        }
      }
    }
  }

  // All the edges end in one transaction, so they close a cycle only if one of them does alone.
  bool is_possible(const InstalledVersion& earlier, const InstalledVersion& later) {
    bool closes_cycle = false;
    for_each_edge(earlier, later, [&](std::uint32_t from, std::uint32_t to) {
      closes_cycle = closes_cycle || precedence_.precedes(to, from);
    });
    return !closes_cycle;
  }

  void put_in_order(const InstalledVersion& earlier, const InstalledVersion& later) {
    for_each_edge(earlier, later,
                  [&](std::uint32_t from, std::uint32_t to) { precedence_.add(from, to); });
  }

  // Returns false if a pair fits in neither order.
  bool settle_forced_pairs() {
    for (std::size_t mark = kNone; mark != precedence_.mark();) {
      mark = precedence_.mark();
      for (std::size_t at = 0; at < open_ && steps() < steps_max_;) {
        Pair& pair = pairs_[at];
        const bool may_keep = is_possible(*pair.first, *pair.second);
        const bool may_swap = is_possible(*pair.second, *pair.first);
        if (!may_keep && !may_swap) {
          ++pair.conflicts;
          return false;
        }
        if (may_keep && may_swap) {
          ++at;
          continue;
        }
        put_in_order(may_keep ? *pair.first : *pair.second, may_keep ? *pair.second : *pair.first);
        std::swap(pair, pairs_[--open_]);
      }
    }
    return true;
  }

  // Pairs that were in conflicts go first. Otherwise the same contradiction would be found again
  // under every combination of unrelated guesses.
  void guess() {
    if (steps() >= steps_max_) return;  // The pairs may not all have been examined.
    const auto open = std::span(pairs_).first(open_);
    std::swap(*std::ranges::max_element(open, {}, &Pair::conflicts), open.back());
    guesses_.push_back({.open = --open_, .mark = precedence_.mark()});
    put_in_order(*pairs_[open_].first, *pairs_[open_].second);
  }

  // Reverses the last guess, which is then no guess any more. Returns false if there is none.
  bool backtrack() {
    if (guesses_.empty()) return false;
    open_ = guesses_.back().open;
    precedence_.undo(guesses_.back().mark);
    guesses_.pop_back();
    ++pairs_[open_].conflicts;
    put_in_order(*pairs_[open_].second, *pairs_[open_].first);
    return true;
  }

  const WriteOrderProblem& problem_;
  const std::int64_t steps_max_;
  std::int64_t steps_ = 0;
  Precedence precedence_;
  std::vector<Pair> pairs_;  // The first `open_` of them are not settled.
  std::size_t open_ = 0;
  std::vector<Guess> guesses_;
};

}  // namespace

WriteOrderAnswer search_write_order(const WriteOrderProblem& problem, std::int64_t& steps_left) {
  WriteOrderSearch search(problem, steps_left);
  const WriteOrderAnswer answer = search.run();
  steps_left -= search.steps();
  return answer;
}

}  // namespace keelson::checker
