// A *place* is a point in a program's code at which a thread can be held while others run. In
// machine code it is an instruction with a breakpoint. In Python, Java and Node, an agent inside
// the runtime reports it (sim/kernel/agents).
//
// A program cannot tell a breakpoint at which it is not held from no breakpoint at all. So a
// watcher that only looks never changes a run.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/kernel/caller.h"
#include "sim/kernel/source_line.h"

namespace keelson::sim {
class Machine;
}  // namespace keelson::sim

namespace keelson::packaged {

class CodeFile;

using Offsets = std::vector<std::uint64_t>;  // They count bytes of a CodeFile.

// The views are valid until the thread suspends.
struct WatchedThread {
  sim::Machine& machine;
  std::string_view program;  // It is Program::name.
  CallingProcess process;
  int id = 0;
  std::size_t threads_of_process = 0;
  std::size_t processes_of_machine = 0;
  Instant now = {};  // The programs' time, which can be a little ahead of the machine's clock.
};

struct MappedCode {
  std::string path;
  std::shared_ptr<CodeFile> file;
};

// The memory that an instruction is about to use. For a call it is the first argument, which is
// often a lock or a channel.
struct Touch {
  enum class Kind : std::uint8_t { load, store, argument };
  Kind kind = Kind::load;
  std::uint64_t address = 0;
  std::uint64_t size = 1;
  bool has_halves = false;  // It loads and stores, and another processor can store in between.
};

// A thread at a breakpoint. It has not executed the instruction there yet.
class Visit {
 public:
  virtual ~Visit() = default;

  virtual WatchedThread thread() const = 0;
  // Tells goroutines apart, which move between threads. In other languages it is the thread's id.
  virtual std::uint64_t task() const = 0;
  virtual std::optional<Touch> touch() const = 0;
  // Tells callers apart, in the same way in each run. REQUIRES: a function begins here.
  virtual std::string call_site() const = 0;
  virtual std::vector<SourceLine> stack() const = 0;
  // Returns the process's real processor time. No run that counts may depend on it.
  virtual Duration real_time() const = 0;

  // Adds breakpoints in the same file. Those that the watcher has had before stay as they are.
  virtual void add_places(std::span<const std::uint64_t> offsets) = 0;
  // Asks all watchers for their rounds now, and not only after the next system call.
  virtual void ask_for_rounds() = 0;

  // After these two, on_visit() must return `remove`. Only one watcher of a run may use them.
  // The watcher misses so many visits of this place, and hears of the next.
  virtual void skip_visits(std::uint64_t visits) = 0;
  // Further visits go to on_counted(), if the process can count them by itself.
  virtual void count_visits(std::uint64_t label) = 0;
  static constexpr std::uint64_t kMaxCountedVisits = 1 << 21;  // A loop may spin for ever.
  // Calls on_counted() now. That otherwise happens before system calls.
  virtual void read_counts() = 0;

  // Other threads run while `wait` suspends. An instruction that has halves is split by that.
  virtual void hold(const std::function<void()>& wait) = 0;
  // Holds the thread before the whole instruction.
  virtual void hold_for(Duration span) = 0;
  // Holds the thread, and counts the span as its processor time.
  virtual void compute_for(Duration span) = 0;

  // These three take the arguments of C, counted from 0. REQUIRES: a function begins here.
  virtual std::uint64_t argument(std::size_t position) const = 0;
  virtual void set_argument(std::size_t position, std::uint64_t value) = 0;
  // The function returns 0 at once.
  virtual void skip_function() = 0;

  MappedCode code;
  std::uint64_t offset = 0;
};

// An agent describes a place like this.
struct AgentPlace {
  SourceLine line;
  std::string part;       // Tells the places of one line apart.
  bool is_offer = false;  // No thread is there yet. The agent asks whether to report visits.

  // Python's agent asks whether a file of the standard library is to have places.
  bool is_offer_of_module() const { return is_offer && part == "module"; }
};

// An agent asks ever more rarely about code that runs often. Such an order changes that.
enum class AgentOrder : std::uint8_t { none, report_each_visit, start_anew };

class PlaceWatcher {
 public:
  virtual ~PlaceWatcher() = default;

  // Asked after each system call. With 0, the process gets no breakpoints now. When the number
  // changes, places_in() is asked again for all its files.
  virtual std::uint64_t round_for(const WatchedThread& thread) = 0;
  // Reading a file takes time, so the kernel asks first.
  virtual bool watches_file(const std::string& path) const = 0;
  // Returns where to set breakpoints. `running` lie in functions that the thread may be in.
  virtual Offsets places_in(const MappedCode& code, const Offsets& running) = 0;

  // A rationed breakpoint rests after some visits, so that a hot loop stays fast.
  enum class Next : std::uint8_t { remove, ration, keep };
  virtual Next on_visit(Visit& visit) = 0;
  // True if on_visit() never holds a thread, and always returns `remove`. The single steps of a
  // preemption then pass the watcher's breakpoints, where they end at those of others.
  virtual bool only_notes_visits() const { return false; }
  // The place has had so many visits since Visit::count_visits(). This thread has made the last.
  virtual void on_counted(const WatchedThread& /*thread*/, std::uint64_t /*label*/,
                          std::uint64_t /*visits*/) {}

  // The thread is about to end a process that has other threads. Returns how long it waits first.
  virtual Duration before_exit(const WatchedThread& /*thread*/, bool /*could_another_run*/) {
    return {};
  }

  // `thread.process` has the program that is about to be executed with these arguments.
  virtual void before_exec(const WatchedThread& /*thread*/,
                           std::vector<std::string>& /*arguments*/) {}
  // The second gets what the process writes to its standard output, even if that is a pipe.
  virtual bool watches_output_of(int /*process*/) const { return false; }
  virtual void on_output_of(int /*process*/, std::string_view /*bytes*/) {}

  // For Java and Node, `thread.process` has the program that is about to be executed.
  virtual bool wants_agent(const WatchedThread& /*thread*/) { return false; }
  // Returns how long the thread is to wait. Without a result, the agent asks ever more rarely.
  virtual std::optional<Duration> on_agent(const WatchedThread& /*thread*/,
                                           const AgentPlace& /*place*/) {
    return std::nullopt;
  }
  // It is asked after each on_agent().
  virtual AgentOrder take_order() { return AgentOrder::none; }

  // The thread has used this much real processor time without a system call. That differs from run
  // to run, so nothing in a run that counts may depend on it.
  virtual void on_computing(const WatchedThread& /*thread*/, Duration /*used*/) {}
};

// Adds the watcher to the machine's kernel, unless that has it. Watchers hear of a visit in the
// order in which they were added. REQUIRES: the kernel runs, and the watcher outlives its threads.
void watch_places(const sim::Machine& machine, PlaceWatcher& watcher);

}  // namespace keelson::packaged
