// Server: one C-Raft server in its process, with a register as its state machine: a digest of all
// commands in their order, so that two registers are equal only if their histories are. While it
// leads, it writes by itself.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "scenarios/examples/guests/c_raft/env_io.h"
#include "scenarios/examples/guests/c_raft/library.h"
#include "scenarios/examples/guests/c_raft/promises.h"

namespace keelson::c_raft {

// What the library lets its users set.
struct Settings {
  unsigned election_timeout_ms = 200;
  unsigned heartbeat_ms = 20;
  unsigned snapshot_threshold = 1024;
  unsigned snapshot_trailing = 128;
  bool pre_vote = false;
  bool reports_before_sync = false;  // The adapter's deliberate mistake.
};

class Server {
 public:
  // The promises and the machine outlive it.
  Server(Env& env, const sim::Machine& machine, raft_id id,
         std::map<raft_id, std::string> addresses, const Settings& settings, Promises& promises);

  ~Server();

  // Until it is asked to stop, or killed.
  void run();

  const ::raft& state() const { return raft_; }

 private:
  struct Write;

  static Server& of(const raft_fsm* fsm) { return *static_cast<Server*>(fsm->data); }
  EnvIoOptions io_options(const sim::Machine& machine, std::map<raft_id, std::string> addresses);
  void set_functions();
  void found();
  void write();

  Env& env_;
  const raft_id id_;
  const Settings settings_;
  Promises& promises_;
  const std::map<raft_id, std::string> addresses_;
  EnvIo io_;
  raft_fsm fsm_ = {};
  raft_tracer tracer_ = {};
  ::raft raft_ = {};
  std::uint64_t digest_ = 0;
  std::uint64_t writes_begun_ = 0;
  std::map<std::uint64_t, std::unique_ptr<Write>> writes_;
};

}  // namespace keelson::c_raft
