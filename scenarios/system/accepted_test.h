// The rule of `--accept TEST`, for runs and for reports. It never looks at a failure's message.
#pragma once

#include <string_view>

#include "scenarios/verdict/allowances.h"

namespace keelson::programs {

// True if a test whose name ends with `end` has failed. A hang or a crash has another fingerprint.
inline bool is_failure_of_test(std::string_view fingerprint, std::string_view end) {
  constexpr std::string_view kBeforeName = "command/test ";
  return fingerprint.starts_with(kBeforeName) &&
         fingerprint.substr(kBeforeName.size()).ends_with(end);
}

}  // namespace keelson::programs
