// Consent: the loss that an operator has read in the plan of one group. An order carries it, and
// the recovery stops before it would lose more. No node stores it, so it outlasts restarts, and any
// node can take the order. These functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/recovery/plan.h"

namespace keelson::recovery {

// An unmeasured loss permits no row.
Consent consent_to(const GroupPlan& read);

// The text has no space or comma, and needs no quotes in a shell.
std::string to_string(const Consent& consent);
std::optional<Consent> parse_consent(std::string_view text);

// Compares the present plan with the one that was read. Errors: conflict (it may lose more),
// timed_out (the nodes are still measuring their damage).
Result<void> check_consent(const Plan& planned, const std::vector<Consent>& consents);

}  // namespace keelson::recovery
