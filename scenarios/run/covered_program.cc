// Tested by tests/tools/test_coverage.py.
#include "scenarios/run/covered_program.h"

#include <fnmatch.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "scenarios/stage/printed_text.h"
#include "sim/kernel/code/code_file.h"
#include "sim/kernel/code/instructions.h"
#include "sim/kernel/code/own_functions.h"
#include "sim/kernel/code/symbol_names.h"

namespace keelson::programs {

namespace {

// A #line directive can name any number, and each one below it takes a byte.
constexpr int kLastCoveredLine = 1 << 20;

// Closures, and the pieces that compilers make, count as a part of the function around them.
bool is_whole_function(const std::string& symbol) {
  constexpr const char* kPieces[] = {"*.cold*",     "*.part.[0-9]*", "*.func[0-9]*",
                                     "*wrap[0-9]*", "*-range[0-9]*", "_ZZ*",
                                     "*closure$*",  "_GLOBAL_*",     ""};
  return std::ranges::none_of(
      kPieces, [&](const char* pattern) { return fnmatch(pattern, symbol.c_str(), 0) == 0; });
}

std::string as_one_printable_line(const std::string& text) {
  std::string line = scenarios::printable_text(text);
  std::ranges::replace(line, '\n', '?');
  return line;
}

}  // namespace

CoveredProgram::CoveredProgram(const packaged::MappedCode& code, scenarios::LineRecord& record)
    : record_(record) {
  std::map<const char*, scenarios::SourceCoverage*> sources;
  const auto source_of = [&](const packaged::Statement& statement) {
    scenarios::SourceCoverage*& source = sources[statement.file.data()];
    if (source != nullptr) return source;
    const std::string path = std::filesystem::path(statement.file).lexically_normal();
    source = &record.seen.sources[as_one_printable_line(path)];
    record.changed.insert(source);
    return source;
  };
  packaged::for_each_own_function(code, [&](const auto& function, const auto& statements) {
    std::vector<Line>& lines = functions_[function.begin].lines;
    for (const packaged::Statement& each : statements) {
      if (each.line > kLastCoveredLine) continue;
      lines.push_back({each.address, source_of(each), each.line, each.bytes});
      std::vector<scenarios::Reach>& known = lines.back().source->lines;
      if (std::ssize(known) <= each.line) known.resize(each.line + 1);
      known[each.line] = std::max(known[each.line], scenarios::Reach::never);
    }
    const std::string symbol(function.symbol);
    if (symbol.find(".cold") != std::string::npos) cold_parts_.push_back(function.begin);
    if (lines.empty() || lines[0].offset != function.begin || !is_whole_function(symbol)) return;
    lines[0].source->add_function(lines[0].number,
                                  as_one_printable_line(packaged::readable_name(symbol)));
  });
}

packaged::Offsets CoveredProgram::open_places(const packaged::MappedCode& code,
                                              packaged::Offsets running) {
  running.insert(running.end(), cold_parts_.begin(), cold_parts_.end());
  return places_in(code, running);
}

void CoveredProgram::note(packaged::Visit& visit) {
  if (!on_visit(visit)) return;
  const Function& function = functions_.at(visit.code.file->function_at(visit.offset)->begin);
  for (const Line& line : function.lines) {
    if (line.offset != visit.offset || !is_open(line)) continue;
    line.source->lines[line.number] = record_.reach;
    record_.changed.insert(line.source);
  }
}

bool CoveredProgram::watches_entry(packaged::CodeFile& /*file*/,
                                   const packaged::CodeFunction& function) {
  return functions_.contains(function.begin);
}

packaged::Offsets CoveredProgram::places_of(packaged::CodeFile& file,
                                            const packaged::CodeFunction& function) {
  packaged::Offsets places;
  const auto found = functions_.find(function.begin);
  if (found == functions_.end()) return places;
  if (!std::exchange(found->second.is_decoded, true)) decode(file, function, found->second);
  for (const Line& line : found->second.lines) {
    const bool is_listed = !places.empty() && places.back() == line.offset;
    if (!is_listed && is_open(line)) places.push_back(line.offset);
  }
  return places;
}

// A row of a line table can lie inside an instruction, so only decoded offsets get breakpoints.
void CoveredProgram::decode(const packaged::CodeFile& file, const packaged::CodeFunction& bounds,
                            Function& function) {
  packaged::Offsets labels;
  for (const Line& line : function.lines) labels.push_back(line.offset - bounds.begin);
  const packaged::Offsets blocks = packaged::find_blocks(
      file.code_at(bounds.begin).substr(0, bounds.end - bounds.begin), labels);
  if (blocks.empty()) {
    // Only the entry is safe to watch.
    std::erase_if(function.lines, [&](const Line& line) { return line.offset != bounds.begin; });
    return;
  }
  for (Line line : std::exchange(function.lines, {})) {
    const std::uint64_t begin = line.offset - bounds.begin;
    for (auto block = std::prev(std::ranges::upper_bound(blocks, begin));
         block != blocks.end() && *block < begin + line.bytes; ++block) {
      line.offset = bounds.begin + *block;
      function.lines.push_back(line);
    }
  }
}

}  // namespace keelson::programs
