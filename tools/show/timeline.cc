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
