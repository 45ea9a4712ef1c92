// Tested by tests/scenarios/programs/test_one_leader.py and tests/scenarios/programs/test_roles.py.
#include "scenarios/programs/run/clients/leader_promise.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "core/base/check.h"
#include "core/base/text.h"
#include "core/runtime/task_group.h"
#include "scenarios/base/unchecked.h"
#include "scenarios/programs/run/clients/clients.h"

namespace keelson::programs {

namespace {

bool is_part_of_name(char c) {
  return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
}

bool is_quick(const scenarios::ContradictingOperation& probe) {
  return probe.returned - probe.called <= kSlowestProbe;
}

std::string say_overlap(Duration span) {
  const auto whole = std::chrono::floor<std::chrono::milliseconds>(span);
  return whole.count() > 0 ? "at least " + scenarios::say(whole) : "a moment";
}

// A verdict joins equal warnings of its seeds, so this rounds to 100 ms, 200 ms, 500 ms, 1 s and so
// on.
std::string say_range(Duration span) {
  Duration high = std::chrono::milliseconds(100);
  if (span < high) return "less than " + scenarios::say(high);
  for (int step = 0;; ++step) {
    const Duration low = high;
    high = step % 3 == 1 ? low * 5 / 2 : low * 2;
    if (span < high) return scenarios::say(low) + " to " + scenarios::say(high);
  }
}

// All printed lines are one source, so each replaces the claim of the last.
constexpr const char* kPrintedClaim = "a printed line";

}  // namespace

std::optional<std::uint64_t> number_named(std::string_view name, std::string_view text) {
  const std::string lower = to_lower(text);
  const std::string word = to_lower(name);
  for (auto at = lower.find(word); at != std::string::npos; at = lower.find(word, at + 1)) {
    const std::size_t end = at + word.size();
    const std::size_t digits = lower.find_first_not_of(" \t\r\n\"':=>", end);
    if (digits == std::string::npos) break;
    if (at > 0 && is_part_of_name(lower[at - 1])) continue;
    if (digits == end && is_part_of_name(word.back())) continue;
    const bool is_hex = lower.compare(digits, 2, "0x") == 0;
    std::uint64_t number = 0;
    const auto read = std::from_chars(lower.data() + digits + (is_hex ? 2 : 0),
                                      lower.data() + lower.size(), number, is_hex ? 16 : 10);
    if (read.ec == std::errc()) return number;
  }
  return std::nullopt;
}

LeaderPromise::LeaderPromise(scenarios::RunContext& context, LeaderSign sign, std::string group)
    : context_(context), sign_(std::move(sign)), group_(std::move(group)) {
  context_.report.evidence().promises.try_emplace(promise(), 0);  // Until the leader changes.
}

LeaderPromise::~LeaderPromise() {
  if (!longest_overlap_) return;
  context_.report.warn(fmt::format("two leaders overlapped for {}, which 'overlap' allows",
                                   say_range(*longest_overlap_)));
}

void LeaderPromise::leads(const std::string& machine, const std::string& client,
                          sim::TrueTime begin, std::string_view reply) {
  const auto term = sign_.term.empty() ? std::nullopt : number_named(sign_.term, reply);
  if (!sign_.term.empty() && !term) {
    note_unchecked(context_.report, "a leader's reply",
                   fmt::format("it had no number after '{}'", sign_.term));
    return does_not_lead(machine);
  }
  const Probe probe{.client = client,
                    .server = machine,
                    .called = begin,
                    .returned = context_.world.now(),
                    .label = machine + " answered as the leader" +
                             (term ? fmt::format(" of term {}", *term) : "")};
  const Reign& reign = add_to_reign(probe, term);
  for (const Reign& other : reigns_) {
    if (candidate_of(other.probes.front()) == candidate_of(probe)) continue;
    if (other.term > term) check_stale(probe, other);
    if (other.term == term) {
      check_overlap(reign, other);
      check_overlap(other, reign);
    }
    // Equal terms show a change only once the other machine has stopped leading.
    if (other.term != term || (is_quick(probe) && !is_contested(candidate_of(probe))))
      context_.report.checked(promise());
  }
}

void LeaderPromise::does_not_lead(const std::string& candidate) {
  if (open_reigns_.erase(candidate) == 0) return;
  for (const auto& [successor, position] : open_reigns_) {
    if (is_quick(reigns_[position].probes.back())) context_.report.checked(promise());
  }
}

bool LeaderPromise::is_contested(const std::string& candidate) const {
  return open_reigns_.size() > 1 && open_reigns_.contains(candidate);
}

const LeaderPromise::Reign& LeaderPromise::add_to_reign(const Probe& probe,
                                                        std::optional<std::uint64_t> term) {
  if (const auto open = open_reigns_.find(candidate_of(probe)); open != open_reigns_.end()) {
    Reign& reign = reigns_[open->second];
    if (reign.term == term && probe.returned <= reign.probes.back().called + kShortestReigns) {
      reign.probes.push_back(probe);
      return reign;
    }
  }
  open_reigns_[candidate_of(probe)] = reigns_.size();
  return reigns_.emplace_back(Reign{term, {probe}});
}

void LeaderPromise::check_stale(const Probe& probe, const Reign& successor) {
  const Probe& first = successor.probes.front();
  if (probe.called <= first.returned || is_allowed(probe.called - first.returned)) return;
  scenarios::fail_with_contradiction(
      context_, promise(), "stale leader",
      fmt::format("{} had been stale for {} when it was asked: {}", probe.server,
                  say_overlap(probe.called - first.returned),
                  scenarios::say_in_order({first, probe})),
      {first, probe});
}

void LeaderPromise::check_overlap(const Reign& outer, const Reign& inner) {
  const auto first =
      std::ranges::upper_bound(inner.probes, outer.probes.front().returned, {}, &Probe::called);
  const auto end =
      std::ranges::lower_bound(inner.probes, outer.probes.back().called, {}, &Probe::returned);
  if (first >= end) return;
  const Duration overlap = std::min(outer.probes.back().called, inner.probes.back().called) -
                           std::max(outer.probes.front().returned, inner.probes.front().returned);
  if (is_allowed(overlap)) return;
  const auto next = std::ranges::lower_bound(outer.probes, first->called, {}, &Probe::returned);
  const scenarios::Contradiction replies = {*(next - 1), *first, outer.probes.back()};
  scenarios::fail_with_contradiction(
      context_, promise(), group_.empty() ? "overlap" : group_,
      fmt::format("{} and {} both led for {}: {}", outer.machine(), inner.machine(),
                  say_overlap(overlap), scenarios::say_in_order(replies)),
      replies);
}

bool LeaderPromise::is_allowed(Duration overlap) {
  if (sign_.overlap == Duration::zero() || overlap > sign_.overlap) {
    longest_overlap_.reset();
    return false;
  }
  longest_overlap_ = std::max(overlap, longest_overlap_.value_or(overlap));
  return true;
}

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
    if (tail.contains(sign.printed)) roles_.claim(kPrintedClaim, machine.name());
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
  const bool leads = result.succeeded() && result.output.contains(sign.expect);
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
