// Tested by tests/sim/kernel/debugger_test.py.
#include "tools/tester/packaged_debugger.h"

#include "sim/kernel/debugger/debugger.h"

namespace keelson::simulate {

namespace {

using packaged::Debugger;

class PackagedDebugger final : public ProcessDebugger {
 public:
  explicit PackagedDebugger(Debugger::Then then) : debugger_(then) {}
  bool stop(const std::string& machine) override { return debugger_.stop(machine); }
  void stop_at_crash() override { debugger_.stop_at_crash(); }

 private:
  Debugger debugger_;
};

}  // namespace

std::unique_ptr<ProcessDebugger> debug_packaged_programs(bool with_gdb) {
  return std::make_unique<PackagedDebugger>(with_gdb ? Debugger::Then::goes_to_gdb
                                                     : Debugger::Then::ends);
}

}  // namespace keelson::simulate
