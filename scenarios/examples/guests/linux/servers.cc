#include "scenarios/examples/guests/linux/servers.h"

#include <fmt/format.h>

namespace keelson::linux_guests {

namespace {

using scenarios::FaultKind;
using namespace std::chrono_literals;

constexpr Duration kSpan = 5s;
constexpr int kEndedBySigterm = 143;  // Before the program said what to do then.

scenarios::FaultPlan draw_plan(sim::Choices& choices) {
  scenarios::FaultProfile profile;
  for (const FaultKind kind :
       {FaultKind::full_disk, FaultKind::read_error, FaultKind::write_error, FaultKind::sync_error,
        FaultKind::rot, FaultKind::misdirected_write, FaultKind::misplaced_block,
        FaultKind::wiped_disk, FaultKind::step_wall_clock, FaultKind::cut_clients}) {
    profile.set(kind, 0);
  }
  profile.election_timeout = 500ms;
  return draw_fault_plan_in_time(choices, kServers, kSpan, profile);
}

}  // namespace

std::string host_of(std::size_t server) {
  return fmt::format("n{}", server + 1);
}
std::string number_of(std::size_t server) {
  return fmt::format("10.0.0.{}", server + 1);
}

Servers::Servers(RunContext& context, posix::Program& program,
                 const std::function<std::vector<std::string>(std::size_t server)>& arguments)
    : context_(context) {
  posix::Surroundings around;
  for (std::size_t server = 0; server < kServers; ++server) {
    around.hosts[number_of(server)] = host_of(server);
  }
  for (std::size_t server = 0; server < kServers; ++server) {
    sim::Machine& machine = context.world.add_machine(host_of(server));
    machines_.push_back(&machine);
    around.host = machine.name();
    machine.start([&context, &program, &machine, around, words = arguments(server)](Env& env) {
      const posix::Exit exit = program.run(env, machine.heap(), around, words);
      const bool was_ended = exit.status >= 127 && !exit.why.empty();
      if (was_ended && exit.status != kEndedBySigterm) context.fail("program", exit.why);
      if (exit.status != 0) env.process.fail_stop(fmt::format("exit {}", exit.status));
    });
  }
}

void Servers::disturb(const std::function<std::optional<std::size_t>()>& leader) {
  scenarios::NemesisTargets targets{.nodes = machines_};
  targets.leader = leader;
  nemesis_.emplace(context_.world, std::move(targets), draw_plan(context_.choices));
  nemesis_->start();
  context_.run_for(kSpan);
  nemesis_->heal_everything();
}

}  // namespace keelson::linux_guests
