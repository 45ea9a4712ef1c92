// The stories of this folder: one for each program.
#pragma once

#include "scenarios/base/scenario.h"

namespace keelson::linux_guests {

scenarios::Scenario raft_uv();
scenarios::Scenario dqlite();

}  // namespace keelson::linux_guests
