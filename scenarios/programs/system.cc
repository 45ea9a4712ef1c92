#include "scenarios/programs/system.h"

#include <algorithm>

#include "core/base/check.h"

namespace keelson::programs {

bool System::has_fault(std::string_view name) const {
  return std::find(faults.begin(), faults.end(), name) != faults.end();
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

}  // namespace keelson::programs
