// Tested by tests/scenarios/programs/test_calibration.py.
#include "scenarios/programs/description/storm_fit.h"

#include <algorithm>

#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

// A seed draws `known`. No weight is 0, so that a replay can name any number below `bound`.
std::uint64_t as_choice(sim::Choices& choices, const char* name, std::uint64_t known,
                        std::uint64_t bound = 2) {
  std::vector<std::uint32_t> weights(bound, 1);
  weights.at(known) = UINT32_MAX;
  return choices.stream(stream_name(sim::StreamKind::calibration, name)).choose_weighted(weights);
}

Duration time_as_choice(sim::Choices& choices, const char* name, Duration known) {
  constexpr Duration kUnit = 100ms;
  const std::int64_t units = (std::min(known, kLongestCalibratedWait) + kUnit - 1ns) / kUnit;
  return kUnit * static_cast<std::int64_t>(
                     as_choice(choices, name, units, kLongestCalibratedWait / kUnit + 1));
}

bool draws_own_faults(const System& system) {
  const auto strikes = [](const std::string& fault) { return nemesis_kind(fault).has_value(); };
  return system.script.empty() && std::ranges::any_of(system.faults, strikes);
}

Duration fault_for_pace(const StormFit& fit) {
  return std::max(2 * fit.failover, fit.recovery);
}

void scale_storm(System& system, const StormFit& fit) {
  Duration longest = fault_for_pace(fit);
  if (system.has_storm_length) longest = std::min(longest, system.storm / 3);
  if (!has_open_times(system) || longest <= system.longest_fault) return;
  system.longest_fault = longest;
  if (!system.has_storm_length) system.storm = std::max(system.storm, 4 * longest);
}

// These are the positions in the deck.
enum KindOfStorm : std::uint8_t { random_faults, forced_failovers, rounds_around_quorum };

// A file that says how dense faults are has planned its own storm.
bool can_force_failovers(const System& system) {
  return may_fail_over(system) && draws_own_faults(system) && !system.fault_every &&
         fault_that_removes(system);
}

// Some faults of these rounds last only for a moment.
bool can_aim_at_quorums(const System& system) {
  const auto is_server = [](const Host& host) { return host.has_faults && !host.services.empty(); };
  return system.has_fault("isolate") && system.shortest_fault == Duration::zero() &&
         std::ranges::count_if(system.machines, is_server) >= 3;
}

// The seed decides, but the kind is still drawn, so that a replay has it and shrinking can drop it.
std::uint32_t rate_of_kinds_from(KindOfStorm first, const System& system,
                                 const sim::Choices& choices) {
  const std::optional<std::uint64_t> seed = choices.seed();
  if (!seed) return 500'000;
  return deck_of_storms(system).parts_of_seed(*seed).front() >= first ? 1'000'000 : 0;
}

// Short, dense storms find other bugs than those that let the system recover, so both stay.
void draw_kind_of_storm(System& system, StormFit& fit, sim::Choices& choices) {
  if (may_fail_over(system)) {
    fit.forces_failovers = can_force_failovers(system) &&
                           choices.stream(stream_name(sim::StreamKind::fit, "failovers"))
                               .chance(rate_of_kinds_from(forced_failovers, system, choices));
    fit.skips_random_faults =
        fit.forces_failovers &&
        choices.stream(stream_name(sim::StreamKind::fit, "alone")).chance(875'000);
    fit.has_tour = choices.stream(stream_name(sim::StreamKind::fit, "tour"))
                       .chance(fit.forces_failovers ? 500'000 : 200'000);
  }
  if (choices.stream(stream_name(sim::StreamKind::fit, "scale"))
          .chance(fit.forces_failovers ? 1'000'000 : 333'333)) {
    scale_storm(system, fit);
  }
}

// The sizes pass the limits of a byte, a sector, a page, and two bytes.
std::size_t draw_value_bytes(const Client& client, sim::Choices& choices) {
  constexpr std::size_t kSizes[] = {0, 700, 10'000, SIZE_MAX};
  const StoreRequests& store = client.store;
  const bool has_text_column = store.protocol == "mysql" || store.protocol == "mariadb";
  sim::ChoiceStream& stream =
      choices.stream(stream_name(sim::StreamKind::value_sizes, client.host.name));
  return std::min(kSizes[stream.rarely(400'000, std::size(kSizes))],
                  store.largest_value.value_or(has_text_column ? 65'535 : 80 << 10));
}

void fit_client(Client& client, const System& system, const ControlOfRun& control,
                const StormFit& fit, const Calibration& calibration, sim::Choices& choices) {
  StoreRequests& store = client.store;
  bool takes_text = store.model == "kv" || store.model == "register" || store.model == "queue";
  if (store.protocol == "http") {
    store.followers_refuse = as_choice(choices, "refusals", calibration.followers_refuse) != 0;
    takes_text = store.largest_value || as_choice(choices, "text", !calibration.keeps_only_numbers);
  }
  if (!control.name.empty()) return;
  if (takes_text) store.value_bytes = draw_value_bytes(client, choices);
  store.writes_cold_after_outage = store.model == "kv" && may_fail_over(system) &&
                                   choices.stream(stream_name(sim::StreamKind::fit, "cold"))
                                       .chance(fit.has_tour ? 900'000 : 250'000);
}

}  // namespace

bool shows_service(const System& system) {
  const auto writes = [](const Client& client) {
    const StoreRequests& store = client.store;
    return !store.protocol.empty() && store.model != "watch" && store.model != "lease" &&
           store.read_percent != 100U;
  };
  return !system.search &&
         (system.leader || system.has_own_history || std::ranges::any_of(system.clients, writes));
}

bool may_fail_over(const System& system) {
  const auto is_server = [](const Host& host) { return host.has_faults && !host.services.empty(); };
  return shows_service(system) && std::ranges::count_if(system.machines, is_server) > 1;
}

bool has_open_times(const System& system) {
  const bool is_short = system.has_storm_length && system.storm <= System().storm;
  return draws_own_faults(system) && !system.has_fault_length && !is_short;
}

std::optional<scenarios::FaultKind> fault_that_removes(const System& system) {
  for (const char* const fault : {"kill", "crash", "stop", "pause", "isolate"}) {
    if (system.has_fault(fault)) return nemesis_kind(fault);
  }
  return std::nullopt;
}

Duration expected_failover(const System& system, const StormFit& fit) {
  return fit.failover > 0s ? fit.failover : system.longest_fault / 2;
}

// Retries back off for about as long as a fault has lasted, and an election may follow.
Duration allowance_for_recovery(const System& system, const StormFit& fit) {
  const Duration longest = fault_for_pace(fit);
  return system.has_answer_limit || longest <= System().longest_fault ? Duration() : 2 * longest;
}

scenarios::Deck deck_of_storms(const System& system) {
  if (!can_force_failovers(system)) return {};
  std::vector<std::string> kinds = {"random faults", "forced failovers"};
  if (!can_aim_at_quorums(system))
    return scenarios::deck_in_turns(kinds, {random_faults, forced_failovers});
  kinds.emplace_back("rounds around the smallest quorum");
  return scenarios::deck_in_turns(kinds, {random_faults, rounds_around_quorum, forced_failovers,
                                          random_faults, rounds_around_quorum});
}

bool draw_aim_at_quorums(const System& system, const StormFit& fit, sim::Choices& choices) {
  return fit.forces_failovers && can_force_failovers(system) && can_aim_at_quorums(system) &&
         choices.stream(stream_name(sim::StreamKind::tactics, "quorum"))
             .chance(rate_of_kinds_from(rounds_around_quorum, system, choices));
}

StormFit fit_run(System& system, const ControlOfRun& control, const Calibration& calibration,
                 sim::Choices& choices) {
  if (system.search) return {};  // Its baseline must see the system that the seeds see.
  StormFit fit;
  fit.awaits_leader = system.leader && as_choice(choices, "leader", 1) != 0;
  if (shows_service(system)) {
    fit.failover = time_as_choice(choices, "failover", calibration.failover);
    fit.recovery = time_as_choice(choices, "recovery", calibration.recovery);
    if (draws_own_faults(system)) draw_kind_of_storm(system, fit, choices);
  }
  if (!system.faults.empty()) {
    fit.processors =
        1U << choices.stream(stream_name(sim::StreamKind::processors)).rarely(250'000, 3);
  }
  for (Client& client : system.clients)
    fit_client(client, system, control, fit, calibration, choices);
  return fit;
}

}  // namespace keelson::programs
