// Tested by tests/tools/test_hangs.py.
#include "scenarios/programs/run/deployment/threads/hang_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>

#include "core/base/number.h"
#include "scenarios/programs/run/deployment/threads/source_texts.h"
#include "sim/kernel/code/authors.h"

namespace keelson::programs {

namespace {

constexpr std::size_t kMaxShownProcesses = 8;
constexpr std::size_t kMaxShownStacks = 12;
constexpr std::size_t kMaxShownFrames = 6;
// Once the stacks of a process have so many lines, each further one gets a single line.
constexpr std::ptrdiff_t kLinesOfWholeStacks = 10;

std::string stack_as_text(const packaged::ThreadState& thread, SourceTexts& texts) {
  std::string text = thread.state;
  bool has_source = false;
  for (const packaged::SourceLine& frame : telling_frames(thread.stack)) {
    text += "\n      " + frame_as_text(frame);
    if (frame.author != packaged::Author::user || std::exchange(has_source, true)) continue;
    if (const std::string source = texts.text_of(frame); !source.empty()) text += ": " + source;
  }
  return text;
}

std::string stack_as_line(const packaged::ThreadState& thread) {
  const std::vector<packaged::SourceLine> frames = telling_frames(thread.stack);
  if (frames.empty()) return thread.state;
  const packaged::SourceLine own = std::ranges::min(frames, {}, &packaged::SourceLine::author);
  return thread.state + ": " + frame_as_text(own);
}

// Idle threads wait for work, too. They seldom wait for a lock, or to hand something over.
bool is_suspect(const packaged::ThreadState& thread) {
  return std::ranges::any_of(std::initializer_list<const char*>{"utex", "holds", " lock", "send",
                                                                "semacquire", "WaitGroup", "write"},
                             [&](const char* word) { return thread.state.contains(word); });
}

std::set<std::string> waiting_functions(const std::vector<packaged::ThreadState>& threads) {
  std::set<std::string> all;
  std::set<std::string> suspects;
  for (const packaged::ThreadState& thread : threads) {
    const auto own =
        std::ranges::find(thread.stack, packaged::Author::user, &packaged::SourceLine::author);
    if (own == thread.stack.end() || own->function.empty()) continue;
    // The first thread of a test program only waits for the test.
    if (own->function.ends_with("::main") || own->function == "main.main") continue;
    (is_suspect(thread) ? suspects : all).insert(own->function);
  }
  return suspects.empty() ? all : suspects;
}

std::string threads_as_text(std::vector<packaged::ThreadState> threads) {
  std::stable_partition(threads.begin(), threads.end(), is_suspect);
  SourceTexts texts;
  std::vector<std::pair<const packaged::ThreadState*, std::string>> firsts;  // With its stack.
  std::map<std::string, std::size_t> counts;
  for (const packaged::ThreadState& thread : threads) {
    const std::string stack = stack_as_text(thread, texts);
    if (++counts[stack] == 1) firsts.emplace_back(&thread, stack);
  }
  firsts.resize(std::min(firsts.size(), kMaxShownStacks));
  std::string text;
  std::size_t left = threads.size();
  for (const auto& [thread, stack] : firsts) {
    const std::size_t alike = counts[stack] - 1;
    const bool has_room = std::ranges::count(text, '\n') < kLinesOfWholeStacks;
    text += fmt::format("\n    {}{} {}", thread->name,
                        alike > 0 ? fmt::format(" (like {} more)", alike) : "",
                        has_room ? stack : stack_as_line(*thread));
    left -= counts[stack];
  }
  return left == 0 ? text : fmt::format("{}\n    {} more are not shown", text, left);
}

std::string circle_as_text(const std::vector<std::string>& circle) {
  if (circle.empty()) return "";
  return fmt::format("\n  each of these threads waits for the next: {} -> {}",
                     fmt::join(circle, " -> "), circle.front());
}

std::string title_of_process(const packaged::ProcessState& process) {
  return fmt::format("\n  process {} ({})", process.id,
                     process.executable.substr(process.executable.rfind('/') + 1));
}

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
  if (frame.function.contains("$$Lambda")) frame.author = packaged::Author::runtime;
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
    } else if (line.contains("java.lang.Thread.State: ")) {
      thread->state = "is in the state " + text_after(line, "State: ", " ");
    } else if (line.starts_with("\tat ")) {
      thread->stack.push_back(java_frame(line));
    } else if ((line.starts_with("\t- waiting") || line.starts_with("\t- parking")) &&
               line.ends_with(')')) {
      thread->state = "waits for " + text_after(line, "(", ")");
    } else if (line.contains("which is held by")) {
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

HangReport::HangReport(const sim::Machine& machine, const Matters& matters) : machine_(machine) {
  for (packaged::ProcessState& process : packaged::inspect_processes(machine)) {
    (matters(process) ? processes_ : bystanders_).push_back(std::move(process));
  }
  std::stable_partition(processes_.begin(), processes_.end(), [](const auto& each) {
    return std::ranges::any_of(each.threads, is_suspect);
  });
  for (; processes_.size() > kMaxShownProcesses; processes_.pop_back()) {
    bystanders_.push_back(processes_.back());
  }
  if (const auto standstill = packaged::find_standstill(machine)) {
    for (const int id : standstill->circle) circle_.push_back(fmt::format("thread {}", id));
  }
}

bool HangReport::ask_runtimes() const {
  bool has_asked = false;
  for (const packaged::ProcessState& process : processes_) {
    if (process.runtime == packaged::Runtime::native) continue;
    packaged::ask_for_stacks(machine_, process.id);
    has_asked = true;
  }
  return has_asked;
}

ExplainedHang HangReport::explain() const {
  ExplainedHang hang{.lines = circle_as_text(circle_)};
  std::map<int, std::string> dumps = packaged::stack_dumps(machine_);
  for (const packaged::ProcessState& process : processes_) {
    RuntimeStacks own = read_runtime_stacks(process.runtime, dumps[process.id]);
    // A circle in native code is not in the runtime's stacks.
    if (own.threads.empty() || has_circle()) {
      own.threads.insert(own.threads.end(), process.threads.begin(), process.threads.end());
    }
    hang.lines +=
        circle_as_text(own.circle) + title_of_process(process) + ":" + threads_as_text(own.threads);
    hang.tests.insert(hang.tests.end(), own.tests.begin(), own.tests.end());
    hang.functions.merge(waiting_functions(own.threads));
    hang.has_suspect |= std::ranges::any_of(own.threads, is_suspect);
  }
  for (std::size_t i = 0; i < std::min(bystanders_.size(), 2 * kMaxShownProcesses); ++i) {
    hang.lines += title_of_process(bystanders_[i]) + " " + bystanders_[i].threads.front().state;
  }
  return hang;
}

ExplainedHang explain_panic(const std::string& dump) {
  const RuntimeStacks own = read_runtime_stacks(packaged::Runtime::go, dump);
  if (own.threads.empty()) return {};
  return {.lines = "\n  the goroutines at its end:" + threads_as_text(own.threads),
          .tests = own.tests,
          .functions = waiting_functions(own.threads)};
}

std::vector<packaged::SourceLine> telling_frames(std::vector<packaged::SourceLine> stack) {
  using packaged::SourceLine;
  std::erase_if(stack,
                [](const SourceLine& each) { return each.function.starts_with("runtime."); });
  if (stack.empty()) return stack;
  const packaged::Author best = std::ranges::min(stack, {}, &SourceLine::author).author;
  const auto first = std::ranges::find(stack, best, &SourceLine::author);
  std::vector<SourceLine> kept;
  if (first != stack.begin() && !std::prev(first)->function.empty())
    kept.push_back(*std::prev(first));
  std::copy_if(first, stack.end(), std::back_inserter(kept),
               [&](const SourceLine& each) { return each.author == best; });
  kept.resize(std::min(kept.size(), kMaxShownFrames));
  return kept;
}

std::string frame_as_text(const packaged::SourceLine& frame) {
  return fmt::format("{}{}at {}", frame.function, frame.function.empty() ? "" : " ", frame.brief());
}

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
