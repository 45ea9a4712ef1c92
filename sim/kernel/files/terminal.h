// Pseudo-terminals: /dev/ptmx and /dev/pts. They echo, translate line ends and deliver whole lines.
// No terminal controls a session, so they send no signals, and lines cannot be edited.
#pragma once

#include <memory>

#include "sim/kernel/files/open_file.h"

namespace keelson::packaged {

// Major 5 and minor 2, and the major number of the files in /dev/pts.
constexpr std::uint64_t kTerminalMultiplexer = 0x502;
constexpr unsigned kTerminalDevices = 136;

// Opens the master of a new terminal, which gets a name in /dev/pts as long as that is open.
Outcome open_terminal_master(Thread& thread, const LinkPtr& link, int flags,
                             std::shared_ptr<Description>& opened);
// Opens the other end by its device file.
Outcome open_terminal(const LinkPtr& link, int flags, std::shared_ptr<Description>& opened);

}  // namespace keelson::packaged
