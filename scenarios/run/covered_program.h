// CoveredProgram: the lines of one program or library. Each basic block has a breakpoint until its
// lines have run. So coverage needs no special build, and survives a kill.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "scenarios/run/deployment/threads/entered_functions.h"
#include "scenarios/stage/line_coverage.h"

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

}  // namespace keelson::programs
