// Tested by tests/tools/show/explanation_test.cc and tests/tools/test_fronts.py.
#include "tools/show/needs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "scenarios/faults/fault_choices.h"
#include "scenarios/stage/printed_text.h"
#include "tools/show/timeline.h"

namespace keelson::show {

namespace {

struct StreamMeaning {
  std::string_view prefix;
  Need::Kind kind = Need::Kind::input;
  std::string_view name = {};
  // Empty: the choice only makes another one possible, or shapes a fault that the run has told.
  std::string_view words = {};
};

// The first row that fits counts.
constexpr StreamMeaning kMeaningsOfStreams[] = {
    {"plan/clocks", Need::Kind::condition, "bad_clocks", "a wrong clock"},
    {"plan/test/midnight", Need::Kind::condition, "bad_clocks", "a start at an unusual time"},
    {"plan/links", Need::Kind::condition, "bad_network", "a bad network"},
    {"plan/disks", Need::Kind::condition, "bad_disk", "disks that are slow, or keep unsynced data"},
    {"plan/syncs", Need::Kind::condition, "bad_disk", "slow syncs"},
    {"plan/outcome", Need::Kind::condition, "bad_disk", "the loss of certain unsynced data"},
    {"plan/order/", Need::Kind::timing, "order", "connections that learn of a fault out of order"},
    {"plan/tactics/sl", Need::Kind::timing, "sleep", "sleeps that last longer than asked"},
    {"plan/fit/values/", Need::Kind::input, "values", "large values"},
    {"plan/fit/processors", Need::Kind::condition, "processors", "several processors"},
    {"resume/", Need::Kind::timing, "resume", "a certain order of threads after a pause"},
    {"plan/fit/"},
    {"plan/known/"},
    {"plan/swarm"},
    {"plan/tactics/"},
    {"plan/aim"},
    {"plan/script/"},
    {"plan/operator"},
    {"plan/power"},
    {"plan/test/"},
    {"plan/places"},
    {"plan/wakes/"},
    {"plan/preemption"},
    {"plan/aws"},
    {"aws/"},
    {"places/"},
    {"given/"},
    {"storm/strike"},
    {"nemesis/"},
    {"world/shuffle"},
    {"preempt/", Need::Kind::timing, "preemption", "a preempted thread"},
    {"preempt", Need::Kind::timing, "preemption", "a preempted thread"},
    {"schedule/", Need::Kind::timing, "schedule", "a certain order of ready tasks"},
    {"net/", Need::Kind::timing, "network", "a late, split or lost message"},
    {"disk/", Need::Kind::timing, "disk", "a slow disk, or the loss of only some unsynced data"},
    {"clock/", Need::Kind::input, "uptime", "a certain uptime"},
    {"random/", Need::Kind::input, "random", "certain random numbers"},
    {"client/", Need::Kind::input, "requests", "certain requests"},
    {"", Need::Kind::input, "choices", "certain choices of the scenario"}};

// Returns what has happened to clocks, apart from the steps of faults and from their healing.
std::vector<std::string> settings_of_clocks(const Timeline& timeline) {
  std::vector<std::string> settings;
  std::int64_t last_fault_at = kNever;
  const auto healing = std::find_if(timeline.events.rbegin(), timeline.events.rend(),
                                    [](const Event& event) { return event.heals; });
  for (const Event& event : timeline.events) {
    if (event.fault) last_fault_at = event.at;
    if (event.kind != EventKind::clock || event.at == last_fault_at) continue;
    if (healing != timeline.events.rend() && event.at == healing->at) continue;
    settings.push_back(fmt::format("{} at {:.3f} s: {}", timeline.machines[event.machine].name,
                                   static_cast<double>(event.at) / 1e9,
                                   timeline.texts.all()[event.text]));
  }
  return settings;
}

Need need_of(const StreamMeaning& meaning, std::vector<std::string> details) {
  constexpr std::size_t kDetailsShown = 5;
  std::erase(details, "");
  if (details.size() > kDetailsShown) {
    details[kDetailsShown - 1] = fmt::format("{} more", details.size() + 1 - kDetailsShown);
    details.resize(kDetailsShown);
  }
  std::string text(meaning.words);
  if (!details.empty()) text += fmt::format(" ({})", fmt::join(details, "; "));
  return {meaning.kind, std::string(meaning.name), scenarios::printable_text(text)};
}

}  // namespace

std::vector<Need> needs_of(const Timeline& timeline, const sim::ChoicesByStream& choices) {
  std::vector<Need> needs;
  needs.reserve(timeline.faults.size());
  for (const Fault& fault : timeline.faults) {
    needs.push_back({Need::Kind::fault, fault.name, scenarios::printable_text(fault.title)});
  }
  std::map<std::size_t, std::vector<std::string>> details;  // By row.
  for (const auto& [stream, drawn] : choices) {
    if (drawn.empty() || scenarios::part_of_fault({stream, drawn.front(), {}})) continue;
    std::size_t row = 0;
    while (!stream.starts_with(kMeaningsOfStreams[row].prefix)) ++row;
    const std::string_view prefix = kMeaningsOfStreams[row].prefix;
    details[row].push_back(prefix.empty() || prefix.ends_with('/') ? stream.substr(prefix.size())
                                                                   : "");
  }
  for (const auto& [row, streams] : details) {
    const StreamMeaning& meaning = kMeaningsOfStreams[row];
    if (meaning.words.empty()) continue;
    needs.push_back(
        need_of(meaning, meaning.name == "bad_clocks" ? settings_of_clocks(timeline) : streams));
  }
  return needs;
}

std::vector<std::string> lines_beside_faults(const Needs& needs) {
  std::vector<std::string> lines;
  const bool has_fault = std::ranges::count(needs.all, Need::Kind::fault, &Need::kind) > 0;
  for (const Need& need : needs.all) {
    if (need.kind == Need::Kind::fault) continue;
    const char* const also = has_fault || !lines.empty() ? "also " : "";
    lines.push_back(needs.is_cut_short ? fmt::format("it may {}need {}", also, need.text)
                                       : fmt::format("it {}needs {}", also, need.text));
  }
  if (needs.is_cut_short)
    lines.emplace_back("the budget ran out, so more shrinking may leave less");
  return lines;
}

}  // namespace keelson::show
