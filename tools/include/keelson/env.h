// What a system needs to run both in the simulator and on real machines. Link keelson::sim or
// keelson::net. docs/testing/library.md is the tutorial.
//
// The system is handed an Env, and reaches clocks, sockets, files and randomness only through it.
// The same seed then gives the same run.
//
// * It has fibers in place of threads. A fiber runs until it waits, and only then does another one
//   run. So never hold a std::mutex across a wait.
// * A call that takes a Deadline may wait. Afterwards, other fibers may have changed anything.
// * A call that can fail returns a Result. `*result` on an error ends the run.
// * A write is durable only after sync() of its file. A created, renamed or removed name is durable
//   only after sync_directory() of its directory.
#pragma once

#include "core/base/bytes.h"          // Bytes, BytesView
#include "core/base/check.h"          // CHECK
#include "core/base/number.h"         // parse_number
#include "core/base/result.h"         // Result, Error, TRY
#include "core/runtime/disk.h"        // Disk, File, and all that they guarantee
#include "core/runtime/env.h"         // Env
#include "core/runtime/sync.h"        // Event, Queue, WaitQueue
#include "core/runtime/task_group.h"  // TaskGroup
