// TapedEnv: the Env of a node whose calls are on a tape, whether they are recorded or replayed. Its
// disk and its network are here too.
#pragma once

#include "core/runtime/disk.h"
#include "core/runtime/env.h"
#include "core/runtime/network.h"
#include "net/recorder/tape.h"

namespace keelson::recorder {

// The seam's network on a tape: asked of the world, or answered by a recording.
class TapedNetwork final : public Network {
 public:
  // `real` is null while a recording is played. Both outlive this object and all that comes of it.
  TapedNetwork(Tape& tape, Network* real) : tape_(tape), real_(real) {}

  Result<std::unique_ptr<Listener>> listen(const Address& address) override;
  Result<std::unique_ptr<Connection>> connect(const Address& address, Deadline deadline) override;

 private:
  Tape& tape_;
  Network* const real_;
};

// The seam's disk on a tape: asked of the world, or answered by a recording.
class TapedDisk final : public Disk {
 public:
  // `real` is null while a recording is played. Both outlive this object and its files.
  TapedDisk(Tape& tape, Disk* real) : tape_(tape), real_(real) {}

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode,
                                     Deadline deadline) override;
  Result<void> rename(const std::string& from, const std::string& to, Deadline deadline) override;
  Result<void> remove(const std::string& path, Deadline deadline) override;
  Result<void> create_directory(const std::string& path, Deadline deadline) override;
  Result<std::vector<std::string>> list(const std::string& path, Deadline deadline) override;
  Result<void> sync_directory(const std::string& path, Deadline deadline) override;
  Result<std::uint64_t> free_bytes() override;

 private:
  Tape& tape_;
  Disk* const real_;
};

// What is behind the tape.
struct Behind {
  Clock& clock;  // Stands still within a turn.
  Scheduler& scheduler;
  EventLog& log;
  Marks& marks;
  Process& process;
  // Null while a recording is played.
  Network* network = nullptr;
  Disk* disk = nullptr;
  RandomSource* random = nullptr;
  Workers* workers = nullptr;
};

class TapedRandom final : public RandomSource {
 public:
  TapedRandom(Tape& tape, RandomSource* real) : tape_(tape), real_(real) {}
  std::unique_ptr<Random> stream(std::string_view purpose) override;
  Bytes identifier() override;

 private:
  Tape& tape_;
  RandomSource* const real_;
};

// Pure work is done again by a replay, in place.
class TapedWorkers final : public Workers {
 public:
  TapedWorkers(Tape& tape, Workers* real) : tape_(tape), real_(real) {}
  std::unique_ptr<Work> run(std::unique_ptr<Work> work) override;

 private:
  Tape& tape_;
  Workers* const real_;
};

class TapedLog final : public EventLog {
 public:
  TapedLog(Tape& tape, EventLog& real) : tape_(tape), real_(real) {}
  void event(std::string_view component, std::string_view text) override;

 private:
  Tape& tape_;
  EventLog& real_;
};

class TapedProcess final : public Process {
 public:
  TapedProcess(Tape& tape, Process& real) : tape_(tape), real_(real) {}
  [[noreturn]] void fail_stop(std::string_view why) override;

 private:
  Tape& tape_;
  Process& real_;
};

class TapedEnv {
 public:
  // Both outlive this object, which outlives the node.
  TapedEnv(Tape& tape, const Behind& behind);

  Env& env() { return env_; }

 private:
  TapedNetwork network_;
  TapedDisk disk_;
  TapedRandom random_;
  TapedWorkers workers_;
  TapedLog log_;
  TapedProcess process_;
  Event stop_requested_;
  Env env_;
};

}  // namespace keelson::recorder
