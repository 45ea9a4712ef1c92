// Debugger: stops a run at any moment, says what all packaged programs are at, and gives one of
// their processes to gdb. When gdb lets it go on, the simulation goes on, as it would have without.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>
#include <vector>

#include "sim/kernel/core/hooks.h"
#include "sim/kernel/debugger/gdb_server.h"

namespace keelson::packaged {

// There is at most one. It knows the programs that start while it exists.
class Debugger final : public DebugHooks {
 public:
  // What becomes of a run that is stopped.
  enum class Then { ends, goes_to_gdb };
  explicit Debugger(Then then);
  ~Debugger() override;
  Debugger(const Debugger&) = delete;
  Debugger& operator=(const Debugger&) = delete;
  static Debugger* present();

  // Stops here, between two events, and prints where all threads are. gdb gets the process on this
  // machine that made the last system call; without a name, or without a program on that machine,
  // the one that made the last of all. Does not return if the run ends here. False: no packaged
  // program is running.
  bool stop(const std::string& machine);
  // The same when a program gets a signal that ends it by a crash.
  void stop_at_crash() { stops_at_crash_ = true; }

  // --- what the simulated kernel tells ---

  void on_begin(Kernel& kernel) override { kernels_.push_back(&kernel); }
  void on_end(const Kernel& kernel) override;
  void on_end(const Process& process) override;
  void on_call(const Thread& thread) override;
  void before_run(Thread& thread) override;
  bool step(Thread& thread) override;
  bool on_trap(Thread& thread) override;
  std::optional<std::uint8_t> byte_under_breakpoint(const Thread& thread,
                                                    std::uint64_t address) const override;
  void on_crash(Thread& thread, int signal) override;

 private:
  struct Caller {
    const Kernel* kernel;
    int process;
    int thread;
  };

  void print_all(const Thread& chosen) const;
  void begin(Thread& thread, int signal);
  void serve(Thread& thread, int signal);
  bool start_gdb(const Process& process);
  void wait_for_gdb();
  bool is_watched(const Thread& thread) const;

  const Then then_;
  bool stops_at_crash_ = false;
  std::vector<Kernel*> kernels_;
  std::vector<Caller> callers_;  // The last one of each kernel, the latest at the end.
  std::unique_ptr<GdbServer> gdb_;
  pid_t gdb_process_ = 0;
  const Process* watched_ = nullptr;  // The process that gdb looks at.
  int stepping_ = 0;                  // The thread that gdb wants to make one step.
  bool crosses_call_ = false;         // That step is a system call.
};

}  // namespace keelson::packaged
