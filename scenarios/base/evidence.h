// Evidence: what a verdict rests on. "Held" says little unless the system was used, faults struck
// it, and promises were checked. The numbers add up over seeds and shards.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace keelson::scenarios {

struct Evidence {
  using Counts = std::map<std::string, std::uint64_t>;

  // True if the scenario fills in the fields below, as scenario files do. Otherwise a verdict
  // knows only the world's ledger of faults.
  bool is_counted = false;
  // Answered requests, operations of workloads, test commands, invariants and assertions.
  std::uint64_t operations = 0;
  // Health checks that passed. They are the weakest sign of use, so they are counted apart.
  std::uint64_t health_checks = 0;
  // How often each fault struck, by its name in the scenario file. Allowed faults are there with 0.
  Counts faults = {};

  // These count runs, so each number is 0 or 1 in a single run.
  Counts promises = {};  // Runs that checked the promise.
  Counts accepted = {};  // Runs that met the accepted failure. Every entry of the file is there.
  Counts warnings = {};  // Runs to which the sentence applies.

  void add(const Evidence& other);
};

}  // namespace keelson::scenarios
