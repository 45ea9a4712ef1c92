#include "scenarios/node/workloads/probe_workload.h"

#include <fmt/format.h>

#include "scenarios/base/client_trace.h"
#include "scenarios/base/scenario.h"
#include "scenarios/base/words.h"
#include "scenarios/node/cluster/cluster.h"
#include "scenarios/node/workloads/operation_paths.h"
#include "scenarios/programs/protocols/http/http_client.h"
#include "sim/machine.h"

namespace keelson::scenarios {

namespace {

// A client gives up later than a balancer would, so that a late answer is still judged.
constexpr Duration kProbePatience = std::chrono::seconds(3);

Manners draw_manners(sim::ChoiceStream& chance, std::uint32_t bad_per_thousand) {
  const auto kind = static_cast<Manners::Kind>(chance.rarely(bad_per_thousand * 1000, 6));
  return {.kind = kind, .pause = std::chrono::milliseconds(5)};
}

// Some clients say that there is a body, and send none.
HttpRequest draw_request(sim::ChoiceStream& chance, const ProbeCall& call) {
  HttpRequest request{.method = call.method, .target = call.target.target};
  if (chance.chance(50'000)) {
    request.headers.push_back({"Transfer-Encoding", "chunked"});
    request.body = "0\r\n\r\n";
  }
  return request;
}

// Whether the status was received is what counts; a client may have left after it.
Outcome fate_of_probe(const ProbeObservation& seen, const CallResult& result) {
  if (seen.status != 0) return Outcome::ok;
  return result.end == CallResult::End::never_sent ? Outcome::fail : Outcome::unknown;
}

bool is_leader_probe(const ProbeCall& call) {
  return call.target.expectation == ProbeExpectation::leader &&
         (call.method == "GET" || call.method == "HEAD");
}

}  // namespace

const std::vector<Listener>& http_listeners() {
  static const std::vector<Listener> listeners{
      {"s3", kS3Port}, {"dynamodb", kDynamodbPort}, {"sqs", kSqsPort}, {"admin", kAdminPort}};
  return listeners;
}

// One client of one listener of one node, with the draws and the connection it keeps.
struct ProbeCaller {
  // Mostly the leader probe, which is what the claim is about.
  ProbeTarget draw_target(std::uint32_t odd_per_thousand) {
    if (!listener.own_probe.empty())
      return {.target = listener.own_probe, .expectation = ProbeExpectation::leader};
    if (chance.chance(odd_per_thousand * 1000)) {
      return odd_targets[chance.choose(odd_targets.size())];
    }
    const bool another_probe = chance.chance(150'000);
    if (!another_probe) return leader;
    return targets[chance.choose(targets.size())];
  }

  Env& env;
  sim::Choices& choices;
  const std::size_t node;
  const Listener& listener;
  const std::string node_name = fmt::format("n{}", node);
  HttpClient client{env.network, env.scheduler, Cluster::address(node, listener.port)};
  sim::ChoiceStream& chance = choices.stream(fmt::format("probe/n{}/{}", node, listener.name));
  const std::vector<ProbeTarget> targets = probe_targets(listener.paths);
  const std::vector<ProbeTarget> odd_targets = odd_probe_targets(listener.paths);
  const ProbeTarget leader{.target = leader_target(listener.paths),
                           .expectation = ProbeExpectation::leader};
};

ProbeWorkload::ProbeWorkload(sim::World& world, const ProbeWorkloadOptions& options,
                             ProbeClaim& claim, const Disturbances& disturbances, Report& report)
    : world_(world), options_(options), claim_(claim), disturbances_(disturbances),
      report_(report) {
  for (std::size_t node = 1; node <= options_.nodes; ++node) {
    machines_.push_back(&world_.add_machine(client_of(node)));
  }
  if (!options_.has_shared_port) return;
  listeners_.push_back({"shared", kSharedPort, "sqs"});
  listeners_.push_back({"shared admin", kSharedPort, "admin"});
}

std::string ProbeWorkload::client_of(std::size_t node) {
  return fmt::format("p{}", node);
}

void ProbeWorkload::add_leader_probe(const std::string& path) {
  listeners_.push_back({"route " + path, kAdminPort, "admin", path});
}

void ProbeWorkload::start() {
  for (std::size_t node = 1; node <= options_.nodes; ++node) {
    machines_[node - 1]->start([this, node](Env& env) {
      TaskGroup listeners(env.scheduler);
      for (const Listener& listener : listeners_) {
        listeners.spawn("probe client", [&] { probe_listener(env, node, listener); });
      }
      (void)listeners.join(Deadline::never());
    });
  }
}

void ProbeWorkload::stop() {
  for (sim::Machine* const machine : machines_) end_process(*machine);
}

void ProbeWorkload::send_burst(std::size_t node) {
  constexpr int kClientsOfListener = 3;
  for (; node <= options_.nodes; node += options_.first_nodes.value_or(options_.nodes)) {
    if (!machines_[node - 1]->is_running()) continue;
    for (const Listener& listener : listeners_) {
      for (int client = 0; client < kClientsOfListener; ++client) {
        machines_[node - 1]->spawn("probe client", [this, node, &listener](Env& env) {
          probe_in_burst(env, node, listener);
        });
      }
    }
  }
}

// Some probes arrive together, and others while the round of an earlier one is under way.
void ProbeWorkload::probe_in_burst(Env& env, std::size_t node, const Listener& listener) {
  ProbeCaller caller{env, world_.choices(), node, listener};
  caller.chance.begin_item();
  env.scheduler.sleep_for(std::chrono::microseconds(caller.chance.rarely(500'000, 20'000)));
  caller.chance.begin_item();
  probe_once(env, caller);
}

void ProbeWorkload::probe_listener(Env& env, std::size_t node, const Listener& listener) {
  ProbeCaller caller{env, world_.choices(), node, listener};
  while (true) {
    // Seldom at 0. Never less than half: a run must end, too.
    caller.chance.begin_item();
    const auto spread = static_cast<std::uint64_t>(1 + options_.interval.count());
    env.scheduler.sleep_for(options_.interval * 3 / 2 -
                            Duration(static_cast<std::int64_t>(caller.chance.choose(spread))));
    if (!caller.chance.chance(800'000)) caller.client.close();  // The others are kept alive.
    probe_once(env, caller);
  }
}

void ProbeWorkload::probe_once(Env& env, ProbeCaller& caller) {
  ProbeCall call{.node = caller.node_name,
                 .listener = caller.listener.own_probe.empty() ? caller.listener.name : "own",
                 .method = caller.chance.chance(300'000) ? "HEAD" : "GET",
                 .target = caller.draw_target(options_.odd_path_per_thousand)};
  if (caller.chance.chance(20'000)) call.method = "POST";
  const Manners manners = draw_manners(caller.chance, options_.bad_manners_per_thousand);

  const std::size_t machines = options_.first_nodes.value_or(options_.nodes);
  ProbeObservation seen{.node = NodeId((caller.node - 1) % machines + 1),
                        .listener = call.listener,
                        .target = call.target.target,
                        .start = world_.now(),
                        .end = {},
                        .status = 0,
                        .process = NodeId(caller.node)};
  sim::Machine& machine = *machines_[caller.node - 1];
  const std::uint64_t traced = trace_call(
      machine, concat({call.method, " ", call.target.target, " ", call.listener}), call.node);
  StaleProbes* const stale = is_leader_probe(call) ? options_.stale_probes : nullptr;
  if (stale != nullptr) stale->on_start(traced, machine, call.method, seen, caller.listener.port);
  const std::uint64_t number = options_.model != nullptr ? options_.model->begin_probe() : 0;
  const CallResult result =
      caller.client.call(draw_request(caller.chance, call), Deadline::in(env.clock, kProbePatience),
                         manners, [&](int status) {
                           seen.status = status;
                           seen.end = world_.now();
                         });
  if (seen.status == 0) seen.end = world_.now();
  const bool is_refused_as_stale = stale != nullptr && stale->on_end(traced, seen);
  trace_return(machine, traced, fate_of_probe(seen, result),
               seen.status != 0 ? std::to_string(seen.status) : result.why,
               is_refused_as_stale ? "a stale leader refuses the probe with 503" : "");
  if (const std::string& path = caller.listener.own_probe; !path.empty()) {
    if (is_leader_probe(call)) own_answers_[path].passed += seen.status == 200;
    own_answers_[path].stale += is_refused_as_stale;
    return judge(call, seen);
  }
  if (number != 0 && seen.status == 200 && is_leader_probe(call)) {
    options_.model->on_probe_passed(seen.node, number);
  }
  judge(call, seen);
  if (const auto violation = judge_probe_answer(call, result)) {
    report_.fail("probe protocol", violation->kind, violation->message, world_.now());
  }

  const bool was_polite = manners.kind == Manners::Kind::polite;
  if (!was_polite || result.end == CallResult::End::never_sent) return;
  if (call.target.expectation == ProbeExpectation::not_200) return;  // Not a probe's business.
  if (options_.has_stalled && options_.has_stalled(caller.node, seen.start)) return;
  const auto late = judge_probe_time(call, machine.name(), seen.start, seen.end, options_.bound,
                                     disturbances_);
  if (late) report_.fail("probe bound", late->kind, late->message, world_.now());
}

void ProbeWorkload::judge(const ProbeCall& call, const ProbeObservation& seen) {
  report_.count(seen.status == 200   ? "probes answered 200"
                : seen.status == 503 ? "probes answered 503"
                : seen.status == 0   ? "probes not answered"
                                     : "probes answered otherwise");
  const std::string_view path = path_of(call.method, call.target.expectation, seen.status);
  if (!path.empty()) report_.reached(path);
  if (is_leader_probe(call)) {
    const std::uint64_t contested_before = claim_.contested_200();
    if (const auto wrong = claim_.examine(seen)) {
      report_.fail(wrong->oracle, wrong->kind, wrong->message, world_.now());
    }
    if (seen.status == 200 && call.node != to_string(seen.node)) {
      report_.reached("probe: a sibling answered 200");
    }
    if (claim_.contested_200() > contested_before) {
      report_.reached("probe: a 200 while a newer leader appeared");
    }
  }
}

}  // namespace keelson::scenarios
