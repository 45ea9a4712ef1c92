// The summary of a command is short enough to be stored twice (core/storage/wal_outline.h). If the
// command is lost, it tells a recovery which keys may have changed.
#pragma once

#include "core/base/bytes.h"

namespace keelson::kv {

// The summary of a batch or a Prepare is a command of that kind, without values. Only a Prepare
// keeps its conditions. It is not to be applied. Another command is its own summary, unless it is
// long: then it has none. Releases up to 0.9.0 leave out all conditions, and a batch's token.
void append_summary(Bytes& out, BytesView command);

}  // namespace keelson::kv
