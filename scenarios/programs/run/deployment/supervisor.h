// Supervisor: starts the services of one machine in order, restarts them, and checks their health.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/programs/run/deployment/exits.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "scenarios/programs/run/deployment/provisions.h"
#include "scenarios/programs/run/deployment/runner.h"
#include "sim/disk/disk_image.h"
#include "sim/machine.h"

namespace keelson::programs {

// Docker, too, takes a container that has run this long for one that has started.
inline constexpr Duration kStableAfter = std::chrono::seconds(10);

enum class Phase : std::uint8_t { starting, storm, healed };

class Supervisor;

// The supervisors of a run share this state.
struct Supervision {
  scenarios::RunContext& context;
  Runner& runner;
  std::function<bool(const Dependency&)> is_satisfied;
  Phase phase = Phase::starting;
  std::uint32_t preemptions_per_million = 0;
  // As Program::on_site, for the services that faults may strike. Empty: no fault is aimed.
  std::function<bool(sim::Machine&, const packaged::Site&, bool is_after)> on_site = {};
  // The last time that a service exited by itself, and a sentence about it.
  sim::TrueTime last_exit_at = {};
  std::string last_exit = {};
  scenarios::FailureFacts facts_of_last_exit = {};
  // True if the machine's data were destroyed, so that its programs may give up. It may be empty.
  std::function<bool(const Supervisor&)> explains_exit = {};
  // The number of setup commands, and of jobs that run once, that are under way on all machines.
  int running_setups = 0;
  Duration shortest_sleep = {};  // As Observer::shortest_sleep(), where faults may strike.
  // It may change the program of a service before each start. It may be empty.
  std::function<void(sim::Machine&, packaged::Program&)> prepare = {};
  // Returns the signs of operators' actions for an exit on the machine. It may be empty.
  std::function<scenarios::Signs(const std::string& machine)> signs_of_actions = {};
  // See Sign::disturbed. It takes the start of the service's life, and may be empty.
  std::function<bool(const Supervisor&, sim::TrueTime)> was_disturbed = {};
  // Returns true if a fault can have caused that silence. It may be empty.
  std::function<bool(const Supervisor&, const posix::Exit::SilentPeer&)> was_cut_off = {};
};

class Supervisor {
 public:
  // The arguments outlive this object.
  Supervisor(Supervision& shared, const Host& host, sim::Machine& machine);

  const Host& host() const { return host_; }
  sim::Machine& machine() const { return machine_; }

  // Boots the machine. Each boot takes `delay`.
  void start(Duration delay);
  // Checks the health of every service again.
  void check_again();
  // From their next start on, the services run their upgraded versions.
  void upgrade() { is_upgraded_ = true; }
  bool can_upgrade() const;

  // REQUIRES: the dependency names this machine.
  bool satisfies(const Dependency& dependency) const;

  struct NotReady {
    std::string service;      // As full_name() has it.
    std::string why;          // "n1 is not ready: port 80 ..."
    std::string last_lines;   // The service and its check printed these.
    bool is_waiting = false;  // For another service, which is the cause.
    std::string gist = {};    // Tells causes apart, as reason_suffix() does.
    scenarios::FailureFacts facts = {};
  };
  bool is_ready() const;
  // Prefers a service that has started. REQUIRES: !is_ready().
  NotReady not_ready() const;
  // Returns the last lines of each service.
  std::string last_lines() const;
  // A replaced disk gets this.
  const sim::DiskContent& initial_disk() const { return provisions_.content(); }
  Provisions& provisions() { return provisions_; }
  const Provisions& provisions() const { return provisions_; }

  // True from a request to stop until the machine has shut down.
  bool is_told_to_stop() const;
  // True while the machine shuts down, if its services are killed when their time for that is over.
  bool is_stopping() const;
  // Remembers the ports on which the services listen now.
  void note_ports();

  struct Status {
    const Service& service;
    std::string name;  // As full_name() has it.
    bool has_completed = false;
    bool has_exited = false;             // By itself, at any time.
    bool is_up = false;                  // It runs, and has done so for long enough to be trusted.
    std::set<std::uint16_t> ports = {};  // It listens on these now.
    std::set<std::uint16_t> noted_ports = {};  // As note_ports() found them.
    std::string last_exit = {};                // "exit code 1", and the gist of its last words.
    const LastLines& output;
  };
  std::vector<Status> statuses() const;

 private:
  struct State {
    const Service& service;
    bool has_started = false;
    bool is_restart = false;
    bool has_completed = false;
    bool is_healthy = false;
    // The machine's incarnation in which the program, or the fiber that checks it, runs; else 0.
    std::uint64_t runs_in = 0;
    std::uint64_t is_checked_in = 0;
    sim::TrueTime started_at = {};
    std::uint32_t failed_checks = 0;
    std::string trouble = {};  // The last exit or failed check.
    LastLines output = {};
    // An exit is reported with these lines alone. Earlier ones may be those of an accepted failure.
    LastLines output_since_start = {};
    LastLines check_output = {};
    LastWords last_words = {};
    Duration probation = {};  // It is up when it has run this long.
    int short_lives = 0;      // It has exited soon after its start this many times in a row.
    std::string last_exit = {};
    std::set<std::uint16_t> noted_ports = {};
    bool awaits_hooks = false;  // Its `post_start` hooks have not yet run to their end once.
  };
  struct Exit : Runner::End {
    bool left_processes = false;
  };

  void run_machine(Env& env, Duration delay);
  void supervise(Env& env, State& state);
  const Dependency* first_unmet(const Service& service) const;
  Exit run_service(Env& env, State& state);
  void run_hooks(Env& env, State& state, bool is_first_start);
  packaged::Program program_of(State& state, Exit& exit);
  // Returns false if the service is not to run again.
  bool handle_exit(Env& env, State& state, const Exit& exit);
  bool back_off(Env& env, const State& state) const;
  bool is_finished_job(const State& state) const;
  void record_exit(State& state, const Exit& exit, bool has_forked);
  bool is_running(const State& state) const;
  void start_checking(State& state);
  void check_until_healthy(Env& env, State& state);
  // Returns why the check failed, or an empty string.
  std::string check_once(Env& env, State& state);
  bool is_ready(const State& state) const;
  NotReady not_ready(const State& state) const;
  std::string name_of(const State& state) const;

  Supervision& shared_;
  const Host& host_;
  sim::Machine& machine_;
  std::deque<State> states_;
  Provisions provisions_;
  // These two are valid while the machine runs in that incarnation.
  const Event* stop_requested_ = nullptr;
  std::uint64_t booted_in_ = 0;
  bool is_upgraded_ = false;
};

}  // namespace keelson::programs
