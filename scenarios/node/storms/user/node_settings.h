// The settings of the node that a scenario can fix. A seed draws the others.
#pragma once

#include "scenarios/node/storms/user/cluster_options.h"

namespace keelson::scenarios {

inline constexpr const char* kLeaseSetting = "lease-ms";
inline constexpr const char* kGroupsSetting = "groups";

// Returns "lease-ms" for "Lease_MS".
std::string usual_name_of_setting(std::string_view name);

// Returns them in their usual spelling, and with those that must be fixed beside them.
// Errors: invalid_argument.
Result<NodeSettings> checked_settings(const NodeSettings& given);

// REQUIRES: checked_settings() has returned them.
void apply_settings(const NodeSettings& settings, NodeConfig& config);

}  // namespace keelson::scenarios
