// Where two runs of one seed part, for a report that they did.
#pragma once

#include <cstdint>
#include <string>

#include "tools/engine/workers/event_trace.h"
#include "tools/engine/workers/job.h"
#include "tools/engine/workers/outcome.h"

namespace keelson::simulate {

// Runs the job in a new process, so that the outcome has all events and choices.
Outcome run_with_events(Job job);
EventTrace trace_of(Outcome outcome);

// Runs the seed again, in pairs, until two runs differ. Returns lines that name the first system
// call that does, or the first event if there is none.
std::string describe_divergence(const ScenarioSpec& scenario, std::uint64_t seed,
                                const Policy& policy);

// The lines for these two runs; empty if they are the same.
std::string describe_divergence(const EventTrace& one, const EventTrace& other);

// Names what this computer lacks for repeating runs of the scenario. Each line begins with "\n".
std::string describe_host(const ScenarioSpec& scenario);

}  // namespace keelson::simulate
