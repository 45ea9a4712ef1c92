// A race holds one step before one of its calls to the store, and runs a second step on another
// node meanwhile. The answers, and all that clients can see afterwards, must be those of running
// the two steps in one order or the other. See README.md.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

namespace keelson::races {

struct RaceNode;

// A request, a pass of a background job, or several of them.
struct Step {
  std::string name;
  // Returns the answer, without ids and times. A job returns nothing. Runs on a fiber.
  std::function<std::string(RaceNode&)> run;
};
using Steps = std::vector<Step>;

// Each of `steps` races with each of `steps` and `intruders`.
struct Family {
  std::string name;
  Steps set_up;
  Steps steps;
  Steps intruders;  // They are never held, so they need not be atomic.
  Steps reads;      // Show the state. They run after the race, and again after `clean_up`.
  Steps clean_up;   // Lets the jobs finish. After it, the number of stored rows counts, too.
};

struct Race {
  const Family* family = nullptr;
  const Step* held = nullptr;
  const Step* intruder = nullptr;
  std::size_t call = 0;  // The held step waits before this call to the store, counted from 0.

  std::string name() const;
};

struct RaceResult {
  Race race;
  std::set<std::string> allowed;  // The outcomes of the serial orders.
  std::string outcome;
  std::set<std::string> failed_sites;  // Their conditions have stopped a batch.
};

// Runs all races of the family. Adds the sites of all conditions that were used to `used_sites`.
std::vector<RaceResult> run_family(const Family& family, std::set<std::string>& used_sites);

// Returns the outcome of the race without the conditions of one site.
std::string outcome_without(const Race& race, const std::string& site);

}  // namespace keelson::races
