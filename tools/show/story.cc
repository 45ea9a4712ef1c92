#include "tools/show/story.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "core/base/check.h"

namespace keelson::show {

namespace {

struct Line {
  std::int64_t at = 0;
  std::string text;
  std::string printer = {};  // Set for a line of output, which begins with it.
  bool is_fault = false;
  std::size_t times = 1;  // It also counts the lines that were folded into it.
  std::int64_t last_at = 0;
};

// Lines of output that differ only in their numbers count as the same.
std::string without_numbers(const Line& line) {
  std::string kept = line.text;
  std::erase_if(kept, [](char each) { return each >= '0' && each <= '9'; });
  return line.printer + kept;
}

// A program that retries prints the same few lines in turn, so output is folded back to the last
// fault. Other lines are folded only when they follow each other.
std::vector<Line> folded(const std::vector<Line>& lines) {
  std::vector<Line> kept;
  std::map<std::string, std::size_t> outputs;
  for (const Line& line : lines) {
    if (line.is_fault) outputs.clear();
    std::size_t position = kept.size();
    if (!line.printer.empty()) {
      position = outputs.emplace(without_numbers(line), position).first->second;
    } else if (!kept.empty() && kept.back().text == line.text) {
      --position;
    }
    if (position == kept.size()) {
      kept.push_back(line);
      continue;
    }
    ++kept[position].times;
    kept[position].last_at = line.at;
  }
  return kept;
}

class Story {
 public:
  explicit Story(const Timeline& timeline) : timeline_(timeline) {}

  std::vector<Line> tell() {
    for (const Event& event : timeline_.events) tell(event);
    for (const State& state : timeline_.states) tell(state);
    for (const Operation& operation : timeline_.operations) tell(operation);
    // The output of programs says more than the bytes that they send.
    const bool has_output = !std::ranges::all_of(lines_, &std::string::empty, &Line::printer);
    if (timeline_.is_told_in_full && !has_output) {
      for (const Message& message : timeline_.messages) tell(message);
    }
    std::ranges::stable_sort(lines_, {}, &Line::at);
    if (timeline_.violation) {
      const Violation& violation = *timeline_.violation;
      lines_.push_back({violation.at, fmt::format("BROKEN: {}: {}", violation.oracle,
                                                  violation.message)});
    }
    return std::move(lines_);
  }

 private:
  const std::string& text(std::uint32_t number) const { return timeline_.texts.all()[number]; }
  const std::string& name(std::uint32_t machine) const {
    return timeline_.machines[machine].name;
  }

  void tell(const Event& event) {
    const std::string& words = text(event.text);
    const bool is_of_node = timeline_.machines[event.machine].is_node;
    switch (event.kind) {
      case EventKind::note:
        if (timeline_.is_told_in_full || event.is_of_nemesis()) {
          lines_.push_back({.at = event.at, .text = words, .is_fault = event.is_of_nemesis()});
        }
        return;
      case EventKind::output:
        if (timeline_.is_told_in_full && !words.empty()) {
          lines_.push_back({.at = event.at,
                            .text = program_name(timeline_, event) + ": " + words,
                            .printer = program_name(timeline_, event)});
        }
        return;
      case EventKind::log:
        if (timeline_.is_told_in_full) add(event, words);
        return;
      case EventKind::start:
        // All do at the beginning.
        if (event.at > 0 && is_of_node) add(event, words);
        return;
      case EventKind::end:
        if (is_of_node) add(event, words);
        return;
      case EventKind::pause:
      case EventKind::resume:
        if (is_of_node) add(event, event.kind == EventKind::pause ? "pauses" : "resumes");
        return;
      // The explanation above the story names the files of a power loss.
      case EventKind::disk_fault:
        if (!event.power_loss) return add(event, words);
        return add(event, timeline_.power_losses[*event.power_loss].summary);
      case EventKind::failed_sync:
      case EventKind::clock: return add(event, words);
      case EventKind::network_fault:
      case EventKind::connection_broken:
      case EventKind::sync: return;
    }
  }

  void add(const Event& event, const std::string& words) {
    lines_.push_back({event.at, name(event.machine) + ": " + words});
  }

  void tell(const Message& message) {
    const char* const fate = message.lost != kNever       ? " (lost)"
                             : message.received == kNever ? " (never read)"
                                                          : "";
    lines_.push_back({message.sent, fmt::format("{} > {}: {}{}", name(message.from),
                                                name(message.to), text(message.text), fate)});
  }

  void tell(const State& state) {
    State::Role& before = roles_[{state.machine, state.group}];
    const bool wins = state.role == State::Role::leader && before != State::Role::leader;
    before = state.role;
    if (!wins) return;
    lines_.push_back({state.at, fmt::format("{}: leads g{} in term {}", name(state.machine),
                                            state.group, state.term)});
  }

  // What was answered as the oracle spoke: often that is what is wrong.
  void tell(const Operation& operation) {
    if (!timeline_.violation || operation.returned != timeline_.violation->at) return;
    lines_.push_back({operation.returned,
                      fmt::format("{}: {} at {}, asked at {}.{:06}s: {} {}", name(operation.client),
                                  text(operation.what), name(operation.node),
                                  operation.called / 1'000'000'000,
                                  operation.called / 1'000 % 1'000'000, text(operation.outcome),
                                  text(operation.answer))});
  }

  const Timeline& timeline_;
  std::vector<Line> lines_;
  std::map<std::pair<std::uint32_t, std::int32_t>, State::Role> roles_;
};

}  // namespace

std::string to_story(const Timeline& timeline, std::size_t lines_max) {
  CHECK(lines_max > 0);
  const std::vector<Line> lines = folded(Story(timeline).tell());
  const std::size_t left_out = lines.size() > lines_max ? lines.size() - lines_max : 0;
  std::string story;
  if (left_out > 0) story = fmt::format("  {} lines before\n", left_out);
  for (std::size_t i = left_out; i < lines.size(); ++i) {
    const Line& line = lines[i];
    story += fmt::format("  {} {}", time_stamp(line.at), line.text);
    if (line.times > 1) {
      story += fmt::format(" ({} times, until {}.{:03}s)", line.times, line.last_at / 1'000'000'000,
                           line.last_at / 1'000'000 % 1'000);
    }
    story += '\n';
  }
  return story;
}

}  // namespace keelson::show
