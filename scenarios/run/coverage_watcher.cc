// Tested by tests/tools/test_coverage.py.
#include "scenarios/run/coverage_watcher.h"

#include <algorithm>

#include "scenarios/run/command/processes.h"
#include "scenarios/stage/printed_text.h"
#include "sim/kernel/code/authors.h"
#include "sim/machine.h"

namespace keelson::programs {

namespace {

std::string name_in_coverage(std::string_view path) {
  return scenarios::printable_text(path.substr(path.rfind('/') + 1));
}

}  // namespace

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
