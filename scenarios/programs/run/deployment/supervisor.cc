// Tested by tests/scenarios/programs/test_deployment.py and test_alive.py.
// Tested by tests/scenarios/compose/test_processes.py.
#include "scenarios/programs/run/deployment/supervisor.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "core/runtime/task_group.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/programs/description/dependencies.h"
#include "scenarios/programs/run/deployment/command.h"
#include "scenarios/programs/run/deployment/recording.h"
#include "scenarios/programs/run/deployment/runner.h"
#include "sim/kernel/container.h"
#include "sim/kernel/inspection.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

constexpr Duration kRestartDelay = std::chrono::milliseconds(100);
// A service that waits for other services checks them this often.
constexpr Duration kDependencyPoll = std::chrono::milliseconds(10);
constexpr const char* kBackgroundHint =
    "; it seems to put itself into the background, but it must stay in the foreground: look for "
    "an option such as --foreground or 'daemonize no'";

// A job may leave processes behind, as BusyBox's `timeout` does. A container can be one unless its
// keys say that it stays up.
bool may_be_job(const Service& service) {
  return service.program.container != nullptr && !service.is_server && !service.check &&
         service.restart != Restart::always;
}

// Sleeps. Returns false at once if the machine is shutting down.
bool sleep_unless_stopped(Env& env, Duration span) {
  return span == Duration::zero() || !env.stop_requested.wait(Deadline::in(env.clock, span));
}

bool has_fault_had_effect(sim::World& world, std::string_view except = "") {
  // Every machine's monotonic clock has an origin of its own, also without a storm.
  return std::ranges::any_of(world.ledger().counts(), [&](const auto& each) {
    return each.second.effective > 0 && each.first != "clock.origin" && each.first != except;
  });
}

// The effect of a pause is only counted at its end.
bool has_fault_begun(sim::World& world) {
  return std::ranges::any_of(world.ledger().plans().begun,
                             [](const auto& each) { return each.second > 0; });
}

// PostStart: runs the `post_start` hooks of a container, one after another.

// The processes that the hooks leave in the background end with this object.
class PostStart {
 public:
  // The arguments outlive this object.
  PostStart(Runner& runner, Env& env, sim::Machine& machine, const Host& host)
      : runner_(runner), env_(env), machine_(machine), host_(host), fibers_(env.scheduler) {}

  // Suspends until all hooks have ended. Says how the first of them failed, or returns "".
  std::string run(const packaged::Program& entrypoint);

 private:
  std::string run_hook(packaged::Program program);

  Runner& runner_;
  Env& env_;
  sim::Machine& machine_;
  const Host& host_;
  TaskGroup fibers_;
};

std::string PostStart::run(const packaged::Program& entrypoint) {
  // An engine needs about this long for an exec, and hooks rely on the entrypoint's head start.
  env_.scheduler.sleep_for(std::chrono::milliseconds(100));
  std::string first_failure;
  for (const packaged::Hook& hook : entrypoint.container->post_start) {
    std::string failure = run_hook(program_of_hook(entrypoint, hook, packaged::Role::post_start));
    if (first_failure.empty()) first_failure = std::move(failure);
  }
  return first_failure;
}

// The hook's fiber lasts as long as its background processes do, so it may outlive this call.
std::string PostStart::run_hook(packaged::Program program) {
  struct Progress {
    explicit Progress(Scheduler& scheduler) : is_over(scheduler) {}
    Event is_over;
    std::string failure;
  };
  const auto progress = std::make_shared<Progress>(env_.scheduler);
  program.on_background = [progress] { progress->is_over.set(); };
  fibers_.spawn("post_start hook", [this, progress, program = std::move(program)] {
    const Runner::End end = runner_.run(env_, machine_, host_, program);
    if (end.exit_code != 0) {
      progress->failure =
          fmt::format("its post_start hook {} exited with code {}; it printed last: {}",
                      program.path, end.exit_code, end.last_line);
    }
    progress->is_over.set();
  });
  (void)progress->is_over.wait(Deadline::never());
  return progress->failure;
}

bool has_post_start(const packaged::Program& program) {
  return program.container && !program.container->post_start.empty();
}

}  // namespace

Supervisor::Supervisor(Supervision& shared, const Host& host, sim::Machine& machine)
    : shared_(shared),
      host_(host),
      machine_(machine),
      provisions_(shared.runner.system(), host, machine) {
  for (const Service& service : host.services) states_.push_back(State{.service = service});
}

void Supervisor::start(Duration delay) {
  machine_.start([this, delay](Env& env) { run_machine(env, delay); });
}

void Supervisor::run_machine(Env& env, Duration delay) {
  stop_requested_ = &env.stop_requested;
  booted_in_ = machine_.incarnation();
  env.scheduler.sleep_for(delay);
  const auto kernel = shared_.runner.boot(env, machine_, host_);
  provisions_.on_boot();
  TaskGroup others(env.scheduler);
  for (std::size_t i = 1; i < states_.size(); ++i) {
    others.spawn("service", [this, &env, i] { supervise(env, states_[i]); });
  }
  if (!states_.empty()) supervise(env, states_.front());
  (void)others.join(Deadline::never());
  (void)env.stop_requested.wait(Deadline::never());
}

void Supervisor::supervise(Env& env, State& state) {
  while (!state.has_started && first_unmet(state.service) != nullptr) {
    env.scheduler.sleep_for(kDependencyPoll);
  }
  while (!state.has_completed && !env.stop_requested.is_set()) {
    const Exit exit = run_service(env, state);
    if (env.stop_requested.is_set() || !handle_exit(env, state, exit)) return;
  }
}

const Dependency* Supervisor::first_unmet(const Service& service) const {
  const auto found =
      std::find_if_not(service.after.begin(), service.after.end(), shared_.is_satisfied);
  return found == service.after.end() ? nullptr : &*found;
}

packaged::Program Supervisor::program_of(State& state, Exit& exit) {
  const Service& service = state.service;
  packaged::Program program = is_upgraded_ && service.upgrade ? *service.upgrade : service.program;
  program.name = service.name;
  program.on_output = [this, &state](int, BytesView bytes) {
    state.output.add(bytes);
    state.output_since_start.add(bytes);
    state.last_words.add(bytes, shared_.context.world.now());
  };
  program.on_background = [&exit] { exit.left_processes = true; };
  if (host_.has_faults) {
    program.preemptions_per_million = [this] { return shared_.preemptions_per_million; };
    program.shortest_sleep = [this] { return shared_.shortest_sleep; };
  }
  if (host_.has_faults && shared_.on_site) {
    program.on_site = [this](const packaged::Site& site, bool is_after) {
      return shared_.on_site(machine_, site, is_after);
    };
  }
  if (service.once) {
    provisions_.watch(program);
  } else {
    provisions_.watch_server(program, [this] { return shared_.running_setups > 0; });
  }
  if (shared_.prepare) shared_.prepare(machine_, program);
  return program;
}

Supervisor::Exit Supervisor::run_service(Env& env, State& state) {
  const Service& service = state.service;
  Exit exit;
  packaged::Program program = program_of(state, exit);
  Event kill(env.scheduler);
  TaskGroup helpers(env.scheduler);
  if (service.stop_grace_period) {
    program.kill = &kill;
    helpers.spawn("grace period", [&] {
      (void)env.stop_requested.wait(Deadline::never());
      env.scheduler.sleep_for(*service.stop_grace_period);
      env.log.event("supervisor", name_of(state) + " did not stop in time, and is killed");
      kill.set();
    });
  }
  if (shared_.phase != Phase::starting && !service.check) {
    state.probation = std::max(state.probation, shared_.runner.system().stay_up_for);
  }
  if (has_post_start(program)) {
    const bool is_first = !state.has_started;
    state.awaits_hooks |= is_first;
    helpers.spawn("post_start",
                  [this, &env, &state, is_first] { run_hooks(env, state, is_first); });
  }
  state.is_restart = std::exchange(state.has_started, true);
  state.is_healthy = false;
  state.failed_checks = 0;
  state.output_since_start = {};
  state.last_words = {};
  state.runs_in = machine_.incarnation();
  state.started_at = shared_.context.world.now();
  start_checking(state);
  const bool is_setup = service.once && shared_.phase == Phase::starting;
  if (is_setup) ++shared_.running_setups;
  static_cast<Runner::End&>(exit) = shared_.runner.run(env, machine_, host_, std::move(program));
  if (is_setup) --shared_.running_setups;
  state.runs_in = 0;
  state.is_healthy = false;
  if (service.once) provisions_.adopt_changes();
  return exit;
}

// A hook may fail after a restart, because what it makes exists already, or because of the storm.
void Supervisor::run_hooks(Env& env, State& state, bool is_first_start) {
  PostStart hooks(shared_.runner, env, machine_, host_);
  const std::string failure = hooks.run(state.service.program);
  state.awaits_hooks = false;
  if (!failure.empty()) {
    const std::string what = fmt::format("{}: {}", name_of(state), failure);
    env.log.event("supervisor", what);
    if (is_first_start)
      shared_.context.fail(scenarios::promise::kProgram, "a post_start hook failed", what);
  }
  while (true) env.scheduler.park();  // Their background processes run until the service ends.
}

// A server that a fault has made exit cleanly has not finished its work.
bool Supervisor::is_finished_job(const State& state) const {
  const bool is_server = state.service.check || !state.noted_ports.empty();
  return shared_.phase == Phase::starting || !is_server ||
         !has_fault_had_effect(shared_.context.world);
}

bool Supervisor::handle_exit(Env& env, State& state, const Exit& exit) {
  const Service& service = state.service;
  const bool leaves_processes = exit.exit_code == 0 && exit.left_processes && !service.once;
  const bool has_forked = leaves_processes && !may_be_job(service);
  if (leaves_processes && !has_forked) {
    shared_.context.report.warn(fmt::format(
        "{} exited with 0 and left processes, which ended with its container. If it is a server, "
        "keep it in the foreground.",
        name_of(state)));
  }
  const bool is_clean = exit.exit_code == 0 && service.restart != Restart::always && !has_forked;
  if (is_clean && is_finished_job(state)) {
    env.log.event("supervisor", name_of(state) + " has completed");
    state.has_completed = true;
    state.awaits_hooks = false;
    return false;
  }
  const Duration lifetime = shared_.context.world.now() - state.started_at;
  state.probation = std::max(state.probation, std::clamp<Duration>(2 * lifetime, 1s, kStableAfter));
  state.short_lives = lifetime < kStableAfter ? state.short_lives + 1 : 0;
  record_exit(state, exit, has_forked);
  const std::string how = fmt::format("ended by itself with exit code {}", exit.exit_code);
  env.log.event("supervisor", fmt::format("{} {}", name_of(state), how));
  if (!back_off(env, state)) return false;
  // A machine goes down with its only program, and the nemesis starts it again.
  const bool is_whole_machine =
      states_.size() == 1 && service.restart == Restart::always && !service.restart_delay;
  if (is_whole_machine && host_.has_faults && shared_.phase != Phase::starting) {
    env.process.fail_stop(how);
  }
  const bool stays_down = is_clean || service.restart == Restart::never;
  while (sleep_unless_stopped(env, service.restart_delay.value_or(kRestartDelay))) {
    if (!stays_down || shared_.phase == Phase::healed) return true;
  }
  return false;
}

// Adds to the delay before a restart. Docker doubles that delay while a container keeps exiting.
// Here it stops at 3.2 s, so that it takes little of the time for recovery. Returns false if the
// machine is shutting down.
bool Supervisor::back_off(Env& env, const State& state) const {
  const int steps = (1 << std::clamp(state.short_lives - 1, 0, 5)) - 1;
  if (state.service.program.container) return sleep_unless_stopped(env, kRestartDelay * steps);
  if (state.service.restart_delay || shared_.runner.former_rules().of_0_5) return true;
  // Other services have tighter limits than containers, so the end of the storm ends their wait.
  const Phase phase = shared_.phase;
  for (int step = 0; step < steps && shared_.phase == phase; ++step) {
    if (!sleep_unless_stopped(env, kRestartDelay)) return false;
  }
  return true;
}

void Supervisor::record_exit(State& state, const Exit& exit, bool has_forked) {
  using scenarios::Sign;
  const Service& service = state.service;
  scenarios::RunContext& context = shared_.context;
  const std::string name = name_of(state);
  const std::string words = state.last_words.text(context.world.now());
  const std::string how = fmt::format("ended by itself with exit code {}", exit.exit_code);
  const std::string what = fmt::format("{}: {} {}", name, service.program.path, how);
  const std::string last_lines = state.output_since_start.show(name);
  const char* const hint = has_forked ? kBackgroundHint : "";
  state.trouble = fmt::format("it {}{}", how, hint);
  state.last_exit = fmt::format("exit code {}{}{}", exit.exit_code, cause_suffix(words), hint);
  scenarios::FailureFacts facts = facts_of_command(name, host_.name, words);
  facts.program = service.program.path;
  facts.output = {state.output_since_start.quote(name)};
  shared_.facts_of_last_exit = facts;
  shared_.last_exit_at = context.world.now();
  shared_.last_exit = fmt::format("{}{}; it printed last: {}", what, hint, state.output.last());
  const System& system = shared_.runner.system();
  if (shared_.phase == Phase::starting) {
    scenarios::Finding finding(
        scenarios::promise::kProgram, "ended before any fault" + scenarios::reason_suffix(words),
        fmt::format("{} before any fault{}{}", what, hint, last_lines), facts, {Sign::early_exit});
    finding.note(Sign::may_retry_start,
                 service.may_exit_at_start && service.restart != Restart::never && !has_forked);
    (void)record_finding(system, std::move(finding));
    return;
  }
  if (exit.exit_code == 0 || exit.is_excused) return;
  scenarios::Signs signs;
  if (shared_.signs_of_actions) signs = shared_.signs_of_actions(host_.name);
  if (exit.had_disk_error) signs.insert(Sign::disk_error);
  if (exit.has_lost_peer) signs.insert(Sign::lost_peer);
  for (const posix::Exit::SilentPeer& peer : exit.silent_peers) {
    if (shared_.was_cut_off && shared_.was_cut_off(*this, peer)) signs.insert(Sign::lost_peer);
  }
  const bool has_had_effect = has_fault_had_effect(context.world, "operator.action");
  if (has_had_effect && shared_.was_disturbed && shared_.was_disturbed(*this, state.started_at))
    signs.insert(Sign::disturbed);
  if (state.is_restart && state.short_lives > 0) signs.insert(Sign::just_restarted);
  if (shared_.explains_exit && shared_.explains_exit(*this)) signs.insert(Sign::damaged_disk);
  report_exit(context,
              {.service = service,
               .name = name,
               .code = exit.exit_code,
               .last_words = words,
               .last_lines = last_lines,
               .follows_fault = has_had_effect || has_fault_begun(context.world),
               .facts = facts,
               .signs = signs,
               .last_error = exit.last_error},
              system);
}

bool Supervisor::is_running(const State& state) const {
  return machine_.is_running() && state.runs_in == machine_.incarnation();
}

bool Supervisor::is_told_to_stop() const {
  return machine_.is_running() && booted_in_ == machine_.incarnation() && stop_requested_->is_set();
}

bool Supervisor::is_stopping() const {
  return is_told_to_stop() && std::ranges::all_of(states_, [](const State& state) {
           return state.service.stop_grace_period.has_value();
         });
}

void Supervisor::note_ports() {
  for (State& state : states_) {
    state.noted_ports = packaged::listening_ports(machine_, state.service.name);
  }
}

std::vector<Supervisor::Status> Supervisor::statuses() const {
  std::vector<Status> all;
  for (const State& state : states_) {
    const Duration uptime = shared_.context.world.now() - state.started_at;
    all.push_back({.service = state.service,
                   .name = name_of(state),
                   .has_completed = state.has_completed,
                   .has_exited = !state.last_exit.empty(),
                   .is_up = is_running(state) && uptime >= state.probation,
                   .ports = packaged::listening_ports(machine_, state.service.name),
                   .noted_ports = state.noted_ports,
                   .last_exit = state.last_exit,
                   .output = state.output});
  }
  return all;
}

bool Supervisor::can_upgrade() const {
  return !is_upgraded_ && std::any_of(states_.begin(), states_.end(), [](const State& state) {
    return state.service.upgrade.has_value();
  });
}

void Supervisor::check_again() {
  for (State& state : states_) {
    state.is_healthy = false;
    state.trouble.clear();
    if (machine_.is_running()) start_checking(state);
  }
}

void Supervisor::start_checking(State& state) {
  if (!state.service.check || shared_.phase == Phase::storm) return;
  if (std::exchange(state.is_checked_in, machine_.incarnation()) == machine_.incarnation()) return;
  machine_.spawn("health check", [this, &state](Env& env) {
    check_until_healthy(env, state);
    state.is_checked_in = 0;
  });
}

void Supervisor::check_until_healthy(Env& env, State& state) {
  const HealthCheck& check = *state.service.check;
  const std::string name = name_of(state);
  while (shared_.phase != Phase::storm && state.runs_in == machine_.incarnation()) {
    const sim::TrueTime started_at = state.started_at;
    const Duration early = check.first_delay - (shared_.context.world.now() - started_at);
    if (shared_.phase == Phase::starting && early > Duration::zero()) {
      env.scheduler.sleep_for(early);
      continue;
    }
    const bool counts = shared_.context.world.now() - started_at >= check.start_period;
    std::string trouble = check_once(env, state);
    if (state.runs_in == 0 || state.started_at != started_at) continue;  // It exited meanwhile.
    if (trouble.empty()) {
      env.log.event("supervisor", name + " is ready");
      state.is_healthy = true;
      ++shared_.context.report.evidence().health_checks;
      return;
    }
    state.trouble = std::move(trouble);
    // The first try is at once, and not after an interval. So one more may fail than in Compose.
    const bool is_last = counts && check.retries > 0 && ++state.failed_checks > check.retries;
    if (is_last && shared_.phase == Phase::starting) {
      const NotReady failure = not_ready(state);
      shared_.context.fail(scenarios::promise::kReady, name, failure.why + failure.last_lines,
                           failure.facts);
    }
    env.scheduler.sleep_for(check.interval);
  }
}

std::string Supervisor::check_once(Env& env, State& state) {
  const HealthCheck& check = *state.service.check;
  if (check.command.path.empty()) {
    const auto connection = env.network.connect(fmt::format("{}:{}", host_.name, check.port),
                                                Deadline::in(env.clock, check.timeout));
    return connection ? "" : fmt::format("port {} accepts no connection", check.port);
  }
  Command command{.program = check.command, .timeout = check.timeout};
  command.program.name = state.service.name.empty() ? "check" : state.service.name + ".check";
  const CommandResult result = run_command(shared_.runner, env, machine_, host_, command);
  state.check_output = {};
  state.check_output.add(result.output);
  return result.succeeded() ? "" : "its health check " + describe(result);
}

bool Supervisor::satisfies(const Dependency& dependency) const {
  return std::all_of(states_.begin(), states_.end(), [&](const State& state) {
    if (!dependency.service.empty() && dependency.service != state.service.name) return true;
    if (dependency.condition == Dependency::Condition::completed) return state.has_completed;
    if (dependency.condition == Dependency::Condition::started)
      return state.has_started && !state.awaits_hooks;
    return state.has_started && is_ready(state);
  });
}

bool Supervisor::is_ready(const State& state) const {
  if (state.awaits_hooks) return false;
  if (state.service.once) return state.has_completed;
  if (state.service.check) return state.is_healthy && machine_.is_running();
  return state.has_started || state.service.after.empty();
}

bool Supervisor::is_ready() const {
  return std::all_of(states_.begin(), states_.end(),
                     [this](const State& state) { return is_ready(state); });
}

Supervisor::NotReady Supervisor::not_ready() const {
  const State* found = nullptr;
  for (const State& state : states_) {
    if (!is_ready(state) && (found == nullptr || !found->has_started)) found = &state;
  }
  CHECK(found != nullptr);
  return not_ready(*found);
}

Supervisor::NotReady Supervisor::not_ready(const State& state) const {
  const std::string name = name_of(state);
  std::string why = state.trouble;
  if (const Dependency* const unmet = state.has_started ? nullptr : first_unmet(state.service)) {
    why = "it waits for " + full_name(unmet->machine, unmet->service);
  } else if (state.awaits_hooks && why.empty()) {
    why = "its post_start hooks have not ended";
  } else if (state.has_completed) {
    why = "it ended by itself with exit code 0";
  } else if (why.empty()) {
    why = state.service.once ? "it has not completed" : "its health check has not finished";
  }
  // The last line of a service that still prints would differ from run to run.
  const bool hangs =
      is_running(state) && state.last_words.text(shared_.context.world.now()).empty();
  return {.service = name,
          .why = fmt::format("{} is not ready: {}", name, why),
          .last_lines = state.output.show(name) + state.check_output.show("its health check"),
          .is_waiting = !state.has_started,
          .gist = scenarios::reason_suffix(state.check_output.last()) +
                  (hangs ? scenarios::reason_suffix(state.output_since_start.last()) : ""),
          .facts = {
              .machines = {host_.name},
              .program = state.service.program.path,
              .reason = state.check_output.last(),
              .output = {state.output.quote(name), state.check_output.quote("its health check")}}};
}

std::string Supervisor::last_lines() const {
  std::string lines;
  for (const State& state : states_) lines += state.output.show(name_of(state));
  return lines;
}

std::string Supervisor::name_of(const State& state) const {
  return full_name(host_.name, state.service.name);
}

}  // namespace keelson::programs
