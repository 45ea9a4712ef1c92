// Tested by tests/scenarios/faults/fault_table_test.cc.
#include "scenarios/base/faults/fault_sentences.h"

#include <fmt/format.h>

#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/words.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

// Returns "+3h 0m" or "-12d 5h".
std::string say_jump(Duration jump, SayDuration say_duration) {
  const char sign = jump < 0s ? '-' : '+';
  const Duration size = std::chrono::abs(jump);
  if (size >= 24h) return fmt::format("{}{}d {}h", sign, size / 24h, size % 24h / 1h);
  if (size >= 1h) return fmt::format("{}{}h {}m", sign, size / 1h, size % 1h / 1min);
  return sign + say_duration(size);
}

const char* words_before_length(const FaultEvent& fault, const FaultRow* row) {
  if (row == nullptr || !row->carried_out_as) return fault.site.empty() ? " for " : ", for ";
  return row->carried_out_as == FaultKind::pause ? ", paused for " : ", down for ";
}

}  // namespace

std::string phrase_of(const FaultEvent& fault, SayDuration say_duration) {
  if (fault.name == FaultEvent::kLostDisk) return fault.machines[0] + " loses its disk";
  if (fault.name == FaultEvent::kParted) {
    return fmt::format("{} and {} are cut off from each other", fault.machines[0],
                       fault.machines[1]);
  }
  const FaultRow* const row = find_fault(fault.name);
  std::string text = identity_of(fault);
  if (fault.visit > 0) text += fmt::format(", visit {}", fault.visit);
  if (fault.free_bytes) text += fmt::format(" with {} bytes left", *fault.free_bytes);
  if (fault.amount) {
    const bool is_far = row != nullptr && row->agent == FaultRow::Agent::human;
    text += " by " + (is_far ? say_jump(*fault.amount, say_duration) : say_duration(*fault.amount));
  }
  if (fault.length) text += words_before_length(fault, row) + say_duration(*fault.length);
  return fault.remark.empty() ? text : text + ": " + fault.remark;
}

std::string timeline_line_of(const FaultEvent& fault, SayDuration say_duration) {
  return "nemesis: " + phrase_of(fault, say_duration);
}

std::string sentence_of(const FaultEvent& fault) {
  if (find_fault(fault.name) == nullptr) return timeline_line_of(fault, say);
  return fmt::format("nemesis: {}: {}", say(fault.at), phrase_of(fault, say));
}

std::string sentence_of(const HealingEvent& /*healing*/) {
  return "nemesis: everything is healed";
}

}  // namespace keelson::scenarios
