// Draws the cluster of a storm: its shape, and the settings of its nodes.
#pragma once

#include "scenarios/node/storms/course/storm_options.h"
#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

struct DrawnCluster {
  NodeConfig config;
  bool is_spread = false;  // Its groups are placed before the clients start.
};

// It also settles what `options` leave to the seed: placement, and whether there is an operator.
DrawnCluster draw_cluster(RunContext& context, StormOptions& options, kv::BatchHook hook);

// Draws other settings for one start of one node. `options.adjust` keeps the last word.
void redraw_settings(sim::ChoiceStream& chance, const StormOptions& options, NodeConfig& config);

// Draws the version of the peer protocol with which the node at this position starts again.
std::uint32_t draw_version(sim::Choices& choices, const StormOptions& options, std::size_t node);

FaultPlan draw_storm_plan(sim::Choices& choices, const StormOptions& options,
                          const NodeConfig& config, std::size_t nodes);

}  // namespace keelson::scenarios
