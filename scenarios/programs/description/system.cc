#include "scenarios/programs/description/system.h"

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/base/faults/fault_table.h"

namespace keelson::programs {

bool System::has_fault(std::string_view name) const {
  return std::find(faults.begin(), faults.end(), name) != faults.end();
}

bool System::has_named_fault(std::string_view name) const {
  return has_fault(name) && std::ranges::count(named_faults, name) > 0;
}

bool System::damages_durable_data() const {
  return std::ranges::any_of(scenarios::fault_table(), [this](const scenarios::FaultRow& row) {
    return row.has(scenarios::FaultRow::damages) && has_fault(row.name);
  });
}

const Host& System::host(std::string_view name) const {
  for (const Host& machine : machines) {
    if (machine.name == name) return machine;
  }
  const auto found = std::find_if(clients.begin(), clients.end(),
                                  [&](const Client& client) { return client.host.name == name; });
  CHECK(found != clients.end());
  return found->host;
}

packaged::Program command_on(const Host& host, const std::vector<std::string>& words) {
  CHECK(!words.empty());
  packaged::Program program = host.program;
  program.path = words.front();
  program.arguments.assign(words.begin() + 1, words.end());
  program.input.clear();
  program.files.clear();  // The machine's kernel has written them.
  return program;
}

}  // namespace keelson::programs
