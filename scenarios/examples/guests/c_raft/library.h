// C-Raft's own header, which does not say for itself that it is C.
#pragma once

extern "C" {
#include <raft.h>
}
