// Tested by tests/tools/simulate/moment_test.cc.
#include "tools/engine/workers/moment.h"

#include <fmt/format.h>

#include "core/base/number.h"
#include "scenarios/base/time_grammar.h"

namespace keelson::simulate {

namespace {

constexpr std::string_view kDigits = "0123456789";

bool is_number(std::string_view text) {
  return !text.empty() && text.find_first_not_of(kDigits) == std::string_view::npos;
}

// What tells of the harness itself comes after the failure.
bool is_of_the_run(const EventTrace::Event& event) {
  return !event.text.empty() && event.role != EventTrace::Role::of_harness;
}

}  // namespace

Result<Moment> find_moment(const std::string& text, sim::Duration back,
                           const std::function<EventTrace()>& make_trace) {
  const auto earlier = [back](sim::Duration time) {
    return sim::TrueTime{(time > back ? time - back : sim::Duration::zero()).count()};
  };
  if (const auto time = scenarios::parse_time(text)) return Moment{.time = earlier(*time)};
  if (text != "failure" && !is_number(text)) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("--stop-at: '{}' is not a time (3.2s, 750ms), an event number "
                             "or 'failure'",
                             text)};
  }
  const EventTrace trace = make_trace();
  std::size_t position = 0;
  if (text == "failure") {
    if (trace.failure.empty()) {
      return Error{ErrorCode::invalid_argument, "--stop-at failure: this run does not fail"};
    }
    position = trace.events.size();
    while (position > 0 && !is_of_the_run(trace.events[position - 1])) --position;
  } else {
    position = parse_number<std::size_t>(text).value_or(0);
    if (position == 0 || position > trace.events.size()) {
      return Error{
          ErrorCode::invalid_argument,
          fmt::format("--stop-at {}: the run has the events 1 to {}", text, trace.events.size())};
    }
  }
  if (back == sim::Duration::zero()) return Moment{.event = position, .time = {}};
  // Many events tell no time: it is that of the last one that does.
  while (position > 0 && trace.events[position - 1].text.empty()) --position;
  return Moment{.time =
                    earlier(sim::Duration(position == 0 ? 0 : trace.events[position - 1].at_ns))};
}

}  // namespace keelson::simulate
