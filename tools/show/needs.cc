// Tested by tests/tools/show/explanation_test.cc and tests/tools/test_fronts.py.
#include "tools/show/needs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "scenarios/base/faults/fault_choices.h"
#include "scenarios/base/printed_text.h"
#include "sim/stream_table.h"
#include "tools/show/own_calls.h"

namespace keelson::show {

namespace {

using StreamNeed = sim::StreamRow::Need;

Need::Kind kind_of(StreamNeed::Sort sort) {
  if (sort == StreamNeed::Sort::condition) return Need::Kind::condition;
  return sort == StreamNeed::Sort::timing ? Need::Kind::timing : Need::Kind::input;
}

// Kinds of streams with the same words are one need, which stands at the first of their rows.
std::size_t first_row_like(const sim::StreamRow& row) {
  const auto table = sim::stream_table();
  const auto words_of = [](const sim::StreamRow& each) { return each.need.words; };
  return std::ranges::find(table, row.need.words, words_of) - table.begin();
}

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

Need need_of(const StreamNeed& meaning, std::vector<std::string> details) {
  constexpr std::size_t kDetailsShown = 5;
  std::erase(details, "");
  if (details.size() > kDetailsShown) {
    details[kDetailsShown - 1] = fmt::format("{} more", details.size() + 1 - kDetailsShown);
    details.resize(kDetailsShown);
  }
  std::string text(meaning.words);
  if (!details.empty()) text += fmt::format(" ({})", fmt::join(details, "; "));
  return {kind_of(meaning.sort), std::string(meaning.name), scenarios::printable_text(text)};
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
    const sim::StreamRow& row = sim::row_of_stream(stream);
    // The id of a preempted thread tells a reader nothing.
    const bool is_named = row.kind != sim::StreamKind::preemption;
    details[first_row_like(row)].emplace_back(is_named ? sim::which_stream(stream) : "");
  }
  for (const auto& [row, streams] : details) {
    const StreamNeed& meaning = sim::stream_table()[row].need;
    if (meaning.words.empty()) continue;
    // These details are the node's own, and tell the author of a test's clients nothing.
    if (has_own_calls(timeline) && meaning.sort != StreamNeed::Sort::condition) continue;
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
