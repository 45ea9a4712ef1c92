// Tested by tests/tools/test_places.py and test_races.py. bench/races measures it.
#include "scenarios/run/deployment/threads/slow_places.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/bytes.h"
#include "core/runtime/scheduler.h"
#include "scenarios/run/deployment/file_name.h"
#include "sim/kernel/code/code_file.h"
#include "sim/machine.h"

namespace keelson::programs {

namespace {

// These two are part of what a .repro file means.
constexpr std::uint64_t kBlockBytes = 1024;
constexpr std::uint64_t kLengthsOfLevel = 8;

constexpr std::uint64_t kCertain = 1'000'000;

// A replay can have only a choice whose rate is not 0.
std::uint32_t possible_rate(std::uint64_t per_million) {
  return static_cast<std::uint32_t>(std::clamp<std::uint64_t>(per_million, 1, kCertain));
}

bool is_short_replay(scenarios::RunContext& context) {
  const std::uint64_t choices = context.choices.fixed_count();
  return choices > 0 && choices <= (context.world.trace().is_told(sim::Kind::note) ? 2000 : 32);
}

}  // namespace

SlowPlaces::SlowPlaces(scenarios::RunContext& context, const PlaceScope& scope,
                       const KnownPlaces& known, const PlacePlan& plan, bool traces)
    : ScopedWatcher(scope),
      context_(context),
      known_(known),
      plan_(plan),
      tracer_(context, scope, traces || is_short_replay(context)) {
  if (known.count > 0 && known.of_user == 0) plan_.has_libraries = true;
}

void SlowPlaces::watch(const sim::Machine& machine) {
  packaged::watch_places(machine, *this);
  packaged::watch_places(machine, tracer_);
}

std::uint32_t SlowPlaces::rate_for(packaged::Author author) const {
  const bool is_user = author == packaged::Author::user;
  if (!is_user && !plan_.has_libraries) return 1;
  const std::uint64_t listed = is_user ? known_.of_user : known_.count - known_.of_user;
  // Without a survey, the places that have been met so far must do.
  const std::uint64_t count = known_.count > 0 ? listed : of_agents_.size();
  return possible_rate(kCertain * plan_.budget / (is_user ? 1 : 4) / (count + 1));
}

std::uint32_t SlowPlaces::rate_of_block(const packaged::MappedCode& code,
                                        std::uint64_t begin) const {
  const auto surveyed = known_.in_files.find(code.file->shape());
  if (surveyed == known_.in_files.end()) return 0;
  std::uint32_t rate = 0;
  for (auto place = surveyed->second.lower_bound(begin);
       place != surveyed->second.end() && place->first < begin + kBlockBytes; ++place) {
    rate = std::max(rate, rate_for(place->second.author));
  }
  return rate;
}

packaged::Offsets SlowPlaces::places_in(const packaged::MappedCode& code,
                                        const packaged::Offsets& /*running*/) {
  packaged::CodeFile& file = *code.file;
  const auto [chosen, is_new] = chosen_.try_emplace(file.shape());
  if (!is_new) return chosen->second;
  const bool is_surveyed = known_.in_files.contains(file.shape());
  const bool is_users = packaged::author_of_binary(code.path) == packaged::Author::user;
  if (file.functions().empty()) {
    if (is_users && !is_surveyed) context_.report.warn(say_unreadable(code.path));
    return {};
  }
  // Code that the baseline has not run gets some attention, as errors and retries lead there.
  const std::uint64_t end = file.functions().back().end;
  const std::uint64_t blocks = 1 + (end - file.functions().front().begin) / kBlockBytes;
  const std::uint64_t blind_blocks = is_surveyed ? 4 : plan_.budget / (is_users ? 4 : 16);
  const std::uint32_t blind_rate =
      possible_rate(is_users || plan_.has_libraries ? kCertain * blind_blocks / blocks : 0);
  sim::ChoiceStream& stream = context_.choices.stream("places/" + plain_file_name(code.path));
  for (std::uint64_t begin = 0; begin < end; begin += kBlockBytes) {
    if (!stream.chance(std::max(blind_rate, rate_of_block(code, begin)))) continue;
    for (const auto& function : file.functions_between(begin, begin + kBlockBytes)) {
      if (file.author_of(function) == packaged::Author::runtime) continue;
      std::ranges::copy_if(file.places_in(function), std::back_inserter(chosen->second),
                           [&](std::uint64_t place) { return place - begin < kBlockBytes; });
    }
  }
  return chosen->second;
}

SlowPlaces::Next SlowPlaces::on_visit(packaged::Visit& visit) {
  const std::uint64_t shape = visit.code.file->shape();
  Place& place = in_files_[{shape, visit.offset}];
  if (place.stream == nullptr) {
    const bool is_wanted =
        plan_.has_libraries || author_at(visit.code, visit.offset) == packaged::Author::user;
    place = draw_place(fmt::format("{}+{:#x}", plain_file_name(visit.code.path), visit.offset),
                       is_wanted ? plan_.share : 0);
    place.has_main_thread = !visit.code.file->is_go();
    const auto file = known_.in_files.find(shape);
    if (file != known_.in_files.end() && file->second.contains(visit.offset)) {
      place.known = &file->second.at(visit.offset);
    }
  }
  if (place.level == 0) return Next::remove;
  const packaged::WatchedThread thread = visit.thread();
  const Duration length = draw_stop(place, thread);
  if (length == Duration::zero()) return Next::ration;
  tracer_.begin_stop(place.name, thread, {visit.code, visit.offset, visit.touch()}, length);
  visit.hold([&] { thread.machine.scheduler().sleep_for(length); });
  tracer_.end_stop(thread);
  return Next::ration;
}

std::optional<Duration> SlowPlaces::on_agent(const packaged::WatchedThread& thread,
                                             const packaged::AgentPlace& asked) {
  // The tracer must not change a run, so the first places report their visits in every run.
  constexpr std::size_t kPlacesAlwaysReported = 200;
  constexpr std::uint64_t kFirstVisits = 32, kVisitsOfThread = 8, kNsForVisit = 100'000'000;
  const std::string name = name_of_place(asked);
  Place& place = of_agents_[name];
  if (place.stream == nullptr) {
    place = draw_place(name, std::uint64_t{plan_.share} * rate_for(asked.line.author) / kCertain);
    place.has_main_thread = asked.line.file.ends_with(".py");
    if (known_.of_agents.contains(name)) place.known = &known_.of_agents.at(name);
  }
  const std::optional<Duration> go_on = Duration::zero();
  if (asked.is_offer) {
    return place.level > 0 || of_agents_.size() <= kPlacesAlwaysReported ? go_on : std::nullopt;
  }
  if (place.level == 0) return std::nullopt;
  place.stood.try_emplace(thread.id);
  const bool is_spent = place.visits > kFirstVisits + kVisitsOfThread * place.stood.size() +
                                           context_.world.now().ns / kNsForVisit;
  if (is_spent) return std::nullopt;
  const Duration length = draw_stop(place, thread);
  if (length > Duration::zero()) tracer_.begin_stop(name, thread, {.line = asked.line}, length);
  return length;
}

SlowPlaces::Place SlowPlaces::draw_place(const std::string& name, std::uint32_t per_million) {
  std::vector<std::uint32_t> weights(1 + kSlowLevels, 1);
  weights[0] = possible_rate(kCertain - per_million);
  const std::uint64_t levels = 1 + plan_.slowest_level - plan_.fastest_level;
  std::fill_n(&weights[plan_.fastest_level], levels, possible_rate(per_million / levels));
  sim::ChoiceStream& stream = context_.choices.stream(std::string(kPlaceStreams) + name);
  return {.name = name, .stream = &stream, .level = stream.choose_weighted(weights)};
}

std::uint32_t SlowPlaces::rate_of_stop(Place& place, const packaged::WatchedThread& thread) {
  using namespace std::chrono_literals;
  if (plan_.spares_starters && place.known != nullptr && place.known->starts_threads) return 1;
  const bool is_first =
      place.has_main_thread && thread.threads_of_process > 1 && thread.id == thread.process.id;
  if (plan_.threads == PlacePlan::Threads::not_first && is_first) return 1;
  if (plan_.threads == PlacePlan::Threads::half &&
      hash64("thread", plan_.salt + thread.id) % 2 == 0)
    return 1;
  // Many long waits would add up to timeouts that no real computer causes. Under a lock, even the
  // waits of different threads add up.
  constexpr std::uint64_t kLastShortLevel = 3;
  const Duration age(context_.world.now().ns);
  const bool has_stood_enough =
      stood_[{thread.machine.index(), thread.id}] > 60ms + age / 8 || any_stood_ > 250ms + age / 2;
  if (place.level > kLastShortLevel && has_stood_enough) return 1;
  if (plan_.is_exclusive && last_stop_ != &place && context_.world.now() < stops_end_at_) return 1;
  return possible_rate(plan_.stops >> std::min<std::int64_t>(place.stood[thread.id] / 8ms, 32));
}

Duration SlowPlaces::draw_stop(Place& place, const packaged::WatchedThread& thread) {
  using namespace std::chrono_literals;
  if (!scope_.may_race(thread)) return {};
  ++place.visits;
  const std::uint64_t choice =
      place.stream->rarely(rate_of_stop(place, thread), 1 + kLengthsOfLevel);
  if (choice == 0) return {};
  const Duration length = std::chrono::microseconds(3 * (3 + choice) << 2 * (place.level - 1));
  place.stood[thread.id] += length;
  last_stop_ = &place;
  const sim::TrueTime covered_until = std::max(stops_end_at_, context_.world.now());
  stops_end_at_ = std::max(stops_end_at_, context_.world.now() + length);
  any_stood_ += stops_end_at_ - covered_until;
  stood_[{thread.machine.index(), thread.id}] += length;
  context_.world.ledger().injected("thread.preempt");
  context_.world.ledger().effective("thread.preempt");
  context_.world.trace().line(
      thread.machine.index(), sim::Kind::log, "preemption",
      fmt::format("thread {} waits for {} us, at {}", thread.id, length / 1us, place.name));
  if (on_stop)
    on_stop(thread.id, length,
            place.known != nullptr ? std::optional(place.known->number) : std::nullopt);
  return length;
}

}  // namespace keelson::programs
