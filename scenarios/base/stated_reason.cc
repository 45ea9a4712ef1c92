// Tested by tests/tools/simulate/printed_text_test.cc.
#include "scenarios/base/stated_reason.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <vector>

#include "core/base/text.h"
#include "scenarios/base/fingerprint.h"
#include "scenarios/base/printed_text.h"

namespace keelson::scenarios {

namespace {

// How C libraries, language runtimes and sanitizers begin their last words.
constexpr std::string_view kReasonMarks[] = {"Assertion",
                                             "assertion",
                                             "panic:",
                                             "panicked at",
                                             "PANIC",
                                             "fatal error",
                                             "what():",
                                             "SUMMARY: ",
                                             "Check failed",
                                             "CHECK failed",
                                             "TRAP: ",
                                             "Caused by: ",
                                             "Exception in thread",
                                             "terminate called"};
constexpr std::string_view kTraceback = "Traceback (most recent call last)";

// Returns "`d[k]`". The words of a raised error or of an assertion name their statement better.
std::string quoted_statement(std::string_view statement, std::string_view exception) {
  const std::string_view words = exception.substr(std::min(exception.find(':'), exception.size()));
  const bool is_deliberate = statement.starts_with("raise ") || statement.starts_with("assert");
  if (statement.empty() || (is_deliberate && !gist_of(words).empty())) return "";
  return fmt::format(" `{}`", statement);
}

// Python names the innermost call last, with its statement below, and then the exception.
StatedReason reason_in_traceback(std::span<const std::string_view> lines) {
  std::string file_and_line;
  std::string place;
  std::string_view statement;
  for (const std::string_view line : lines) {
    const std::vector<std::string_view> parts = nonblank_parts(line, "\",");
    if (parts.size() >= 3 && parts[0] == "File" && parts[2].starts_with("line ")) {
      file_and_line = fmt::format("{}:{}", parts[1], parts[2].substr(5));
      place = " at " + file_and_line;
      if (parts.size() > 3) place += fmt::format(" {}", parts[3]);
      statement = {};
      continue;
    }
    const std::string_view name = line.substr(0, line.find(':'));
    const auto is_capital = [](char letter) { return letter >= 'A' && letter <= 'Z'; };
    const bool is_class = name.find_first_of(" ([=") == std::string_view::npos &&
                          std::ranges::any_of(name, is_capital);
    if (is_class) {
      return {std::string(line), file_and_line.substr(file_and_line.rfind('/') + 1),
              fmt::format("{}{}{}", line, place, quoted_statement(statement, line))};
    }
    if (statement.empty()) statement = line;
  }
  return {};
}

// Returns " in Shop.add" for "at Shop.add(Shop.java:7)", and " in shop.Add" for "a/shop.Add(0x1)".
std::string function_in(std::string_view call) {
  if (call.starts_with("at ")) call.remove_prefix(3);
  const std::size_t arguments = call.rfind('(');
  if (arguments == std::string_view::npos) return "";
  call = without_margins(call.substr(0, arguments));
  return fmt::format(" in {}", call.substr(call.rfind('/') + 1));
}

// Rust prints its frames only with RUST_BACKTRACE, which must not change what the failure is.
std::vector<std::string_view> without_backtraces_of_rust(
    const std::vector<std::string_view>& lines) {
  std::vector<std::string_view> kept;
  bool is_inside = false;
  for (const std::string_view line : lines) {
    const std::size_t digits = line.find_first_not_of(kDecimalDigits);
    const bool is_frame = line.starts_with("at ") || (digits > 0 && digits == line.find(": "));
    // A long output has lost lines in its middle, so another line does not end the frames.
    is_inside = is_inside || line == "stack backtrace:";
    const bool is_of_rust = is_inside || (line.starts_with("at ") && line.contains(".rs:"));
    if (!is_frame || !is_of_rust) kept.push_back(line);
  }
  return kept;
}

// Go, Java and Node name the innermost call first, below the reason.
StatedReason with_place(std::span<const std::string_view> lines) {
  const std::string reason(lines.front());
  if (!place_in_word(reason).empty()) {
    // Rust has its message on a line of its own.
    const bool goes_on = reason.ends_with(':') && lines.size() > 1;
    const std::string words = goes_on ? fmt::format("{} {}", reason, lines[1]) : reason;
    return {words, place_in_line(reason), words};
  }
  for (std::size_t i = 1; i < lines.size(); ++i) {
    const std::string_view line = lines[i];
    const bool is_go = line.contains(".go:");
    if (!is_go && !line.starts_with("at ")) continue;
    if (line.contains("runtime/") || place_in_word(line).empty()) continue;
    std::string function = function_in(is_go ? lines[i - 1] : line);
    // All errors of Go's runtime read alike, so only the instruction tells them apart.
    if (!function.empty() && reason.contains("runtime error") && line.contains(" +0x")) {
      function += nonblank_parts(line.substr(line.rfind(" +0x")), " ").front();
    }
    return {reason, place_in_line(line),
            fmt::format("{} at {}{}", reason, place_in_word(line), function)};
  }
  return {reason, "", reason};
}

}  // namespace

std::string stated_reason(std::string_view output) {
  return reason_in(output).text;
}

StatedReason reason_in(std::string_view output) {
  const std::string text = printable_text(output);
  const std::vector<std::string_view> lines =
      without_backtraces_of_rust(nonblank_parts(text, "\n"));
  // The lines of a traceback may have marks of their own, such as AssertionError.
  std::size_t found = lines.size();
  for (std::size_t i = lines.size(); i-- > 0;) {
    if (lines[i].contains(kTraceback)) {
      StatedReason reason = reason_in_traceback(std::span(lines).subspan(i + 1));
      const bool is_last = found == lines.size() || reason.text.starts_with(lines[found]);
      if (is_last && !reason.text.empty()) return reason;
      break;
    }
    const auto is_in_line = [&](std::string_view mark) { return lines[i].contains(mark); };
    const bool is_frame = lines[i].starts_with("at ");
    if (found == lines.size() && !is_frame && std::ranges::any_of(kReasonMarks, is_in_line)) {
      found = i;
    }
  }
  if (found == lines.size()) return {};
  StatedReason reason = with_place(std::span(lines).subspan(found));
  // Rust names the place above a failed assertion.
  if (reason.place.empty() && found > 0 && lines[found - 1].contains("panicked at"))
    reason.place = place_in_line(lines[found - 1]);
  return reason;
}

FailureFacts facts_in(std::string_view output) {
  const StatedReason reason = reason_in(output);
  if (!reason.text.empty()) return {.place = reason.place, .reason = reason.words};
  const std::string last = last_line_of(output);
  return {.place = place_in_line(last), .reason = last};
}

std::string reason_suffix(std::string_view output) {
  const std::string reason = stated_reason(output);
  const std::string gist = gist_of(reason.empty() ? last_line_of(output) : reason);
  return gist.empty() ? "" : ": " + gist;
}

}  // namespace keelson::scenarios
