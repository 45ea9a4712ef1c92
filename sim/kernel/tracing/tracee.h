// Tracee: one thread of a real process, which stands still whenever the simulator runs.
//
// It stops at the beginning of every system call (seccomp), and for the signals that it gets. The
// simulator then answers the call, lets the real kernel execute it, or has the thread make other
// calls first. A thread that waits in a simulated call stays where it stopped.
//
// Most calls come through a listener (call_listener.h). The thread moves into a ptrace stop at the
// same place when somebody needs more than the call's arguments.
//
// A thread without a listener stops early, before any seccomp filter sees its call (PTRACE_SYSEMU).
// So a filter of the host cannot answer in the simulator's place. The real kernel cannot execute a
// call from an early stop, and the thread leaves that stop as it would leave the listener.
#pragma once

#include <sys/types.h>
#include <sys/user.h>

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace keelson::packaged {

constexpr std::size_t kPageBytes = 4096;

class CallListener;

class Tracee {
 public:
  enum class Stop {
    call,        // It wants to make the system call in registers().
    signal,      // It would get stop_signal() now, and does if give_signal() says so.
    silent,      // It has made no call for a while, and was interrupted between two instructions.
    ended,       // It is gone, and with it maybe its process.
    breakpoint,  // It is about to execute an instruction of set_breakpoints().
  };

  // Takes over a thread that has just been made, and is traced.
  explicit Tracee(pid_t id) : id_(id) {}
  // Takes over a thread that `parent` has made with execute_clone().
  Tracee(pid_t id, const Tracee& parent);
  ~Tracee();
  Tracee(const Tracee&) = delete;
  Tracee& operator=(const Tracee&) = delete;

  // Waits for the first stop of a thread that was running when it became traced. run() tells it.
  void wait_for_begin();
  // With a null listener, the thread stops early from now on.
  void listen_with(std::shared_ptr<CallListener> listener);
  // Runs it until it stops. `looks` is how often it was silent since its last call.
  Stop run(int looks = 0);
  // It gets this signal when it runs. REQUIRES: it has stopped for a signal.
  void give_signal(int signal) { given_signal_ = signal; }
  bool is_given_signal() const { return given_signal_ != 0; }

  // --- where it has stopped ---

  // Call this before ptrace() or a real signal reaches the thread from outside this class.
  void stop_for_ptrace() const;
  const user_regs_struct& registers() const;
  void set_registers(const user_regs_struct& registers);
  int stop_signal() const { return stop_signal_; }

  std::uint64_t blocked_signals() const;
  void block_signals(std::uint64_t mask) const;

  // --- at a call ---

  // These cost less than registers().
  long call_number() const { return static_cast<int>(registers_.orig_rax); }
  std::array<std::uint64_t, 6> call_arguments() const;

  // The call returns this, and the real kernel never sees it.
  void answer(long result);
  // The real kernel executes the call, with the registers as they are. Returns its result.
  long execute();
  // Executes clone() or clone3() with these arguments in the place of the call. `created` is the id
  // of the new thread, which waits for its first run(). The result is 0 or an error, and answer()
  // gives the program the id that it is to know.
  long execute_clone(long number, const std::array<std::uint64_t, 6>& arguments, pid_t& created);
  // The same for execve(). After it has succeeded this thread is the only one of its process, and
  // is at the first instruction of the new program.
  long execute_exec();
  // Has the signal handled when the thread runs. The interrupted call ends as the real kernel ends
  // one: by EINTR, or by being made again if the signal's handler wants that and `may_restart`.
  void interrupt(bool may_restart);

  // --- anywhere ---

  // Makes the real kernel execute a call of the simulator's own in the thread, and keeps the
  // thread's registers. `instruction` is the address of a syscall instruction.
  long call(std::uint64_t instruction, long number, const std::array<std::uint64_t, 6>& arguments);

  // False: some of the memory is not there. Nothing, or a part, was copied.
  bool read(std::uint64_t address, std::span<char> into) const;
  bool write(std::uint64_t address, BytesView octets) const;
  // Writes past the memory's protection, as a debugger does.
  void change_code(std::uint64_t address, BytesView octets) const;

  // The processor stops the thread at these addresses, and its code stays as it is. Returns false
  // if this computer cannot do that. REQUIRES: there are at most kMaxBreakpoints.
  static constexpr std::size_t kMaxBreakpoints = 4;
  bool set_breakpoints(const std::vector<std::uint64_t>& addresses);

  // One instruction. False: it stopped for something else, which the next run() tells.
  bool step();
  // Up to so many instructions. Returns how many it executed.
  std::uint64_t step(std::uint64_t instructions);
  // A step has found a stop that the next run() tells. Until then the thread cannot take a signal.
  bool has_more_to_tell() const { return kept_status_ != 0; }
  // That stop is for an instruction that traps into a debugger.
  bool has_trapped() const;

  pid_t id() const { return id_; }
  // The real kernel has let it go.
  bool has_ended() const { return has_ended_; }
  // The signal that has ended it, or 0.
  int end_signal() const { return end_signal_; }
  // Waits until the real kernel has. It is killed, or is about to end.
  void wait_for_end();

 private:
  void trap_like_thread() const;
  void resume(int request);
  int resume_and_wait(int request);
  int wait_for_stop();
  // Returns 0 if `flags` has WNOHANG and the thread has not stopped.
  int take_status(int flags);
  int run_under_watch(int looks);
  bool step_once();  // Does not load the registers.
  bool clear_leaked_trap_flag();
  bool is_at_breakpoint() const;
  void load_registers();

  // --- the end of a call ---

  int execute_to_stop();
  // Runs on to the end of the call at whose beginning it is.
  void finish_call();
  // Runs the syscall instruction at this address up to the beginning of a call.
  void enter_call(std::uint64_t instruction);

  // --- the listener and early stops ---

  // Runs the program's own code, or one instruction of it. Returns as wait_for_call_or_stop() does.
  int run_program(bool is_step);
  int run_to_early_stop(bool is_step);
  // Returns 0 if the thread has made a call, and waits at the listener or at an early stop.
  int wait_for_call_or_stop();
  // Lets a thread that waits at the listener go on. False: it is in a ptrace stop.
  bool leave_listener();
  void move_to_ptrace_stop();
  // Puts the thread at the beginning of a call that the real kernel can execute.
  void enter_call_with(user_regs_struct registers);
  // True if the real kernel is to execute the present call, and the listener could get it again.
  bool has_listened_call_to_execute() const;

  const pid_t id_;
  std::shared_ptr<CallListener> listener_;  // Null: each call is a ptrace stop.
  // This is set while the thread waits at the listener. Only the call's registers are then known.
  std::optional<std::uint64_t> listened_call_;
  mutable std::optional<std::uint64_t> blocked_signals_;  // An answered call cannot change them.
  user_regs_struct registers_ = {};
  std::vector<std::uint64_t> breakpoints_;
  int stop_signal_ = 0;
  int given_signal_ = 0;
  int kept_status_ = 0;      // A stop that run() has yet to tell; 0: there is none.
  bool is_at_call_ = false;  // At the beginning of a call, which the real kernel could execute.
  bool stops_early_ = false;
  bool is_at_early_stop_ = false;
  bool has_ended_ = false;
  int end_signal_ = 0;
};

// A descriptor that simulated programs never see.
constexpr int kClockFile = 1000;

// Starts a real process that has our vDSO and no program yet. It keeps `clock_file` open as
// kClockFile. The addresses of its memory are the same each time. Errors: unavailable.
Result<std::unique_ptr<Tracee>> launch(int clock_file);

}  // namespace keelson::packaged
