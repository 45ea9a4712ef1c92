// Program: code that was never written for the seam, as a process of a simulated machine.
//
//   static posix::Program server("build/lib/libserver.so");
//   machine.start([&](Env& env) {
//     const posix::Exit exit = server.run(env, machine.heap(), {.host = "n1", .hosts = {...}},
//                                         {"server", "--port=7000"});
//   });
//
// The program is a shared object with a main(): `cc -shared -fPIC` instead of `cc -pie`, and no
// other change. It has a C library of its own, and what that asks the kernel for (files, sockets,
// polling, clocks, chance, threads, memory) is answered by the Env of its machine (calls.h). What
// is not there ends the program, and its Exit names the call and who made it.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/runtime/env.h"
#include "sim/exit.h"
#include "sim/heap.h"

namespace keelson::posix {

class Image;

// What a process finds on its machine, besides its disk.
struct Surroundings {
  std::string host = {};                              // Its own name in the world's network.
  std::map<std::string, std::string> hosts = {};      // Names in that network, by IPv4 address.
  std::map<std::string, std::string> variables = {};  // Its environment.
};

// Functions that a program or one of its libraries may call and no machine has, by name, and which
// of these objects it is. Whether they are ever called only a run can tell. `path` may also be that
// of a program that was linked as one: it need not be linked anew for this.
Result<std::map<std::string, std::string>> refused_calls(const std::string& path);

class Program {
 public:
  // `path` is that of the shared object; a plain name is looked up as the dynamic linker does.
  // Keep one of it for all runs: each process has a copy of the program and of every library that
  // it needs but for the C and C++ runtime, and copies are used again.
  explicit Program(std::string path);
  ~Program();
  Program(const Program&) = delete;
  Program& operator=(const Program&) = delete;

  // Runs main() until the process ends. SIGTERM comes with env.stop_requested. Suspends.
  Exit run(Env& env, sim::Heap& heap, const Surroundings& surroundings,
           const std::vector<std::string>& arguments);

 private:
  class Lease;

  const std::string path_;
  std::vector<std::unique_ptr<Image>> idle_;
};

}  // namespace keelson::posix
