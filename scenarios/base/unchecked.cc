// Tested by tests/tools/test_unchecked.py.
#include "scenarios/base/unchecked.h"

#include <fmt/format.h>

namespace keelson::scenarios {

namespace {

constexpr std::string_view kBeforeUnchecked = "unchecked: ";
constexpr std::string_view kAfterUnchecked = ", because ";

}  // namespace

void note_unchecked(Report& report, std::string_view what, std::string_view why) {
  report.warn(fmt::format("{}{}{}{}", kBeforeUnchecked, what, kAfterUnchecked, why));
}

void note_undecided_history(Report& report, std::string_view client) {
  report.count(kUndecidedHistories);
  note_unchecked(report, fmt::format("the history of {}", client),
                 "the checker could not decide it; --trace says why");
}

std::string_view unchecked_in(std::string_view warning) {
  if (!warning.starts_with(kBeforeUnchecked)) return {};
  warning.remove_prefix(kBeforeUnchecked.size());
  return warning.substr(0, warning.find(kAfterUnchecked));
}

}  // namespace keelson::scenarios
