// `keelson-sim resemble`: a scenario's choices that come near what recorded nodes went through.
// Tested by tests/real/server/recorder_test.py and recorder_netns_test.py.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>

#include "scenarios/base/faults/fault_plan.h"
#include "sim/shrinking/repro.h"
#include "sim/stream_table.h"
#include "tools/common/files.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"
#include "tools/simulate/command.h"
#include "tools/tester/recorded_faults.h"
#include "tools/tester/replay_recording.h"

namespace keelson::simulate {

namespace {

using scenarios::FaultAction;

// As the storms have them: storm.cc, and scenarios/base/faults/fault_plan.cc for the draws.
constexpr Duration kElectionTimeout = std::chrono::milliseconds(250);
constexpr Duration kSlot = std::chrono::milliseconds(250);
constexpr std::size_t kSlots = 16;

struct ResembleOptions {
  std::vector<std::string> recordings;
  std::string scenario = "leader_probe";
  std::string out_file = "near.repro";
};

Result<RecordedProcess> read_life(const std::string& file) {
  RecordedProcess life;
  std::map<std::int64_t, KnownLeader> known;
  std::pair<raft::Term, std::optional<NodeId>> seen;
  bool has_looked = false;
  const auto watch = [&](Node& node, Duration elapsed) {
    constexpr GroupId kWatched(0);
    if (!node.raft().has_group(kWatched)) return;
    const raft::Raft& core = node.raft().core(kWatched);
    const decltype(seen) now = {core.current_term(), core.leader()};
    // A node that has just started knows no leader, which is no news.
    const bool is_first = !std::exchange(has_looked, true);
    if (std::exchange(seen, now) == now || (is_first && !core.leader())) return;
    known[elapsed / std::chrono::milliseconds(1)] = core.role() == raft::Role::leader
                                                        ? KnownLeader::itself
                                                    : core.leader() ? KnownLeader::another
                                                                    : KnownLeader::none;
  };
  TRY(auto played, play(file, {}, watch));
  if (played.report.parting) {
    return bad_input(file + ": " + *played.report.parting);
  }
  const auto& peers = played.config.peers;
  const auto own = peers.find(played.config.node_id);
  life.node = static_cast<std::size_t>(std::distance(peers.begin(), own));
  life.nodes = peers.size();
  life.election_timeout_ms = played.config.election_timeout / std::chrono::milliseconds(1);
  life.report = std::move(played.report);
  for (const auto& [from_ms, leader] : known) {
    life.leader_changes[from_ms + life.report.start_ms] = leader;
  }
  return life;
}

// A number of thousandths on the way from one to the other.
std::uint64_t thousandths(Duration value, Duration least, Duration most) {
  return static_cast<std::uint64_t>(
      std::clamp<std::int64_t>((value - least) / ((most - least) / 1000), 0, 1000));
}

// The draws of a slot that give this action: draw_slot() and draw_action() of
// scenarios/base/faults/fault_plan.cc.
std::vector<sim::Choice> draws_of(const FaultAction& action, std::size_t nodes) {
  constexpr Duration kShort = kElectionTimeout / 2;
  constexpr Duration kLong = kElectionTimeout * 3;
  const Duration span = action.duration;
  std::vector<std::uint64_t> draws = {1, static_cast<std::uint64_t>(action.kind),
                                      thousandths(action.at % kSlot, Duration(0), kSlot)};
  if (span < kShort) {
    draws.insert(draws.end(), {0, thousandths(span, kElectionTimeout / 20, kShort)});
  } else if (span < kLong) {
    draws.insert(draws.end(), {1, thousandths(span, kShort, kLong)});
  } else {
    draws.insert(draws.end(), {3, thousandths(span, kLong, kElectionTimeout * 12)});
  }
  draws.push_back(action.targets.front());
  draws.insert(draws.end(), nodes - 2, 0);  // The order of the others.
  draws.push_back(action.aims_at_leader ? 1 : 0);
  std::vector<sim::Choice> choices;
  for (std::size_t i = 0; i < draws.size(); ++i) {
    if (draws[i] != 0) choices.push_back({.nth = i, .value = draws[i]});
  }
  return choices;
}

Result<std::vector<RecordedProcess>> read_lives(const std::vector<std::string>& files) {
  std::vector<RecordedProcess> lives;
  for (const std::string& file : files) {
    TRY(RecordedProcess life, read_life(file));
    lives.push_back(std::move(life));
  }
  std::sort(lives.begin(), lives.end(), [](const RecordedProcess& a, const RecordedProcess& b) {
    return std::pair(a.node, a.report.start_ms) < std::pair(b.node, b.report.start_ms);
  });
  if (lives.front().nodes == 3 || lives.front().nodes == 5) return lives;
  return bad_input("only clusters of 3 or 5 nodes are supported");
}

Result<int> resemble(const ResembleOptions& options) {
  const Result<ScenarioSpec> scenario = ScenarioFlags().one_scenario(options.scenario);
  if (!scenario || find_scenario(*scenario) == nullptr) {
    return usage("unknown scenario '" + options.scenario + "'; `keelson-sim list` lists them");
  }
  TRY(const auto lives, read_lives(options.recordings));
  // Times are scaled, so that an election takes as long in the storm as it did in the cluster.
  const std::int64_t timeout_ms = lives.front().election_timeout_ms;
  const Duration a_millisecond = kElectionTimeout / timeout_ms;
  const std::vector<RecordedFault> faults = find_faults(lives);
  const std::int64_t begin_ms =
      start_of_last_faults(lives, faults, static_cast<std::int64_t>(kSlots) * timeout_ms);
  const std::size_t nodes = lives.front().nodes;

  sim::Repro repro{.scenario = options.scenario};
  if (nodes == 5) repro.choices["storm/knobs"] = {{.nth = 0, .value = 1}};
  std::size_t next_slot = 0;
  std::size_t left_out = faults.size();
  for (const RecordedFault& fault : faults) {
    if (fault.at_ms < begin_ms) continue;
    FaultAction action{.kind = fault.kind,
                       .at = a_millisecond * (fault.at_ms - begin_ms),
                       .duration = a_millisecond * (fault.end_ms - fault.at_ms),
                       .targets = {fault.node},
                       .aims_at_leader = fault.hit_leader};
    // At most one begins in each slot.
    const auto slot = std::max(next_slot, static_cast<std::size_t>(action.at / kSlot));
    if (slot >= kSlots) break;
    action.at = std::max(action.at, kSlot * static_cast<std::int64_t>(slot));
    next_slot = slot + 1;
    repro.choices[stream_name(sim::StreamKind::slot, slot)] = draws_of(action, nodes);
    fmt::print("{}\n", scenarios::describe(action));
    --left_out;
  }
  if (faults.empty()) fmt::print("the recordings show no fault\n");
  if (left_out > 0) {
    fmt::print("left out {} of {} faults, because the fault phase has only {} election timeouts\n",
               left_out, faults.size(), kSlots);
  }
  TRY(check_flags({{"--out", files::write(options.out_file, sim::to_text(repro))}}));
  fmt::print("run it: {} replay {}\n", this_program().called_as, options.out_file);
  return 0;
}

}  // namespace

void add_resemble(cli::Command& app, Command& chosen) {
  const auto options = std::make_shared<ResembleOptions>();
  cli::Command command =
      app.add_command("resemble", "Build a simulated run with the faults of a recorded cluster");
  command.add("recordings FILE", options->recordings, "The recordings of all nodes").required();
  command.add("--scenario NAME", options->scenario, "Scenario that gets the faults");
  command.add("--out FILE", options->out_file, "The .repro file to write");
  command.on_chosen([options, &chosen] { chosen = [options] { return resemble(*options); }; });
}

}  // namespace keelson::simulate
