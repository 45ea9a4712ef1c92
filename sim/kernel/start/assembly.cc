// Puts the parts of a kernel together. Tested by tests/sim/kernel/program_test.cc.
#include "core/base/check.h"
#include "sim/kernel/calls/dispatch.h"
#include "sim/kernel/calls/table.h"
#include "sim/kernel/container.h"
#include "sim/kernel/core/futexes.h"
#include "sim/kernel/core/hooks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/mappings.h"
#include "sim/kernel/instruments/process_code.h"
#include "sim/kernel/network/network_stack.h"
#include "sim/kernel/processes/system_v.h"
#include "sim/kernel/program.h"
#include "sim/machine.h"

namespace keelson::packaged {

namespace {

class AllLayers final : public UpperLayers {
 public:
  Outcome dispatch(Thread& thread, const Arguments& call) const override {
    return dispatch_call(thread, call);
  }
  std::string call_name(long number) const override { return name_of_call(number); }

  void on_fork(const Process& parent, Process& child, bool shares_memory) const override {
    child.mappings = shares_memory ? parent.mappings : std::make_shared<Mappings>(*parent.mappings);
    child.kernel.system_v().on_fork(parent.id, child.id);
  }
  void on_exec(Process& process) const override {
    process.mappings = std::make_shared<Mappings>();
    process.kernel.system_v().on_exec(process.id);
  }
  void on_end(Process& process) const override { process.kernel.system_v().on_end(process.id); }

  std::optional<MappedPlace> mapped_at(const Process& process,
                                       std::uint64_t address) const override {
    return process.mappings->find(address);
  }
  std::string source_of(const Thread& thread, bool unwinds) const override {
    return say_source(thread, unwinds);
  }
  std::string function_of(const Thread& thread) const override { return say_function(thread); }
  std::vector<SourceLine> stack_of(Thread& thread) const override {
    return Unwinder(loaded_code(thread.process)).stack_of(thread.tracee());
  }
};

const AllLayers kUpperLayers;

}  // namespace

Kernel::Kernel(Env& world, sim::Machine& its_machine, const Program& program)
    : env(world),
      machine(its_machine),
      host_name(program.container && !program.container->host_name.empty()
                    ? program.container->host_name
                    : its_machine.name()),
      hosts(program.hosts),
      root(program.root),
      resources(program.resources),
      clocks(world),
      upper(kUpperLayers),
      random_(world.random.stream("posix/getrandom")),
      used_ids_(program.used_ids ? program.used_ids : std::make_shared<int>()),
      changes_(world.scheduler),
      futexes_(std::make_unique<Futexes>()),
      system_v_(std::make_unique<SystemV>(*this)),
      fibers_(world.scheduler) {
  files_ = std::make_unique<FileSystem>(*this, program);
  network_ = std::make_unique<NetworkStack>(*this, &program);
  files_->proc_net = {.names = NetworkStack::proc_file_names(),
                      .text = [this](std::string_view name) { return network_->proc_file(name); }};
  files_->sys_class_net = network_->sys_files();
  if (DebugHooks* const debugger = DebugHooks::present()) debugger->on_begin(*this);
}

Kernel::~Kernel() {
  if (DebugHooks* const debugger = DebugHooks::present()) debugger->on_end(*this);
  CHECK(processes_.empty());
  is_ending_ = true;
  fibers_.stop();
  system_v_.reset();
  network_.reset();
  files_.reset();
}

}  // namespace keelson::packaged
