// Draws the cluster of a storm: its shape, and the settings of its nodes.
#include "scenarios/node/storms/course/storm_options.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/node/cluster/shipped_timeouts.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// This says how the cluster of a run differs from the one that the options describe.
enum class Reshaping { none, more_groups, placement, two_cores };

void draw_sizes(sim::ChoiceStream& chance, NodeConfig& config) {
  config.wal_segment_bytes = pick<std::uint64_t>(chance, {64 << 20, 64 << 10, 4 << 10});
  config.append_bytes_max = pick<std::size_t>(chance, {1 << 20, 1 << 10, 1});
  config.log_bytes_max = pick<std::uint64_t>(chance, {16 << 20, 16 << 10, 1 << 10});
  config.wal_bytes_max = config.wal_segment_bytes * pick<std::uint64_t>(chance, {16, 4, 2});
  config.wal_preallocate_bytes = pick<std::uint64_t>(chance, {0, 4 << 10});
  config.snapshot_chunk_bytes = pick<std::size_t>(chance, {256 << 10, 4 << 10, 100});
  config.state_unsaved_bytes_limit = pick<std::uint64_t>(chance, {4 << 20, 2 << 10, 0});
}

void draw_limits(sim::ChoiceStream& chance, NodeConfig& config) {
  config.committed_bytes_max = pick<std::size_t>(chance, {4 << 20, 1 << 10, 1});
  config.inflight_appends_max = pick<std::size_t>(chance, {64, 3, 1});
  config.inflight_bytes_max = pick<std::size_t>(chance, {8 << 20, 2 << 10});
  config.peer_queue_bytes_max = pick<std::size_t>(chance, {32 << 20, 8 << 10});
  config.peer_calls_max = pick<std::size_t>(chance, {256, 4});
}

// A script names its machines, a storm of one group is about one log, and a storm that places
// groups itself has its own shapes. The planner would also undo an operator's changes of members,
// such as those that let a single node grow.
Reshaping draw_reshaping(sim::Choices& choices, StormOptions& options) {
  using Spread = StormOptions::Spread;
  if (options.spread == Spread::none) return Reshaping::none;
  if (options.spread != Spread::drawn) {
    options.places_groups = true;
    return options.spread == Spread::placement ? Reshaping::placement : Reshaping::two_cores;
  }
  if (options.plan || options.groups == 1 || options.places_groups) return Reshaping::none;
  const auto drawn =
      static_cast<Reshaping>(choices.stream("storm/shape").choose_weighted({32, 2, 3, 3}));
  if (drawn < Reshaping::placement) return drawn;
  const bool changes_members = options.operations && options.operations_per_thousand == 1000;
  if (changes_members || options.nodes == 1) {
    return Reshaping::more_groups;
  }
  options.operations_per_thousand = 0;
  options.places_groups = true;
  return drawn;
}

// Swarm: each run has a cluster of its own shape, with limits small enough to be met.
NodeConfig draw_config(sim::Choices& choices, const StormOptions& options, Reshaping reshaping) {
  sim::ChoiceStream& chance = choices.stream("storm/knobs");
  const bool is_spread = reshaping >= Reshaping::placement;
  std::size_t nodes = options.nodes != 0 ? options.nodes : (chance.chance(200'000) ? 5 : 3);
  std::size_t groups = options.groups != 0 ? options.groups : 1 + chance.choose(3);
  if (reshaping == Reshaping::more_groups) groups += 3;
  if (is_spread) {
    nodes = reshaping == Reshaping::placement ? 5 : 3;
    groups = 3 + choices.stream("storm/shape").choose(2);
  }
  NodeConfig config = scenario_config(nodes, groups);
  if (reshaping == Reshaping::two_cores) config.cores = 2;
  config.election_timeout = milliseconds(pick<int>(chance, {250, 150, 400}));
  config.heartbeat_interval = config.election_timeout / 5;
  config.probe_timeout = milliseconds(pick<int>(chance, {500, 100, 1000}));
  const bool lease = chance.chance(500'000);
  if (lease && options.leases) config.lease = config.election_timeout * 9 / 10;
  draw_sizes(chance, config);
  // Shorter than the clients' patience, or they never hear how their requests end.
  config.request_timeout = milliseconds(pick<int>(chance, {2000, 800, 300}));
  if (chance.chance(500'000)) config.peer_secret = "the secret of a storm";
  config.balance_interval =
      milliseconds(pick<int>(choices.stream("storm/balance"), {0, 500, 2000}));
  draw_limits(choices.stream("storm/raft limits"), config);
  // One request may make 32 calls at once, and the leader that gets them may have no clients now.
  if (is_spread) config.peer_calls_max = std::max<std::size_t>(config.peer_calls_max, 40);
  config.body_bytes_least = pick<std::uint64_t>(choices.stream("storm/bodies"), {64 << 10, 100, 8});
  // A node whose clock stands still never ends a pause, and so could serve no stale read.
  if (!options.broken_clocks) {
    config.state_slice_rows = pick<std::size_t>(choices.stream("storm/slices"), {1024, 64, 8});
  }
  // A scrub that blames a healthy replica ends its node, which fails the run.
  if (choices.stream("storm/scrub").chance(100'000)) config.scrub_interval = seconds(1);
  return config;
}

// Half of the runs have the shipped timeouts, unless the scenario or the user sets the pace.
NodeConfig with_timeouts_and_adjustment(sim::Choices& choices, const StormOptions& options,
                                        NodeConfig config) {
  if (const int divisor = pick(choices.stream("storm/shipped timeouts"), {0, 0, 5, 8})) {
    NodeConfig scaled = config;
    set_shipped_timeouts(scaled, divisor);
    if (options.adjust) options.adjust(scaled);
    if (has_shipped_timeouts(scaled)) return scaled;
  }
  if (options.adjust) options.adjust(config);
  return config;
}

}  // namespace

DrawnCluster draw_cluster(RunContext& context, StormOptions& options, kv::BatchHook hook) {
  if (options.own_cluster) {
    options.has_old_nodes = false;
    options.plan = FaultPlan();
    options.own_cluster->batch_hook = std::move(hook);
    return {*options.own_cluster};
  }
  const Reshaping reshaping = draw_reshaping(context.choices, options);
  NodeConfig config = draw_config(context.choices, options, reshaping);
  config.batch_hook = std::move(hook);
  config = with_timeouts_and_adjustment(context.choices, options, std::move(config));
  if (has_shipped_timeouts(config)) context.report.reached("storm: the shipped timeouts, scaled");
  if (options.operations) {
    options.operations->groups = config.group_count;
    if (!context.choices.stream("storm/knobs").chance(options.operations_per_thousand * 1000)) {
      options.operations.reset();
      options.joiners = 0;
    }
  }
  return {std::move(config), reshaping >= Reshaping::placement};
}

// No flag sets body_bytes_least, and it must not grow: the log would delete the values between the
// old size and the new one.
void redraw_settings(sim::ChoiceStream& chance, const StormOptions& options, NodeConfig& config) {
  using C = NodeConfig;
  NodeConfig drawn = config;
  draw_sizes(chance, drawn);
  draw_limits(chance, drawn);
  drawn.state_cache_bytes = pick<std::uint64_t>(chance, {256 << 10, 64 << 10});
  drawn.state_wal_bytes_limit = pick<std::uint64_t>(chance, {256 << 10, 16 << 10});
  drawn.state_checkpoint_write_bytes = pick<std::size_t>(chance, {4 << 10, 32 << 10});
  drawn.s3_chunk_bytes = pick<std::size_t>(chance, {1 << 20, 4 << 10, 512});
  drawn.s3_inline_bytes_max = pick<std::size_t>(chance, {512, 100});
  drawn.transaction_ttl = milliseconds(pick<int>(chance, {400, 100, 1000}));
  drawn.timestamps_ahead = milliseconds(pick<int>(chance, {1500, 500}));
  drawn.balance_interval = milliseconds(pick<int>(chance, {0, 500, 2000}));
  if (chance.chance(300'000)) drawn.lease = Duration::zero();
  drawn.credentials = {};  // The adjustment adds them.
  if (options.adjust) options.adjust(drawn);
  const auto take = [&](auto... settings) { ((config.*settings = drawn.*settings), ...); };
  take(&C::wal_segment_bytes, &C::wal_bytes_max, &C::wal_preallocate_bytes, &C::log_bytes_max,
       &C::append_bytes_max, &C::committed_bytes_max, &C::inflight_appends_max,
       &C::inflight_bytes_max, &C::peer_queue_bytes_max, &C::snapshot_chunk_bytes,
       &C::state_unsaved_bytes_limit, &C::state_cache_bytes, &C::state_wal_bytes_limit,
       &C::state_checkpoint_write_bytes, &C::s3_chunk_bytes, &C::s3_inline_bytes_max, &C::lease);
  if (!has_shipped_timeouts(config))
    take(&C::transaction_ttl, &C::timestamps_ahead, &C::balance_interval);
}

// The choice 0 is this release, so that a stored run keeps its meaning in the next one.
std::uint32_t draw_version(sim::Choices& choices, std::size_t node) {
  sim::ChoiceStream& chance = choices.stream(fmt::format("storm/version/n{}", node + 1));
  return chance.choose(2) == 0 ? raft::kProtocolVersionMax : raft::kProtocolVersionMin;
}

FaultPlan draw_storm_plan(sim::Choices& choices, const StormOptions& options,
                          const NodeConfig& config, std::size_t nodes) {
  if (options.plan) return *options.plan;
  FaultProfile profile = options.profile;
  profile.election_timeout = config.election_timeout;
  profile.written_places = {"wal/", "state/"};
  profile.places = {"wal/", "state/", "IDENTITY", "wal/kept-"};
  // A lease rests on clocks that run within a tenth of each other; a clock that stands still does
  // not.
  if (config.lease > Duration::zero() && !options.broken_clocks) {
    profile.set(FaultKind::freeze_clock, 0);
  }
  if (options.make_plan) return options.make_plan(nodes, profile);
  return draw_fault_plan_in_time(choices, nodes, options.safety_span, profile);
}

}  // namespace keelson::scenarios
