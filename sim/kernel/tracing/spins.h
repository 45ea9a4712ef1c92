// Spins: loops in which a thread waits for others without a system call.
//
// One thread runs at a time, so such a loop would go on for ever. A thread that has been silent for
// a while is looked at step by step. If its registers and all memory that its process has written
// come to be what they were before, only another thread can free it. It is then left at the lowest
// address of its loop, which does not depend on when somebody looked, and others run.
#pragma once

#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

// REQUIRES: the thread has stopped between two instructions.
bool is_spinning(Tracee& tracee);

}  // namespace keelson::packaged
