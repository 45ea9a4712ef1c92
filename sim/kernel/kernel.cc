// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/kernel.h"

#include <csignal>
#include <utility>

#include "core/base/check.h"
#include "sim/attached_disk.h"
#include "sim/kernel/debugger/debugger.h"

namespace keelson::packaged {

Kernel::Kernel(Env& world, sim::Machine& its_machine, const Program& its_program,
               const posix::Surroundings& its_surroundings)
    : posix::Kernel(world, its_surroundings),
      machine(its_machine),
      program(its_program),
      clocks(world),
      twins(*this),
      files(*this, its_program.root),
      ended_(world.scheduler),
      fibers_(world.scheduler) {
  auto* const disk = dynamic_cast<sim::AttachedDisk*>(&world.disk);
  CHECK(disk != nullptr);
  disk->set_write_unit(kPageBytes);
  if (Debugger* const debugger = Debugger::present()) debugger->on_begin(*this);
}

Kernel::~Kernel() {
  if (Debugger* const debugger = Debugger::present()) debugger->on_end(*this);
}

posix::Exit Kernel::run() {
  CHECK(!processes_.empty());
  fibers_.spawn("stop", [this] {
    (void)env.stop_requested.wait(Deadline::never());
    siginfo_t about = {};
    about.si_signo = SIGTERM;
    if (!processes_.empty()) processes_.begin()->second->signal(SIGTERM, about);
  });
  (void)ended_.wait(Deadline::never());
  fibers_.stop();
  return std::move(exit_);
}

Process& Kernel::add_process(const Process* parent) {
  const int id = next_id();
  auto& process = processes_[id];
  CHECK(process == nullptr);
  process = std::make_unique<Process>(*this, id, parent == nullptr ? 1 : parent->id);
  return *process;
}

Process* Kernel::find_process(int id) {
  const auto found = processes_.find(id);
  return found == processes_.end() ? nullptr : found->second.get();
}

void Kernel::give_up(std::string why) {
  CHECK(!processes_.empty());
  processes_.begin()->second->end(SIGSYS, std::move(why));
}

void Kernel::on_end(Process& process) {
  CHECK(process.has_ended());
  if (Debugger* const debugger = Debugger::present()) debugger->on_end(process);
  if (&process == processes_.begin()->second.get()) {
    const int status = process.wait_status();
    const int signal = status & 0x7f;
    exit_ = {.status = signal != 0 ? 128 + signal : status >> 8 & 0xff, .why = process.why()};
    ended_.set();
    return;
  }
  // Its children have nobody who waits for them any more.
  for (auto next = processes_.begin(); next != processes_.end();) {
    Process& child = *next->second;
    ++next;
    if (child.parent != process.id) continue;
    child.parent = 1;
    if (child.has_ended()) forget(child.id);
  }
  Process* const parent = find_process(process.parent);
  if (parent == nullptr || parent->has_ended()) return forget(process.id);
  siginfo_t about = {};
  about.si_signo = SIGCHLD;
  about.si_pid = process.id;
  const int status = process.wait_status();
  about.si_code = (status & 0x7f) != 0 ? CLD_KILLED : CLD_EXITED;
  about.si_status = (status & 0x7f) != 0 ? status & 0x7f : status >> 8;
  parent->signal(SIGCHLD, about);
  changed();
}

}  // namespace keelson::packaged
