#include "scenarios/programs/run/system_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <numeric>
#include <optional>
#include <sstream>
#include <vector>

#include "scenarios/base/clean_stop.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/scripted_run.h"
#include "scenarios/base/search.h"
#include "scenarios/base/verdict/recorder.h"
#include "scenarios/programs/description/storm_fit.h"
#include "scenarios/programs/run/clients/clients.h"
#include "scenarios/programs/run/clients/leader_promise.h"
#include "scenarios/programs/run/covered_program.h"
#include "scenarios/programs/run/deployment/extension.h"
#include "scenarios/programs/run/deployment/liveness.h"
#include "scenarios/programs/run/deployment/machine_notes.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "scenarios/programs/run/deployment/recording.h"
#include "scenarios/programs/run/deployment/sabotage.h"
#include "scenarios/programs/run/deployment/setup.h"
#include "scenarios/programs/run/deployment/storm/failover_watch.h"
#include "scenarios/programs/run/deployment/storm/forced_failovers.h"
#include "scenarios/programs/run/deployment/storm/quorum_rounds.h"
#include "scenarios/programs/run/deployment/storm/run_evidence.h"
#include "scenarios/programs/run/deployment/storm/system_storm.h"
#include "scenarios/programs/run/deployment/threads/service_threads.h"
#include "scenarios/programs/run/harness/antithesis.h"
#include "sim/disk/sim_disk.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;
using scenarios::RunContext;

// Two procedures that take the servers of a healthy system away, one at a time: calibration times
// what follows, and the tour reads what the others have.

struct RunningSystem {
  scenarios::RunContext& context;
  const System& system;
  std::vector<Supervisor*> nodes;  // Those of `storm` and `roles`.
  SystemStorm& storm;
  const Roles& roles;
  const FailoverWatch& watch;
  Clients& clients;
  std::vector<Extension*> readers = {};  // They take the tour, beside the clients.
};

// Tested by tests/scenarios/programs/test_calibration.py and test_failovers.py.

// At most this many machines are taken away, however large the system is.
constexpr std::size_t kMostOutages = 5;

// Lets the world run. The condition gets the time at which the wait began.
std::optional<Duration> time_until(scenarios::RunContext& context,
                                   const std::function<bool(sim::TrueTime)>& condition) {
  const sim::TrueTime since = context.world.now();
  while (!condition(since)) {
    const bool is_late = context.world.now() - since >= kLongestCalibratedWait;
    if (is_late || !context.run_for(20ms)) return std::nullopt;
  }
  return context.world.now() - since;
}

// Replicas come first, and their leader before all.
std::vector<std::size_t> likeliest_leaders(const Roles& roles) {
  std::vector<std::size_t> nodes(roles.size());
  std::iota(nodes.begin(), nodes.end(), 0);
  std::ranges::stable_sort(nodes, std::greater(), [&](std::size_t node) {
    bool may_lead = roles.has_had_claim();
    for (std::size_t other = 0; other < roles.size(); ++other) {
      may_lead = may_lead || roles.are_replicas(node, other);
    }
    return std::pair(may_lead, roles.leader() == node);
  });
  nodes.resize(std::min(nodes.size(), kMostOutages));
  return nodes;
}

// Only the trial may excuse the crash. One that the user allows leaves the times worth measuring.
bool any_crashed(const System& system, sim::TrueTime since) {
  return std::ranges::any_of(system.recorder->found(), [&](scenarios::Finding each) {
    if (each.oracle != scenarios::promise::kProgram || each.at < since) return false;
    each.signs.erase(scenarios::Sign::trial);
    return decide(each, system.recorder->policy()).rule == scenarios::Rule::none;
  });
}

std::optional<Duration> time_recovery(const RunningSystem& running, std::size_t node,
                                      bool ends_at_crash) {
  const auto listens = [](const Supervisor::Status& status) {
    return status.noted_ports.empty() || !status.ports.empty();
  };
  return time_until(running.context, [&](sim::TrueTime since) {
    return (ends_at_crash && any_crashed(running.system, since)) ||
           (running.watch.has_served(since) &&
            std::ranges::all_of(running.nodes[node]->statuses(), listens));
  });
}

// Returns false if the system did not answer in time, or wrongly.
bool read_and_check(const RunningSystem& running, const std::string& away, Duration within) {
  const sim::TrueTime limit = running.context.world.now() + within;
  bool is_complete = !running.clients.can_read_all() || running.clients.read_all(away, within);
  running.clients.check();
  for (Extension* const reader : running.readers) {
    const Duration left = limit - running.context.world.now();
    const bool may_read = left > 0s && !running.context.report.failed();
    is_complete = may_read && reader->read_all(away, left) && is_complete;
  }
  if (is_complete) running.context.report.reached("tour: all keys were read again");
  return is_complete && !running.context.report.failed();
}

// Fills in the times and the vital machines.
void time_outages(const RunningSystem& running, bool ends_at_crash, Calibration& calibration) {
  scenarios::RunContext& context = running.context;
  const FailoverWatch& watch = running.watch;
  if (running.nodes.size() > 1 && !context.run_for(600ms)) return;  // The roles need some traffic.
  // The clients' own pauses are no outage.
  Duration usual = {};
  for (int write = 0; write < 3; ++write) {
    const auto gap = time_until(context, [&](auto since) { return watch.has_served(since); });
    if (!gap) return;
    usual = std::max(usual, *gap);
  }
  for (const std::size_t node : likeliest_leaders(running.roles)) {
    // A power loss is silent, so the others must wait for their timeouts.
    const auto end = running.storm.strike_until(scenarios::FaultKind::crash, node, "to calibrate");
    std::optional<Duration> outage;
    if (may_fail_over(running.system)) {
      outage = time_until(context, [&](auto since) { return watch.is_replaced(node, since); });
      if (context.report.failed()) return;
      if (!outage) calibration.vital_machines.push_back(running.roles.name(node));
    }
    if (outage && *outage > 2 * usual + 100ms) {
      calibration.failover = std::max(calibration.failover, *outage);
    }
    const sim::TrueTime restarted_at = context.world.now();
    end();
    const std::optional<Duration> recovery = time_recovery(running, node, ends_at_crash);
    calibration.has_crashed = ends_at_crash && any_crashed(running.system, restarted_at);
    if (!recovery || calibration.has_crashed) return;
    calibration.recovery = std::max(calibration.recovery, *recovery - usual);
    // A shorter outage may have been a client that tried the lost machine first.
    if (calibration.failover > kPatience + 2 * usual || running.roles.has_had_claim()) return;
    if (running.nodes.size() > 1 && !context.run_for(calibration.failover + 500ms)) return;
  }
}

// A follower that passes reads on hides its own data until it leads. The tour demands no answer,
// but checks those that it gets.
void tour_replicas(const RunningSystem& running) {
  scenarios::RunContext& context = running.context;
  const System& system = running.system;
  const std::optional<scenarios::FaultKind> kind = fault_that_removes(system);
  if (!kind || (!running.clients.can_read_all() && running.readers.empty())) return;
  const Duration failover = expected_failover(system);
  const Duration patience = 3 * failover + system.fit.recovery + kPatience;
  constexpr auto kRestart = scenarios::FaultKind::crash_all;
  if (running.storm.allows(kRestart) &&
      context.choices.stream(stream_name(sim::StreamKind::tour, "all")).chance(500'000)) {
    const auto end = running.storm.strike_until(kRestart, 0, "to read the disks");
    (void)context.run_for(system.shortest_fault);
    end();
    if (!read_and_check(running, "", patience)) return;
  }
  const std::size_t nodes = running.nodes.size();
  std::vector<bool> was_away(nodes);
  for (std::size_t turn = 0; turn < std::min(nodes, kMostOutages); ++turn) {
    if (!context.choices.stream(stream_name(sim::StreamKind::tour, turn)).chance(1'000'000))
      continue;
    if (!context.run_for(system.fit.recovery + failover / 2)) return;
    std::size_t node = running.roles.leader().value_or(0);
    while (was_away[node]) node = (node + 1) % nodes;
    was_away[node] = true;
    const sim::TrueTime earliest_end = context.world.now() + system.shortest_fault;
    const auto end = running.storm.strike_until(*kind, node, "while the others are read");
    (void)read_and_check(running, running.roles.name(node),
                         system.has_fault_length ? system.longest_fault : patience);
    if (context.report.failed()) return;
    (void)context.run_until(std::max(earliest_end, context.world.now()));
    end();
  }
}

using Counts = scenarios::Evidence::Counts;

// The last line or reply of a client that failed, without the words that have digits. It is part of
// the failure's fingerprint, so that shrinking does not trade one error of the client for another.
std::string error_of_client(const std::string& said) {
  std::istringstream words(said);
  std::string kept;
  for (std::string word; words >> word;) {
    if (word.find_first_of("0123456789") == std::string::npos) kept += " " + word;
  }
  return kept.empty() ? "" : ":" + kept;
}

class SystemRun : public Deployment {
 public:
  SystemRun(RunContext& context, const System& system, PreparedDisks& disks)
      : context_(context), system_(system), disks_(disks) {}
  ~SystemRun() override {
    for (const Supervisor& node : nodes_) node.machine().disk().set_tap(nullptr);
  }
  SystemRun(const SystemRun&) = delete;
  SystemRun& operator=(const SystemRun&) = delete;

  void run() {
    system_.recorder->explain_interruption = std::bind_front(&SystemRun::explain, this);
    if (boot() && get_ready() && run_storm() && recover() && system_.fit.has_tour) take_tour();
    for (const scenarios::Finding& each : std::vector(system_.recorder->found())) {
      if (!each.is_excused() && !context_.report.failed())  // The recorder has deferred it.
        context_.fail(each.oracle, each.kind(), each.message, each.facts);
    }
    threads_.wait_for_loops();
    sabotage_.note_last_exit(supervision_.last_exit_at);
    note_losses_beyond_ext4(context_, system_);
    if (supervision_.phase == Phase::starting) note_output_of_services(context_.report, nodes_);
    runner_.name_unsupported_calls();
    complete_evidence(context_, system_, storm_ ? storm_->tried_faults() : Counts());
    if (storm_) note_states_of_machines();
    threads_.finish(std::ranges::any_of(nodes_, has_dead_service));
    if (scenarios::CleanStop::is_wanted(context_)) stop_cleanly();
  }

  void calibrate(bool ends_at_crash, Calibration& calibration) {
    if (!boot() || !get_ready()) return;
    system_.recorder->note(scenarios::Sign::trial);
    begin_storm();
    if (!storm_) return;
    time_outages(running(*storm_), ends_at_crash, calibration);
    // A server that never returns would otherwise look like a system without a failover.
    supervision_.phase = Phase::healed;
    if (!context_.report.failed() && !calibration.has_crashed)
      check_alive_after_storm(*this, nodes_, [](const Supervisor&) { return false; });
    note_states_of_machines();
  }

  void note_struck_faults() {
    scenarios::Failure* const failure = context_.report.failure_to_complete();
    // A test that fails in the baseline is known to need none.
    if (failure != nullptr && failure->facts.needs.proof != scenarios::NeededFaults::Proof::needed)
      failure->facts.needs = faults_so_far();
    if (!storm_ || storm_->script().empty() || context_.script == nullptr) return;
    // A script must end within the length that the file sets.
    std::vector<std::string> lines = storm_->script();
    if (system_.has_storm_length) lines.resize(std::min(lines.size(), lines_before_tour_));
    if (!lines.empty()) context_.script->record.drafts = {std::move(lines)};
  }

  RunContext& context() override { return context_; }
  const System& system() const override { return system_; }
  sim::Machine& machine(std::string_view name) override { return context_.world.machine(name); }

  std::shared_ptr<RunningCommand> start(std::string_view name, Command command) override {
    if (command.is_setup) watch_setup(name, command);
    return start_command(runner_, machine(name), system_.host(name), std::move(command));
  }

  // Healing restarts machines, which no fiber may do.
  void hold_faults(Duration span) override {
    held_until_ = std::max(held_until_, context_.world.now() + span);
    context_.world.at(context_.world.now(), [this] {
      if (supervision_.phase == Phase::storm) hold_storm();
    });
  }

  bool are_faults_held() const override { return context_.world.now() < held_until_; }

  Duration time_to_recover() const override {
    return system_.answer_within + allowance_for_recovery(system_) + clients_.aftermath() +
           (storm_ ? storm_->aftermath() : Duration());
  }
  const AimedResets* aimed_resets() const override {
    return storm_ ? &storm_->aimed_resets() : nullptr;
  }
  void end_storm() override { is_storm_cut_short_ = true; }
  // A history does not say when a write was sent. One that ends just after a fault is older.
  void note_fault(const std::string& machine) override {
    if (storm_) storm_->reach().note(machine, std::nullopt);
  }
  void note_write() override { failover_watch_->note_write("", context_.world.now() + -50ms); }
  void note_stored_value(sim::TrueTime invoked_at) override { sabotage_.note_write(invoked_at); }

  std::string last_lines() const override {
    std::string lines;
    for (const Supervisor& node : nodes_) lines += node.last_lines();
    return lines;
  }

 private:
  scenarios::NeededFaults faults_so_far() {
    return struck_faults(context_.report.evidence(), system_,
                         storm_ ? storm_->faults() : std::vector<scenarios::NeededFault>());
  }

  // No search follows, since each of its runs could take as long.
  void explain(scenarios::Failure& failure) {
    complete_evidence(context_, system_, storm_ ? storm_->tried_faults() : Counts());
    scenarios::NeededFaults& needs = failure.facts.needs = faults_so_far();
    if (!needs.faults.empty()) needs.proof = scenarios::NeededFaults::Proof::partial;
    add_to_message(failure, last_lines());
    for (const auto& extension : extensions_) add_to_message(failure, extension->last_lines());
  }

  // Each phase returns false if the run has failed.
  bool boot() {
    if (auto* const record = scenarios::LineRecord::present) coverage_.emplace(system_, *record);
    connect_aimed_faults();
    supervision_.shortest_sleep = tactics_.shortest_calm_sleep;
    supervision_.explains_exit = [this](const Supervisor& node) {
      return sabotage_.has_struck() || (storm_ && storm_->explains_exit_on(node));
    };
    supervision_.signs_of_actions = [this](const std::string& name) {
      return storm_ ? storm_->operator_faults().signs_of_actions(name) : scenarios::Signs();
    };
    supervision_.was_disturbed = [this](const Supervisor& node, sim::TrueTime since) {
      return storm_ && storm_->has_just_disturbed(node, since);
    };
    supervision_.was_cut_off = [this](const Supervisor& node, const auto& silence) {
      return storm_ && storm_->reach().explains(node.machine(), silence);
    };
    supervision_.prepare = std::bind_front(&Sabotage::prepare, &sabotage_);
    for (const Host& host : system_.machines) nodes_.emplace_back(supervision_, host, *add(host));
    for (const Client& client : system_.clients) client_machines_.push_back(add(client.host));
    if (context_.report.failed()) return false;
    roles_ = std::make_shared<Roles>(context_.world, system_, nodes_with_faults());
    leader_watch_ = std::make_unique<LeaderWatch>(*this, runner_, *roles_);
    failover_watch_ = std::make_unique<FailoverWatch>(*this, *roles_);
    extensions_.push_back(run_antithesis(*this));
    for (const auto& make : system_.extensions) extensions_.push_back(make(*this));
    // No two machines boot in the same instant. Programs that seed their random numbers by the
    // clock would draw the same ones: three nodes of etcd then split their votes for ever.
    // A program's wall clock starts at a whole millisecond, so the delay must be longer than one.
    Duration delay = 0us;
    for (Supervisor& node : nodes_) {
      const std::string& name = node.host().name;
      node.machine().disk().set_tap(
          &logs_.try_emplace(name, context_, system_, name).first->second);
      node.start(delay);
      delay += 1137us;
    }
    return !context_.report.failed();
  }

  bool get_ready() {
    if (!services_are_ready(system_.start_within, context_.world.now())) return false;
    if (system_.settle_for > 0s && !context_.run_for(system_.settle_for)) return false;
    run_setup(*this, [this] { return last_lines(); });
    if (context_.report.failed()) return false;
    wait_for_servers(*this, nodes_);
    if (context_.report.failed()) return false;
    clients_.tell_writes_to(std::bind_front(&SystemRun::on_write, this));
    clients_.start(client_machines_);
    leader_watch_->start(tactics_.prefers_roles || !system_.script.empty() ||
                         system_.fit.forces_failovers);
    if (!all_are_answered(&Clients::wait_for_answers, system_.start_within)) return false;
    for (const auto& extension : extensions_) {
      extension->on_ready();
      if (context_.report.failed()) return false;
      // The first extension runs the setup of a harness, and the others begin to write.
      if (extension == extensions_.front()) sabotage_.after_setup();
    }
    if (!await_first_leader() || !make_setup_durable()) return false;
    check_alive_before_storm(*this, nodes_);
    return !context_.report.failed();
  }

  // If none comes, the storm begins all the same, and the verdict has a warning.
  bool await_first_leader() {
    if (system_.fit.awaits_leader && roles_->size() > 0) {
      (void)wait_until([this] { return roles_->has_had_claim(); },
                       context_.world.now() + system_.start_within);
    }
    return !context_.report.failed();
  }

  void on_write(const std::string& server, sim::TrueTime asked_at) {
    failover_watch_->note_write(server, asked_at);
    sabotage_.note_write(asked_at);
  }

  RunningSystem running(SystemStorm& storm) {
    return {context_, system_, nodes_with_faults(), storm, *roles_, *failover_watch_, clients_};
  }

  void take_tour() {
    // With a damaged disk, the loss of another server may be more than the system can bear.
    const auto is_damaged = [this](const auto& node) {
      return storm_ && storm_->has_damaged(node);
    };
    if (!storm_ || std::ranges::any_of(nodes_, is_damaged)) return;
    lines_before_tour_ = storm_->script().size();
    supervision_.phase = Phase::storm;
    supervision_.shortest_sleep = tactics_.shortest_sleep;
    RunningSystem toured = running(*storm_);
    for (const auto& each : extensions_) {
      if (tactics_.drives_workloads && each->can_read_all()) toured.readers.push_back(each.get());
    }
    tour_replicas(toured);
  }

  void note_states_of_machines() {
    note_dead_services(context_.report, nodes_);
    note_silent_services(context_.report, nodes_);
    note_lost_messages(context_.report, storm_->aimed_resets().losses());
    for (const Supervisor& node : nodes_) {
      const std::string& name = node.host().name;
      note_lost_files(context_.report, node, logs_.at(name));
      if (storm_->has_damaged(node)) note_damaged_disk(context_.report, name);
      if (supervision_.phase == Phase::healed && node.is_told_to_stop()) {
        note_unfinished_stop(context_.report, name);
      }
    }
  }

  void watch_setup(std::string_view name, Command& command) {
    ++supervision_.running_setups;
    command.on_end = [this, on_end = command.on_end](const CommandResult& result) {
      --supervision_.running_setups;
      if (on_end) on_end(result);
    };
    for (Supervisor& node : nodes_) {
      if (node.host().name != name) continue;
      node.provisions().watch(command.program);
      command.on_end = [&node, on_end = command.on_end](const CommandResult& result) {
        node.provisions().adopt_changes();
        if (on_end) on_end(result);
      };
    }
  }

  bool make_setup_durable() {
    for (Supervisor& node : nodes_) node.provisions().begin_sync();
    const auto is_done = [](const Supervisor& node) { return !node.provisions().is_syncing(); };
    return wait_until([&] { return std::ranges::all_of(nodes_, is_done); }, sim::TrueTime::end());
  }

  // Lets the storm pass. What cannot be true is found soon after it was said, while the trace still
  // shows why.
  bool run_storm() {
    constexpr Duration kBetweenLooks = 500ms;
    begin_storm();
    const sim::TrueTime end = context_.world.now() + system_.storm;
    sim::TrueTime planned_until = end;
    const auto goes_on = [&] {
      const auto needs_more = [](const auto& extension) { return extension->needs_more_storm(); };
      return !is_storm_cut_short_ &&
             (context_.world.now() < end || std::ranges::any_of(extensions_, needs_more));
    };
    while (goes_on() && tell_extensions(&Extension::on_storm) && goes_on()) {
      leader_watch_->look();
      const sim::TrueTime now = context_.world.now();
      if (now >= planned_until) {
        const Duration round = std::max(system_.storm, 3 * system_.longest_fault);
        if (storm_) storm_->prolong(round);
        planned_until = now + round;
      }
      if (!context_.run_until(std::min(planned_until, now + kBetweenLooks))) return false;
      clients_.check();
      set_preemption_rate();
    }
    return !context_.report.failed();
  }

  // Single steps take much real time, so the rate falls as they add up, unless the file names them.
  void set_preemption_rate() {
    constexpr std::uint64_t kPreemptionsToHalfRate = 50;
    const auto& counts = context_.world.ledger().counts();
    const auto found = counts.find("thread.preempt");
    const bool falls = found != counts.end() && !system_.has_named_fault(kPreemption);
    const std::uint64_t divisor = kPreemptionsToHalfRate + (falls ? found->second.injected : 0);
    supervision_.preemptions_per_million = static_cast<std::uint32_t>(
        (first_preemption_rate_ * kPreemptionsToHalfRate + divisor - 1) / divisor);
  }

  bool recover() {
    supervision_.phase = Phase::healed;
    supervision_.preemptions_per_million = 0;
    supervision_.shortest_sleep = tactics_.shortest_calm_sleep;
    leader_watch_->stop();
    if (storm_) storm_->heal();
    // The time for recovery begins when the operator's command and all shutdowns have ended.
    const auto is_calm = [this] {
      return !(storm_ && storm_->is_busy()) &&
             std::ranges::none_of(nodes_, &Supervisor::is_stopping);
    };
    (void)wait_until(is_calm, sim::TrueTime::end());
    sabotage_.strike();
    if (!tell_extensions(&Extension::on_healed)) return false;
    for (Supervisor& node : nodes_) node.check_again();
    clients_.begin_last_look();
    const sim::TrueTime since = context_.world.now();
    const Duration within = time_to_recover();
    if (!all_are_answered(&Clients::wait_for_answers, within) ||
        !services_are_ready(within, since) || !all_are_answered(&Clients::finish, within) ||
        !tell_extensions(&Extension::on_end)) {
      return false;
    }
    // A correct program may refuse to start on a damaged disk.
    check_alive_after_storm(*this, nodes_, [this](const Supervisor& node) {
      return storm_ && storm_->has_damaged(node);
    });
    return !context_.report.failed();
  }

  void stop_cleanly() {
    if (supervision_.phase == Phase::storm) {
      supervision_.phase = Phase::healed;
      if (storm_) storm_->heal();
    }
    std::vector<sim::Machine*> machines;
    for (const Supervisor& node : nodes_) machines.push_back(&node.machine());
    scenarios::CleanStop::stop(context_.world, machines);
  }

  // Naming the site of each call takes time, so it is done only on request.
  void connect_aimed_faults() {
    const bool is_drawn = tactics_.aims_at_calls || tactics_.parks_briefly;
    if (!is_drawn && std::ranges::none_of(system_.faults, is_aimed_fault)) return;
    supervision_.on_site = [this](sim::Machine& node, const packaged::Site& site, bool is_after) {
      return storm_ && storm_->aimed_faults().visit(node, site, is_after);
    };
  }

  sim::Machine* add(const Host& host) {
    sim::Machine& added = context_.world.add_machine(host.name);
    added.disk().set_file_system(system_.file_system);
    install(host, added);
    return &added;
  }

  // The kernel adds the host's `files` when it first starts on the disk.
  void install(const Host& host, sim::Machine& target) {
    const auto content = disks_.of(host);
    if (!content)
      context_.fail(scenarios::promise::kPrepare, host.name, content.error().message,
                    {.machines = {host.name}});
    if (content && *content != sim::DiskContent{}) return target.disk().fill(*content);
    const sim::DiskContent* const built =
        system_.search ? system_.search->built_for(host.name, !system_.has_rules_of_0_8) : nullptr;
    if (built != nullptr) target.disk().fill(*built);
  }

  std::vector<Supervisor*> nodes_with_faults() {
    std::vector<Supervisor*> found;
    for (Supervisor& node : nodes_) {
      if (node.host().has_faults) found.push_back(&node);
    }
    return found;
  }

  void begin_storm() {
    supervision_.phase = Phase::storm;
    if (context_.script != nullptr) context_.script->storm_began_at = context_.world.now();
    sabotage_.before_storm();
    SystemStorm::Targets targets{
        .nodes = nodes_with_faults(),
        .clients = client_machines_,
        .syncs = [this](const Supervisor& node) { return logs_.at(node.host().name).syncs(); },
        .install = [this](const Supervisor& node) { install(node.host(), node.machine()); },
        .roles = roles_,
        .tactics = tactics_};
    for (Supervisor& node : nodes_) {
      if (!node.host().has_faults) targets.clients.push_back(&node.machine());
    }
    if (system_.aws) targets.clients.push_back(&machine(kAwsMachine));
    if (targets.nodes.empty()) return;
    leader_watch_->look();
    supervision_.shortest_sleep = tactics_.shortest_sleep;
    storm_.emplace(*this, std::move(targets));
    hold_storm();
    failover_watch_->start();
    if (system_.fit.forces_failovers) force_failovers(*storm_);
    if (!system_.has_fault(kPreemption) || tactics_.skips_preemption) return;
    // The least is not 0, so that a shrunk run can have a single preemption.
    constexpr std::uint32_t kPerMillion[] = {1'000, 200, 5'000, 25'000};
    first_preemption_rate_ = sim::pick(
        context_.choices.stream(stream_name(sim::StreamKind::preemption_rate)), kPerMillion);
    set_preemption_rate();
  }

  void force_failovers(SystemStorm& storm) {
    const auto begin_burst = [this](const std::string& machine, std::size_t writes) {
      clients_.begin_burst(machine, writes);
      if (!tactics_.drives_workloads) return;
      for (const auto& extension : extensions_) extension->begin_burst(writes);
    };
    const auto is_bursting = [this] {
      return clients_.is_bursting() || std::ranges::any_of(extensions_, &Extension::is_bursting);
    };
    const ForcedFailovers::Means means{storm, *roles_, *failover_watch_, begin_burst, is_bursting};
    if (tactics_.aims_at_quorums) {
      quorum_rounds_.emplace(*this, means);
    } else {
      forced_failovers_.emplace(*this, means);
    }
  }

  void hold_storm() {
    if (storm_ && held_until_ > context_.world.now()) {
      storm_->hold(held_until_ - context_.world.now());
    }
  }

  bool tell_extensions(void (Extension::*hook)()) {
    for (const auto& extension : extensions_) {
      if (!context_.report.failed()) (*extension.*hook)();
    }
    return !context_.report.failed();
  }

  bool is_satisfied(const Dependency& dependency) const {
    return std::all_of(nodes_.begin(), nodes_.end(), [&](const Supervisor& node) {
      return node.host().name != dependency.machine || node.satisfies(dependency);
    });
  }

  // Lets the world run only if the condition does not hold yet.
  bool wait_until(const std::function<bool()>& condition, sim::TrueTime limit) {
    return condition() || context_.run_until(condition, std::max(limit, context_.world.now()));
  }

  bool services_are_ready(Duration within, sim::TrueTime since) {
    const auto is_ready = [](const Supervisor& node) { return node.is_ready(); };
    const auto are_all = [&] { return std::all_of(nodes_.begin(), nodes_.end(), is_ready); };
    const bool are_ready = wait_until(are_all, since + within);
    if (context_.report.evidence().health_checks > 0)
      context_.report.checked(scenarios::promise::kReady);
    if (are_ready) return true;
    std::optional<Supervisor::NotReady> cause;
    for (const Supervisor& node : nodes_) {
      if (!node.is_ready() && (!cause || cause->is_waiting)) cause = node.not_ready();
    }
    if (!cause) return false;
    const bool is_start = supervision_.phase == Phase::starting;
    context_.fail(
        scenarios::promise::kReady,
        fmt::format("{} after the {}{}", cause->service, is_start ? "start" : "storm", cause->gist),
        fmt::format("{} after the {}, {}{}", scenarios::say(within),
                    is_start ? "start" : "fault phase", cause->why, cause->last_lines),
        cause->facts);
    return false;
  }

  // What a store has lost is told before who was not answered.
  bool all_are_answered(std::optional<Clients::Unanswered> (Clients::*wait)(Duration),
                        Duration within) {
    const sim::TrueTime since = context_.world.now();
    const auto unanswered = (clients_.*wait)(within);
    if (supervision_.phase != Phase::starting) clients_.check();
    if (unanswered) report_silence(*unanswered, supervision_.last_exit_at > since);
    return !context_.report.failed();
  }

  void report_silence(const Clients::Unanswered& unanswered, bool has_service_exited) {
    const bool is_start = supervision_.phase == Phase::starting;
    scenarios::FailureFacts facts{.reason = unanswered.said};
    if (has_service_exited) facts.machines = supervision_.facts_of_last_exit.machines;
    if (has_service_exited && facts.reason.empty())
      facts.reason = supervision_.facts_of_last_exit.reason;
    if (!unanswered.server.empty() && std::ranges::count(facts.machines, unanswered.server) == 0)
      facts.machines.push_back(unanswered.server);
    const std::string kind = (is_start ? "a healthy system: " : "after the storm, the system: ") +
                             unanswered.client + error_of_client(unanswered.said);
    context_.fail(
        scenarios::promise::kAnswerWithin, kind,
        fmt::format("{} {}{}{}",
                    is_start ? "a healthy system" : "after the fault phase, the system",
                    unanswered.message, has_service_exited ? "; " + supervision_.last_exit : "",
                    is_start ? last_lines() : ""),
        std::move(facts));
  }

  RunContext& context_;
  const System& system_;
  PreparedDisks& disks_;
  const Tactics tactics_ = draw_tactics(context_.choices, system_);
  Runner runner_{context_, system_, [this](const sim::Machine& host, packaged::Program& program) {
                   for (const auto& extension : extensions_) extension->prepare(host, program);
                   leader_watch_->prepare(host, program);
                   threads_.prepare(host);
                   if (coverage_) packaged::watch_places(host, *coverage_);
                 }};
  Supervision supervision_{context_, runner_,
                           [this](const Dependency& each) { return is_satisfied(each); }};
  std::deque<Supervisor> nodes_;
  Sabotage sabotage_{context_, system_, nodes_};
  std::vector<sim::Machine*> client_machines_;
  std::map<std::string, LostFiles> logs_;  // The key is the machine's name.
  Clients clients_{context_, system_, runner_};
  std::vector<std::unique_ptr<Extension>> extensions_;
  std::shared_ptr<Roles> roles_;
  std::unique_ptr<LeaderWatch> leader_watch_;
  std::unique_ptr<FailoverWatch> failover_watch_;
  std::optional<SystemStorm> storm_;
  std::optional<ForcedFailovers> forced_failovers_;
  std::optional<QuorumRounds> quorum_rounds_;
  std::size_t lines_before_tour_ = SIZE_MAX;
  ServiceThreads threads_{*this, supervision_, tactics_.slows_places,
                          [this] { return storm_ ? &storm_->aimed_faults() : nullptr; }};
  std::optional<CoverageWatcher> coverage_;
  sim::TrueTime held_until_;
  std::uint64_t first_preemption_rate_ = 0;
  bool is_storm_cut_short_ = false;
};

}  // namespace

void run_system(RunContext& context, const System& system, PreparedDisks& disks) {
  with_recorder(context, system, [&](const System& recorded) {
    SystemRun system_run(context, recorded, disks);
    system_run.run();
    scenarios::stop_machines(context.world);
    system_run.note_struck_faults();
  });
}

void time_system(RunContext& context, const System& system, PreparedDisks& disks,
                 Calibration& calibration, bool ends_at_crash) {
  with_recorder(context, system, [&](const System& recorded) {
    SystemRun system_run(context, recorded, disks);
    system_run.calibrate(ends_at_crash, calibration);
    scenarios::stop_machines(context.world);
  });
}

}  // namespace keelson::programs
