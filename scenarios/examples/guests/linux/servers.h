// Three servers, each a program that was written for Linux, on simulated machines n1 to n3, and
// what disturbs them: what the scenarios of this folder have in common.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/faults/nemesis.h"
#include "scenarios/base/scenario.h"
#include "sim/posix/program.h"

namespace keelson::linux_guests {

using scenarios::RunContext;

constexpr std::size_t kServers = 3;
constexpr Duration kPatience = std::chrono::seconds(2);  // Of a client with one answer.
constexpr Duration kProgressTime =
    std::chrono::seconds(30);  // Of everybody with a healthy cluster.

// "n1" of 0; "10.0.0.1", by which the programs know each other.
std::string host_of(std::size_t server);
std::string number_of(std::size_t server);

class Servers {
 public:
  // Starts them: arguments(server) -> those of its main(). `program` outlives the process, so that
  // its copies serve run after run. The references outlive this object.
  Servers(RunContext& context, posix::Program& program,
          const std::function<std::vector<std::string>(std::size_t server)>& arguments);

  // Disturbs them for five seconds: what a server has to survive whose disk keeps its word. Then
  // all is well again. `leader` says who leads, as far as clients know.
  void disturb(const std::function<std::optional<std::size_t>()>& leader);

 private:
  RunContext& context_;
  std::vector<sim::Machine*> machines_;
  std::optional<scenarios::Nemesis> nemesis_;  // Starts a server again that has ended by itself.
};

}  // namespace keelson::linux_guests
