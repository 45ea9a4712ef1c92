// The families of faults, as users speak of them. A verdict names those that it has left out, and
// [tolerates] in a scenario file limits them.
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace keelson::scenarios {

struct FaultFamily {
  std::string_view words;
  std::string_view key;    // It is empty if the family strikes only on request.
  std::string_view never;  // This value of the key leaves the family out.
  std::vector<std::string_view> faults;
};

inline constexpr std::string_view kPowerLosses = "power_losses";
inline constexpr std::string_view kDiskErrors = "disk_errors";

std::span<const FaultFamily> fault_families();
// Returns null for an operator's action, and for faults that only shape others.
const FaultFamily* family_of_fault(std::string_view fault);

}  // namespace keelson::scenarios
