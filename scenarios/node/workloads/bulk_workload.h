// BulkWorkload: hundreds of neighbouring rows, many of which are written and deleted while their
// shard moves. Its clients run inside the nodes, because no protocol writes that many so cheaply.
#pragma once

#include <vector>

#include "scenarios/base/report.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/oracles/register_history.h"
#include "scenarios/node/workloads/workload.h"
#include "sim/choices.h"

namespace keelson::scenarios {

class BulkWorkload : public Workload {
 public:
  // The references outlive this object, and the world does not run on after it is gone.
  BulkWorkload(sim::World& world, Cluster& cluster, Report& report,
               RegisterHistory::MayUndo may_undo);

  static Bytes first_key();

  void start() override { tick(); }
  bool has_stopped() const override { return is_settled_; }
  void check() override;

 private:
  void tick();
  void write(Env& env, Node& node, std::size_t count);
  void read_all(Env& env, Node& node);

  sim::World& world_;
  Cluster& cluster_;
  Report& report_;
  const RegisterHistory::MayUndo may_undo_;
  sim::ChoiceStream& chance_;
  std::vector<RegisterHistory> rows_;
  std::size_t batches_ = 0;
  sim::TrueTime next_call_;  // A client may die with its node, so none is waited for longer.
};

}  // namespace keelson::scenarios
