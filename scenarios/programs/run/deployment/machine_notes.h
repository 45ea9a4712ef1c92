// Tells the reader of a failure what the storm has done to the machine that the failure names. A
// program's own words rarely say that its disk was damaged, or that it is still shutting down.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "scenarios/base/report.h"
#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/run/deployment/output/printed.h"

namespace keelson::programs {

// LostFiles: remembers what power losses have done to the files of one machine. A server that
// cannot start seldom names the file that it misses.
// A disk has one tap, so this one also watches the logs.
class LostFiles final : public LogFiles {
 public:
  using LogFiles::LogFiles;

  bool watches_losses() const override { return true; }
  void on_loss(const std::string& path, const std::string& fate) override;
  void on_write(const sim::Machine& machine, const std::string& path, std::uint64_t offset,
                BytesView bytes) override;

  // Each line begins with a line end. The text is empty if nothing was lost.
  std::string as_text(const std::string& machine) const;

 private:
  struct Loss {
    std::string fate;
    bool is_rewritten = false;
  };
  std::map<std::string, Loss> losses_;  // By absolute path.
};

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

// Tells the reader of a failure that the scenario's file system has done what ext4 does not.
// Adds to the run's failure, if it has one and a power loss has gone beyond ext4.
void note_losses_beyond_ext4(scenarios::RunContext& context, const System& system);

}  // namespace keelson::programs
