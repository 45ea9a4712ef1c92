// The claims about what a probe costs (4, 5 and 6 of the probe's design), one after another on one
// cluster, with bursts of probes that all begin at once:
//
//   a follower answers from local state and sends nothing for it;
//   a leader spends few rounds however many ask at once;
//   a leader whose disk is stuck, and one that cannot reach a peer, answer in time;
//   a node that was told to stop is red from then on, and ends in time with probes in flight.
#include <fmt/format.h>

#include "scenarios/node/storms/scripts/rows.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

struct Burst {
  std::size_t probes = 0;
  std::size_t answered_200 = 0;
  std::size_t answered_503 = 0;
  Duration longest{0};  // Of those that were answered.
};

// All of a burst begins at one true instant, each on a connection of its own.
void send_burst(BuiltInScript& s, Env& env, NodeId node, Burst& burst) {
  TaskGroup callers(env.scheduler);
  for (std::size_t i = 0; i < burst.probes; ++i) {
    callers.spawn("burst probe", [&, i, start = s.now()] {
      const Listener& listener = http_listeners()[i % http_listeners().size()];
      const Exchange got =
          send_request(env, s.endpoint(node, listener.port, Endpoint::Access::direct),
                       {.target = leader_target(listener.name)}, Deadline::in(env.clock, 5s));
      if (got.status != 0) burst.longest = std::max<Duration>(burst.longest, s.now() - start);
      if (got.status == 200) ++burst.answered_200;
      if (got.status == 503) ++burst.answered_503;
    });
  }
  (void)callers.join(Deadline::never());
}

Burst run_burst(BuiltInScript& s, NodeId node, std::size_t probes) {
  Burst burst{probes};
  s.run_client("a burst of probes did not end", 6s,
               [&](Env& env) { send_burst(s, env, node, burst); });
  return burst;
}

std::uint64_t messages_from(BuiltInScript& s, NodeId node) {
  std::uint64_t messages = 0;
  for (const NodeId peer : s.nodes()) {
    if (peer != node) messages += s.network().sent(s.machine(node), s.machine(peer)).messages;
  }
  return messages;
}

// Claim 5. A burst may add nothing but noise to what the node sends without being asked. That is
// measured before and after, because it grows when the node comes to lead another group.
void follower_sends_nothing(BuiltInScript& s, NodeId follower) {
  s.sleep(1s);
  const auto before_idle = messages_from(s, follower);
  s.sleep(500ms);
  const auto before = messages_from(s, follower);
  const sim::TrueTime end = s.now() + 500ms;
  const Burst burst = run_burst(s, follower, 200);
  s.sleep_until(end);
  const auto with_probes = messages_from(s, follower) - before;
  s.sleep(500ms);
  const auto idle =
      std::max(before - before_idle, messages_from(s, follower) - before - with_probes);
  s.require(burst.answered_503 == 200, "probe cost", "follower answers",
            fmt::format("{} is a follower, and answered {} of 200 probes with 503",
                        to_string(follower), burst.answered_503));
  // The clients' own traffic varies between the two half seconds: a forwarded write is a message.
  s.require(with_probes <= idle + 40, "probe cost", "follower sends",
            fmt::format("{} sent {} messages in a half second with 200 probes, {} without",
                        to_string(follower), with_probes, idle));
  s.reached("bounds: a follower was asked by many");
}

void leader_shares_rounds(BuiltInScript& s, NodeId leader) {
  const auto before = messages_from(s, leader);
  const Burst burst = run_burst(s, leader, 400);
  const auto messages = messages_from(s, leader) - before;
  s.require(burst.answered_200 == 400, "probe cost", "leader answers",
            fmt::format("{} leads undisturbed, and answered {} of 400 probes with 200",
                        to_string(leader), burst.answered_200));
  s.require(messages <= 60, "probe cost", "leader sends",
            fmt::format("{} sent {} messages to answer 400 probes in {}", to_string(leader),
                        messages, say(burst.longest)));
  s.reached("bounds: a leader was asked by many");
}

Burst answer_in_time(BuiltInScript& s, NodeId node, std::size_t probes, const char* when) {
  const Burst burst = run_burst(s, node, probes);
  const Duration bound = s.config().probe_timeout + 100ms;
  const std::size_t answered = burst.answered_200 + burst.answered_503;
  s.require(answered == probes && burst.longest <= bound, "probe cost", "in time",
            fmt::format("{}, {} answered {} of {} probes, the last after {}; the bound is {}", when,
                        to_string(node), answered, probes, say(burst.longest), say(bound)));
  return burst;
}

void stuck_disk_does_not_hold_probes(BuiltInScript& s, NodeId leader) {
  s.disk(leader).stick();
  s.sleep(300ms);  // Writes are waiting for it.
  answer_in_time(s, leader, 200, "with its disk stuck");
  s.disk(leader).unstick();
  s.reached("bounds: a disk was stuck");
  s.sleep(3s);
}

void unreachable_peers_do_not_hold_probes(BuiltInScript& s, NodeId leader) {
  const sim::Machine& alone = s.machine(leader);
  for (const sim::Machine* const peer : s.cluster().machines()) {
    if (peer == &alone) continue;
    s.network().cut(*peer, alone);
    s.network().cut(alone, *peer);
  }
  const Burst burst = answer_in_time(s, leader, 300, "with no peer to be reached");
  s.require(burst.answered_200 == 0, "probe cost", "alone",
            fmt::format("{} reaches no peer, and answered 200 {} times", to_string(leader),
                        burst.answered_200));
  s.sleep(s.config().probe_timeout + 200ms);
  // The S3 client may still wait for its put, the node for a ceiling of its timestamps, in each
  // group, and the storm's own prober, which asks each listener; the 300 probes may not.
  const std::size_t others = 2 + 2 * s.config().group_count + http_listeners().size();
  const std::size_t waiting = s.serving_node(leader)->raft().waiting_callers();
  s.require(waiting <= others, "probe cost", "piled up",
            fmt::format("{} callers still wait inside {}", waiting, to_string(leader)));
  s.reached("bounds: no peer was reachable");
}

// Claim 6, and the bound of an orderly stop.
void stop_with_probes_in_flight(BuiltInScript& s, NodeId node, Duration head_start) {
  Burst in_flight{100};
  s.client_machine().start([&](Env& env) { send_burst(s, env, node, in_flight); });
  s.sleep(head_start);
  const Duration bound = s.config().drain_timeout + 500ms;
  const sim::TrueTime limit = s.now() + bound;
  const std::uint64_t process = s.starts_of(node);
  s.request_stop(node);
  s.sleep(1ms);  // The signal is in.
  s.client_machine().kill();
  const Burst after = run_burst(s, node, 40);
  s.require(after.answered_200 == 0, "probe cost", "red",
            fmt::format("{} was told to stop, and answered 200 {} times afterwards",
                        to_string(node), after.answered_200));
  const auto has_ended = [&] { return !s.is_running(node) || s.starts_of(node) != process; };
  s.require(s.holds_by(limit, has_ended), "probe cost", "stop bound",
            fmt::format("{} still runs {} after it was told to stop", to_string(node), say(bound)));
  s.reached("bounds: stopped with probes in flight");
  if (after.answered_503 > 0) s.reached("bounds: red before it stopped serving");
}

void probe_bounds(BuiltInScript& s) {
  sim::ChoiceStream& chance = s.stream("bounds/story");
  s.start();
  s.client_machine("burst");
  s.sleep(1s);
  follower_sends_nothing(s, NodeId(1 + (s.latest_leader().value + chance.choose(2)) % 3));
  leader_shares_rounds(s, s.latest_leader());
  if (chance.chance(500'000)) stuck_disk_does_not_hold_probes(s, s.latest_leader());
  NodeId leader = s.latest_leader();  // The stuck disk may have cost the first one its leadership.
  unreachable_peers_do_not_hold_probes(s, leader);
  if (!chance.chance(500'000)) {
    s.network().heal_all();
    s.sleep(3s);
    leader = s.latest_leader();
  }
  stop_with_probes_in_flight(s, leader, Duration(chance.choose(2'000'000)));
}

}  // namespace

ScenarioRows probe_bounds_rows() {
  // clang-format off
  return {
    {.name = "probe_bounds",
     .promise = "A probe costs a follower nothing and a leader a shared round, is answered within "
                "its budget whatever is stuck, and is red from the moment of a drain.",
     .paths = {"bounds: a follower was asked by many", "bounds: a leader was asked by many",
               "bounds: a disk was stuck", "bounds: no peer was reachable",
               "bounds: stopped with probes in flight", "bounds: red before it stopped serving"},
     .options = {.nodes = 3, .probe_interval = 300ms, .s3_clients = 1, .plan = FaultPlan()},
     .script = probe_bounds},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
