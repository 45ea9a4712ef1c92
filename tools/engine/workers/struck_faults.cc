// Tested by tests/tools/test_verdicts.py.
#include "tools/engine/workers/struck_faults.h"

#include <algorithm>

#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/printed_text.h"

namespace keelson::simulate {

namespace {

// Files of 0.5.0 and before have the beginning of a fault's sentence. That has a remark after a
// request, and it ends early where a path has one of a few words in it.
bool is_stored_as(const std::string& fault, const std::string& stored) {
  if (stored.starts_with(fault + ": ")) return true;
  constexpr const char* kEnds[] = {", visit ", " for ", " by ", " with "};
  return std::ranges::any_of(kEnds,
                             [&](const char* end) { return fault.starts_with(stored + end); });
}

}  // namespace

void StruckFaults::hear(const sim::TraceEvent& event) {
  if (const auto* const fault = event.as<scenarios::FaultEvent>()) begun_.push_back(*fault);
}

std::vector<std::string> StruckFaults::list(const scenarios::Evidence& evidence) const {
  const auto had_effect = [&](const std::string& name) {
    const auto found = evidence.faults.find(name);
    return found != evidence.faults.end() && found->second > 0;
  };
  std::vector<std::string> struck;
  for (const scenarios::FaultEvent& fault : begun_) {
    const scenarios::FaultRow* const row = scenarios::find_fault(fault.name);
    // The fix of a bug with the date may well be not to read that clock any more.
    const bool is_on_clock = row != nullptr && row->has(scenarios::FaultRow::on_clock);
    if (evidence.is_counted && !is_on_clock && !had_effect(fault.name)) continue;
    const std::string identity = scenarios::printable_text(identity_of(fault));
    struck.push_back(identity.substr(0, identity.find('\n')));
  }
  if (had_effect("preemption")) struck.emplace_back("preemption");
  return struck;
}

std::vector<std::string> missed_faults(std::vector<std::string> recorded,
                                       std::vector<std::string> struck) {
  std::ranges::sort(recorded);
  std::vector<std::string> missed;
  for (const std::string& stored : recorded) {
    auto found = std::ranges::find(struck, stored);
    if (found == struck.end()) {
      found = std::ranges::find_if(struck,
                                   [&](const auto& each) { return is_stored_as(each, stored); });
    }
    if (found == struck.end()) {
      missed.push_back(stored);
    } else {
      struck.erase(found);
    }
  }
  missed.erase(std::unique(missed.begin(), missed.end()), missed.end());
  return missed;
}

}  // namespace keelson::simulate
