// The refusals of SNS. Programs compare their texts, so they have the words of AWS.
#pragma once

#include <string>

#include "core/sqs/wire/refusal.h"

namespace keelson::api::sns {

using sqs::ErrorType;
using sqs::Outcome;
using sqs::Refusal;

inline Refusal invalid(const std::string& reason) {
  return {ErrorType::invalid_parameter_value, "Invalid parameter: " + reason, reason};
}

// CreateTopic and Subscribe name the parameter that holds the attribute at fault.
inline Outcome<void> within_attributes(const Outcome<void>& outcome) {
  if (outcome || outcome.error().reason.empty()) return outcome;
  return invalid("Attributes Reason: " + outcome.error().reason);
}

inline Refusal not_supported(const std::string& what) {
  return invalid(what + " is not supported. Nothing was changed.");
}

}  // namespace keelson::api::sns
