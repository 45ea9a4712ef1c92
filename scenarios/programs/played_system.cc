#include "scenarios/programs/played_system.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "scenarios/faults/nemesis.h"
#include "scenarios/programs/audience.h"
#include "scenarios/programs/printed.h"
#include "scenarios/programs/runner.h"
#include "sim/machine.h"
#include "sim/sim_disk.h"

namespace keelson::programs {

namespace {

using scenarios::RunContext;
using namespace std::chrono_literals;

// Until a system without any fault answers all of its clients.
constexpr Duration kStart = 30s;

class PlayedSystem {
 public:
  PlayedSystem(RunContext& context, const System& system, PreparedDisks& disks)
      : context_(context), system_(system), disks_(disks) {}
  ~PlayedSystem() {
    for (sim::Machine* const machine : nodes_) machine->disk().set_tap(nullptr);
  }
  PlayedSystem(const PlayedSystem&) = delete;
  PlayedSystem& operator=(const PlayedSystem&) = delete;

  void play() {
    play_until_failure();
    runner_.name_unsupported_calls();
  }

 private:
  void play_until_failure() {
    for (const Host& host : system_.machines) nodes_.push_back(add(host));
    for (const Client& client : system_.clients) clients_.push_back(add(client.host));
    if (context_.report.failed()) return;
    for (std::size_t i = 0; i < nodes_.size(); ++i) start(i);
    audience_.start(clients_);
    if (!all_are_answered(kStart, "a healthy system")) return;
    has_begun_ = true;
    scenarios::Nemesis nemesis(context_.world, targets(), plan());
    nemesis.start();
    if (!weather()) return;
    nemesis.heal_everything();
    preemptions_per_million_ = 0;
    audience_.begin_last_look();
    (void)all_are_answered(system_.answer_within, "after the storm, the system");
  }

  sim::Machine* add(const Host& host) {
    sim::Machine& machine = context_.world.add_machine(host.name);
    install(host, machine);
    return &machine;
  }

  // The kernel adds the host's `files` when it first starts on the disk.
  void install(const Host& host, sim::Machine& machine) {
    const auto content = disks_.of(host);
    if (!content) context_.fail("prepare", host.name, content.error().message);
    if (content && *content != sim::DiskContent{}) machine.disk().fill(*content);
  }

  // Lets the storm pass. What cannot be true is found soon after it was said, while the trace still
  // shows why. False: the run has failed.
  bool weather() {
    constexpr Duration kBetweenLooks = 500ms;
    const sim::TrueTime end = context_.world.now() + system_.storm;
    while (context_.world.now() < end) {
      if (!context_.run_until(std::min(end, context_.world.now() + kBetweenLooks))) return false;
      audience_.judge();
    }
    return !context_.report.failed();
  }

  void start(std::size_t position) {
    const Host& host = system_.machines[position];
    sim::Machine& machine = *nodes_[position];
    machine.disk().set_tap(&logs_.emplace_back(context_, system_, host.name));
    // No two machines boot in the same instant. Programs that seed their random numbers by the
    // clock would draw the same ones: three nodes of etcd then split their votes for ever.
    // A program's wall clock starts at a whole millisecond, so the delay must be longer than one.
    constexpr Duration kLater = 1137us;
    const Duration delay = kLater * static_cast<std::int64_t>(position);
    machine.start([this, delay, &host, &machine](Env& env) {
      env.scheduler.sleep_for(delay);
      const auto preemptions = [this] { return preemptions_per_million_; };
      const auto [exit_code, last_line] = runner_.run(env, machine, host, preemptions);
      if (env.stop_requested.is_set()) return;
      const std::string how = fmt::format("ended by itself with exit code {}", exit_code);
      if (!has_begun_) {
        context_.fail("program", "ended before any fault",
                      fmt::format("{}: {} {} before any fault; it printed last: {}", host.name,
                                  host.program.path, how, last_line));
      }
      last_end_ = {context_.world.now(), fmt::format("; {}: {} {}; it printed last: {}", host.name,
                                                     host.program.path, how, last_line)};
      env.process.fail_stop(how);  // The storm starts it again, as a supervisor would.
    });
  }

  // What a store has lost is told before who was not answered.
  bool all_are_answered(Duration within, std::string_view who) {
    const sim::TrueTime since = context_.world.now();
    const auto unanswered = audience_.wait_for_answers(within);
    if (has_begun_) audience_.judge();
    if (unanswered) {
      context_.fail("answer within", fmt::format("{}: {}", who, unanswered->client),
                    fmt::format("{} {}{}", who, unanswered->message,
                                last_end_.first > since ? last_end_.second : ""));
    }
    return !context_.report.failed();
  }

  scenarios::NemesisTargets targets() {
    scenarios::NemesisTargets targets{.nodes = nodes_, .clients = clients_};
    targets.log_syncs = [this](std::size_t node) { return logs_[node].syncs(); };
    // An operator who replaces a disk sets the machine up again, as it was before the run.
    targets.on_wiped = [this](std::size_t node) { install(system_.machines[node], *nodes_[node]); };
    return targets;
  }

  scenarios::FaultPlan plan() {
    // Every fault strikes the only machine of a small system, which must be up between them.
    const auto machines = static_cast<std::int64_t>(std::min<std::size_t>(nodes_.size(), 4));
    scenarios::FaultProfile profile = system_.faults;
    profile.slot = 1000ms / machines;
    profile.election_timeout = 250ms;  // Faults last for up to twelve of them.
    scenarios::FaultPlan plan =
        scenarios::draw_fault_plan_in_time(context_.choices, nodes_.size(), system_.storm, profile);
    if (system_.preempts) {
      // The least is not 0, so that a shrunk run can have a single preemption.
      constexpr std::uint32_t kPerMillion[] = {1'000, 200, 5'000, 25'000};
      preemptions_per_million_ = sim::pick(context_.choices.stream("plan/preemption"), kPerMillion);
    }
    if (!system_.lose_names) plan.conditions.disks.at_power_loss.lose_entry_per_million = 0;
    return plan;
  }

  RunContext& context_;
  const System& system_;
  PreparedDisks& disks_;
  std::vector<sim::Machine*> nodes_;
  std::vector<sim::Machine*> clients_;
  std::deque<LogFiles> logs_;  // By node.
  Runner runner_{context_, system_};
  Audience audience_{context_, system_, runner_};
  std::pair<sim::TrueTime, std::string> last_end_;  // Of a program, by itself, in words.
  bool has_begun_ = false;                          // The storm.
  std::uint32_t preemptions_per_million_ = 0;       // While it lasts.
};

}  // namespace

void play(RunContext& context, const System& system, PreparedDisks& disks) {
  PlayedSystem played(context, system, disks);
  played.play();
  scenarios::stop_machines(context.world);
}

}  // namespace keelson::programs
