// Program: a packaged Linux program, run unchanged as a process of a simulated machine. START HERE.
//
//   const packaged::Program memcached{.path = "/usr/bin/memcached",
//                                     .arguments = {"-p", "11211", "-U", "0"},
//                                     .user = "nobody",
//                                     .hosts = {{"10.0.0.1", "n1"}, {"10.0.0.2", "n2"}}};
//   machine.start([&](Env& env) {
//     const posix::Exit exit = packaged::run(env, machine, memcached);
//   });
//
// Nothing of it is relinked or preloaded: static programs, Go and Java work like C. Each of its
// processes is a real one, which is stopped at every system call. The simulator answers the call
// from the machine's disk, network, clocks and randomness, and one thread runs at a time. So what
// the program does is a function of the seed. Every call is in the digest of the world's trace
// (Kind::call); with Trace::Detail::all a listener is told each as a line.
//
// The program goes with its machine: Machine::crash() and kill() end all of its processes, and a
// restart begins it anew on the same disk. Machine::request_stop() sends it SIGTERM.
//
// What this computer must be able to do is in abilities.h; call check_abilities() before the first
// run. The namespace is not called `linux`, as GNU compilers have a macro of that name.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/runtime/env.h"
#include "core/runtime/sync.h"
#include "sim/exit.h"
#include "sim/kernel/observer.h"
#include "sim/kernel/resources.h"

namespace keelson::sim {
class Machine;
}  // namespace keelson::sim

namespace keelson::packaged {

struct ProcessCrash;

class Channel;
struct Container;
class PortForwarding;
class SharedVolumes;

struct Program {
  std::string path;  // Within `root`. A name without a slash is looked for in PATH.
  std::vector<std::string> arguments = {};              // Those after the program's name.
  std::map<std::string, std::string> environment = {};  // PATH and HOME have defaults.
  // A folder with the files that the program finds: "/" is this computer, and another one is an
  // unpacked image, or an unpacked package, which this computer completes (folder.h). The program
  // never changes it: what it writes, renames and creates is
  // on the machine's SimDisk, whose files hide those of the same path here.
  std::string root = "/";
  std::string user = "root";  // A name in /etc/passwd or a number; ":GROUP" may follow.
  std::string working_directory = "/";
  std::string input = {};  // What it reads from standard input, before the end of that.
  // IPv4 addresses of the machines in the world's network, by which programs know them.
  std::map<std::string, std::string> hosts = {};
  // Each callback of this struct is a short way to write the method of Observer with its name.
  std::function<void(int descriptor, BytesView bytes)> on_output = {};
  std::function<std::uint32_t()> preemptions_per_million = {};
  std::function<void(const std::string& executable, const std::string& how)> on_crash = {};
  std::function<void(const std::string& what)> on_unsupported = {};
  std::function<void(const std::string& why)> on_limit = {};
  // This takes what the program reports to the scenario (channel.h). It may be null.
  std::shared_ptr<Channel> channel = {};
  std::function<void(int process, BytesView bytes)> on_history = {};
  // Files by absolute path, written to a disk when a program first starts on it. They belong to
  // `user`, and every user may read and write them. A path that ends with "/" is a directory. They
  // replace what is in their way. If one cannot be created, no program starts.
  std::map<std::string, Bytes> files = {};
  // This computer's temporary files, logs and data of services are hidden from the program
  // (files/visible_paths.h). These paths stay visible, as do all that the fields above name.
  std::vector<std::string> visible_paths = {};
  // If set, the machine has these files in the place of `root` (container.h).
  std::shared_ptr<const Container> container = {};
  std::shared_ptr<SharedVolumes> shared_volumes = {};  // Null: the container shares nothing.
  std::function<void(const std::string& path)> on_open = {};
  // Its lines are in the machine's log under "program/NAME", or under "program" without a name.
  std::string name = {};
  // More host names, by the addresses in `hosts`.
  std::map<std::string, std::vector<std::string>> aliases = {};
  // Permission bits for some of the `files`. Unlike the others, these files are protected by them.
  std::map<std::string, std::uint32_t> modes = {};
  std::function<void()> on_background = {};
  // When this event is set, the program is killed as by SIGKILL.
  Event* kill = nullptr;
  std::function<bool(const Site& site, bool is_after)> on_site = {};
  // The program keeps its data in these. A file or dangling link of `root` in their way is removed.
  std::vector<std::string> data_directories = {};
  // It is told what the program does, after the callbacks above. It may be null.
  std::shared_ptr<Observer> observer = {};
  std::function<Duration()> shortest_sleep = {};
  // These directories exist from the start, and each is a partition of the machine's disk: it has a
  // device number of its own, and no rename or hard link crosses its border.
  std::vector<std::string> mount_points = {};
  Resources resources = {};  // Those of the program that boots a machine hold for all there.
  // Only that of the program that boots a machine is used. It may be null.
  std::shared_ptr<PortForwarding> port_forwarding = {};
  // These two are as in Observer.
  std::function<void(const ProcessCrash& crash)> on_process_crash = {};
  std::function<void()> on_host_trouble = {};
  // It counts the ids of processes and threads across the machine's kernels, so that a restarted
  // program gets a new id. If it is null, each kernel counts anew, as a container does.
  std::shared_ptr<int> used_ids = {};
};

// Returns the observer that the kernel uses: it calls the program's callbacks and its `observer`.
std::unique_ptr<Observer> observer_of(const Program& program);

class Kernel;

// Starts the kernel of `machine` with the root, files and host names of `settings`, unless it runs
// already. The files belong to the user of `settings`, whichever programs run later. The kernel and
// its files in memory last while the result is kept, also between programs. May suspend.
std::shared_ptr<Kernel> boot(Env& env, sim::Machine& machine, const Program& settings);

// Runs the program on `machine`, to which `env` belongs, until its first process ends. The others
// end with it. Suspends. The status is that of a shell: 128 and the signal's number for a killed
// process. Exit::why says how it was killed, or why it could not be started (status 127). Several
// programs may run on one machine at once; those with the same `root` share a kernel.
posix::Exit run(Env& env, sim::Machine& machine, const Program& program);

}  // namespace keelson::packaged
