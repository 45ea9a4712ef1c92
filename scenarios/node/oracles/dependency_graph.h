// DependencyGraph: which transaction must come before which in every serial order, and why; and the
// smallest circle of such reasons, if there is one. Adya, "Weak consistency: a generalized theory
// and optimistic implementations for distributed transactions" (1999), names the first three kinds.
//
// It is for oracles that find their dependencies themselves. The search is that of
// scenarios/checker/transactions/cycle_search.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace keelson::scenarios {

struct Dependency {
  enum class Kind : std::uint8_t {
    ww,         // `to` appended to the list what comes after the append of `from`.
    wr,         // `to` read a list that ends with the append of `from`.
    rw,         // `from` read the list before `to` appended to it.
    real_time,  // `from` had returned when `to` was called.
  };

  std::size_t from = 0;
  std::size_t to = 0;
  Kind kind = Kind::ww;
  std::string key;          // These two do not count for real_time.
  std::uint64_t value = 0;  // The append of `from` in wr, otherwise that of `to`.
};

class DependencyGraph {
 public:
  using Kind = Dependency::Kind;

  explicit DependencyGraph(std::size_t nodes) : nodes_(nodes) {}

  // Nothing depends on itself: such a dependency is left out.
  void add(Dependency dependency);
  std::size_t size() const { return edges_.size(); }

  // A circle of one dependency of the kind `through` and of any others of the kinds `by`, as short
  // as a bounded search finds; empty if there is none. Each leads to the next one's beginning, the
  // last to the first's. Of several dependencies in real time that follow each other, one is left.
  std::vector<Dependency> smallest_cycle(Kind through, const std::vector<Kind>& by) const;

 private:
  std::size_t nodes_;
  std::vector<Dependency> edges_;
};

}  // namespace keelson::scenarios
