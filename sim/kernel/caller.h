// Caller: a thread at a system call, as an Observer sees it and may preempt it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/runtime/clock.h"

namespace keelson::packaged {

// The views are valid until the thread suspends.
struct CallingProcess {
  int id = 0;
  int parent = 0;
  std::string_view executable;
  std::string_view command_line;  // Each argument ends with a zero byte.
};

struct Execution {
  CallingProcess process;
  std::string_view environment;  // Each variable ends with a zero byte.
  std::string working_directory;
};

// A call that changes or syncs a file.
struct FileCall {
  enum class Effect : std::uint8_t { other, creates, truncates, writes, renames, removes, syncs };

  CallingProcess process;
  std::string name;  // "pwrite64".
  std::string site;  // As Site::name.
  Effect effect = Effect::other;
  std::string path = {};      // It is absolute, or empty if the call names no file.
  std::string old_path = {};  // The file's earlier name, for a rename or a hard link.
  bool appends = false;       // The file is open with O_APPEND.
};

class Caller {
 public:
  virtual ~Caller() = default;

  static constexpr std::uint64_t kPauses = 3840;
  static constexpr std::uint64_t kFarStops = 3072;
  // CPython changes threads after 5 ms.
  static constexpr Duration kFarWait = std::chrono::microseconds(6400);

  virtual bool has_child() const = 0;

  // --- these let other threads run, and so suspend; core/preemption.cc explains them ---

  // Stops the thread right after its call.
  virtual void wait(Duration span) = 0;
  // Stops it within 1,024 instructions, for up to 102 ms. REQUIRES: choice < kPauses.
  virtual void pause(std::uint64_t choice) = 0;
  // Returns false if the thread comes to a call first. REQUIRES: choice < kFarStops.
  virtual bool stop_far_away(std::uint64_t choice) = 0;
  // `StopRate` says in how many of a million cases the thread stops at an instruction.
  using StopRate = std::function<std::uint32_t(std::uint64_t address)>;
  virtual void walk(const StopRate& rate) = 0;
  virtual void let_others_go_first() = 0;

  CallingProcess process;
  int thread_id = 0;
  std::size_t threads_of_process = 0;
  std::size_t processes_of_machine = 0;
};

}  // namespace keelson::packaged
