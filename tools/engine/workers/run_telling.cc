// Tested by tests/tools/test_fronts.py and test_explained_failure.py.
#include "tools/engine/workers/run_telling.h"

#include <algorithm>

#include "scenarios/base/printed_text.h"
#include "sim/shrinking/repro.h"
#include "tools/common/files.h"
#include "tools/engine/workers/failure_text.h"
#include "tools/engine/workers/masking.h"
#include "tools/show/diagram.h"
#include "tools/show/explanation.h"
#include "tools/show/failure_steps.h"
#include "tools/show/own_calls.h"
#include "tools/show/story.h"

namespace keelson::simulate {

RunTelling::RunTelling(TellingOrder order, scenarios::RunOptions& options)
    : order_(std::move(order)) {
  builder_.attach(options);
  if (order_.trace.empty()) return;
  options.listener = [this, also = options.listener](const sim::TraceEvent& event) {
    also(event);
    trace_ += to_line(event) + "\n";
  };
}

show::Timeline RunTelling::take_timeline(const Outcome& outcome, const sim::Choices& choices) {
  show::Timeline timeline = builder_.take();
  timeline.scenario = scenarios::printable_text(outcome.scenario.name());
  timeline.seed = outcome.seed;
  timeline.repeat = scenarios::printable_text(order_.repeat);
  timeline.digest = outcome.digest;
  if (!order_.comparison.heading.empty()) timeline.comparison = order_.comparison;
  if (outcome.failure) add_failure(timeline, outcome, *outcome.failure, choices);
  mask_timeline(timeline, outcome.scenario);
  return timeline;
}

void RunTelling::add_failure(show::Timeline& timeline, const Outcome& outcome,
                             const scenarios::Failure& failure, const sim::Choices& choices) const {
  timeline.end = std::max(timeline.end, failure.at.ns);
  timeline.violation = {
      .oracle = scenarios::printable_text(failure.oracle),
      .message = failure.message + details_of(failure),
      .at = failure.at.ns != 0 ? failure.at.ns : timeline.end,
      .verdict = scenarios::printable_text(say_what_broke(failure)),
      .machine = failure.facts.machines.empty() ? "" : failure.facts.machines.front(),
      .blames_keelson = outcome.blame == Blame::keelson};
  timeline.is_shrunk = !order_.shrunk.empty();
  if (timeline.is_shrunk) {
    timeline.needs = {needs_of(timeline, choices.recorded()), order_.shrunk != sim::kFullyShrunk};
  }
}

Telling RunTelling::tell(const Outcome& outcome, const sim::Choices& choices) {
  show::Timeline timeline = take_timeline(outcome, choices);
  Telling telling{.needs = timeline.needs.all};
  const auto write = [&](const std::string& path, const std::string& content) {
    if (const auto written = files::write(path, content); !written)
      telling.error = written.error().message;
  };
  if (!order_.page.empty()) write(order_.page, show::to_page(timeline, {}));
  if (!order_.trace.empty()) write(order_.trace, trace_);
  std::string values;
  for (const GeneratedValue& value : outcome.values) values += value.text;
  telling.text = text_of(std::move(timeline), values);
  return telling;
}

std::string RunTelling::text_of(show::Timeline timeline, const std::string& values) const {
  constexpr std::size_t kLinesOfScreen = 40;
  constexpr std::size_t kLastLines = 8;
  const std::vector<show::ExplainedFault> faults = show::explain_faults(timeline);
  if (order_.is_summary) return values + show::summary_of(timeline, faults);
  std::string text = own_calls_as_text(timeline) + values + to_text(faults);
  for (const std::string& line : lines_beside_faults(timeline.needs)) text += "  " + line + "\n";
  text += to_text(show::steps_to_failure(timeline, faults)) + own_script_as_text(timeline);
  // The test's calls have told its story, and the last messages of the nodes would add nothing.
  const bool is_of_test = timeline.violation && timeline.violation->oracle == "assertion";
  if (order_.is_brief && is_of_test && has_own_calls(timeline)) return text;
  if (order_.is_brief) timeline.violation.reset();
  const std::string story = to_story(timeline, order_.is_brief ? kLastLines : kLinesOfScreen);
  if (!story.empty() && (!text.empty() || order_.is_brief)) text += "  the run:\n";
  return text + story +
         (timeline.comparison && !order_.is_brief ? to_text(*timeline.comparison) : "");
}

}  // namespace keelson::simulate
