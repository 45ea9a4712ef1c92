// What packaged programs cost on simulated machines while they idle.
//
//   keelson-packaged-bench FILE.toml [SECONDS]
//
// The file describes the system (docs/testing/scenario-file.md); its clients do not ask anything.
// Prints one line of JSON: the virtual seconds that pass in a second of the processor. That counts
// what the simulator and the program use, without the start of the program; null: nothing.
#include <fmt/format.h>
#include <sys/resource.h>

#include <cstdlib>
#include <string>
#include <vector>

#include "scenarios/programs/readers/toml/system_file.h"
#include "scenarios/programs/run/deployment/prepared.h"
#include "sim/choices.h"
#include "sim/disk/sim_disk.h"
#include "sim/kernel/program.h"
#include "sim/machine.h"
#include "sim/tripwire/tripwire.h"
#include "sim/world.h"

namespace keelson::bench {
namespace {

using std::chrono::seconds;

[[noreturn]] void give_up(const std::string& why) {
  fmt::print(stderr, "{}\n", why);
  std::exit(1);
}

double processor_seconds() {
  double sum = 0;
  for (const auto who : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
    rusage usage = {};
    getrusage(who, &usage);
    for (const timeval& time : {usage.ru_utime, usage.ru_stime}) {
      sum += static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
    }
  }
  return sum;
}

// Runs the machines for so long, and returns what that cost. Their processes count when they have
// ended.
double cost_of(const std::vector<programs::Host>& hosts, programs::PreparedDisks& disks,
               seconds span) {
  const double before = processor_seconds();
  {
    sim::Choices choices(1);
    sim::World world(choices);
    for (const programs::Host& host : hosts) {
      sim::Machine& machine = world.add_machine(host.name);
      packaged::Program program = host.program;
      for (const programs::Host& each : hosts) program.hosts[each.address] = each.name;
      const auto content = disks.of(host);
      if (!content) give_up(content.error().message);
      machine.disk().fill(*content);
      machine.start([&machine, program](Env& env) {
        const posix::Exit exit = packaged::run(env, machine, program);
        give_up(fmt::format("{} ended with status {}: {}", program.path, exit.status, exit.why));
      });
    }
    const sim::TripwireArmed armed;  // As in keelson-sim, where it makes system calls faster.
    world.run_for(span);
  }
  return processor_seconds() - before;
}

int run(int count, char** arguments) {
  const std::string path = count > 1 ? arguments[1] : "";
  const seconds span(count > 2 ? std::atol(arguments[2]) : 100);
  if (path.empty() || span <= seconds(0)) {
    fmt::print(stderr, "usage: keelson-packaged-bench FILE.toml [SECONDS]\n");
    return 2;
  }
  const auto system = programs::read_system(path);
  if (!system) give_up(system.error().message);
  programs::PreparedDisks disks;
  for (const programs::Host& host : system->machines) (void)disks.of(host);
  constexpr seconds kStart(5);
  const double start = cost_of(system->machines, disks, kStart);
  const double cost = cost_of(system->machines, disks, kStart + span) - start;
  // Some programs make no call while they idle.
  constexpr double kLeastMeasured = 0.02;
  const std::string speed = cost < kLeastMeasured
                                ? "null"
                                : fmt::format("{:.0f}", static_cast<double>(span.count()) / cost);
  fmt::print("{{\"system\": \"{}\", \"virtual_seconds_a_second\": {}, \"start_ms\": {:.0f}}}\n",
             path, speed, start * 1000);
  return 0;
}

}  // namespace
}  // namespace keelson::bench

int main(int count, char** arguments) {
  return keelson::bench::run(count, arguments);
}
