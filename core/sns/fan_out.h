// Copies a publication into the queues of its topic, each message exactly once.
//
// As a rule one batch holds all copies. If they are too many, the first batch also stores the
// publication and a cursor: the next subscription to serve. Each further batch moves the cursor, on
// condition that it is unchanged, and the last one removes both rows. So any node can go on, and
// the janitor does if the publishing node has failed.
//
// A topic has one such publication at a time. The next wide one, and any to a FIFO topic, first
// completes it, which keeps the order of message groups.
#pragma once

#include <functional>

#include "core/sns/envelope.h"

namespace keelson::api::sns {

Bytes publication_key(std::string_view topic);
Bytes cursor_key(std::string_view topic);

// Returns the token for a batch. The group that has the row `home` will keep it.
using TokenSource = std::function<Bytes(const Bytes& home)>;

// Commits `batch` with the first copies; from then on all copies are sure to arrive. Returns false,
// and has published nothing, if a condition failed. Suspends. Errors: those of the store.
Outcome<bool> fan_out(const Context& context, const Publication& publication, kv::Batch batch,
                      Deadline deadline, const TokenSource& next_token = nullptr);
// Does the same by ServiceStore::execute_once().
Outcome<bool> fan_out_once(const Context& context, const Publication& publication, kv::Batch batch,
                           SdkCall& call, Deadline deadline);

// Implements TopicService::finish_publications().
Outcome<bool> finish_abandoned(const Context& context);

}  // namespace keelson::api::sns
