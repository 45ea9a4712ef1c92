// Tested by tests/scenarios/programs/test_alive.py.
#include "scenarios/run/deployment/exits.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <vector>

#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/promise_table.h"

namespace keelson::programs {

namespace {

constexpr Duration kLastWordsSpan = std::chrono::seconds(2);
constexpr std::size_t kMaxLastWordsBytes = std::size_t{256} << 10;

// Node.js, .NET and PHP mark an uncaught error like this. stated_reason() knows the others.
constexpr std::string_view kUncaughtMarks[] = {"\nNode.js v", "Unhandled exception",
                                               "Fatal error: Uncaught"};

// The marks below are in lower case.

// With these, a program says that it has a bug. No other word of the message can excuse that.
constexpr std::string_view kBugMarks[] = {"assert", "panic", "check failed", "fatal error",
                                          "trap: "};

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
                                               "can't connect"};

// A program that exits on purpose with one of these in its last line gets no warning.
constexpr std::string_view kPeerMarks[] = {"connect",   "econn",    "epipe",       "broken pipe",
                                           "timed out", "timeout",  "timedout",    "deadline",
                                           "unreach",   "no route", "unavailable", "unexpected eof",
                                           ": eof",     "resolve",  "leader",      "quorum"};

template <std::size_t kSize>
bool has_any(std::string_view text, const std::string_view (&marks)[kSize]) {
  return std::ranges::any_of(
      marks, [&](std::string_view mark) { return text.find(mark) != std::string_view::npos; });
}

// The name of a type ends with "Error" or "Exception", or begins the reason, as in Python.
bool is_network_exception(const std::string& text) {
  std::istringstream words(text);
  bool is_first = true;
  for (std::string word; words >> word; is_first = false) {
    if (word.ends_with(':')) word.pop_back();
    const bool is_type = is_first || word.ends_with("Error") || word.ends_with("Exception");
    if (is_type && has_any(scenarios::in_lower_case(word), kNetworkTypes)) return true;
  }
  return has_any(scenarios::in_lower_case(text), kNetworkErrors);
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

bool admits_bug(const scenarios::StatedReason& reason) {
  return has_any(scenarios::in_lower_case(reason.words), kBugMarks);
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

std::string cause_suffix(std::string_view last_words) {
  constexpr std::string_view kErrorMarks[] = {"error", "fatal", "fail", "cannot", "could not"};
  std::string suffix = scenarios::reason_suffix(last_words);
  if (!scenarios::stated_reason(last_words).empty()) return suffix;
  for (const std::string& line : last_lines_in(last_words, 4)) {
    const std::string more = scenarios::reason_suffix(line);
    if (more != suffix && has_any(scenarios::in_lower_case(line), kErrorMarks))
      return suffix + more;
  }
  return suffix;
}

bool ends_with_network_error(std::string_view output) {
  return !admits_bug(scenarios::reason_in(output)) &&
         is_network_exception(scenarios::last_line_of(output));
}

void report_exit(scenarios::RunContext& context, const ErrorExit& exit) {
  const scenarios::StatedReason reason = scenarios::reason_in(exit.last_words);
  const bool is_uncaught = !reason.text.empty() || has_any(exit.last_words, kUncaughtMarks);
  const bool has_lost_peer =
      is_uncaught
          ? !admits_bug(reason) &&
                is_network_exception(reason.text.empty() ? exit.last_words : reason.words)
          : has_any(scenarios::in_lower_case(scenarios::last_line_of(exit.last_words)), kPeerMarks);
  const std::string what =
      fmt::format("{} ended by itself with exit code {}", exit.name, exit.code);
  const std::string gist = scenarios::reason_suffix(exit.last_words);
  // A service that may retry at its start can still be doing so when the storm begins.
  const bool has_no_excuse = !exit.follows_fault && !exit.service.may_exit_at_start;
  if ((is_uncaught && !has_lost_peer) || has_no_excuse) {
    return context.fail(scenarios::promise::kProgram,
                        fmt::format("exit code {}{}", exit.code, gist),
                        fmt::format("{}, which no fault explains{}{}{}", what,
                                    reason.text.empty() ? "" : ": ", reason.text, exit.last_lines),
                        exit.facts);
  }
  if (exit.service.restart == Restart::never) {
    context.report.warn(fmt::format(
        "{}{}. It has no restart policy, so it stayed down until the storm ended.", what, gist));
  } else if (is_uncaught || !has_lost_peer || !exit.follows_fault) {
    context.report.warn(fmt::format("{}{}. It was restarted.", what, gist));
  }
}

}  // namespace keelson::programs
