// Tested by tests/tools/test_places.py.
#include "sim/kernel/instruments/agents.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/syscall.h>

#include <algorithm>
#include <sstream>

#include "core/base/check.h"
#include "core/base/number.h"
#include "sim/kernel/code/authors.h"
#include "sim/kernel/code/code_file.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/instruments/process_code.h"
#include "sim/kernel/tracing/memory.h"

// The files of sim/kernel/agents, which lie in this library.
extern "C" const char _binary_java_places_so_start[], _binary_java_places_so_end[];
extern "C" const char _binary_node_places_js_start[], _binary_node_places_js_end[];
extern "C" const char _binary_python_places_py_start[], _binary_python_places_py_end[];
extern "C" const char _binary_python_stacks_py_start[], _binary_python_stacks_py_end[];

namespace keelson::packaged {

namespace {

constexpr std::uint32_t kAgentMark = 0x6b65;  // The upper half of a question's first argument.

bool provide_agent_file(Thread& thread, const std::string& path, BytesView content) {
  std::shared_ptr<Description> file;
  const Outcome opened =
      thread.kernel.files().open(thread, AT_FDCWD, path, O_WRONLY | O_CREAT | O_EXCL, 0555, file);
  if (opened < 0) return opened == -EEXIST;
  return file->write(thread, content) == static_cast<Outcome>(content.size());
}

// The script gets globals of its own, so the program's __main__ stays as it is.
std::string python_statement(std::string_view script) {
  CHECK(!script.contains("'''"));
  return fmt::format(
      "__import__('builtins').exec(__import__('builtins').compile(r'''{}''', '<keelson>', 'exec'), "
      "{{}})",
      script);
}

void run_python(Thread& thread, const std::string& statement, std::function<void()> then) {
  const auto run = find_runtime_function(thread.process, "PyRun_SimpleStringFlags");
  if (!run) return then();
  call_function(thread, *run, fmt::format("try: {}\nexcept Exception: pass\n", statement),
                std::move(then));
}

}  // namespace

bool takes_agent_option(const std::string& executable) {
  return executable.ends_with("/bin/java") || executable.ends_with("/bin/node") ||
         executable.ends_with("/bin/nodejs");
}

void add_agent_option(Thread& thread, const std::string& executable,
                      std::vector<std::string>& arguments) {
  CHECK(takes_agent_option(executable) && !arguments.empty());
  const bool is_java = executable.ends_with("java");
  const std::string path = fmt::format(
      "/dev/shm/.keelson-{}.{}", thread.process.credentials.user.files, is_java ? "so" : "cjs");
  const std::string option = (is_java ? "-agentpath:" : "--require=") + path;
  // A program may pass the option on by itself. Only one agent of a JVM can set breakpoints.
  const auto is_in_the_way = [&](const std::string& each) {
    return each == option || each.contains("jdwp") || each.ends_with("-permission");
  };
  const BytesView content =
      is_java ? BytesView(+_binary_java_places_so_start, +_binary_java_places_so_end)
              : BytesView(+_binary_node_places_js_start, +_binary_node_places_js_end);
  if (std::ranges::none_of(arguments, is_in_the_way) && provide_agent_file(thread, path, content)) {
    arguments.insert(arguments.begin() + 1, option);
  }
}

bool may_be_python(const std::string& path) {
  const std::string_view name = std::string_view(path).substr(path.rfind('/') + 1);
  return name.starts_with("python") || name.starts_with("libpython3");
}

Offsets python_thread_starts(CodeFile& file) {
  Offsets offsets;
  if (!file.find_function("PyUnicode_AsUTF8")) return offsets;  // Python 2 lacks it.
  for (const char* const name : {"PyThread_start_new_thread", "PyThread_start_joinable_thread"}) {
    if (const auto offset = file.find_function(name)) offsets.push_back(*offset);
  }
  return offsets;
}

void run_python_agent(Thread& thread, std::function<void()> then) {
  const std::string_view script(+_binary_python_places_py_start, +_binary_python_places_py_end);
  run_python(thread,
             fmt::format("__import__('sys').__dict__.get('_keelson_trace', lambda: {})()",
                         python_statement(script)),
             std::move(then));
}

void run_python_stack_dump(Thread& thread, const std::function<void()>& then) {
  const auto take_lock = find_runtime_function(thread.process, "PyGILState_Ensure");
  if (!take_lock) return then();
  call_function(thread, *take_lock, "", [&thread, then] {
    const std::string_view script(+_binary_python_stacks_py_start, +_binary_python_stacks_py_end);
    run_python(thread, python_statement(script), then);
  });
}

std::optional<AgentPlace> question_of_agent(const Thread& thread) {
  const Tracee& tracee = thread.tracee();
  const long call = tracee.call_number();
  if (call != SYS_read && call != SYS_getpriority) return std::nullopt;
  const auto arguments = tracee.call_arguments();
  if (static_cast<std::uint32_t>(arguments[0]) >> 16 != kAgentMark) return std::nullopt;
  const auto text = read_text(
      tracee, call == SYS_read ? arguments[1]
                               : (arguments[0] & 0xffff) << 32 | (arguments[1] & 0xffffffff));
  if (!text) return std::nullopt;
  std::istringstream fields(*text);
  AgentPlace place;
  std::string kind, number;
  for (std::string* const field : {&kind, &number, &place.part, &place.line.function}) {
    std::getline(fields, *field, '\t');
  }
  if (!std::getline(fields, place.line.file, '\0')) return std::nullopt;
  place.is_offer = kind == "offer";
  place.line.number = parse_number<int>(number).value_or(0);
  place.line.author = author_of_source(place.line.file);
  return place;
}

void answer_agent(Thread& thread, std::optional<Duration> wait, AgentOrder order) {
  constexpr long kUnitOfOrders = 1 << 29;
  CHECK(!wait || *wait >= Duration::zero());
  const long result = wait ? 1 + *wait / std::chrono::microseconds(1) : 0;
  thread.tracee().answer(std::min(result, kUnitOfOrders - 1) +
                         static_cast<long>(order) * kUnitOfOrders);
}

}  // namespace keelson::packaged
