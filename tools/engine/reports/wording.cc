// Tested by tests/tools/simulate/quoted_output_test.cc.
#include "tools/engine/reports/wording.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <numeric>
#include <span>
#include <vector>

#include "scenarios/base/printed_text.h"

namespace keelson::simulate {

namespace {

// A quotation that takes more rows of a terminal than this is cut down to fewer.
constexpr std::size_t kColumnsOfTerminal = 120;
constexpr std::size_t kRowsOfLongQuotation = 22;
constexpr std::size_t kRowsOfExcerpt = 8;

std::size_t rows_of_line(std::string_view line) {
  return 1 + line.size() / kColumnsOfTerminal;
}

bool mentions_error(std::string_view line) {
  const std::string lower = scenarios::in_lower_case(std::string(line));
  constexpr std::string_view kMarks[] = {"error", "panic", "fatal", "assert", "expected"};
  return std::ranges::any_of(kMarks, [&](auto mark) { return lower.contains(mark); });
}

// The first error is often the cause of the others, and the last one has ended the program.
std::vector<std::size_t> lines_by_importance(std::span<const std::string> lines) {
  std::vector<std::size_t> order(lines.size());
  std::iota(order.rbegin(), order.rend(), 0);
  const auto others = std::stable_partition(order.begin(), order.end(),
                                            [&](auto nth) { return mentions_error(lines[nth]); });
  if (others != order.begin()) std::rotate(order.begin(), others - 1, others);
  return order;
}

std::string excerpt_of(std::span<const std::string> lines) {
  std::size_t rows = 0;
  for (const std::string_view line : lines) rows += rows_of_line(line);
  if (rows <= kRowsOfLongQuotation) return fmt::format("{}", fmt::join(lines, "\n"));
  std::vector<std::size_t> kept;
  rows = 0;
  for (const std::size_t nth : lines_by_importance(lines)) {
    rows += rows_of_line(lines[nth]);
    if (rows > kRowsOfExcerpt && !kept.empty()) break;
    kept.push_back(nth);
  }
  std::ranges::sort(kept);
  std::string text;
  for (const std::size_t nth : kept) text += fmt::format("{}\n", lines[nth]);
  return text + "    [an excerpt; --verbose prints more]";
}

}  // namespace

std::string counted(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string listed(const std::vector<std::string>& parts) {
  std::string text;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (i > 0) text += i + 1 == parts.size() ? " and " : ", ";
    text += parts[i];
  }
  return text;
}

std::string first_lines(const std::string& text, std::size_t count) {
  std::size_t end = 0;
  for (std::size_t line = 0; line < count && end != std::string::npos; ++line)
    end = text.find('\n', end + 1);
  return end == std::string::npos ? text : text.substr(0, end) + " ...";
}

std::string at_most(std::size_t count, const std::vector<std::string>& texts) {
  std::string text;
  for (std::size_t i = 0; i < texts.size() && i < count; ++i) text += texts[i];
  if (texts.size() <= count) return text;
  return text + fmt::format("  ... and {} more; --verbose prints all\n", texts.size() - count);
}

std::string with_short_output(std::string message, const std::vector<scenarios::Quote>& quotes) {
  for (const scenarios::Quote& quote : quotes) {
    std::vector<std::string> lines = quote.lines;
    for (std::string& line : lines) line.insert(0, "    ");
    const std::string whole = fmt::to_string(fmt::join(lines, "\n"));
    const std::size_t at = message.find(whole);
    if (at != std::string::npos) message.replace(at, whole.size(), excerpt_of(lines));
  }
  return message;
}

}  // namespace keelson::simulate
