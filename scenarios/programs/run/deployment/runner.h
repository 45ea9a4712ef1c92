// Runner: runs the packaged programs of a system, and watches how they end and what they print.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "scenarios/base/report.h"
#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/description/system.h"
#include "sim/true_time.h"

namespace keelson::programs {

// UnsupportedCalls: finds out whether a failure comes from a feature that the simulator lacks.
// Programs probe for many features and do well without them. So a call is named only if a program
// failed just after it, and the program's last words blame it.
class UnsupportedCalls {
 public:
  // `what` is like "mount()".
  void on_call(const std::string& machine, const std::string& what, sim::TrueTime now);
  // A program has crashed, or exited with an error.
  void on_failed_program(const std::string& machine, const std::string& last_line,
                         sim::TrueTime now);
  // Names the call in the run's failure, if that quotes the last words of such a program.
  void explain(scenarios::Report& report) const;

 private:
  struct Call {
    std::string what;
    sim::TrueTime at;
  };
  std::map<std::string, std::vector<Call>> calls_;  // By machine, in the order of time.
  std::map<std::string, std::string> blamed_;       // By the last line that blames the call.
};

class Printed;

class Runner {
 public:
  // Called before each program starts. It may change the program.
  using OnProgram = std::function<void(const sim::Machine& machine, packaged::Program& program)>;

  // The references outlive this object.
  Runner(scenarios::RunContext& context, const System& system, const RunSettings& of_run,
         OnProgram on_program);
  const System& system() const { return system_; }
  const FormerRules& former_rules() const { return former_rules_; }

  struct End {
    int exit_code = 0;
    std::string last_line;        // That it printed.
    bool is_excused = false;      // It ended with a crash that is recorded, and excused.
    bool had_disk_error = false;  // One of its processes has recently got one.
    std::string last_error = {};  // See say_last_error().
    bool has_lost_peer = false;   // See posix::Exit::peer_error.
    std::vector<posix::Exit::SilentPeer> silent_peers = {};
  };
  // Runs a program on the machine of `host` until it ends. Suspends. A crash of any of its
  // processes fails the run.
  End run(Env& env, sim::Machine& machine, const Host& host, packaged::Program program);
  // The same with the program of a client.
  End run(Env& env, sim::Machine& machine, const Host& host) {
    return run(env, machine, host, host.program);
  }

  // As packaged::boot().
  std::shared_ptr<packaged::Kernel> boot(Env& env, sim::Machine& machine, const Host& host);

  // Adds to the run's failure what the simulator lacks, if that has caused it.
  void name_unsupported_calls() { unsupported_.explain(context_.report); }

 private:
  void report_crash(const Host& host, const packaged::ProcessCrash& crash, Printed& printed);

  scenarios::RunContext& context_;
  const System& system_;
  const FormerRules& former_rules_;
  const OnProgram on_program_;
  std::map<std::string, packaged::Program> settings_;  // For the kernels, by machine.
  UnsupportedCalls unsupported_;
};

}  // namespace keelson::programs
