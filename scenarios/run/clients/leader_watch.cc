// Tested by tests/scenarios/programs/test_roles.py.
#include "scenarios/run/clients/leader_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/runtime/task_group.h"
#include "scenarios/run/clients/probe_pace.h"
#include "scenarios/run/clients/request_client.h"

namespace keelson::programs {

namespace {

// All printed lines are one source, so each replaces the claim of the last.
constexpr const char* kPrintedClaim = "a printed line";

}  // namespace

LeaderWatch::LeaderWatch(Deployment& deployment, Runner& runner, Roles& roles)
    : deployment_(deployment), system_(deployment.system()), runner_(runner), roles_(roles) {}

void LeaderWatch::prepare(const sim::Machine& machine, packaged::Program& program) {
  if (!system_.leader || system_.leader->printed.empty()) return;
  const LeaderSign& sign = *system_.leader;
  if (std::ranges::count(sign.machines, machine.name()) == 0) return;
  program.on_output = [this, &sign, &machine, also = program.on_output,
                       tails = std::map<int, std::string>()](int descriptor,
                                                             BytesView bytes) mutable {
    // The text may be spread over several writes.
    std::string& tail = tails[descriptor];
    tail += bytes;
    if (tail.find(sign.printed) != std::string::npos) roles_.claim(kPrintedClaim, machine.name());
    tail.erase(0, tail.size() - std::min(tail.size(), sign.printed.size() - 1));
    if (also) also(descriptor, bytes);
  };
}

void LeaderWatch::start(bool needs_roles) {
  if (system_.leader && system_.leader->only_one) {
    promise_.emplace(deployment_.context(), *system_.leader);
    if (!system_.leader->get.empty()) return probe_from_outside();
  }
  if (system_.leader) return probe_machines();
  if (!needs_roles || roles_.size() < 2) return;
  for (const Client& client : system_.clients) {
    const Protocol* const protocol = find_protocol(client.store.protocol);
    if (protocol == nullptr || protocol->make_leader_probe == nullptr) continue;
    // One server cannot tell who takes over when it is down.
    if (client.store.servers.size() < 2) continue;
    for (const std::string& server : client.store.servers) probe_server(client, *protocol, server);
    return;
  }
}

void LeaderWatch::look() {
  roles_.look_at_traffic();
  probe_machines();
}

void LeaderWatch::stop() {
  is_stopped_ = true;
  if (!system_.leader || roles_.has_had_claim()) return;
  deployment_.context().report.warn(
      "[leader] matched no machine that faults may strike, so the leader was guessed");
}

// A probe dies with its machine, and this starts it again.
void LeaderWatch::probe_machines() {
  if (!system_.leader || !system_.leader->printed.empty()) return;
  if (promise_ && !system_.leader->get.empty()) return;
  for (const std::string& name : system_.leader->machines) {
    sim::Machine& machine = deployment_.machine(name);
    if (promise_ && !machine.is_running()) promise_->does_not_lead(name);
    if (!machine.is_running()) continue;
    if (std::exchange(probed_in_[name], machine.incarnation()) == machine.incarnation()) continue;
    machine.spawn("leader probe", [this, &machine](Env& env) {
      while (!is_stopped_ && !env.stop_requested.is_set())
        probe_and_pause(env, machine, machine.name());
    });
  }
}

// No fault strikes this machine. Like a load balancer, it reaches a leader that is cut off from its
// peers, and its requests wait for one that is paused.
void LeaderWatch::probe_from_outside() {
  CHECK(system_.leader.has_value());
  sim::Machine& client = deployment_.context().world.add_machine(kLeaderProbeMachine);
  client.start([this, &names = system_.leader->machines](Env& env) {
    TaskGroup probes(env.scheduler);
    for (const std::string& name : names) {
      probes.spawn("leader probe", [this, &env, &machine = deployment_.machine(name)] {
        while (true) probe_and_pause(env, machine, kLeaderProbeMachine);
      });
    }
    (void)probes.join(Deadline::never());
  });
}

void LeaderWatch::probe_and_pause(Env& env, sim::Machine& machine, const std::string& client) {
  CHECK(system_.leader.has_value());
  const Duration every = system_.leader->every;
  const std::string& name = machine.name();
  const sim::TrueTime begin = machine.world().now();
  const std::optional<std::string> reply = ask(env, machine);
  reply ? roles_.claim(name, name) : roles_.withdraw(name);
  if (!promise_) return env.scheduler.sleep_for(every);
  LeaderPromise& promise = *promise_;
  if (reply) ++deployment_.context().report.evidence().operations;
  reply ? promise.leads(name, client, begin, *reply) : promise.does_not_lead(name);
  pause_between_probes(env, every, [&] { return promise.is_contested(name); });
}

std::optional<std::string> LeaderWatch::ask(Env& env, sim::Machine& machine) {
  CHECK(system_.leader.has_value());
  const LeaderSign& sign = *system_.leader;
  if (sign.command.empty()) {
    const Request request{.to = fmt::format("{}:{}", machine.name(), sign.port),
                          .get = sign.get,
                          .expect = sign.expect};
    RequestClient client(env, request);
    if (!client.ask().empty()) return std::nullopt;
    std::string reply;
    for (const auto& [name, value] : client.headers())
      reply += fmt::format("{}: {}\n", name, value);
    return reply + client.reply();
  }
  const Host& host = system_.host(machine.name());
  Command command{.program = command_on(host, sign.command), .timeout = kPatience};
  command.program.name = "leader";
  const CommandResult result = run_command(runner_, env, machine, host, command);
  const bool leads = result.succeeded() && result.output.find(sign.expect) != std::string::npos;
  return leads ? std::optional(result.output) : std::nullopt;
}

// The probe runs on the client's machine, which the servers let in.
void LeaderWatch::probe_server(const Client& client, const Protocol& protocol,
                               const std::string& server) {
  deployment_.machine(client.host.name).spawn("leader probe", [&, this](Env& env) {
    const LeaderProbe probe = protocol.make_leader_probe(env, client.store, server);
    while (!is_stopped_) {
      if (const std::optional<std::string> leader = probe(Deadline::in(env.clock, kPatience))) {
        roles_.claim(server, leader->substr(0, leader->rfind(':')));
      }
      env.scheduler.sleep_for(LeaderSign().every);
    }
  });
}

}  // namespace keelson::programs
