// Tested by tests/tools/test_places.py and tests/tools/test_lasting_failures.py.
#include "scenarios/programs/run/deployment/threads/race_tracer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <set>
#include <tuple>

#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/place_name.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/scripted_run.h"
#include "sim/kernel/code/code_file.h"
#include "sim/machine.h"

namespace keelson::programs {

namespace {

constexpr std::uint64_t kTracedStopsOfPlace = 3;
constexpr std::size_t kMaxPassages = 4096;
constexpr std::size_t kMaxStopsOfScript = 12;

// Returns 0 unless the two use the same memory, and more for a surer race.
int conflict_between(const std::optional<packaged::Touch>& one,
                     const std::optional<packaged::Touch>& other) {
  using Kind = packaged::Touch::Kind;
  constexpr std::uint64_t kLowestPointer = 1 << 16;
  if (!one || !other || one->address < kLowestPointer ||
      one->address >= other->address + other->size || other->address >= one->address + one->size) {
    return 0;
  }
  if (one->kind == Kind::argument || other->kind == Kind::argument) return 1;
  return one->kind == Kind::store || other->kind == Kind::store ? 2 : 0;
}

std::set<std::string> names_in_line(const std::string& text) {
  std::set<std::string> names;
  std::string name;
  for (const char letter : text + " ") {
    if (std::isalpha(static_cast<unsigned char>(letter)) != 0 || letter == '_') {
      name += letter;
    } else {
      names.insert(std::exchange(name, ""));
    }
  }
  for (const char* const keyword : {"", "if", "for", "in", "not", "while", "return", "self", "this",
                                    "def", "int", "await", "const", "let"}) {
    names.erase(keyword);
  }
  return names;
}

std::string race_as_text(const scenarios::Race& race) {
  std::string text =
      fmt::format("\n  {} ({}{})", race.sentence(), scenarios::say(race.length),
                  race.stops > 1 ? fmt::format("; {} delays there", race.stops) : "");
  const auto add = [&](const scenarios::ThreadAtLine& each) {
    if (!each.text.empty()) text += fmt::format("\n    {}: {}", each.place, each.text);
  };
  add(race.stood);
  if (race.ran && race.ran->place != race.stood.place) add(*race.ran);
  return text;
}

using Drafts = std::vector<std::vector<std::string>>;

void add_drafts(const std::vector<ThreadStop>& stops, Drafts& drafts) {
  for (const bool has_time : {false, true}) {
    for (const auto place : {&ThreadStop::line, &ThreadStop::instruction}) {
      std::vector<std::string> lines;
      for (const ThreadStop& stop : stops) {
        // A seed can delay a line by a tenth, and the line must wait before its thread comes.
        const sim::Duration time = has_time && lines.empty() ? stop.time * 9 / 10 : sim::Duration();
        const ScriptStep step{.fault = kAimedPark,
                              .machines = {stop.machine},
                              .length = stop.length,
                              .site = stop.*place,
                              .time = time,
                              .is_relative = !lines.empty()};
        if (place_of_step(step)) lines.push_back(to_line(step));
      }
      if (!lines.empty() && std::ranges::count(drafts, lines) == 0) drafts.push_back(lines);
    }
  }
}

}  // namespace

bool is_asynchronous(const packaged::AgentPlace& place) {
  return std::isdigit(static_cast<unsigned char>(place.part[0])) != 0 &&
         (place.part.ends_with("start") || place.part.ends_with("end"));
}

packaged::SourceLine RaceTracer::Spot::source_line() const {
  if (!code.file || line.number > 0) return line;
  return code.file->line_at(offset, code.path);
}

scenarios::ThreadAtLine RaceTracer::Spot::describe(int thread, SourceTexts& texts) const {
  const packaged::SourceLine found = source_line();
  std::string text = texts.text_of(found);
  if (text.empty() && !found.function.empty()) text = "in " + found.function;
  return {thread, {}, scenarios::printable_text(found.brief()), scenarios::printable_text(text)};
}

RaceTracer::RaceTracer(scenarios::RunContext& context, const PlaceScope& scope, bool is_on)
    : ScopedWatcher(scope),
      context_(context),
      is_on_(is_on),
      writes_script_(is_on && context.script != nullptr) {}

void RaceTracer::begin_stop(const std::string& place, const packaged::WatchedThread& thread,
                            Spot spot, Duration length) {
  const std::uint64_t nth = ++counts_[place];
  has_begun_stop_ = !spot.code.file;
  if (writes_script_ && nth <= kTracedStopsOfPlace && script_stops_.size() < kMaxStopsOfScript) {
    const std::string line = spot.source_line().brief();
    script_stops_.push_back({thread.machine.name(), line, spot.code.file ? place : line,
                             context_.world.now() - context_.script->storm_began_at, length});
  }
  if (counts_.size() > kMaxExplainedPlaces) is_on_ = false;
  if (!is_on_ || nth > kTracedStopsOfPlace) return;
  // An interpreter takes a while to wake up. Node's timers count whole milliseconds.
  const sim::TrueTime now = context_.world.now();
  const sim::TrueTime until =
      spot.code.file ? sim::TrueTime::end() : now + length + std::chrono::milliseconds(1);
  stops_.push_back(
      {place, thread.machine.index(), {thread.id, now, std::move(spot)}, length, until});
}

void RaceTracer::end_stop(const packaged::WatchedThread& thread) {
  for (Stop& stop : stops_) {
    if (stop.machine == thread.machine.index() && stop.own.thread == thread.id) stop.until = {};
  }
}

// Each stop renews the breakpoints, which are removed while no thread stands.
std::uint64_t RaceTracer::round_for(const packaged::WatchedThread& thread) {
  return is_on_ && scope_.may_race(thread) ? 1 + stops_.size() : 0;
}

RaceTracer::Next RaceTracer::on_visit(packaged::Visit& visit) {
  const bool is_noted = is_on_ && functions_.on_visit(visit) &&
                        note(visit.thread(), {visit.code, visit.offset, visit.touch()});
  return is_noted ? Next::ration : Next::remove;
}

std::optional<Duration> RaceTracer::on_agent(const packaged::WatchedThread& thread,
                                             const packaged::AgentPlace& place) {
  if (!is_on_ || place.is_offer || std::exchange(has_begun_stop_, false)) return std::nullopt;
  // Only Node's thread goes on with other work while an operation is put off.
  if (!is_asynchronous(place)) end_stop(thread);
  (void)note(thread, {.line = place.line});
  return std::nullopt;
}

bool RaceTracer::note(const packaged::WatchedThread& thread, const Spot& spot) {
  const sim::TrueTime now = context_.world.now();
  bool is_noted = false;
  for (Stop& stop : stops_) {
    if (stop.machine != thread.machine.index() || now >= stop.until) continue;
    if (stop.others.size() < kMaxPassages ||
        conflict_between(stop.own.spot.touch, spot.touch) > 0) {
      stop.others.push_back({thread.id, now, spot});
    }
    is_noted = true;
  }
  return is_noted;
}

// Without the same memory, the likeliest line is one that has the same names.
scenarios::Race RaceTracer::race_at(const std::string& place) const {
  SourceTexts texts;
  const auto tell = [&](const Passage& passage) {
    scenarios::ThreadAtLine told = passage.spot.describe(passage.thread, texts);
    told.at = passage.at;
    return told;
  };
  const Stop* best = &*std::ranges::find(stops_, place, &Stop::place);
  const std::set<std::string> names = names_in_line(tell(best->own).text);
  std::optional<scenarios::ThreadAtLine> ran;
  std::tuple<int, bool, std::ptrdiff_t> best_rank = {-1, false, 0};
  for (const Stop& stop : stops_) {
    if (stop.place != place) continue;
    for (const Passage& other : stop.others) {
      const int conflict = conflict_between(stop.own.spot.touch, other.spot.touch);
      if (conflict < std::get<0>(best_rank)) continue;
      const scenarios::ThreadAtLine told = tell(other);
      const std::tuple rank(conflict, other.spot.source_line().author == packaged::Author::user,
                            std::ranges::count_if(names_in_line(told.text), [&](const auto& each) {
                              return conflict < 2 && names.contains(each);
                            }));
      // The first of two accesses has raced. The last of two guesses is nearer to the failure.
      if (rank < best_rank || (rank == best_rank && conflict > 0)) continue;
      std::tie(best_rank, best, ran) = std::tuple(rank, &stop, told);
    }
  }
  const bool shares_memory = std::get<0>(best_rank) == 2;
  return {best->machine, tell(best->own), best->length, ran, counts_.at(place), shares_memory};
}

std::vector<scenarios::Race> RaceTracer::explain_failure() {
  if (counts_.empty()) return {};
  if (writes_script_) context_.script->record.drafts = scripts_of_stops(script_stops_);
  scenarios::RacesEvent event;
  for (const auto& [place, count] : counts_) {
    if (is_on_) event.races.push_back(race_at(place));
  }
  std::ranges::stable_sort(event.races, {}, [](const auto& each) { return each.stood.at; });
  std::string text;
  for (const scenarios::Race& race : event.races) text += race_as_text(race);
  context_.world.trace().note(0, event);
  context_.report.add_to_failure(text);
  return event.races;
}

Drafts scripts_of_stops(const std::vector<ThreadStop>& stops) {
  constexpr sim::Duration kLongStop = std::chrono::milliseconds(5);
  Drafts drafts;
  add_drafts(stops, drafts);
  // Several short stops may only have kept the threads in step, where one long stop would do.
  for (ThreadStop stop : stops) {
    stop.length = std::max(stop.length, kLongStop);
    add_drafts({stop}, drafts);
  }
  return drafts;
}

}  // namespace keelson::programs
