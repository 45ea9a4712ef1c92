// The scenarios and parts of the storm that a release has deleted. Users' files still name them.
//
// A .repro file that needs one opens, and runs without it. That is another run than the stored one,
// so read_repro() makes the file require a mark that no run reaches: it is stale, and never held.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

namespace keelson::scenarios {

struct Retired {
  std::string_view name;
  std::string_view nearest;  // It is of the same kind, and runs in the retired one's place.
};

inline constexpr Retired kRetiredScenarios[] = {{"s3_upgrade", "mixed_version"}};
inline constexpr Retired kRetiredParts[] = {{"old_versions", "mixed_versions"}};
// Up to 0.12.0, this part and this scenario ran peers of a protocol before 12.
inline constexpr Retired kRetiredPeer = {"peer of an old protocol", "mixed_versions"};
inline constexpr std::string_view kScenarioOfMixedPeers = "mixed_version";

// Returns null if the table lacks the name.
inline const Retired* find_retired(std::span<const Retired> table, std::string_view name) {
  const auto found = std::ranges::find(table, name, &Retired::name);
  return found == table.end() ? nullptr : &*found;
}

}  // namespace keelson::scenarios
