// A script and a rate describe a failure in terms that outlast the exact run.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

namespace keelson::sim {

// The fields are the keys `script`, `with` and `without` of a scenario file's [storm].
struct Script {
  std::vector<std::string> lines = {};
  std::vector<std::string> with = {};
  std::vector<std::string> without = {};

  bool empty() const { return lines.empty(); }
  auto operator<=>(const Script&) const = default;
};

struct Rate {
  std::uint64_t failed = 0;
  std::uint64_t runs = 0;

  std::uint64_t percent() const { return runs == 0 ? 0 : (100 * failed + runs - 1) / runs; }
  bool operator==(const Rate&) const = default;
};

}  // namespace keelson::sim
