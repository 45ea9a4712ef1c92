// The line coverage of packaged programs. CoveredProgram has the lines of one program or library.
// Each basic block has a breakpoint until its lines have run. So coverage needs no special build,
// and survives a kill.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/base/line_coverage.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/run/deployment/threads/place_survey.h"

namespace keelson::programs {

class CoveredProgram : private EnteredFunctions {
 public:
  // Adds all its lines to the record, which outlives this object.
  CoveredProgram(const packaged::MappedCode& code, scenarios::LineRecord& record);

  bool has_lines() const { return !functions_.empty(); }
  packaged::Offsets open_places(const packaged::MappedCode& code, packaged::Offsets running);
  void note(packaged::Visit& visit);

 private:
  struct Line {
    std::uint64_t offset;  // Decoding makes a copy for each block, with the block's beginning.
    scenarios::SourceCoverage* source;
    int number;
    std::uint32_t bytes;
  };
  struct Function {
    std::vector<Line> lines;
    bool is_decoded = false;
  };

  bool watches_entry(packaged::CodeFile& file, const packaged::CodeFunction& function) override;
  packaged::Offsets places_of(packaged::CodeFile& file,
                              const packaged::CodeFunction& function) override;
  static void decode(const packaged::CodeFile& file, const packaged::CodeFunction& bounds,
                     Function& function);
  bool is_open(const Line& line) const { return line.source->lines[line.number] < record_.reach; }

  scenarios::LineRecord& record_;
  std::map<std::uint64_t, Function> functions_;  // By their beginning.
  packaged::Offsets cold_parts_;                 // Jumps enter these functions in the middle.
};

// CoverageWatcher: records the lines that run in one run's services, and in its tested command.
// Clients, health checks, compilers and installed libraries are left out.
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
