// Tested by tests/tools/test_verdicts.py.
#include "tools/simulate/workers/struck_faults.h"

#include <algorithm>
#include <iterator>

#include "scenarios/stage/printed_text.h"
#include "tools/show/fault_notes.h"

namespace keelson::simulate {

void StruckFaults::hear(const sim::TraceEvent& event) {
  if (event.kind != sim::Kind::note) return;
  constexpr std::string_view kScriptNote = "script: ";
  if (event.detail.starts_with(kScriptNote)) {
    script_.push_back(scenarios::printable_text(event.detail.substr(kScriptNote.size())));
  }
  const auto fault = show::fault_in(event.detail);
  if (!fault) return;
  std::string text = scenarios::printable_text(*fault);
  for (const char* const detail : {", visit ", " for ", " by ", " with ", "\n"}) {
    text.erase(std::min(text.find(detail), text.size()));
  }
  begun_.push_back(std::move(text));
}

std::vector<std::string> StruckFaults::list(const scenarios::Evidence& evidence) const {
  const auto had_effect = [&](const std::string& name) {
    const auto found = evidence.faults.find(name);
    return found != evidence.faults.end() && found->second > 0;
  };
  std::vector<std::string> struck;
  for (const std::string& fault : begun_) {
    const std::string name = fault.substr(0, fault.find(' '));
    // The fix of a bug with the date may well be not to read that clock any more.
    const bool needs_effect = evidence.is_counted && name.find("clock") == std::string::npos;
    if (!needs_effect || had_effect(name)) struck.push_back(fault);
  }
  if (had_effect("preemption")) struck.emplace_back("preemption");
  return struck;
}

std::vector<std::string> missed_faults(std::vector<std::string> recorded,
                                       std::vector<std::string> struck) {
  std::ranges::sort(recorded);
  std::ranges::sort(struck);
  std::vector<std::string> missed;
  std::ranges::set_difference(recorded, struck, std::back_inserter(missed));
  missed.erase(std::unique(missed.begin(), missed.end()), missed.end());
  return missed;
}

}  // namespace keelson::simulate
