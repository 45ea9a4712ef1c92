// Tested by tests/scenarios/programs/test_former_rules.py.
#include "scenarios/programs/description/former_rules.h"

#include <algorithm>

#include "scenarios/programs/description/system.h"

namespace keelson::programs {

void restore_former_defaults(const FormerRules& rules, System& system) {
  if (!rules.of_0_5) return;
  system.faults.append_range(system.former_faults);
  for (Client& client : system.clients) {
    StoreRequests& store = client.store;
    store.has_former_rules = true;
    if (store.has_default_sessions) store.sessions = std::max<std::size_t>(3, store.servers.size());
  }
}

}  // namespace keelson::programs
