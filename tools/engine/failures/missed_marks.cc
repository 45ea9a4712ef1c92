// Tested by tests/tools/test_stored_marks.py.
#include "tools/engine/failures/missed_marks.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "core/base/check.h"
#include "core/base/text.h"
#include "scenarios/base/assertion_counts.h"

namespace keelson::simulate {

namespace {

std::vector<std::string> marks_reached_in(const Outcome& outcome) {
  std::vector<std::string> reached;
  for (const auto& [name, count] : outcome.reached) {
    if (count > 0) reached.push_back(name);
  }
  for (const scenarios::AssertionCounts& each : scenarios::assertions_in(outcome.counts)) {
    if (each.held > 0) reached.push_back(each.message);
  }
  return reached;
}

}  // namespace

MissedMarks missed_marks(const sim::GuardedMarks& marks, const Outcome& outcome) {
  const std::vector<std::string> reached = marks_reached_in(outcome);
  MissedMarks missed;
  const auto add_missed = [&](const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      if (std::ranges::count(reached, name) + std::ranges::count(missed.names, name) == 0)
        missed.names.push_back(name);
    }
  };
  add_missed(marks.required);
  missed.is_required = !missed.empty();
  add_missed(marks.expected);
  if (!missed.empty()) missed.similar = nearest(missed.names.front(), reached);
  return missed;
}

std::string say_missed(const MissedMarks& missed) {
  CHECK(!missed.empty());
  std::string text = fmt::format("the run does not reach its mark '{}'", missed.names.front());
  if (!missed.similar.empty()) text += fmt::format(" (did you mean '{}'?)", missed.similar);
  if (missed.names.size() > 1) text += fmt::format(", nor {} more", missed.names.size() - 1);
  return text;
}

}  // namespace keelson::simulate
