// UserStorm: the one storm, with all its oracles, and with clients and invariants that a test adds.
// Tests use it as ClusterStorm (<keelson/storm.h>), which brings the generators.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/own_calls.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/clients/cluster_client.h"
#include "scenarios/node/oracles/probe_claim.h"
#include "scenarios/node/storms/script.h"
#include "scenarios/node/storms/user/cluster_options.h"

namespace keelson {
class RouteCall;
namespace api {
struct HttpResponse;
}
}  // namespace keelson

namespace keelson::scenarios {

class Cluster;
class Storm;
struct StormDraft;

class UserStorm {
 public:
  using Script = std::function<void(ClusterClient& client)>;
  using Service = std::function<void(Env& env, ClusterClient& client)>;
  using RouteFunction = std::function<api::HttpResponse(const RouteCall& call)>;
  using MakePlan = std::function<FaultPlan(std::size_t nodes, const PlanBounds& bounds)>;

  // `make_plan` takes the place of drawing a plan. Wrong options end the run as a misuse.
  UserStorm(RunContext& context, const ClusterOptions& options, MakePlan make_plan = {});
  // The run fails if run() was never called.
  virtual ~UserStorm();
  UserStorm(const UserStorm&) = delete;
  UserStorm& operator=(const UserStorm&) = delete;

  // Each script gets a client machine. All must end within ClusterOptions::script_bound.
  void before_faults(Script script);
  void add_client(Script script);  // It begins with the faults, and again if it is killed.
  void add_client(const std::string& name, Script script);
  void after_faults(Script script);
  // Runs the function on each of `machines` machines, from before the first script until after the
  // last. It begins again whenever its process ends. Several machines have numbers after the name.
  void add_service(const std::string& name, std::size_t machines, const Service& service);
  // Each node's admin listener answers this path, too. <keelson/cluster.h> has the function's
  // types.
  void add_route(const std::string& path, RouteFunction answer);
  // The same, and Keelson's clients probe it. The claim's oracle checks each 200.
  void add_leader_probe(const std::string& path, RouteFunction answer);
  // This script has the verbs of a ClusterScript. It follows those of before_faults(), and the
  // random faults wait for its end. `spare_nodes` more machines run, and wait to be added.
  void add_script(std::function<void(ClusterScript&)> script, std::size_t spare_nodes = 0);
  // The same, but it begins with the clients and the random faults. The healing waits for its end.
  void add_script_under_load(std::function<void(ClusterScript&)> script,
                             std::size_t spare_nodes = 0);
  // `holds` is called every millisecond, from the first fault on. It must not wait.
  void add_invariant(std::string name, std::function<bool()> holds);
  // A call with this `error` counts as evidence, as a success does. "failed" and "unknown"
  // stand for calls with those outcomes that no node has refused.
  void expect_refusal(const std::string& error);

  // Returns false if a promise was broken. No machine runs afterwards.
  bool run();

  // REQUIRES: run() has begun.
  Duration elapsed() const;  // It counts from the beginning of the faults.
  bool is_healed() const;
  Cluster& cluster();
  // Returns the leaders of the default group so far, as the oracle has seen them on the wire.
  const std::vector<Reign>& reigns() const;
  // Returns the number of the node that was elected last, or 0 if none is known.
  std::size_t leader() const;

  // Strikes now. `fault` is a line of a script without its time: "isolate leader for 1s", or
  // "pause user2 for 40s". Returns false if the storm is calm or over, if the cluster of this run
  // need not survive the fault, or if the named client has finished.
  bool strike(const std::string& fault);
  // Suspends the client until another node than `former` is elected, and returns that node.
  // It gives up after `within`, by default 5 s, or more with a long election timeout.
  std::optional<std::size_t> await_new_leader(ClusterClient& client, std::size_t former,
                                              Duration within) const;
  std::optional<std::size_t> await_new_leader(ClusterClient& client, std::size_t former) const;

 protected:
  using PerformOperation = std::function<void(ClusterClient& client, const void* value)>;

  // For a stored run: any part and any size may be drawn.
  void keep_rules_of_0_9();
  // For a stored run: parts are drawn by default, no pause is long, and each call has 1.5 s.
  void keep_rules_of_0_10();
  // For a stored run: a long pause stops all clients, no request is late, and calm_down() lasts.
  void keep_rules_of_0_11();
  Duration length() const;
  std::size_t operations_most() const;
  // An empty name gives user1, user2 and so on.
  std::vector<std::string> names_of_next_clients(const std::string& name, std::size_t count) const;
  // Each client performs its operations in the order of their times.
  void add_clients_of_workload(const std::string& name, std::vector<OwnOperation> operations,
                               const PerformOperation& perform, std::size_t clients);
  // Returns the counts of the clients' calls.
  Evidence::Counts& counts();
  // A seed draws this part only if the options name it.
  void draw_only_if_named(std::string_view part);
  // Returns null unless a fiber of a client or a service runs, outside of any call.
  ClusterClient* calling_client() const;
  // True if such a machine runs. The handler of a signal may ask.
  bool is_client_running() const;
  // True if the run belongs to a search of all placements.
  bool is_explored() const;

  // A subclass may add to a run at these steps. The second may return an address at which the
  // clients reach the four services.
  virtual void prepare(StormDraft& /*draft*/) {}
  virtual Address open_gateway(Storm& /*storm*/) { return {}; }
  virtual void before_final_scripts() {}
  virtual void after_run() {}

  // The list grows while the storm runs, and outlives it.
  std::shared_ptr<std::vector<OwnCallSite>> call_sites() const;

 private:
  class Scripts;
  class Ending;
  struct State;
  State& state_before_run();
  // Suspends a client of a workload until the operation is due.
  void begin_operation(const std::string& workload, const OwnOperation& operation);

  const std::unique_ptr<State> state_;
};

}  // namespace keelson::scenarios
