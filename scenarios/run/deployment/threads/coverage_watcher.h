// CoverageWatcher: records the lines that run in one run's services, and in its tested command.
// Clients, health checks, compilers and installed libraries are left out.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "scenarios/run/deployment/threads/covered_program.h"
#include "scenarios/system/system.h"

namespace keelson::programs {

class CoverageWatcher final : public packaged::PlaceWatcher {
 public:
  // The arguments outlive this object.
  CoverageWatcher(const System& system, scenarios::LineRecord& record);

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  bool watches_file(const std::string& path) const override;
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  bool only_notes_visits() const override { return true; }

 private:
  using Programs = std::map<std::shared_ptr<packaged::CodeFile>, CoveredProgram>;
  struct Process {
    std::string command_line;
    bool is_watched = false;
  };

  bool is_subject(const packaged::WatchedThread& thread) const;
  CoveredProgram& program_of(const packaged::MappedCode& code);

  const System& system_;
  scenarios::LineRecord& record_;
  std::shared_ptr<Programs> programs_;
  std::map<std::pair<const sim::Machine*, int>, Process> processes_;
};

}  // namespace keelson::programs
