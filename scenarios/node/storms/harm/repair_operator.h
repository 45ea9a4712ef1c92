// RepairOperator: follows the runbook for damaged data, and remembers what it was told is lost.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/storms/harm/announced_loss.h"
#include "scenarios/node/storms/harm/epoch_checks.h"

namespace keelson::scenarios {

struct ClusterTrouble {
  const char* kind;
  std::string message;
};

// Returns what keeps the cluster from being whole.
std::optional<ClusterTrouble> find_trouble(Cluster& cluster, std::size_t groups);
// The same, but a voter also counts as missing while its group names an earlier disk.
std::optional<ClusterTrouble> find_missing_voter(Storm& storm);
// Runs the world until a loss of power would tear the node's database. Returns false if it writes
// no page.
bool begin_checkpoint(RunContext& context, Cluster& cluster, std::size_t number);

class RepairOperator {
 public:
  // The arguments outlive this object, which outlives the nodes' processes.
  // REQUIRES: no node has started.
  RepairOperator(Storm& storm, sim::ChoiceStream& chance) : storm_(storm), chance_(chance) {}

  // Tells the node at this position to save its state and cut its log, and does not wait.
  void compact(std::size_t node);
  // Lets readers pass the losses that the nodes know of, and does not wait.
  void accept_losses();
  // These three run the world. After the first, the rows are read from the database files.
  void compact_all();
  bool read_plan_for_later();  // Returns false if there is none.
  void follow_advice();

  // True if a recovery has called some of these keys lost.
  bool has_listed(const kv::KeyRange& keys) const;
  // True if a recovery could not even name the keys that it has lost.
  bool has_warned_of_old_values() const;

 private:
  std::optional<recovery::Plan> read_plan_at(Env& env, Node& node, Deadline deadline);
  void work_at(std::size_t number, std::function<void(Env&, Node&)> work);
  void recover_at(Env& env, Node& node, Deadline deadline);

  Storm& storm_;
  sim::ChoiceStream& chance_;
  Cluster& cluster_ = storm_.cluster();
  EpochChecks epochs_{storm_};
  AnnouncedLoss announced_{storm_.context()};
  std::vector<kv::KeyRange> listed_;
};

}  // namespace keelson::scenarios
