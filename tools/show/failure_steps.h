// A failure in a few steps: the operations that contradict each other and the faults between them,
// or else the last faults and the failure itself. The page begins with these.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/show/explanation.h"
#include "tools/show/timeline.h"

namespace keelson::show {

struct FailureStep {
  enum class Kind : std::uint8_t { operation, fault, failure };

  Kind kind = Kind::failure;
  std::int64_t at = 0;        // An operation's step is at its reply.
  std::uint32_t machine = 0;  // It answered, was struck, or has failed. 0 if that is not known.
  std::string title;
  std::vector<std::string> details = {};
  std::optional<std::size_t> operation = {};  // A position in Timeline::operations.
};

struct FailureSteps {
  std::vector<FailureStep> steps;   // By time. Empty if the run held.
  std::size_t faults_left_out = 0;  // Counts those that began before the last step.
};

// `faults` are those of explain_faults().
FailureSteps steps_to_failure(const Timeline& timeline, const std::vector<ExplainedFault>& faults);

// Returns the steps as text. It is empty unless operations contradict each other, because the text
// format has the faults and the failure anyway.
std::string to_text(const FailureSteps& steps);

// Returns the faults and conditions of a failure, in few enough lines for a screen.
std::string summary_of(const Timeline& timeline, std::vector<ExplainedFault> faults);

}  // namespace keelson::show
