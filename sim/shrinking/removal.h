// The shrinker's one way to remove parts of a failing run: all at once, then halves, quarters and
// so on. A pass says what its parts are, such as faults, delays or requests, and how to run without
// some.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

namespace keelson::sim {

// The parts at the positions [begin, end).
struct Parts {
  std::size_t begin = 0;
  std::size_t end = 0;

  bool contains(std::size_t position) const { return position >= begin && position < end; }
};

// It returns how many parts the smallest failing run has now.
using CountParts = std::function<std::size_t()>;

// `remove_first` removes the first of the candidates that the failure does not need, and returns
// its position among them. It may try several at once. Returns true if any part was removed.
using RemoveFirst = std::function<std::optional<std::size_t>(std::span<const Parts> candidates)>;
// The ends alone take a logarithmic number of runs, however many parts are needed.
enum class RemoveFrom : std::uint8_t { anywhere, both_ends, end };
bool remove_parts(const CountParts& count, const RemoveFirst& remove_first,
                  RemoveFrom from = RemoveFrom::anywhere);

// Adapts a pass that makes one run at a time. `remove` returns true if the run still fails.
RemoveFirst one_by_one(std::function<bool(Parts)> remove);

}  // namespace keelson::sim
