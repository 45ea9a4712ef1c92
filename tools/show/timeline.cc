#include "tools/show/timeline.h"

#include <fmt/format.h>

#include <iterator>

#include "scenarios/base/printed_text.h"

namespace keelson::show {

std::uint32_t Texts::add(std::string_view text) {
  const auto known = numbers_.find(text);
  if (known != numbers_.end()) return known->second;
  const auto number = static_cast<std::uint32_t>(all_.size());
  all_.push_back(scenarios::printable_text(text));
  numbers_.emplace(text, number);
  return number;
}

void Texts::change(const ChangeText& changed) {
  for (std::string& text : all_) text = changed(text);
}

void change_texts(Timeline& timeline, const ChangeText& changed) {
  const auto change = [&](std::string& text) { text = changed(text); };
  timeline.texts.change(changed);
  for (Fault& fault : timeline.faults) change(fault.title);
  for (sim::PowerLossEvent& loss : timeline.power_losses) {
    change(loss.summary);
    for (auto& [path, words] : loss.files) change(path);
  }
  for (scenarios::Race& race : timeline.races) {
    change(race.stood.text);
    if (race.ran) change(race.ran->text);
  }
  for (OwnCall& line : timeline.own_calls) change(line.text);
  for (Need& need : timeline.needs.all) change(need.text);
  if (timeline.comparison) change(timeline.comparison->heading);
}

std::string_view name_of(EventKind kind) {
  constexpr std::string_view kNames[] = {
      "log", "note", "start", "end", "pause", "resume", "clock", "network fault",
      "connection broken", "disk fault", "sync", "failed sync", "output"};
  static_assert(std::size(kNames) == kEventKinds);
  return kNames[static_cast<std::size_t>(kind)];
}

std::optional<std::string_view> program_in(std::string_view component) {
  constexpr std::string_view kNamed = "program/";
  if (component == "program") return "";
  if (component.starts_with(kNamed)) return component.substr(kNamed.size());
  return std::nullopt;
}

std::string program_name(const Timeline& timeline, const Event& event) {
  const std::string& machine = timeline.machines[event.machine].name;
  const std::string& program = timeline.texts.all()[event.program];
  return program.empty() ? machine : fmt::format("{}/{}", machine, program);
}

std::string time_stamp(std::int64_t ns) {
  return fmt::format("[{:>3}.{:06}s]", ns / 1'000'000'000, ns / 1'000 % 1'000'000);
}

}  // namespace keelson::show
