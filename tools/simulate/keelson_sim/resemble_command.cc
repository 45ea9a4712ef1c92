// `keelson-sim resemble`: a scenario's choices that come near what recorded nodes went through.
// Tested by tests/real/server/recorder_test.py and recorder_netns_test.py.
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>

#include "scenarios/faults/fault_plan.h"
#include "sim/shrinking/repro.h"
#include "tools/files.h"
#include "tools/simulate/command.h"
#include "tools/simulate/keelson_sim/replay_recording.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

using scenarios::FaultAction;
using scenarios::FaultKind;

// As the storms have them: storm.cc, and scenarios/faults/fault_plan.cc for the draws.
constexpr Duration kElectionTimeout = std::chrono::milliseconds(250);
constexpr Duration kSlot = std::chrono::milliseconds(250);
constexpr std::size_t kSlots = 16;

struct ResembleOptions {
  std::vector<std::string> recordings;
  std::string scenario = "leader_probe";
  std::string out_file = "near.repro";
};

// Whom a node takes for the leader.
enum class Knows : std::uint8_t { no_leader, another, itself };

// One process of a node, from its start to its end.
struct Life {
  std::size_t node = 0;  // Its position.
  std::size_t nodes = 0;
  Duration election_timeout{};
  recorder::Replay::Report report;
  std::map<std::int64_t, Knows> known;  // From when on, by the wall clock.

  Knows knows_at(std::int64_t ms) const {
    const auto next = known.upper_bound(ms);
    return next == known.begin() ? Knows::no_leader : std::prev(next)->second;
  }
  bool led_at(std::int64_t ms) const { return knows_at(ms) == Knows::itself; }
};

struct RealFault {
  FaultKind kind;
  std::size_t node;
  std::int64_t at_ms;
  std::int64_t end_ms;
  bool led;
};

Result<Life> read_life(const std::string& file) {
  Life life;
  const auto watch = [&life](const std::string& line) {
    if (line.find(": raft: g0: term ") == std::string::npos) return;
    const double seconds = std::strtod(line.c_str() + 1, nullptr);  // "[  1.200s] ..."
    life.known[static_cast<std::int64_t>(seconds * 1000)] =
        line.find(" -> leader,") != std::string::npos ? Knows::itself
        : line.ends_with(", leader unknown")          ? Knows::no_leader
                                                      : Knows::another;
  };
  TRY(auto played, play(file, watch));
  if (played.report.parting) {
    return Error{ErrorCode::invalid_argument, file + ": " + *played.report.parting};
  }
  const auto& peers = played.config.peers;
  const auto own = peers.find(played.config.node_id);
  life.node = static_cast<std::size_t>(std::distance(peers.begin(), own));
  life.nodes = peers.size();
  life.election_timeout = played.config.election_timeout;
  life.report = std::move(played.report);
  std::map<std::int64_t, Knows> known;
  for (const auto& [from_ms, leader] : life.known) known[from_ms + life.report.start_ms] = leader;
  life.known = std::move(known);
  return life;
}

// A node was cut off while it knew no leader though others had one, for longer than an election.
void find_cuts(const Life& life, const std::vector<Life>& lives, std::vector<RealFault>& faults) {
  const std::int64_t election_ms = life.election_timeout.count() / 1'000'000;
  const auto others_have_one_at = [&](std::int64_t ms) {
    return std::any_of(lives.begin(), lives.end(), [&](const Life& other) {
      return other.node != life.node && ms <= other.report.end_ms &&
             other.knows_at(ms) != Knows::no_leader;
    });
  };
  for (auto change = life.known.begin(); change != life.known.end();) {
    const std::int64_t from_ms = change->first;
    const bool knew_one = life.knows_at(from_ms - 1) != Knows::no_leader;
    const bool knows_one = change->second != Knows::no_leader;
    ++change;
    if (knows_one || !knew_one) continue;
    const auto end = std::find_if(change, life.known.end(), [](const auto& later) {
      return later.second != Knows::no_leader;
    });
    const std::int64_t end_ms = end == life.known.end() ? life.report.end_ms : end->first;
    if (end_ms - from_ms < 2 * election_ms || !others_have_one_at(end_ms - election_ms)) continue;
    faults.push_back({.kind = FaultKind::isolate,
                      .node = life.node,
                      .at_ms = from_ms,
                      .end_ms = end_ms,
                      .led = life.led_at(from_ms - 1)});
  }
}

// What happened to the nodes, by time. `lives` are by node and time.
std::vector<RealFault> find_faults(const std::vector<Life>& lives, std::int64_t end_ms) {
  std::vector<RealFault> faults;
  for (std::size_t i = 0; i < lives.size(); ++i) {
    const Life& life = lives[i];
    find_cuts(life, lives, faults);
    for (const auto& [at_ms, span] : life.report.pauses) {
      // Shorter than a heartbeat's time nobody notices.
      if (span < life.election_timeout / 5) continue;
      faults.push_back({.kind = FaultKind::pause,
                        .node = life.node,
                        .at_ms = at_ms,
                        .end_ms = at_ms + span.count() / 1'000'000,
                        .led = life.led_at(at_ms)});
    }
    const bool comes_back = i + 1 < lives.size() && lives[i + 1].node == life.node;
    const bool was_killed = life.report.end == "the process was killed";
    if (!comes_back && !was_killed) continue;
    faults.push_back({.kind = was_killed ? FaultKind::kill : FaultKind::stop,
                      .node = life.node,
                      .at_ms = life.report.end_ms,
                      .end_ms = comes_back ? lives[i + 1].report.start_ms : end_ms,
                      .led = life.led_at(life.report.end_ms)});
  }
  std::sort(faults.begin(), faults.end(),
            [](const RealFault& a, const RealFault& b) { return a.at_ms < b.at_ms; });
  return faults;
}

// A number of thousandths on the way from one to the other.
std::uint64_t thousandths(Duration value, Duration least, Duration most) {
  return static_cast<std::uint64_t>(
      std::clamp<std::int64_t>((value - least) / ((most - least) / 1000), 0, 1000));
}

// The draws of a slot that give this action: draw_slot() and draw_action() of
// scenarios/faults/fault_plan.cc.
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

Result<std::vector<Life>> read_lives(const std::vector<std::string>& files) {
  std::vector<Life> lives;
  for (const std::string& file : files) {
    TRY(Life life, read_life(file));
    lives.push_back(std::move(life));
  }
  std::sort(lives.begin(), lives.end(), [](const Life& a, const Life& b) {
    return std::pair(a.node, a.report.start_ms) < std::pair(b.node, b.report.start_ms);
  });
  if (lives.front().nodes == 3 || lives.front().nodes == 5) return lives;
  return Error{ErrorCode::invalid_argument, "only clusters of 3 or 5 nodes are supported"};
}

int resemble(const ResembleOptions& options) {
  if (find_scenario(options.scenario) == nullptr) {
    return usage("unknown scenario '" + options.scenario + "'; `keelson-sim list` lists them");
  }
  const auto lives = read_lives(options.recordings);
  if (!lives) return usage(lives.error().message);
  std::int64_t end_ms = 0;
  std::int64_t begin_ms = INT64_MAX;
  for (const Life& life : *lives) {
    end_ms = std::max(end_ms, life.report.end_ms);
    begin_ms = std::min(begin_ms, life.report.start_ms);
  }
  // Elections take here what they took there, and what was last matters most.
  const std::int64_t timeout_ms = (*lives).front().election_timeout.count() / 1'000'000;
  const Duration a_millisecond = kElectionTimeout / timeout_ms;
  begin_ms = std::max(begin_ms, end_ms - static_cast<std::int64_t>(kSlots) * timeout_ms);
  const std::size_t nodes = (*lives).front().nodes;

  sim::Repro repro{.scenario = options.scenario};
  if (nodes == 5) repro.choices["storm/knobs"] = {{.nth = 0, .value = 1}};
  std::size_t next_slot = 0;
  for (const RealFault& fault : find_faults(*lives, end_ms)) {
    if (fault.at_ms < begin_ms) continue;
    FaultAction action{.kind = fault.kind,
                       .at = a_millisecond * (fault.at_ms - begin_ms),
                       .duration = a_millisecond * (fault.end_ms - fault.at_ms),
                       .targets = {fault.node},
                       .aims_at_leader = fault.led};
    // At most one begins in each slot.
    const auto slot = std::max(next_slot, static_cast<std::size_t>(action.at / kSlot));
    if (slot >= kSlots) break;
    action.at = std::max(action.at, kSlot * static_cast<std::int64_t>(slot));
    next_slot = slot + 1;
    repro.choices[fmt::format("plan/slot/{}", slot)] = draws_of(action, nodes);
    fmt::print("{}\n", scenarios::describe(action));
  }
  const auto written = files::write(options.out_file, sim::to_text(repro));
  if (!written) return usage("--out: " + written.error().message);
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
