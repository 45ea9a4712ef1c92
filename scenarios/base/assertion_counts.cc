// Tested by tests/scenarios/programs/test_antithesis.py.
#include "scenarios/base/assertion_counts.h"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace keelson::scenarios {

namespace {

constexpr std::array<std::string_view, 6> kAssertionTypeNames = {
    "Always", "AlwaysOrUnreachable", "Sometimes", "Reachable", "Unreachable", "Command"};

}  // namespace

std::string_view name_of(AssertionType type) {
  return kAssertionTypeNames.at(static_cast<std::size_t>(type));
}

std::string count_name(AssertionType type, std::string_view message, bool held) {
  return fmt::format("{} {}: {}", name_of(type), held, message);
}

bool AssertionCounts::is_broken() const {
  return not_held > 0 && type != AssertionType::sometimes;
}

std::string_view AssertionCounts::vacuity() const {
  const bool is_optional =
      type == AssertionType::always_or_unreachable || type == AssertionType::unreachable;
  if (held > 0 || is_optional || is_broken()) return "";
  if (type == AssertionType::command) return "never exited with code 0";
  return not_held > 0 ? "was never true" : "was never reached";
}

std::vector<AssertionCounts> assertions_in(const std::map<std::string, std::uint64_t>& counts) {
  std::vector<AssertionCounts> assertions;
  for (std::size_t number = 0; number < kAssertionTypeNames.size(); ++number) {
    const auto type = static_cast<AssertionType>(number);
    std::map<std::string, AssertionCounts> by_message;
    for (const bool held : {true, false}) {
      const std::string prefix = count_name(type, "", held);
      for (auto next = counts.lower_bound(prefix);
           next != counts.end() && next->first.starts_with(prefix); ++next) {
        const std::string message = next->first.substr(prefix.size());
        AssertionCounts& each =
            by_message.try_emplace(message, AssertionCounts{type, message}).first->second;
        (held ? each.held : each.not_held) = next->second;
      }
    }
    for (auto& [message, each] : by_message) assertions.push_back(std::move(each));
  }
  return assertions;
}

}  // namespace keelson::scenarios
