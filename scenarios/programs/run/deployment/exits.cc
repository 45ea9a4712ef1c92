// Tested by tests/scenarios/programs/test_alive.py and
// tests/scenarios/programs/test_known_failures.py.
#include "scenarios/programs/run/deployment/exits.h"

#include <fmt/format.h>

#include <algorithm>
#include <csignal>
#include <sstream>
#include <vector>

#include "core/base/text.h"
#include "scenarios/base/fingerprint.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/programs/run/deployment/recording.h"
#include "scenarios/programs/run/deployment/threads/hang_report.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

constexpr Duration kLastWordsSpan = std::chrono::seconds(2);
constexpr std::size_t kMaxLastWordsBytes = std::size_t{256} << 10;

// Node.js, .NET and PHP mark an uncaught error like this. stated_reason() knows the others.
constexpr std::string_view kUncaughtMarks[] = {"\nNode.js v", "Unhandled exception",
                                               "Fatal error: Uncaught"};

// The marks below are in lower case.

// With these, a program says that it has a bug. No other word of the message can excuse that.
constexpr std::string_view kBugMarks[] = {"assert", "panic", "check failed", "fatal error",
                                          "trap: "};

// C libraries and runtimes say this when a program has misused memory, which is never on purpose.
constexpr std::string_view kMemoryMarks[] = {"double free",          "free(): ",
                                             "malloc(): ",           "realloc(): ",
                                             "munmap_chunk(): ",     "malloc_consolidate(): ",
                                             "malloc assertion",     "sysmalloc",
                                             "corrupted size",       "corrupted double-linked",
                                             "stack smashing",       "overflow detected",
                                             "segmentation fault",   "sigsegv",
                                             "sanitizer:",           "pure virtual method",
                                             "runtime error: ",      "concurrent map",
                                             "nullpointerexception", "nullreferenceexception",
                                             "index out of bounds",  "outofboundsexception",
                                             "stack overflow"};

constexpr std::string_view kDiskMarks[] = {
    "input/output error", "i/o error", "no space left", "disk is full",       "eio:", "enospc",
    "oserror:",           "ioerror:",  "ioexception:",  "syncfailedexception"};

// An exception comes from the network if the name of its type has one of these,
constexpr std::string_view kNetworkTypes[] = {
    "connect",  "timeout",     "socket",  "brokenpipe", "unavailable",   "urlerror",
    "gaierror", "unknownhost", "noroute", "rpcerror",   "incompleteread"};
// or if it quotes the operating system or a driver.
constexpr std::string_view kNetworkErrors[] = {"connection refused",
                                               "connection reset",
                                               "connection timed out",
                                               "broken pipe",
                                               "no route to host",
                                               "is unreachable",
                                               "name resolution",
                                               "econnre",
                                               "epipe",
                                               "etimedout",
                                               "ehostunreach",
                                               "eai_again",
                                               "socket hang up",
                                               "closed the connection",
                                               "connection to server",
                                               "connection terminated",
                                               "connection closed",
                                               "lost connection",
                                               "connection lost",
                                               "can't connect",
                                               "gone away",
                                               "unexpected eof",
                                               ": eof"};

constexpr std::string_view kErrorMarks[] = {"error", "fatal", "fail", "cannot", "could not"};

template <std::size_t kSize>
bool has_any(std::string_view text, const std::string_view (&marks)[kSize]) {
  return std::ranges::any_of(marks, [&](std::string_view mark) { return text.contains(mark); });
}

// The name of a type ends with "Error" or "Exception", or begins the reason, as in Python.
bool is_network_exception(const std::string& text) {
  std::istringstream words(text);
  bool is_first = true;
  for (std::string word; words >> word; is_first = false) {
    if (word.ends_with(':')) word.pop_back();
    const bool is_type = is_first || word.ends_with("Error") || word.ends_with("Exception");
    if (is_type && has_any(to_lower(word), kNetworkTypes)) return true;
  }
  return has_any(to_lower(text), kNetworkErrors);
}

// Returns up to `count` lines, the last one first.
std::vector<std::string> last_lines_in(std::string_view text, std::size_t count) {
  std::vector<std::string> lines;
  while (lines.size() < count && !text.empty()) {
    const std::size_t begin = text.rfind('\n') + 1;  // 0 for the first line.
    if (begin < text.size()) lines.emplace_back(text.substr(begin));
    text = text.substr(0, std::max<std::size_t>(begin, 1) - 1);
  }
  return lines;
}

// Returns the errors that a program has wrapped on purpose, in the forms of Python and Java.
std::string wrapped_errors_in(std::string_view last_words) {
  std::string errors;
  bool is_cause = false;
  for (const std::string& line : last_lines_in(last_words, 100)) {
    if (is_cause || line.starts_with("Caused by: ")) errors += "\n" + line;
    is_cause = line.starts_with("The above exception was the direct cause");
  }
  return errors;
}

bool admits_bug(const scenarios::StatedReason& reason) {
  return has_any(to_lower(reason.words), kBugMarks);
}

std::string base_name(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

}  // namespace

void LastWords::add(BytesView output, sim::TrueTime now) {
  while (!pieces_.empty() &&
         (pieces_.front().first + kLastWordsSpan < now || bytes_ > kMaxLastWordsBytes)) {
    bytes_ -= pieces_.front().second.size();
    pieces_.pop_front();
  }
  pieces_.emplace_back(now, output);
  bytes_ += output.size();
}

std::string LastWords::text(sim::TrueTime now) const {
  std::string text;
  for (const auto& [at, piece] : pieces_) {
    if (at + kLastWordsSpan >= now) text += piece;
  }
  return text;
}

std::string say_last_error(const std::string& error) {
  return error.empty() ? "" : "\n  the last error that it got: " + error;
}

std::string cause_suffix(std::string_view last_words) {
  std::string suffix = scenarios::reason_suffix(last_words);
  if (!scenarios::stated_reason(last_words).empty()) return suffix;
  for (const std::string& line : last_lines_in(last_words, 4)) {
    const std::string more = scenarios::reason_suffix(line);
    if (more != suffix && has_any(to_lower(line), kErrorMarks)) return suffix + more;
  }
  return suffix;
}

bool ends_with_network_error(std::string_view output) {
  return !admits_bug(scenarios::reason_in(output)) &&
         is_network_exception(scenarios::last_line_of(output));
}

scenarios::Signs signs_in(std::string_view last_words, int exit_code) {
  using scenarios::Sign;
  const scenarios::StatedReason reason = scenarios::reason_in(last_words);
  const bool is_uncaught = !reason.text.empty() || has_any(last_words, kUncaughtMarks);
  const std::string last_line = scenarios::last_line_of(last_words);
  const std::string error = !is_uncaught          ? last_line
                            : reason.text.empty() ? std::string(last_words)
                                                  : reason.words;
  const auto is_by = [&](std::initializer_list<int> signals) {
    return std::ranges::count(signals, exit_code - 128) > 0;
  };
  std::string last_lines = error;  // A handler of the signal may have printed a few more.
  for (const std::string& line :
       last_lines_in(last_words, exit_code == 0 || exit_code > 128 ? 100 : 1))
    last_lines += "\n" + line;
  std::string errors = error + wrapped_errors_in(last_words);  // A farewell may follow its cause.
  for (const std::string& line : last_lines_in(last_words, is_uncaught ? 0 : 2)) errors += line;
  scenarios::Finding read;
  read.note(Sign::uncaught, is_uncaught);
  read.note(Sign::admits_bug, admits_bug(reason) || is_by({SIGABRT, SIGILL, SIGTRAP}));
  read.note(Sign::memory_error,
            has_any(to_lower(last_lines), kMemoryMarks) || is_by({SIGSEGV, SIGBUS, SIGFPE}));
  read.note(Sign::blames_disk, has_any(to_lower(errors), kDiskMarks));
  read.note(Sign::blames_network, is_network_exception(error));
  read.note(Sign::killed, is_by({SIGHUP, SIGINT, SIGQUIT, SIGKILL, SIGTERM}));
  return read.signs;
}

void report_exit(scenarios::RunContext& context, const ErrorExit& exit, const System& system) {
  using scenarios::Sign;
  const std::string reason = scenarios::stated_reason(exit.last_words);
  const std::string what =
      fmt::format("{} ended by itself with exit code {}", exit.name, exit.code);
  const std::string gist = scenarios::reason_suffix(exit.last_words);
  scenarios::Finding finding(
      scenarios::promise::kProgram, fmt::format("exit code {}{}", exit.code, gist),
      fmt::format("{}{}{}{}{}{}", what, exit.last_error.empty() ? ", which no fault explains" : "",
                  reason.empty() ? "" : ": ", reason, exit.last_error, exit.last_lines),
      exit.facts, exit.signs);
  finding.signs.merge(signs_in(exit.last_words, exit.code));
  finding.note(Sign::exit);
  finding.note(Sign::after_fault, exit.follows_fault);
  finding.note(Sign::restart_policy, exit.service.has_restart_policy());
  if (!finding.has(Sign::restart_policy) && finding.has(Sign::disturbed)) {
    add_to_message(finding,
                   "\n  Its machine was just paused or slow, or its clock has jumped. If it exits "
                   "on purpose then, set `restart`.");
  }
  const scenarios::Rule rule = record_finding(system, finding);
  // Without a signal, only the moment says that an action has stopped it.
  const bool is_unsure = rule == scenarios::Rule::action && !finding.has(Sign::killed);
  if (rule != scenarios::Rule::restart && !is_unsure) return;
  context.report.warn(
      fmt::format("{}{}. {}", what, gist,
                  exit.service.restart == Restart::never
                      ? "It has no restart policy, so it stayed down until the fault phase ended."
                      : "It was restarted."));
}

std::string reason_for(const packaged::ProcessCrash& crash, const Printed& printed) {
  std::string reason = scenarios::stated_reason(printed.within(1s));
  // A program that calls abort() has just said why, or says nothing. An older line is unrelated.
  if (reason.empty() && crash.signal == "SIGABRT") {
    return scenarios::last_line_of(printed.within(10ms));
  }
  return reason;
}

std::string kind_of(const packaged::ProcessCrash& crash, const std::string& reason) {
  std::string kind = fmt::format("ended by {}: {}", crash.signal, base_name(crash.executable));
  for (const std::string& part : {crash.instruction, scenarios::gist_of(reason)}) {
    if (!part.empty()) kind += ": " + part;
  }
  return kind;
}

void add_facts_of(const packaged::ProcessCrash& crash, scenarios::FailureFacts& facts) {
  facts.program = crash.executable;
  facts.signal = crash.signal;
  if (crash.unwind) {
    for (const packaged::SourceLine& frame : telling_frames(crash.unwind())) {
      facts.stack.push_back(frame_as_text(frame));
      const bool is_own_line = frame.author == packaged::Author::user && frame.number > 0;
      if (is_own_line && facts.place.empty()) facts.place = frame.brief();
    }
  }
  if (facts.place.empty()) facts.place = crash.instruction;
}

}  // namespace keelson::programs
