// Tested by tests/tools/test_hangs.py.
#include "scenarios/run/deployment/threads/hang_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "scenarios/run/deployment/threads/source_texts.h"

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
  return std::ranges::any_of(
      std::initializer_list<const char*>{"utex", "holds", " lock", "send", "semacquire",
                                         "WaitGroup", "write"},
      [&](const char* word) { return thread.state.find(word) != std::string::npos; });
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

}  // namespace keelson::programs
