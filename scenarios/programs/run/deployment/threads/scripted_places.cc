// Tested by tests/tools/test_places.py.
#include "scenarios/programs/run/deployment/threads/scripted_places.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/base/faults/place_name.h"
#include "sim/kernel/code/authors.h"
#include "sim/kernel/code/code_file.h"

namespace keelson::programs {

bool ScriptedPlaces::is_needed() const {
  return std::ranges::any_of(script_,
                             [](const auto& step) { return place_of_step(step).has_value(); });
}

void ScriptedPlaces::finish(scenarios::Report& report) const {
  const ScriptStep* const step = awaited();
  if (step == nullptr || found_.contains(step->site)) return;
  report.warn(fmt::format(
      "no program has code at {}; check the place, and compile with -g for lines", step->site));
}

const ScriptStep* ScriptedPlaces::awaited() const {
  const AimedFaults* const faults = faults_();
  const ScriptStep* const step = faults != nullptr ? faults->awaited_step() : nullptr;
  return step != nullptr && place_of_step(*step) ? step : nullptr;
}

std::uint64_t ScriptedPlaces::round_for(const packaged::WatchedThread& /*thread*/) {
  const ScriptStep* const step = awaited();
  return step == nullptr ? 0 : 1 + (step - script_.data());
}

packaged::Offsets ScriptedPlaces::places_in(const packaged::MappedCode& code,
                                            const packaged::Offsets& /*running*/) {
  const ScriptStep* const step = awaited();
  const std::optional<PlaceName> name = step != nullptr ? place_of_step(*step) : std::nullopt;
  if (!name) return {};
  packaged::Offsets offsets;
  if (name->line > 0 && packaged::author_of_binary(code.path) != packaged::Author::runtime) {
    offsets = code.file->offsets_of(name->file, name->line);
  } else if (packaged::is_same_source(code.path, name->file) && code.file->is_place(name->offset)) {
    offsets = {name->offset};
  }
  if (!offsets.empty()) found_.insert(step->site);
  return offsets;
}

ScriptedPlaces::Next ScriptedPlaces::on_visit(packaged::Visit& visit) {
  const ScriptStep* const step = awaited();
  if (step == nullptr || std::ranges::count(places_in(visit.code, {}), visit.offset) == 0) {
    return Next::remove;
  }
  visit.hold([&] { (void)faults_()->visit(visit.thread().machine, {step->site}, false); });
  return Next::ration;
}

// Python's thread must not be parked in its question, where it holds the interpreter's lock.
std::optional<Duration> ScriptedPlaces::on_agent(const packaged::WatchedThread& thread,
                                                 const packaged::AgentPlace& place) {
  const auto is_here = [&](const ScriptStep& step) {
    const std::optional<PlaceName> name = place_of_step(step);
    return name && (name->line == place.line.number || place.is_offer_of_module()) &&
           packaged::is_same_source(place.line.file, name->file);
  };
  const auto named = std::ranges::find_if(script_, is_here);
  if (named == script_.end()) return std::nullopt;
  if (!place.is_offer_of_module()) found_.insert(named->site);
  Duration wait = {};
  if (const ScriptStep* const step = awaited();
      step != nullptr && !place.is_offer && is_here(*step)) {
    (void)faults_()->visit(thread.machine, {step->site}, false, &wait);
  }
  return wait;
}

}  // namespace keelson::programs
