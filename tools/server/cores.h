// Cores: what the nodes of `keelson serve --cores N` share. Each runs on a thread of its own; they
// take signals together, and stop together. Any thread may call any method but add().
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "core/runtime/env.h"
#include "net/reactor.h"
#include "net/shared_ports.h"

namespace keelson::server {

// Returns the node's data directory. Those of the other cores lie in that of the first.
std::string directory_of_core(const std::string& data_directory, std::size_t core);

// Errors: invalid_argument, if a core beyond `cores` has data there.
Result<void> check_no_core_is_missing(const std::string& data_directory, const std::string& machine,
                                      std::size_t cores);

class Cores {
 public:
  // A node passes through these in order. It is `idle` before it serves, and after its last client.
  enum class Stage { serving, red, idle };

  // These are called on the node's loop.
  struct Member {
    Reactor* reactor;
    std::function<void()> stop;
    std::function<void()> reload;
  };

  explicit Cores(std::size_t count);

  std::size_t count() const { return stages_.size(); }
  SharedPorts& ports() { return ports_; }

  // Returns the member's core. REQUIRES: no member runs yet.
  std::size_t add(Member member);

  void stop_all();
  void reload_all();

  void enter(std::size_t core, Stage stage) { stages_.at(core) = stage; }
  // Enters the stage, and suspends until no node is at an earlier one, or until the deadline.
  void meet(std::size_t core, Stage stage, Env& env, Deadline deadline);

 private:
  SharedPorts ports_;
  std::vector<Member> members_;
  std::vector<std::atomic<Stage>> stages_;
};

// Runs body(0) on this thread and the others on new threads, which take no signals. Returns the
// first error, by core, when all have ended.
Result<void> run_on_threads(std::size_t count,
                            const std::function<Result<void>(std::size_t)>& body);

}  // namespace keelson::server
