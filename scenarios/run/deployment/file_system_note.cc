// Tested by tests/scenarios/programs/test_file_system.py.
#include "scenarios/run/deployment/file_system_note.h"

#include <fmt/format.h>

#include "sim/disk/sim_disk.h"
#include "sim/machine.h"

namespace keelson::programs {

void note_losses_beyond_ext4(scenarios::RunContext& context, const System& system) {
  const bool is_posix = system.file_system == sim::FileSystemType::posix;
  for (const auto& machine : context.world.machines()) {
    const auto& loss = machine->disk().beyond_ext4();
    if (!loss) continue;
    context.report.add_to_failure(fmt::format(
        "; a power loss of {} needed {}, since ext4 does not do this: {}", machine->name(),
        is_posix ? "file_system = \"posix\"" : "lose_names = true", *loss));
    return;
  }
}

}  // namespace keelson::programs
