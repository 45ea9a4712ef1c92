// How often the assertions and commands of simulated programs held. The numbers travel among a
// Report's counts, so they add up over seeds and shards like the others.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::scenarios {

enum class AssertionType : std::uint8_t {
  always,
  always_or_unreachable,
  sometimes,
  reachable,
  unreachable,  // Reaching it counts as false.
  command,      // It holds when it exits with code 0.
};

// Returns "Always", "AlwaysOrUnreachable" and so on.
std::string_view name_of(AssertionType type);

// Returns the name of a count, such as "Always true: the balance is not negative".
std::string count_name(AssertionType type, std::string_view message, bool held);

struct AssertionCounts {
  AssertionType type = AssertionType::always;
  std::string message;
  std::uint64_t held = 0;
  std::uint64_t not_held = 0;

  bool is_broken() const;
  // Returns why the runs say nothing about it, such as "was never true", or an empty string.
  std::string_view vacuity() const;
};

// Returns the assertions among `counts`, sorted by type and message.
std::vector<AssertionCounts> assertions_in(const std::map<std::string, std::uint64_t>& counts);

}  // namespace keelson::scenarios
