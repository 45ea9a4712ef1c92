// Raft's messages and roles as a narrator names them.
#pragma once

#include "core/raft/messages.h"
#include "scenarios/base/narrator.h"

namespace keelson::scenarios {

MessageKind kind_of(const raft::Message& message);
Role role_of(raft::Role role);

}  // namespace keelson::scenarios
