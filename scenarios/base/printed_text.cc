// Tested by tests/tools/simulate/printed_text_test.cc.
#include "scenarios/base/printed_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <cctype>
#include <span>
#include <vector>

#include "core/base/text.h"

namespace keelson::scenarios {

namespace {

constexpr std::size_t kMaxGistBytes = 240;
constexpr std::string_view kDigits = "0123456789";
constexpr std::size_t kNone = std::string_view::npos;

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

bool has_text(std::string_view text, std::string_view part) {
  return text.find(part) != kNone;
}

// Returns the size of the escape sequence (ECMA-48) at the start of `text`, or 0.
std::size_t size_of_escape(std::string_view text) {
  if (text.size() < 2 || text[0] != '\x1b') return 0;
  if (text[1] == ']') {  // A title or a link. It ends with a bell, or with the next sequence.
    const std::size_t end = text.find_first_of("\a\x1b\n", 2);
    return end == kNone ? 0 : end + (text[end] == '\a' ? 1 : 0);
  }
  const bool has_parameters = text[1] == '[';
  std::size_t end = has_parameters ? 2 : 1;
  while (end < text.size() && text[end] >= ' ' && text[end] <= (has_parameters ? '?' : '/')) ++end;
  return end < text.size() && text[end] > ' ' && text[end] <= '~' ? end + 1 : 0;
}

// Returns the size of the printable character at the start of `text`, or 0.
std::size_t size_of_printable(std::string_view text) {
  namespace utf = boost::locale::utf;
  const char* end = text.data();
  const utf::code_point code = utf::utf_traits<char>::decode(end, text.data() + text.size());
  const bool is_control =
      (code < ' ' && code != '\n' && code != '\t') || (code >= 0x7f && code < 0xa0);
  const bool xml_lacks_it = code == 0xfffe || code == 0xffff;
  if (code == utf::illegal || code == utf::incomplete || is_control || xml_lacks_it) return 0;
  return static_cast<std::size_t>(end - text.data());
}

// Returns the parts between `separators` that are not blank, without their margins.
std::vector<std::string_view> parts_of(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find_first_of(separators, begin), text.size());
    const std::string_view part = without_margins(text.substr(begin, end - begin));
    if (!part.empty()) parts.push_back(part);
    begin = end + 1;
  }
  return parts;
}

// Returns "server.c:41" for "(src/server.c:41:7):", or nothing. An address has no letter after its
// last dot, and a host's name with a port is as constant as a place.
std::string_view place_in(std::string_view word) {
  for (std::size_t colon = word.find(':'); colon != kNone; colon = word.find(':', colon + 1)) {
    const std::size_t end = std::min(word.find_first_not_of(kDigits, colon + 1), word.size());
    const std::size_t dot = word.substr(0, colon).find_last_not_of("abcdefghijklmnopqrstuvwxyz");
    if (end == colon + 1 || dot == kNone || word[dot] != '.' || dot + 1 == colon) continue;
    const std::size_t begin = word.find_last_of("/([\"'=", dot) + 1;  // 0 without one.
    return word.substr(begin, end - begin);
  }
  return {};
}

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
    const std::vector<std::string_view> parts = parts_of(line, "\",");
    if (parts.size() >= 3 && parts[0] == "File" && parts[2].starts_with("line ")) {
      file_and_line = fmt::format("{}:{}", parts[1], parts[2].substr(5));
      place = " at " + file_and_line;
      if (parts.size() > 3) place += fmt::format(" {}", parts[3]);
      statement = {};
      continue;
    }
    const std::string_view name = line.substr(0, line.find(':'));
    const auto is_capital = [](char letter) { return letter >= 'A' && letter <= 'Z'; };
    const bool is_class =
        name.find_first_of(" ([=") == kNone && std::ranges::any_of(name, is_capital);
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
  if (arguments == kNone) return "";
  call = without_margins(call.substr(0, arguments));
  return fmt::format(" in {}", call.substr(call.rfind('/') + 1));
}

// Rust prints its frames only with RUST_BACKTRACE, which must not change what the failure is.
std::vector<std::string_view> without_backtraces_of_rust(
    const std::vector<std::string_view>& lines) {
  std::vector<std::string_view> kept;
  bool is_inside = false;
  for (const std::string_view line : lines) {
    const std::size_t digits = line.find_first_not_of(kDigits);
    const bool is_frame = line.starts_with("at ") || (digits > 0 && digits == line.find(": "));
    // A long output has lost lines in its middle, so another line does not end the frames.
    is_inside = is_inside || line == "stack backtrace:";
    const bool is_of_rust = is_inside || (line.starts_with("at ") && has_text(line, ".rs:"));
    if (!is_frame || !is_of_rust) kept.push_back(line);
  }
  return kept;
}

// Go, Java and Node name the innermost call first, below the reason.
StatedReason with_place(std::span<const std::string_view> lines) {
  const std::string reason(lines.front());
  if (!place_in(reason).empty()) {
    // Rust has its message on a line of its own.
    const bool goes_on = reason.ends_with(':') && lines.size() > 1;
    const std::string words = goes_on ? fmt::format("{} {}", reason, lines[1]) : reason;
    return {words, place_in_line(reason), words};
  }
  for (std::size_t i = 1; i < lines.size(); ++i) {
    const std::string_view line = lines[i];
    const bool is_go = has_text(line, ".go:");
    if (!is_go && !line.starts_with("at ")) continue;
    if (has_text(line, "runtime/") || place_in(line).empty()) continue;
    std::string function = function_in(is_go ? lines[i - 1] : line);
    // All errors of Go's runtime read alike, so only the instruction tells them apart.
    if (!function.empty() && has_text(reason, "runtime error") && has_text(line, " +0x")) {
      function += parts_of(line.substr(line.rfind(" +0x")), " ").front();
    }
    return {reason, place_in_line(line),
            fmt::format("{} at {}{}", reason, place_in(line), function)};
  }
  return {reason, "", reason};
}

// A quote counts only at the start of a word, so that "can't" is none.
std::string without_quoted(std::string_view line) {
  std::string rest;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const bool begins_word = i == 0 || has_text(" =([", line.substr(i - 1, 1));
    const bool opens = begins_word && (line[i] == '\'' || line[i] == '"');
    const std::size_t close = opens ? line.find(line[i], i + 1) : kNone;
    // A log in JSON or logfmt quotes its whole message, which is no value.
    if (close == kNone || has_text(line.substr(i, close - i), " ")) {
      rest += line[i];
    } else {
      i = close;
    }
  }
  return rest;
}

// Returns the condition of a failed assertion. It is source text, so its numbers are no values.
std::string_view condition_in(std::string_view line) {
  constexpr std::pair<std::string_view, std::string_view> kMarks[] = {
      {"Assertion `", "' failed"}, {"Assertion '", "' failed"}, {"`assert", "`"}};
  for (const auto& [opening, closing] : kMarks) {
    const std::size_t begin = line.find(opening);
    const std::size_t close = begin == kNone ? kNone : line.find(closing, begin + opening.size());
    if (close != kNone) return line.substr(begin, line.find(' ', close + closing.size()) - begin);
  }
  return {};
}

bool has_letter(std::string_view word) {
  return std::ranges::any_of(
      word, [](unsigned char each) { return each >= 0x80 || std::isalpha(each) != 0; });
}

// Returns "server.c:*:7" for "src/server.c:41:7". New lines above a place do not change its column.
std::string without_line(std::string_view word, std::string_view place) {
  const std::string_view rest = word.substr(place.data() + place.size() - word.data());
  const std::string_view column = rest.substr(0, rest.find_first_not_of(kDigits, 1));
  const bool has_column = column.size() > 1 && column.starts_with(':');
  return fmt::format("{}:*{}", place.substr(0, place.rfind(':')), has_column ? column : "");
}

// `has_condition` says that the line identifies its statement without the place.
std::vector<std::string> lasting_words(const std::vector<std::string_view>& words,
                                       bool has_condition) {
  constexpr std::string_view kMethods[] = {"GET", "PUT", "POST", "DELETE", "PATCH", "HEAD"};
  std::vector<std::string> kept;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (const std::string_view place = place_in(word); !place.empty()) {
      const bool has_function = i + 2 < words.size() && words[i + 1] == "in" &&
                                !has_text(kDigits, words[i + 2].substr(0, 1));
      if (has_function) kept.emplace_back(words[i += 2]);
      if (!has_function && !has_condition) kept.push_back(without_line(word, place));
      continue;
    }
    const bool is_route = i > 0 && std::ranges::count(kMethods, words[i - 1]) > 0;
    const bool is_value = word.find_first_of(kDigits) != kNone || !has_letter(word);
    if (!is_value && (is_route || !looks_like_path(word))) kept.emplace_back(word);
  }
  return kept;
}

}  // namespace

std::string printable_text(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    std::size_t size = bytes.starts_with("\r\n") || bytes == "\r" ? 1 : size_of_escape(bytes);
    if (size == 0) {
      size = size_of_printable(bytes);
      text += size > 0 ? std::string(bytes.substr(0, size))
                       : fmt::format("\\x{:02x}", static_cast<unsigned char>(bytes.front()));
    }
    bytes.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return text;
}

std::string place_in_line(std::string_view line) {
  for (const std::string_view word : parts_of(line, " \t")) {
    if (!place_in(word).empty()) return std::string(place_in(word));
  }
  return "";
}

std::string stated_reason(std::string_view output) {
  return reason_in(output).text;
}

StatedReason reason_in(std::string_view output) {
  const std::string text = printable_text(output);
  const std::vector<std::string_view> lines = without_backtraces_of_rust(parts_of(text, "\n"));
  // The lines of a traceback may have marks of their own, such as AssertionError.
  std::size_t found = lines.size();
  for (std::size_t i = lines.size(); i-- > 0;) {
    if (has_text(lines[i], kTraceback)) {
      StatedReason reason = reason_in_traceback(std::span(lines).subspan(i + 1));
      const bool is_last = found == lines.size() || reason.text.starts_with(lines[found]);
      if (is_last && !reason.text.empty()) return reason;
      break;
    }
    const auto is_in_line = [&](std::string_view mark) { return has_text(lines[i], mark); };
    const bool is_frame = lines[i].starts_with("at ");
    if (found == lines.size() && !is_frame && std::ranges::any_of(kReasonMarks, is_in_line)) {
      found = i;
    }
  }
  if (found == lines.size()) return {};
  StatedReason reason = with_place(std::span(lines).subspan(found));
  // Rust names the place above a failed assertion.
  if (reason.place.empty() && found > 0 && has_text(lines[found - 1], "panicked at"))
    reason.place = place_in_line(lines[found - 1]);
  return reason;
}

FailureFacts facts_in(std::string_view output) {
  const StatedReason reason = reason_in(output);
  if (!reason.text.empty()) return {.place = reason.place, .reason = reason.words};
  const std::string last = last_line_of(output);
  return {.place = place_in_line(last), .reason = last};
}

std::string quote_as_text(const Quote& quote, std::string_view heading) {
  if (quote.lines.empty()) return "";
  return fmt::format("\n  {} of {}:\n    {}", heading, quote.source,
                     fmt::join(quote.lines, "\n    "));
}

std::string last_line_of(std::string_view output) {
  const std::string text = printable_text(output);
  const std::vector<std::string_view> lines = parts_of(text, "\n");
  return lines.empty() ? "" : std::string(lines.back());
}

bool looks_like_path(std::string_view word) {
  const std::size_t slash = word.find('/');
  if (slash == kNone) return false;
  return slash == 0 || std::isalnum(word[slash - 1] & 0xff) == 0 ||
         word.find('.', slash) < word.size() - 1;
}

std::string gist_of(std::string_view line) {
  const std::string whole = printable_text(line);
  const bool is_json = whole.starts_with('{');
  const std::string_view condition = is_json ? "" : condition_in(whole);
  std::string text = whole;
  if (!condition.empty()) text.erase(condition.data() - whole.data(), condition.size());
  const bool may_quote_source = has_text(text, "ssert") && !has_text(text, "AssertionError");
  if (!is_json && !may_quote_source) text = without_quoted(text);
  std::vector<std::string> words =
      lasting_words(parts_of(text, is_json ? " \t\n,\"" : " \t\n"), !condition.empty());
  for (const std::string_view word : parts_of(condition, " \t\n")) words.emplace_back(word);
  std::string gist;
  for (const std::string& word : words) {
    if (gist.size() + word.size() <= kMaxGistBytes) gist += (gist.empty() ? "" : " ") + word;
  }
  return gist;
}

std::string reason_suffix(std::string_view output) {
  const std::string reason = stated_reason(output);
  const std::string gist = gist_of(reason.empty() ? last_line_of(output) : reason);
  return gist.empty() ? "" : ": " + gist;
}

}  // namespace keelson::scenarios
