// A storm over three whole nodes, from a program outside Keelson's tree. Exits 0 if its promise
// held.
#include <cstdio>

#include "scenarios/base/run.h"
#include "scenarios/node/storms/catalogue.h"

int main() {
  keelson::sim::Choices choices(1);
  const auto* const scenario = keelson::scenarios::find_scenario("leader_probe");
  const auto result = keelson::scenarios::run_scenario(*scenario, choices);
  std::printf("%s %016llx\n", result.failure ? result.failure->message.c_str() : "held",
              static_cast<unsigned long long>(result.digest));
  return result.failure ? 1 : 0;
}
