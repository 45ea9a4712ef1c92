// What a scenario may do to the kernel of a running machine, without running a program there.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "sim/true_time.h"

namespace keelson::sim {
class Machine;
}  // namespace keelson::sim

namespace keelson::packaged {

// Returns the TCP ports on which the processes of the programs with this Program::name listen for
// other machines. It leaves out ports that the kernel chose, as they differ at the next start.
std::set<std::uint16_t> listening_ports(const sim::Machine& machine, const std::string& program);

// Returns when the program whose system call began last has last got an error of the disk.
std::optional<sim::TrueTime> disk_error_of_caller(const sim::Machine& machine);

// Syncs a file or directory, if it exists. Suspends the calling fiber, which belongs to the
// machine.
void sync_path(const sim::Machine& machine, const std::string& path);

}  // namespace keelson::packaged
