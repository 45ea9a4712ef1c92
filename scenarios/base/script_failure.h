// A test's script reports to its storm, beside Keelson's oracles. This mark tells the two apart.
#pragma once

#include <string>
#include <string_view>

#include "scenarios/base/report.h"

namespace keelson::scenarios {

inline constexpr std::string_view kCountOfFailedScripts = "failed checks of the test's script";

// Does nothing unless the run's failure is of this promise and kind.
inline void mark_failure_of_script(Report& report, std::string_view oracle, std::string_view kind) {
  const auto& failure = report.failure();
  if (failure && failure->fingerprint == std::string(oracle).append("/").append(kind))
    report.count(kCountOfFailedScripts);
}

inline bool is_failure_of_script(const Report& report) {
  return report.counts().contains(kCountOfFailedScripts);
}

}  // namespace keelson::scenarios
