// Tested by tests/tools/test_coverage.py.
#include "scenarios/programs/run/covered_program.h"

#include <fnmatch.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "scenarios/base/printed_text.h"
#include "scenarios/programs/run/processes.h"
#include "sim/kernel/code/authors.h"
#include "sim/kernel/code/code_file.h"
#include "sim/kernel/code/instructions.h"
#include "sim/kernel/code/own_functions.h"
#include "sim/machine.h"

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

std::string name_in_coverage(std::string_view path) {
  return scenarios::printable_text(path.substr(path.rfind('/') + 1));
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
    if (symbol.contains(".cold")) cold_parts_.push_back(function.begin);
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

CoverageWatcher::CoverageWatcher(const System& system, scenarios::LineRecord& record)
    : system_(system), record_(record) {
  // Seeds without faults also differ from each other, by their requests and random numbers.
  if (system.faults.empty() && system.script.empty() && system.actions.empty() &&
      (!system.aws || system.aws->faults.empty()))
    record.reach = scenarios::Reach::without_faults;
  if (!record.watcher.has_value()) record.watcher = std::make_shared<Programs>();
  programs_ = std::any_cast<std::shared_ptr<Programs>>(record.watcher);
  // A command may compile new programs in each run. The kernel keeps only so many files open.
  std::erase_if(*programs_, [](const auto& each) { return each.first.use_count() == 1; });
}

std::uint64_t CoverageWatcher::round_for(const packaged::WatchedThread& thread) {
  Process& known = processes_[{&thread.machine, thread.process.id}];
  if (known.command_line != thread.process.command_line) {
    known = {std::string(thread.process.command_line), is_subject(thread)};
    const std::string path(thread.process.executable);
    if (known.is_watched && packaged::author_of_binary(path) == packaged::Author::runtime) {
      record_.seen.interpreters.insert(name_in_coverage(path));
    }
  }
  return known.is_watched ? 1 : 0;
}

bool CoverageWatcher::is_subject(const packaged::WatchedThread& thread) const {
  const auto host = std::ranges::find(system_.machines, thread.machine.name(), &Host::name);
  if (host == system_.machines.end()) return false;
  if (std::ranges::count(host->services, thread.program, &Service::name) > 0) return true;
  return system_.search && host->services.empty() &&
         !CommandProcesses(host->program.working_directory)
              .is_tool(thread.process.executable, thread.process.command_line);
}

bool CoverageWatcher::watches_file(const std::string& path) const {
  return packaged::author_of_binary(path) == packaged::Author::user;
}

CoveredProgram& CoverageWatcher::program_of(const packaged::MappedCode& code) {
  return programs_->try_emplace(code.file, code, record_).first->second;
}

packaged::Offsets CoverageWatcher::places_in(const packaged::MappedCode& code,
                                             const packaged::Offsets& running) {
  CoveredProgram& program = program_of(code);
  if (program.has_lines()) return program.open_places(code, running);
  record_.seen.without_lines.insert(name_in_coverage(code.path));
  return {};
}

CoverageWatcher::Next CoverageWatcher::on_visit(packaged::Visit& visit) {
  program_of(visit.code).note(visit);
  return Next::remove;
}

}  // namespace keelson::programs
