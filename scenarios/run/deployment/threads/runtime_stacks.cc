// Tested by tests/tools/test_hangs.py.
#include "scenarios/run/deployment/threads/runtime_stacks.h"

#include <algorithm>
#include <sstream>

#include "core/base/number.h"
#include "sim/kernel/code/authors.h"

namespace keelson::programs {

namespace {

using DumpLines = std::vector<std::string>;

// Returns the text after the first `begin`, up to the first of the letters `ends`.
std::string text_after(const std::string& line, std::string_view begin, std::string_view ends) {
  const std::size_t found = line.find(begin);
  if (found == std::string::npos) return "";
  const std::size_t at = found + begin.size();
  return line.substr(at, line.find_first_of(ends, at) - at);
}

// `place` is like "bank.go:14", and more may follow after a blank.
packaged::SourceLine frame_at(const std::string& place, std::string function) {
  const std::size_t colon = std::min(place.rfind(':'), place.size());
  return {.file = place.substr(0, colon),
          .number = parse_number<int>(text_after(place.substr(colon), ":", " ")).value_or(0),
          .function = std::move(function)};
}

std::string root_of_go(const DumpLines& lines) {
  for (const std::string& line : lines) {
    for (const char* const file :
         {"/runtime/proc.go:", "/testing/testing.go:", "/runtime/sema.go:"}) {
      const std::size_t at = line.find(file);
      if (at != std::string::npos) return line.substr(1, at);
    }
  }
  return "";
}

// A subtest's function is like "shop.TestSell.func1".
void note_go_test(const std::vector<packaged::SourceLine>& stack, std::vector<std::string>& tests) {
  const auto function = &packaged::SourceLine::function;
  const auto runner = std::ranges::find(stack, "testing.tRunner", function);
  if (runner == stack.end() || runner == stack.begin() ||
      std::ranges::count(stack, "testing.(*T).Parallel", function) > 0) {
    return;
  }
  const std::string name = text_after(std::prev(runner)->function, ".", ".");
  if (name.starts_with("Test") && std::ranges::count(tests, name) == 0) tests.push_back(name);
}

RuntimeStacks read_goroutines(const DumpLines& lines) {
  RuntimeStacks read;
  const std::string root = root_of_go(lines);
  std::string call;
  for (const std::string& line : lines) {
    if (line.starts_with("goroutine ") && line.ends_with("]:")) {
      read.threads.push_back({"goroutine " + text_after(line, " ", " "),
                              "is in the state '" + text_after(line, "[", ",]") + "'"});
    } else if (line.starts_with('\t') && call.ends_with(')') && !read.threads.empty()) {
      call.resize(std::min(call.rfind('('), call.size()));
      packaged::SourceLine frame = frame_at(line.substr(1), call.substr(call.rfind('/') + 1));
      frame.author = packaged::author_of_go(call, frame.file, root);
      read.threads.back().stack.push_back(std::move(frame));
    }
    call = line;
  }
  for (const packaged::ThreadState& each : read.threads) note_go_test(each.stack, read.tests);
  return read;
}

packaged::SourceLine java_frame(const std::string& line) {
  const std::string place = text_after(line, "(", ")");
  packaged::SourceLine frame =
      frame_at(place.substr(place.rfind('/') + 1), text_after(line, "at ", "("));
  if (place.starts_with("java.") || place.starts_with("jdk."))
    frame.author = packaged::Author::runtime;
  if (frame.function.find("$$Lambda") != std::string::npos)
    frame.author = packaged::Author::runtime;
  std::string folder = frame.function.substr(0, frame.function.rfind('.'));
  std::ranges::replace(folder, '.', '/');
  frame.file.insert(0, folder.substr(0, folder.rfind('/') + 1));
  return frame;
}

// The JVM's account of a deadlock follows the threads, and names them again.
RuntimeStacks read_java_threads(const DumpLines& lines) {
  RuntimeStacks read;
  packaged::ThreadState ignored;
  packaged::ThreadState* thread = &ignored;
  for (const std::string& line : lines) {
    const std::string name = "thread \"" + text_after(line, "\"", "\"") + '"';
    if (line.starts_with("Java stack information")) break;
    if (line.starts_with('"') && line.ends_with("\":")) {
      const auto found = std::ranges::find(read.threads, name, &packaged::ThreadState::name);
      thread = found != read.threads.end() ? &*found : &ignored;
      read.circle.push_back(name);
    } else if (line.starts_with('"')) {
      thread = &read.threads.emplace_back(packaged::ThreadState{name});
    } else if (line.find("java.lang.Thread.State: ") != std::string::npos) {
      thread->state = "is in the state " + text_after(line, "State: ", " ");
    } else if (line.starts_with("\tat ")) {
      thread->stack.push_back(java_frame(line));
    } else if ((line.starts_with("\t- waiting") || line.starts_with("\t- parking")) &&
               line.ends_with(')')) {
      thread->state = "waits for " + text_after(line, "(", ")");
    } else if (line.find("which is held by") != std::string::npos) {
      thread->state += ", which " + name + " holds";
      // The account may begin with threads that only wait for the circle.
      const auto first = std::ranges::find(read.circle, name);
      if (first != read.circle.end()) read.circle.erase(read.circle.begin(), first);
    }
  }
  return read;
}

// sim/kernel/agents/python_stacks.py writes this format.
RuntimeStacks read_python_threads(const DumpLines& lines) {
  RuntimeStacks read;
  for (const std::string& line : lines) {
    if (line.starts_with("thread") || line.starts_with("task "))
      read.threads.push_back({line, "waits"});
    if (!line.starts_with('\t') || read.threads.empty()) continue;
    const std::string file = line.substr(line.rfind('\t') + 1);
    read.threads.back().stack.push_back(
        {.file = file,
         .number = parse_number<int>(text_after(line, "\t", "\t")).value_or(0),
         .function = text_after(line.substr(1), "\t", "\t"),
         .author = packaged::author_of_source(file)});
  }
  return read;
}

}  // namespace

RuntimeStacks read_runtime_stacks(packaged::Runtime runtime, const std::string& dump) {
  DumpLines lines;
  std::istringstream text(dump);
  for (std::string line; std::getline(text, line);) lines.push_back(line);
  RuntimeStacks read = runtime == packaged::Runtime::go     ? read_goroutines(lines)
                       : runtime == packaged::Runtime::java ? read_java_threads(lines)
                                                            : read_python_threads(lines);
  std::erase_if(read.threads, [](const packaged::ThreadState& thread) {
    return std::ranges::all_of(
        thread.stack, [](const auto& frame) { return frame.author == packaged::Author::runtime; });
  });
  return read;
}

}  // namespace keelson::programs
