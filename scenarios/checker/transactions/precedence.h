// Precedence: which events must come before which, closed under transitivity. What was added last
// can be taken back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace keelson::checker {

class Precedence {
 public:
  using Successors = std::vector<std::vector<std::uint32_t>>;  // The index is the event.

  // Starts anew from these pairs. Returns false if they form a cycle.
  bool reset(const Successors& successors);

  bool precedes(std::uint32_t first, std::uint32_t second) const {
    return (rows_[first * words_ + second / 64] >> (second % 64) & 1) != 0;
  }
  // REQUIRES: the events differ, and `second` does not precede `first`.
  void add(std::uint32_t first, std::uint32_t second);

  std::size_t mark() const { return trail_.size(); }
  // Takes back what was added since mark() returned this.
  void undo(std::size_t mark);

  // Returns the work so far, in operations on words.
  std::uint64_t steps() const { return steps_; }

 private:
  // Puts `second`, and all that it precedes, after `first` alone.
  void extend_row(std::uint32_t first, std::uint32_t second);

  std::uint32_t events_ = 0;
  std::size_t words_ = 0;            // In each row.
  std::vector<std::uint64_t> rows_;  // A row has a bit for each event that its own precedes.
  std::vector<std::pair<std::size_t, std::uint64_t>> trail_;  // Changed words, and their old bits.
  std::uint64_t steps_ = 0;
};

}  // namespace keelson::checker
