// Notes whether a program was in trouble with a peer, so that its exit can be judged by that.
//
// Only a connection that the program has opened leads to a peer that it may need. A server must
// outlive its clients.
#pragma once

#include <functional>
#include <string>

#include "sim/kernel/core/calls.h"
#include "sim/kernel/core/job.h"

namespace keelson::packaged {

// A process may be killed while it waits in the call, so this comes before each call.
void note_waiting_for_peers(Thread& thread, const Arguments& call);
// `say` describes the error of the call.
void note_answer_of_peer(Thread& thread, const Arguments& call, Outcome outcome,
                         sim::TrueTime began, const std::function<std::string(Outcome)>& say);
// Fills in `peer_error` and `silent_peers` of the exit of a job that ends now.
void note_trouble_at_exit(Job& job, sim::TrueTime now);

}  // namespace keelson::packaged
