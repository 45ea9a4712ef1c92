// ClusterOptions: a scenario over a cluster, as one value. The flags of `run storm`, a file and
// ClusterStorm all fill it, and equal values give equal runs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/faults/plan_bounds.h"

namespace keelson {
struct NodeConfig;
}  // namespace keelson

namespace keelson::scenarios {

struct Scenario;

// Each has the name of a flag of `keelson serve`, such as "lease-ms".
using NodeSettings = std::map<std::string, std::uint64_t>;

// Faults at the calls of a test's own clients. Each level includes those before it, and the second
// also has late requests.
enum class ClientFaults : std::uint8_t { none, pauses_and_lost_answers, kills };

// How wrong the clocks of a test's own clients may be while faults strike.
struct ClientClocks {
  std::int32_t drift_ppm_most = 0;  // A clock runs fast or slow by up to this. At most 100,000.
  Duration skew_most = {};          // A wall clock steps, and stays within this of its right time.
};

// A bool that is true by default, and knows whether anybody has set it.
class TrueByDefault {
 public:
  TrueByDefault() = default;
  // NOLINTBEGIN(google-explicit-constructor): callers treat it as a bool.
  TrueByDefault(bool value) : value_(value), is_set_(true) {}
  operator bool() const { return value_; }
  // NOLINTEND(google-explicit-constructor)
  bool is_set() const { return is_set_; }

 private:
  bool value_ = true;
  bool is_set_ = false;
};

struct ClusterOptions {
  std::size_t voters = 0;  // From 1 to 5. With 0, the parts decide, and the default is 3.
  // Every run has the parts and the kinds of faults of the first list, and none of the second.
  std::vector<std::string> with = {};
  std::vector<std::string> without = {};
  // Each seed adds further parts, but none that would break the test's own clients. A test with
  // clients or verbs of its own gets them only if it sets this.
  TrueByDefault draws_parts = {};
  // Without `kinds`, the plan has all that the cluster of the run must survive.
  PlanBounds faults = {};
  std::function<void(NodeConfig&)> configure = {};  // It has the last word on the nodes' settings.
  // A healed cluster must serve within this. The default grows with a long election timeout.
  Duration liveness_bound = std::chrono::seconds(10);
  // These lines (scenarios/base/faults/fault_script.h) replace the random faults.
  std::vector<std::string> script = {};
  NodeSettings settings = {};
  ClientFaults client_faults = ClientFaults::pauses_and_lost_answers;
  // A client's function or operation must end within this in a healthy cluster, apart from its long
  // sleeps and long polls. With 0 it is a minute, or more with a long election timeout.
  Duration script_bound = {};
  ClientClocks client_clocks = {};
  // A random pause of a client may last minutes. Without this, it lasts at most 3 s.
  bool long_pauses = true;
  // A workload has up to this many operations in a seed, and a quarter of them on average.
  std::size_t operations_most = 200;
  // Without Keelson's own leader probes, only the test's clients can find a wrong answer to one.
  bool sends_probes = true;
};

// Returns the storm without clients of a test. Errors: invalid_argument.
Result<Scenario> storm_with(const ClusterOptions& options);

}  // namespace keelson::scenarios
