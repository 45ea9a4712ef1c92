// Tested by tests/tools/test_places.py and test_races.py. bench/tester/races measures it.
#include "scenarios/programs/run/deployment/threads/slow_places.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "core/base/bytes.h"
#include "core/runtime/scheduler.h"
#include "scenarios/programs/run/deployment/file_name.h"
#include "sim/kernel/code/code_file.h"
#include "sim/machine.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// This is part of what a .repro file means.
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

// Many delays in frames hide the races that need few delays elsewhere. So unless a program has few
// such places, only a third of the seeds use them.
bool delays_in_frames(const PlacePlan& plan, const KnownPlaces& known) {
  constexpr std::uint64_t kFewInFrames = 32;
  const bool has_few =
      known.count > 0 && known.count <= known.of_user + known.of_libraries + kFewInFrames;
  return has_few || plan.salt % 3 == 0;
}

}  // namespace

SlowPlaces::SlowPlaces(scenarios::RunContext& context, const PlaceScope& scope,
                       const KnownPlaces& known, const PlacePlan& plan, bool traces)
    : ScopedWatcher(scope),
      context_(context),
      known_(known),
      plan_(plan),
      traces_(traces),
      tracer_(context, scope, traces || is_short_replay(context)) {
  if (known.count > 0 && known.of_user == 0) plan_.has_libraries = true;
}

void SlowPlaces::watch(const sim::Machine& machine) {
  packaged::watch_places(machine, *this);
  packaged::watch_places(machine, tracer_);
}

void SlowPlaces::wait_for_start(std::uint64_t offset) {
  is_waiting_ = true;
  offset_of_start_ = offset;
  if (!plan_.is_focused()) plan_ = for_late_start(plan_);
}

void SlowPlaces::start_afresh(int thread) {
  only_thread_ = std::exchange(is_waiting_, false) && plan_.follows_one_thread ? thread : 0;
  ++round_;
  for (auto& [key, place] : in_files_) place.stood.clear();
  for (auto& [name, place] : of_agents_) {
    place.stood.clear();
    place.visits = 0;
  }
}

std::uint64_t SlowPlaces::round_for(const packaged::WatchedThread& thread) {
  return !is_waiting_ && scope_.may_race(thread) ? round_ : 0;
}

std::uint32_t SlowPlaces::rate_for(packaged::Author author) const {
  const bool is_user = author == packaged::Author::user;
  if (!is_user && !plan_.has_libraries) return 1;
  const std::uint64_t listed = is_user ? known_.of_user : known_.of_libraries;
  // Without a survey, the places that have been met so far must do.
  const std::uint64_t count = known_.count > 0 ? listed : of_agents_.size();
  return possible_rate(kCertain * plan_.budget / (is_user ? 1 : 4) / (count + 1));
}

std::uint32_t SlowPlaces::rate_of_block(const packaged::MappedCode& code,
                                        std::uint64_t begin) const {
  const auto surveyed = known_.in_files.find(code.file->shape());
  if (surveyed == known_.in_files.end()) return 0;
  if (plan_.is_focused())
    return in_focus_.lower_bound(begin) != in_focus_.lower_bound(begin + kBytesOfBlock) ? kCertain
                                                                                        : 0;
  if (offset_of_start_ > 0 && offset_of_start_ - begin < kBytesOfBlock) return kCertain;
  std::uint32_t rate = 0;
  for (auto place = surveyed->second.lower_bound(begin);
       place != surveyed->second.end() && place->first < begin + kBytesOfBlock; ++place) {
    rate = std::max(rate, rate_for(place->second.author));
  }
  return rate;
}

// The window of a race that a change has opened mostly follows a changed line.
void SlowPlaces::find_focus(const packaged::MappedCode& code) {
  constexpr std::ptrdiff_t kPlacesBefore = 2, kPlacesFromThere = 8;
  in_focus_.clear();
  if (!plan_.is_focused() || !known_.in_files.contains(code.file->shape())) return;
  packaged::Offsets own, in_frames;
  for (const auto& [offset, place] : known_.in_files.at(code.file->shape())) {
    if (place.author != packaged::Author::user) continue;
    (code.file->is_place_in_frame(offset) ? in_frames : own).push_back(offset);
  }
  // Places in frames do not count for the window's size, or it would shrink in unoptimised code.
  const auto add_near = [&](packaged::Offsets::iterator at) {
    const auto first = at - std::min(at - own.begin(), kPlacesBefore);
    const auto end = at + std::min(own.end() - at, kPlacesFromThere);
    in_focus_.insert(first, end);
    in_focus_.insert(std::ranges::upper_bound(in_frames, first == own.begin() ? 0 : first[-1]),
                     std::ranges::lower_bound(in_frames, end == own.end() ? UINT64_MAX : *end));
  };
  for (auto at = own.begin(); at != own.end(); ++at) {
    if (focus_at(*at) == plan_.focus) add_near(at);
  }
  if (own.empty() || plan_.aim == nullptr) return;
  for (const auto& [file, lines] : *plan_.aim) {
    for (const int line : lines) {
      for (const std::uint64_t offset : code.file->offsets_of(file, line)) {
        in_focus_.insert(offset);  // The baseline may not have run it.
        add_near(std::ranges::lower_bound(own, offset));
      }
    }
  }
}

std::uint32_t SlowPlaces::share_of_slow(const packaged::SourceLine& line) const {
  if (!plan_.is_focused()) return std::uint64_t{plan_.share} * rate_for(line.author) / kCertain;
  const auto is_in_focus = [&](int number) {
    if (plan_.aim == nullptr) return focus_at({line.file, number}) == plan_.focus;
    return std::ranges::any_of(*plan_.aim, [&](const auto& each) {
      return each.second.contains(number) && packaged::is_same_source(line.file, each.first);
    });
  };
  const bool is_near = is_in_focus(line.number) || is_in_focus(line.number - 1);
  return is_near ? std::max<std::uint32_t>(plan_.share, kCertain / 2) : 0;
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
  find_focus(code);
  // Code that the baseline has not run gets some attention, as errors and retries lead there.
  const std::uint64_t end = file.functions().back().end;
  const std::uint64_t blocks = 1 + (end - file.functions().front().begin) / kBytesOfBlock;
  const std::uint64_t blind_blocks = is_surveyed ? 4 : plan_.budget / (is_users ? 4 : 16);
  const std::uint32_t blind_rate =
      possible_rate(is_users || plan_.has_libraries ? kCertain * blind_blocks / blocks : 0);
  sim::ChoiceStream& stream =
      context_.choices.stream(stream_name(sim::StreamKind::places, plain_file_name(code.path)));
  for (std::uint64_t begin = 0; begin < end; begin += kBytesOfBlock) {
    if (!stream.chance(std::max(blind_rate, rate_of_block(code, begin)))) continue;
    for (const std::uint64_t offset : places_in_block(file, begin)) {
      if (add_if_slow(code, offset, is_users)) chosen->second.push_back(offset);
    }
  }
  return chosen->second;
}

// `is_users` is about the file. Finding that out for each place would take most of a short run.
bool SlowPlaces::add_if_slow(const packaged::MappedCode& code, std::uint64_t offset,
                             bool is_users) {
  const auto is_in_own_code = [&] {
    return is_users &&
           code.file->author_of(*code.file->function_at(offset)) == packaged::Author::user;
  };
  const bool is_wanted =
      plan_.is_focused() ? in_focus_.contains(offset) : plan_.has_libraries || is_in_own_code();
  const bool is_left_out = code.file->is_place_in_frame(offset) && !delays_in_frames(plan_, known_);
  const std::uint64_t weight = is_wanted && !is_left_out ? weight_of_place(*code.file, offset) : 0;
  const auto share = static_cast<std::uint32_t>(plan_.share * weight / kCertain);
  Place place = draw_place(name_of_place(code, offset), plan_, share);
  if (place.level == 0) return false;
  place.has_main_thread = !code.file->is_go();
  const auto file = known_.in_files.find(code.file->shape());
  if (file != known_.in_files.end() && file->second.contains(offset)) {
    place.known = &file->second.at(offset);
  }
  in_files_[{code.file->shape(), offset}] = std::move(place);
  return true;
}

SlowPlaces::Next SlowPlaces::on_visit(packaged::Visit& visit) {
  Place& place = in_files_.at({visit.code.file->shape(), visit.offset});
  const packaged::WatchedThread thread = visit.thread();
  const Duration length = draw_stop(place, thread, rate_of_stop(place, thread), visit.task(),
                                    [&] { return spot_of(visit); });
  if (length == Duration::zero()) return Next::ration;
  visit.hold([&] { thread.machine.scheduler().sleep_for(length); });
  tracer_.end_stop(thread);
  return Next::ration;
}

// A line of a library says less than the user's call of it.
RaceTracer::Spot SlowPlaces::spot_of(const packaged::Visit& visit) const {
  RaceTracer::Spot spot{visit.code, visit.offset, visit.touch()};
  if (!traces_ || author_at(visit.code, visit.offset) == packaged::Author::user) return spot;
  const std::vector<packaged::SourceLine> stack = visit.stack();
  const auto own = std::ranges::find(stack, packaged::Author::user, &packaged::SourceLine::author);
  if (own != stack.end()) spot.line = *own;
  return spot;
}

// Threads that are not joined run only if the exit waits, and for longer than they do.
Duration SlowPlaces::before_exit(const packaged::WatchedThread& thread,
                                 bool /*could_another_run*/) {
  if (!scope_.may_race(thread)) return {};
  const std::string program = plain_file_name(thread.process.executable);
  Place& place = exits_[program];
  if (place.stream == nullptr) {
    place =
        draw_place(program + std::string(kEndOfExitPlace), {.fastest_level = 5, .slowest_level = 6},
                   known_.exits_early ? 750'000 : 200'000);
  }
  if (place.level == 0) return {};
  return draw_stop(place, thread, kCertain, thread.id,
                   [&] { return RaceTracer::Spot{.line = {"the exit of " + program}}; });
}

bool SlowPlaces::has_python_library() {
  if (!has_python_library_) {
    constexpr std::uint64_t kFewPlaces = 8;
    const std::uint32_t rate = known_.of_user < kFewPlaces ? 500'000 : 200'000;
    sim::ChoiceStream& stream =
        context_.choices.stream(stream_name(sim::StreamKind::places, "of/python"));
    has_python_library_ = stream.chance(plan_.has_libraries ? kCertain : rate);
    plan_.has_libraries |= *has_python_library_;
  }
  return *has_python_library_;
}

std::optional<Duration> SlowPlaces::on_agent(const packaged::WatchedThread& thread,
                                             const packaged::AgentPlace& asked) {
  // The tracer must not change a run, so the first places report their visits in every run.
  constexpr std::size_t kPlacesAlwaysReported = 200;
  constexpr std::uint64_t kFirstVisits = 32, kVisitsOfThread = 8, kNsForVisit = 100'000'000;
  const std::optional<Duration> go_on = Duration::zero();
  if (asked.is_offer_of_module()) return has_python_library() ? go_on : std::nullopt;
  const std::string name = name_of_place(asked);
  Place& place = of_agents_[name];
  if (place.stream == nullptr) {
    place = draw_place(name, plan_, share_of_slow(asked.line));
    place.has_main_thread = asked.line.file.ends_with(".py");
    if (known_.of_agents.contains(name)) place.known = &known_.of_agents.at(name);
  }
  if (asked.is_offer) {
    return place.level > 0 || of_agents_.size() <= kPlacesAlwaysReported ? go_on : std::nullopt;
  }
  if (place.level == 0 || is_waiting_) return std::nullopt;
  place.stood.try_emplace(thread.id);
  const bool is_spent = place.visits > kFirstVisits + kVisitsOfThread * place.stood.size() +
                                           context_.world.now().ns / kNsForVisit;
  if (is_spent) return std::nullopt;
  return draw_stop(place, thread, rate_of_stop(place, thread), thread.id,
                   [&] { return RaceTracer::Spot{.line = asked.line}; });
}

SlowPlaces::Place SlowPlaces::draw_place(const std::string& name, const PlacePlan& plan,
                                         std::uint32_t per_million) {
  std::vector<std::uint32_t> weights(1 + kSlowLevels, 1);
  weights[0] = possible_rate(kCertain - per_million);
  const std::uint64_t levels = 1 + plan.slowest_level - plan.fastest_level;
  std::fill_n(&weights[plan.fastest_level], levels, possible_rate(per_million / levels));
  sim::ChoiceStream& stream =
      context_.choices.stream(stream_name(sim::StreamKind::delay_at_place, name));
  return {.name = name, .stream = &stream, .level = stream.choose_weighted(weights)};
}

std::uint32_t SlowPlaces::rate_of_stop(Place& place, const packaged::WatchedThread& thread) {
  using namespace std::chrono_literals;
  if (plan_.spares_starters && place.known != nullptr && place.known->starts_threads) return 1;
  if (only_thread_ != 0 && thread.id != only_thread_) return 1;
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

Duration SlowPlaces::draw_stop(Place& place, const packaged::WatchedThread& thread,
                               std::uint32_t rate, std::uint64_t task,
                               const std::function<RaceTracer::Spot()>& spot) {
  using namespace std::chrono_literals;
  if (!scope_.may_race(thread)) return {};
  const bool is_users = place.known != nullptr && place.known->author == packaged::Author::user;
  if (on_overtake && is_users && context_.world.now() < stops_end_at_ &&
      !std::exchange(place.has_overtaken, true))
    on_overtake();
  ++place.visits;
  ++place.choices;
  const std::uint64_t choice = place.stream->rarely(rate, 1 + kLengthsOfLevel);
  if (choice == 0) return {};
  PlaceDelay delay{{place.name, place.choices},
                   std::chrono::microseconds(3 * (3 + choice) << 2 * (place.level - 1)),
                   {thread.id, task, thread.now, spot()}};
  if (on_delay)
    on_delay(delay, place.known != nullptr ? std::optional(place.known->number) : std::nullopt);
  const Duration length = delay.length;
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
  tracer_.begin_stop(place.name, thread, delay.passage.spot, length);
  return length;
}

constexpr std::uint64_t kMaxSlowPlaces = 200;

PlacePlan draw_place_plan(sim::Choices& choices, std::uint64_t turn) {
  constexpr PlacePlan kWays[] = {
      {200'000, 2, 6},
      {1'000'000, 3, 3},  // Threads go in step, which finds lost updates and circles of locks.
      {300'000, 5, 6, 1'000'000, true},  // A crowd gathers at one place, and another thread passes.
      {300'000, 1, 5},
      {1'000'000, 1, 4, 300'000},  // Single visits wait, as a race in a loop needs.
      {500'000, 4, 4},
      {150'000, 5, 6, 1'000'000, true},
      {120'000, 1, kSlowLevels, 600'000},  // Timeouts expire.
      {1'000'000, 1, 5},
      {250'000, 4, 5},
      {500'000, 1, 6, 500'000}};
  using Threads = PlacePlan::Threads;
  constexpr Threads kThreads[] = {Threads::all,       Threads::all,       Threads::all,
                                  Threads::all,       Threads::all,       Threads::not_first,
                                  Threads::not_first, Threads::not_first, Threads::not_first,
                                  Threads::half};
  constexpr std::uint64_t kPlaces[] = {256, 512, 1024};
  sim::ChoiceStream& stream = choices.stream(stream_name(sim::StreamKind::place_plan));
  PlacePlan plan = kWays[turn % std::size(kWays)];
  plan.budget = std::min(sim::pick(stream, kPlaces), kMaxSlowPlaces * 1'000'000 / plan.share);
  plan.has_libraries = stream.chance(200'000);
  plan.threads = sim::pick(stream, kThreads);
  plan.salt = stream.choose(1 << 20);
  plan.spares_starters = stream.chance(800'000);
  return plan;
}

// The other threads may have many rounds to go before they come to the race. So half of the plans
// leave them alone, and delay one of the next few steps of this thread.
PlacePlan for_late_start(const PlacePlan& plan) {
  if (plan.salt % 2 == 0) return plan;
  return {.share = 1'000'000,
          .fastest_level = 4,
          .slowest_level = 5,
          .stops = 250'000,
          .budget = kMaxSlowPlaces / 2,
          .salt = plan.salt,
          .follows_one_thread = true};
}

}  // namespace keelson::programs
