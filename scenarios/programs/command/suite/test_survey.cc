// Tested by tests/tools/test_suite_parts.py and test_built_files.py.
#include "scenarios/programs/command/suite/test_survey.h"

#include <algorithm>
#include <fstream>
#include <utility>

#include "scenarios/programs/command/test_filter.h"
#include "sim/kernel/code/code_file.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::programs {

namespace {

constexpr std::string_view kStartOfGoroutine = "runtime.newproc";
constexpr std::string_view kStartOfGoTest = "testing.tRunner";

bool holds_code(const std::string& path, const sim::SimDisk& disk) {
  constexpr const char* kNames[] = {"*.py",  "*.[jt]s", "*.[jt]sx", "*.[cm]js", "*.class",
                                    "*.jar", "*.rb",    "*.sh",     "*.a",      "*.wasm",
                                    "*.lua", "*.p[lm]", "*.php",    "*.go"};
  const sim::FileBytes* const file = disk.visible_file(path.substr(1));
  if (file == nullptr) return false;
  const Bytes start = file->read(0, std::min<std::uint64_t>(file->size(), 4));
  return matches_any(path, kNames) || start == "\177ELF" || start.starts_with("#!");
}

// Other programs may be named like a test of Go, whose linker puts a note near the file's start.
bool is_built_by_go(const std::string& path) {
  const sim::TripwireLifted lifted;  // The program is an input of the run.
  std::string start(8192, ' ');
  std::ifstream(path).read(start.data(), std::ssize(start));
  return start.contains(std::string_view("\4\0\0\0Go\0\0", 8));
}

}  // namespace

TestList Survey::list_of(const std::string& format, bool of_files) const {
  for (const TestList& list : lists) {
    if (list.format == format && list.is_of_files == of_files) return list;
  }
  return {};
}

TestSurvey::TestSurvey(const SurveyOrder& order, const packaged::Program& command,
                       const sim::SimDisk& disk, const PlaceScope::Test& is_subject,
                       bool counts_threads)
    : ScopedWatcher({is_subject, is_subject}),
      order_(order),
      command_(command),
      disk_(disk),
      counts_threads_(counts_threads),
      processes_(command.working_directory),
      survey_{.changes = order.changes} {
  if (order.store != nullptr) build_.emplace(disk, *order.store);
  if (order.lists_tests) of_command_ = TestLister::all_of(order.format, counts_threads);
}

std::optional<std::size_t> TestSurvey::program_of(const packaged::CallingProcess& process) {
  const auto [known, is_new] = programs_.try_emplace(process.id);
  if (is_new) known->second = programs_[process.parent];
  return known->second;
}

std::span<TestLister> TestSurvey::listers_of(const packaged::CallingProcess& process) {
  const std::optional<std::size_t> program = program_of(process);
  return program ? std::span(of_programs_).subspan(*program, 1) : std::span(of_command_);
}

void TestSurvey::before_exec(const packaged::WatchedThread& thread,
                             std::vector<std::string>& arguments) {
  if (!order_.lists_tests || !order_.format.empty() || thread.program != "command" ||
      !processes_.is_started_by_launchers(thread.process) || processes_.has_run("ctest"))
    return;
  const std::string path(thread.process.executable);
  if (path.ends_with(".test") && !processes_.has_run("go") && !is_built_by_go(path)) return;
  const std::vector<std::string> more = arguments_to_name_tests(path, arguments);
  arguments.insert(arguments.end(), more.begin(), more.end());
  added_arguments_[thread.process.id] = more.size();
  survey_.has_added_arguments |= !more.empty();
}

void TestSurvey::on_execution(const packaged::Execution& execution) {
  if (!build_ || program_of(execution.process)) return;
  TestProgram* const program = survey_.programs.note(execution, command_, processes_, disk_);
  if (program == nullptr) return;
  const int process = execution.process.id;
  program->arguments.resize(program->arguments.size() - added_arguments_[process]);
  program->files = build_->built_for(program->path);
  first_processes_.insert(process);
  programs_[process] = of_programs_.size();
  of_programs_.push_back(TestLister::all_of(program->format, counts_threads_).front());
  outputs_.emplace_back();
}

void TestSurvey::on_output(int descriptor, std::string_view bytes) {
  for (TestLister& lister : of_command_) round_ += lister.on_output(descriptor, bytes) ? 1 : 0;
}

bool TestSurvey::watches_output_of(int process) const {
  return first_processes_.contains(process);
}

void TestSurvey::on_output_of(int process, std::string_view bytes) {
  const std::optional<std::size_t> program = programs_[process];
  if (!program) return;
  outputs_[*program].add(1, bytes);
  if (of_programs_[*program].on_output(1, bytes)) ++round_;
  if (on_output_of_program) on_output_of_program();
}

std::vector<TestResults::Test> TestSurvey::running_tests() const {
  std::vector<TestResults::Test> all;
  for (const TestOutput& output : outputs_)
    std::ranges::move(output.running(), std::back_inserter(all));
  return all;
}

void TestSurvey::on_call(const packaged::Caller& caller, std::uint64_t requests_so_far,
                         std::size_t starts_so_far) {
  const CommandProcesses::Known& process = processes_.meet(caller.process);
  const std::optional<std::size_t> program = program_of(caller.process);
  if (program && first_processes_.contains(caller.process.id))
    survey_.programs.have_overlapped |= process.is_job || *program + 1 < of_programs_.size();
  const bool has_sent_request = std::exchange(requests_, requests_so_far) != requests_so_far;
  for (TestLister& lister : listers_of(caller.process)) {
    lister.on_call(caller.thread_id, process.is_tool, has_sent_request, starts_so_far);
    for (const std::string& path : changes_of_call_) lister.on_change(path);
  }
  for (const std::string& path : std::exchange(changes_of_call_, {})) {
    if (build_) build_->on_change(path, program.has_value());
    // A test of ctest may be a compiler.
    if (!process.only_waits || process.has_working_ancestor || processes_.has_run("ctest"))
      written_by_tests_[path] |= program.has_value();
  }
}

// Rust runs its tests at the same time. That cannot be switched off in a baseline, since the seeds
// would then not know the places at which those tests race.
TestList TestSurvey::finished(TestLister& lister) const {
  TestList list = lister.finish();
  list.is_usable = order_.lists_tests && (list.format != "cargo" || !order_.format.empty());
  for (ListedTest& test : list.tests)
    test.reaches_change |= list.is_of_files && order_.changes.contains(test.file);
  return list;
}

Survey TestSurvey::finish() {
  for (TestLister& lister : of_command_) {
    if (TestList list = finished(lister); !list.tests.empty())
      survey_.lists.push_back(std::move(list));
  }
  for (std::size_t i = 0; i < of_programs_.size(); ++i)
    survey_.programs.all[i].list = finished(of_programs_[i]);
  for (const auto& [path, is_by_program] : written_by_tests_) {
    if ((is_by_program || of_programs_.empty()) && holds_code(path, disk_))
      survey_.code_from_tests.insert(path);
  }
  if (build_) {
    survey_.caches = build_->caches();
    survey_.has_mixed_file = build_->has_mixed_file();
  }
  survey_.programs.hide_from_each_other();
  return survey_;
}

std::uint64_t TestSurvey::round_for(const packaged::WatchedThread& thread) {
  const bool has_places = order_.format == "Go" || thread.process.executable.ends_with(".test") ||
                          !order_.changes.empty();
  return order_.lists_tests && has_places && scope_.is_subject(thread) ? round_ : 0;
}

bool TestSurvey::watches_file(const std::string& path) const {
  return packaged::author_of_binary(path) == packaged::Author::user;
}

packaged::Offsets TestSurvey::places_in(const packaged::MappedCode& code,
                                        const packaged::Offsets& /*running*/) {
  std::set<std::uint64_t> offsets;
  for (const auto& [file, lines] : order_.changes) {
    for (const int line : lines) {
      for (const std::uint64_t each : code.file->offsets_of(file, line)) offsets.insert(each);
    }
  }
  for (const packaged::CodeFunction& function : code.file->functions()) {
    if (function.symbol == kStartOfGoroutine || function.symbol == kStartOfGoTest)
      offsets.insert(function.begin);
  }
  return {offsets.begin(), offsets.end()};
}

TestSurvey::Next TestSurvey::on_visit(packaged::Visit& visit) {
  const std::string_view function = visit.code.file->function_at(visit.offset)->symbol;
  Next next = Next::remove;
  for (TestLister& lister : listers_of(visit.thread().process)) {
    if (function != kStartOfGoroutine && function != kStartOfGoTest) {
      lister.on_changed_line(focus_near(*visit.code.file, visit.offset));
    } else if (lister.count_goroutines(function == kStartOfGoroutine ? 1 : -1)) {
      next = Next::keep;
    }
  }
  return next;
}

bool TestSurvey::wants_agent(const packaged::WatchedThread& thread) {
  // A baseline has the agents of the search for races.
  return !order_.format.empty() && counts_threads_ && ScopedWatcher::wants_agent(thread);
}

std::optional<Duration> TestSurvey::on_agent(const packaged::WatchedThread& thread,
                                             const packaged::AgentPlace& place) {
  for (const auto& [file, lines] : order_.changes) {
    if (!lines.contains(place.line.number) || !packaged::is_same_source(place.line.file, file))
      continue;
    for (TestLister& lister : listers_of(thread.process))
      lister.on_changed_line(focus_at(place.line));
  }
  return std::nullopt;
}

}  // namespace keelson::programs
