#include "scenarios/programs/run/system_run.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <optional>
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
#include "scenarios/programs/run/replica_tour.h"
#include "scenarios/programs/run/running_system.h"
#include "scenarios/programs/run/unanswered.h"
#include "sim/disk/sim_disk.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;
using scenarios::RunContext;

using Counts = scenarios::Evidence::Counts;

class SystemRun : public Deployment {
 public:
  SystemRun(RunContext& context, const System& system, const RunSettings& settings,
            PreparedDisks& disks)
      : context_(context), system_(system), settings_(settings), disks_(disks) {}
  ~SystemRun() override {
    for (const Supervisor& node : nodes_) node.machine().disk().set_tap(nullptr);
  }
  SystemRun(const SystemRun&) = delete;
  SystemRun& operator=(const SystemRun&) = delete;

  void run() {
    system_.recorder->explain_interruption = std::bind_front(&SystemRun::explain, this);
    if (boot() && get_ready() && run_storm() && recover() && settings_.fit.has_tour) take_tour();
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

  void run_trial(const Trial& trial) {
    if (!boot() || !get_ready()) return;
    system_.recorder->note(scenarios::Sign::trial);
    begin_storm();
    if (!storm_) return;
    const bool must_be_alive = trial(running(*storm_));
    // A server that never returns would otherwise look like a system without a failover.
    supervision_.phase = Phase::healed;
    if (!context_.report.failed() && must_be_alive)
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
  const RunSettings& settings() const override { return settings_; }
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
    return system_.answer_within + allowance_for_recovery(system_, settings_.fit) +
           clients_.aftermath() + (storm_ ? storm_->aftermath() : Duration());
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
    roles_ = std::make_shared<Roles>(context_.world, system_, settings_.fit, nodes_with_faults());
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
                         settings_.fit.forces_failovers);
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
    if (settings_.fit.awaits_leader && roles_->size() > 0) {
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
    return {context_, system_, settings_.fit,    nodes_with_faults(),
            storm,    *roles_, *failover_watch_, clients_};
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
    const bool has_caches = !settings_.former_rules.of_0_8;
    const sim::DiskContent* const built =
        system_.search ? system_.search->built_for(host.name, has_caches) : nullptr;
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
    if (settings_.fit.forces_failovers) force_failovers(*storm_);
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
    if (!are_ready) report_unready_service(supervision_, nodes_, within);
    return are_ready;
  }

  // What a store has lost is told before who was not answered.
  bool all_are_answered(std::optional<Clients::Unanswered> (Clients::*wait)(Duration),
                        Duration within) {
    const sim::TrueTime since = context_.world.now();
    const auto unanswered = (clients_.*wait)(within);
    if (supervision_.phase != Phase::starting) clients_.check();
    if (unanswered) report_silence(*this, supervision_, *unanswered, since);
    return !context_.report.failed();
  }

  RunContext& context_;
  const System& system_;
  const RunSettings& settings_;
  PreparedDisks& disks_;
  const Tactics tactics_ = draw_tactics(context_.choices, system_, settings_);
  Runner runner_{context_, system_, settings_,
                 [this](const sim::Machine& host, packaged::Program& program) {
                   for (const auto& extension : extensions_) extension->prepare(host, program);
                   leader_watch_->prepare(host, program);
                   threads_.prepare(host);
                   if (coverage_) packaged::watch_places(host, *coverage_);
                 }};
  Supervision supervision_{context_, runner_,
                           [this](const Dependency& each) { return is_satisfied(each); }};
  std::deque<Supervisor> nodes_;
  Sabotage sabotage_{context_, system_, settings_.control, nodes_};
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

void run_system(RunContext& context, const System& system, const RunSettings& settings,
                PreparedDisks& disks) {
  with_recorder(context, system, [&] {
    SystemRun system_run(context, system, settings, disks);
    system_run.run();
    scenarios::stop_machines(context.world);
    system_run.note_struck_faults();
  });
}

void try_system(RunContext& context, const System& system, const RunSettings& settings,
                PreparedDisks& disks, const Trial& trial) {
  with_recorder(context, system, [&] {
    SystemRun system_run(context, system, settings, disks);
    system_run.run_trial(trial);
    scenarios::stop_machines(context.world);
  });
}

}  // namespace keelson::programs
