// Tested by tests/scenarios/faults/fault_table_test.cc and tests/tools/test_rewording.py.
#include "scenarios/base/faults/fault_event.h"

#include <fmt/format.h>

#include "core/base/bytes.h"
#include "scenarios/base/faults/fault_sentences.h"
#include "scenarios/base/faults/fault_table.h"
#include "sim/world.h"

namespace keelson::scenarios {

FaultEvent event_of(const FaultAction& action, const std::vector<std::string>& names) {
  const FaultRow& row = row_of(action.kind);
  FaultEvent fault{.name = std::string(row.name), .length = action.duration};
  for (const std::size_t node : action.targets) {
    if (action.kind == FaultKind::partition && fault.machines.size() == action.others) break;
    fault.machines.push_back(node < names.size() ? names[node] : fmt::format("n{}", node + 1));
  }
  if (action.amount != Duration::zero()) fault.amount = action.amount;
  if (action.kind == FaultKind::full_disk) fault.free_bytes = action.bytes;
  if (row.has(FaultRow::written_file | FaultRow::any_file)) fault.path = action.place;
  return fault;
}

void record_fault(sim::World& world, FaultEvent fault) {
  fault.at = world.now();
  const std::string fields = fmt::format(
      "{} {} {} {} {}", identity_of(fault), fault.amount.value_or(Duration()).count(),
      fault.length.value_or(Duration()).count(), fault.free_bytes.value_or(0), fault.visit);
  world.trace().note(hash64(fields), fault);
}

void record_healing(sim::World& world) {
  world.trace().note(0, HealingEvent{});
}

std::string identity_of(const FaultEvent& fault) {
  std::string text = fault.name;
  if (!fault.action.empty()) text += " " + fault.action + " on";
  for (const std::string& machine : fault.machines) text += " " + machine;
  if (fault.path) text += " in " + (fault.path->empty() ? "any file" : *fault.path);
  if (!fault.site.empty()) text += " " + fault.site;
  if (!fault.request.empty()) text += " " + fault.request;
  return text;
}

}  // namespace keelson::scenarios
