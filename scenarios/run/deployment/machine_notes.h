// Tells the reader of a failure what the storm has done to the machine that the failure names. A
// program's own words rarely say that its disk was damaged, or that it is still shutting down.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "scenarios/run/deployment/lost_files.h"
#include "scenarios/stage/report.h"

namespace keelson::programs {

class Supervisor;

// If a client, a workload or a check has failed, this adds the last words of the services that are
// down. Where the failure is that no answer came, their causes join its fingerprint.
void note_dead_services(scenarios::Report& report, const std::deque<Supervisor>& nodes);

// If no answer came, this adds the last words of the services that still run.
void note_silent_services(scenarios::Report& report, const std::deque<Supervisor>& nodes);

// The message of a failed start ends with the last lines of all services. This adds them as facts.
void note_output_of_services(scenarios::Report& report, const std::deque<Supervisor>& nodes);

// If a program of the user's has found something wrong, this adds the last of the `losses`.
void note_lost_messages(scenarios::Report& report, const std::vector<std::string>& losses);

// These add to the run's failure if it is about the machine.

// This one also adds to a wrong history. REQUIRES: the report's evidence is complete.
void note_damaged_disk(scenarios::Report& report, const std::string& machine);
void note_unfinished_stop(scenarios::Report& report, const std::string& machine);

// True if a service has exited by itself, and is not up again.
bool has_dead_service(const Supervisor& node);
// Names the files that the machine has lost, if it may be down because of them.
void note_lost_files(scenarios::Report& report, const Supervisor& node, const LostFiles& files);

}  // namespace keelson::programs
