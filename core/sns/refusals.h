// The refusals of SNS. Programs compare their texts, so they have the words of AWS.
#pragma once

#include <string>

#include "core/sqs/wire/refusal.h"

namespace keelson::api::sns {

using sqs::ErrorType;
using sqs::Outcome;
using sqs::Refusal;

inline Refusal invalid(const std::string& reason) {
  return sqs::invalid_parameter("Invalid parameter: " + reason);
}

// CreateTopic and Subscribe name the parameter that holds the attribute at fault.
inline Outcome<void> within_attributes(const Outcome<void>& outcome) {
  const std::string prefix = invalid("").message;
  if (outcome || !outcome.error().message.starts_with(prefix)) return outcome;
  return invalid("Attributes Reason: " + outcome.error().message.substr(prefix.size()));
}

inline Refusal not_supported(const std::string& what) {
  return invalid(what + " is not supported. Nothing was changed.");
}

}  // namespace keelson::api::sns
