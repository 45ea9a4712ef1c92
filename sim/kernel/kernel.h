// Kernel: the simulated kernel of one machine, as its packaged programs know it.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "core/runtime/task_group.h"
#include "sim/kernel/time/clocks.h"
#include "sim/kernel/files/files.h"
#include "sim/kernel/processes/futexes.h"
#include "sim/kernel/tracing/one_core.h"
#include "sim/kernel/processes/process.h"
#include "sim/kernel/program.h"
#include "sim/kernel/processes/segments.h"
#include "sim/kernel/files/twins.h"
#include "sim/kernel/tracing/watch.h"
#include "sim/posix/kernel.h"

namespace keelson::packaged {

class LocalSocket;

class Kernel final : public posix::Kernel {
 public:
  // The references outlive it.
  Kernel(Env& world, sim::Machine& its_machine, const Program& its_program,
         const posix::Surroundings& its_surroundings);
  ~Kernel() override;

  // Runs the program's first process until it ends.
  posix::Exit run();

  void spawn(std::string name, Task body) override {
    fibers_.spawn(std::move(name), std::move(body));
  }
  posix::MappedFiles& mapped_files() override { return twins; }

  // A process without threads. `parent` is null for the first one.
  Process& add_process(const Process* parent);
  // Null: there is none.
  Process* find_process(int id);
  const std::map<int, std::unique_ptr<Process>>& processes() const { return processes_; }
  void forget(int id) { processes_.erase(id); }
  // Numbers processes and threads, which share them.
  int next_id() { return next_id_++; }
  // Ends the program, because one of its processes has done what the simulator cannot.
  void give_up(std::string why);
  // The process has ended, and its threads with it.
  void on_end(Process& process);

  sim::Machine& machine;
  const Program& program;
  Clocks clocks;
  Futexes futexes;
  Twins twins;
  Segments segments;
  Files files;
  std::map<std::string, std::weak_ptr<LocalSocket>> local_listeners;  // By the sockets' paths.

 private:
  const OneCore one_core_;
  const WatchTimer watch_timer_;
  int next_id_ = 100;
  std::map<int, std::unique_ptr<Process>> processes_;
  posix::Exit exit_;
  Event ended_;
  TaskGroup fibers_;  // Last: they end before what they use.
};

}  // namespace keelson::packaged
