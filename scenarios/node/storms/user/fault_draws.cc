// Tested by tests/tools/gtest/test_clients.py and test_placements.py.
#include "scenarios/node/storms/user/fault_draws.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"
#include "scenarios/base/words.h"
#include "scenarios/node/storms/storm.h"
#include "sim/stream_table.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

// A replay can strike only where the rate is not 0.
constexpr std::uint32_t kLeastRate = 1;
constexpr Duration kLongestShortFault = 3s;

struct Placement {
  const char* kind;  // The verdict counts it under this name.
  CallFault fault;
  bool is_long = true;  // The calls of the others may end it.
  bool puts_off_operations = false;
};

// A .repro file has the position of a placement.
constexpr Placement kPlacements[] = {{"lost answer", CallFault::lost_answer, false},
                                     {"late request", CallFault::late_request},
                                     {"pause", CallFault::pause_before},
                                     {"pause", CallFault::pause_after},
                                     {"pause", CallFault::pause_before, true, true},
                                     {"pause", CallFault::pause_after, true, true},
                                     {"kill", CallFault::kill_before, false},
                                     {"kill", CallFault::kill_after, false},
                                     {"kill", CallFault::kill_before},
                                     {"kill", CallFault::kill_after},
                                     {"power loss", CallFault::crash_before, false},
                                     {"power loss", CallFault::crash_after, false}};

bool is_pause(CallFault fault) {
  return fault == CallFault::pause_before || fault == CallFault::pause_after;
}

bool strikes_after(CallFault fault) {
  using enum CallFault;
  return fault == pause_after || fault == kill_after || fault == crash_after;
}

Duration draw_short_time(sim::ChoiceStream& stream) {
  const auto step_ms = pick<std::uint64_t>(stream, {1, 3, 10, 30});
  return std::chrono::milliseconds(step_ms * (1 + stream.choose(100)));
}

}  // namespace

// The two ends find the most bugs, so they are more likely.
std::int64_t FaultDraws::deviation(sim::ChoiceStream& stream, std::int64_t most) {
  return most * pick<std::int64_t>(stream, {0, 4, -4, 4, -4, 3, -3, 2, -2, 1, -1}) / 4;
}

// The search of all placements also covers the calls that come after the healing.
bool FaultDraws::may_strike() const {
  return ground_.explored_pause ? ground_.are_clients_running : ground_.storm->is_raging();
}

void FaultDraws::begin_operation(Duration at) {
  operation_at_ = at;
  has_just_read_ = false;
}

std::string FaultDraws::stream_of_operation(const char* suffix) const {
  return stream_name(sim::StreamKind::aimed_fault,
                     fmt::format("{}/{}{}", machine_.name(), operation_at_ / 1ms, suffix));
}

sim::ChoiceStream& FaultDraws::add_site(const std::string& stream, const std::string& operation,
                                        const std::string& details,
                                        std::vector<std::string> placements) {
  ground_.sites->push_back({stream, ++ground_.items[stream], world_.now().ns, operation,
                            machine_.name() + ": " + details, std::move(placements)});
  sim::ChoiceStream& draws = world_.choices().stream(stream);
  draws.begin_item();
  return draws;
}

std::string FaultDraws::name_of_next(const std::string& operation) {
  return fmt::format("{} #{}", operation, calls_[operation] + 1);
}

FaultDraws::Drawn FaultDraws::count_and_aim(const std::string& operation) {
  if (!ground_.are_clients_running) return {};
  Drawn drawn{.name = name_of_next(operation)};
  ++calls_[operation];
  for (CallAim& aim : aims_) {
    const bool fits = aim.operation.empty() ? operation != kAnswerOperation
                                            : aim.operation == to_lower(operation);
    if (fits) --aim.nth;
    if (aim.nth > 0) continue;
    // A call has only one fault, so a second line takes the next such call.
    if (drawn.fault) {
      ++aim.nth;
    } else {
      drawn.fault = aim.fault;
    }
  }
  std::erase_if(aims_, [](const CallAim& aim) { return aim.nth == 0; });
  return drawn;
}

FaultDraws::Drawn FaultDraws::for_call(const Call& call) {
  Drawn drawn = count_and_aim(call.operation);
  if (drawn.fault || faults_.empty() || !may_strike()) return drawn;
  drawn.sites = {ground_.sites->size()};
  if (ground_.explored_pause) {
    drawn.fault = take_placed(call, faults_);
    return drawn;
  }
  drawn.fault = draw_at_random(call, faults_, "");
  const std::optional<PlacedFault> window = draw_window(call);
  if (!drawn.fault) drawn.fault = window;
  return drawn;
}

FaultDraws::Drawn FaultDraws::for_answer(const std::string& request) {
  const std::string operation = kAnswerOperation;
  Drawn drawn = count_and_aim(operation);
  std::vector<CallFault> faults = faults_;
  std::erase_if(faults, [](CallFault each) { return !strikes_after(each); });
  if (drawn.fault || faults.empty() || !may_strike()) return drawn;
  const Call call{operation, request};
  drawn.fault =
      ground_.explored_pause ? take_placed(call, faults) : draw_at_random(call, faults, "/answers");
  return drawn;
}

// The draws are in the order that the table of streams expects of an aimed fault.
std::optional<PlacedFault> FaultDraws::draw_at_random(const Call& call,
                                                      const std::vector<CallFault>& faults,
                                                      const char* suffix) {
  sim::ChoiceStream& stream = add_site(stream_of_operation(suffix), call.operation, call.text);
  if (!stream.chance(ground_.faults_per_million)) return std::nullopt;
  PlacedFault fault{faults[stream.choose(faults.size())]};
  fault.length = draw_short_time(stream);
  if (fault.kind == CallFault::lost_answer) fault.length /= 2;  // The client would not wait longer.
  if (fault.kind == CallFault::late_request) fault.length += call.patience;
  if (fault.kind == CallFault::clock_step)
    fault.clock_offset = Duration(deviation(stream, ground_.clocks.skew_most.count()));
  return fault;
}

// A write that follows a read may rest on what that read has shown. A rare kind of such writes gets
// as many pauses as a common one.
std::optional<PlacedFault> FaultDraws::draw_window(const Call& call) {
  constexpr std::uint32_t kVisitsToHalve = 4;
  if (!has_just_read_ || call.is_read || ground_.windows_per_million == 0) return std::nullopt;
  const std::uint32_t visits = ground_.windows[without_numbers(call.text, 1).substr(0, 120)]++;
  sim::ChoiceStream& stream =
      add_site(stream_of_operation("/window"), "a read and " + call.operation, call.text);
  const std::uint32_t rate = ground_.windows_per_million / (1 + visits / kVisitsToHalve);
  if (!stream.chance(std::max(rate, kLeastRate))) return std::nullopt;
  const Waking waking = pick(stream, {Waking::never, Waking::at_any_write});
  const auto tenth = pick<Duration>(stream, {10ms, 50ms, 100ms, kLongestShortFault / 10});
  const auto share = static_cast<std::int64_t>(1 + stream.choose(100));
  return PlacedFault{CallFault::pause_before, tenth * 5 + tenth * share / 20, waking};
}

std::optional<PlacedFault> FaultDraws::take_placed(const Call& call,
                                                   const std::vector<CallFault>& faults) {
  const bool may_put_off = ground_.has_workloads && ground_.put_off_by == Duration::zero();
  std::vector<std::string> names;
  for (const Placement& each : kPlacements) {
    // A read changes nothing, so it does not matter whether it arrives.
    const bool needs_write = each.fault == CallFault::late_request ||
                             (strikes_after(each.fault) && !is_pause(each.fault));
    const bool fits = std::ranges::contains(faults, each.fault) && !(needs_write && call.is_read) &&
                      (may_put_off || !each.puts_off_operations);
    names.emplace_back(fits ? each.kind : "");
  }
  sim::ChoiceStream& stream =
      add_site(stream_of_operation("/placed"), call.operation, call.text, names);
  const std::uint64_t number = stream.rarely(kLeastRate, names.size() + 1);
  if (number == 0 || names[number - 1].empty()) return std::nullopt;
  const Placement& placed = kPlacements[number - 1];
  if (!placed.is_long) return PlacedFault{placed.fault, 1ms};
  Duration length = is_pause(placed.fault) ? ground_.explored_pause.value() : kLongestShortFault;
  if (placed.fault == CallFault::late_request) length += call.patience;
  return PlacedFault{placed.fault, length, Waking::at_any_write, placed.puts_off_operations};
}

std::optional<FaultAction> FaultDraws::for_timer() {
  sim::ChoiceStream& stream = add_site(stream_of_operation("/timer"), "its timer", "");
  if (!stream.chance(ground_.faults_per_million)) return std::nullopt;
  FaultAction action;
  action.kind = ground_.timed_faults[stream.choose(ground_.timed_faults.size())];
  action.duration = draw_short_time(stream);
  action.targets = {0};
  return action;
}

// Each range just outlasts a timeout that applications commonly have. Long ones make a run dear.
std::optional<FaultDraws::LongPause> FaultDraws::long_pause(const std::string& when,
                                                            const std::string& details,
                                                            std::uint32_t rarity) {
  constexpr Duration kTimeouts[] = {10s, 30s, 60s, 120s, 300s};
  constexpr Waking kWakings[] = {Waking::never, Waking::near_its_end, Waking::after_silence};
  if (!ground_.awaits_long_pause || !may_strike()) return std::nullopt;
  sim::ChoiceStream& stream = add_site(stream_of_operation("/long"), when, details);
  if (!stream.chance(ground_.long_pauses_per_million / rarity)) return std::nullopt;
  ground_.awaits_long_pause = false;
  const auto tenths = static_cast<std::int64_t>(10 - stream.choose(10));
  const Duration timeout = kTimeouts[stream.choose_weighted({2, 24, 6, 2, 1})];
  const Duration least = timeout + 1s;
  const Duration still = least + least / 500 * static_cast<std::int64_t>(stream.choose(100));
  return LongPause{ground_.storm->options().safety_span / 10 * tenths, still, timeout,
                   kWakings[stream.choose_weighted({3, 3, 4})]};
}

// --- the moments of waking ---

std::optional<std::size_t> FaultDraws::after_call(const Call& call, Drawn& drawn, Outcome outcome,
                                                  const std::string& exchange) {
  const bool is_change = !call.is_read && outcome != Outcome::fail;
  const bool has_written = !call.is_read && outcome == Outcome::ok;
  has_just_read_ = call.is_read && outcome == Outcome::ok;
  ground_.changes += is_change ? 1 : 0;
  const bool matters = ground_.explored_pause || !ground_.suspensions.empty();
  const bool repeats = matters && !is_change && is_repeat(exchange);
  std::optional<std::size_t> woken;
  for (std::size_t i = 0; i < ground_.suspensions.size() && !woken; ++i) {
    Suspension& suspension = ground_.suspensions[i];
    if (world_.now() >= suspension.until) continue;
    drawn.sites.push_back(ground_.sites->size());
    // Polls have their own stream, so that their number does not move the other moments.
    const std::string name =
        fmt::format("{}/{}{}", suspension.client, suspension.fault, repeats ? "/polls" : "");
    sim::ChoiceStream& stream = add_site(stream_name(sim::StreamKind::waking, name),
                                         "waking after " + call.operation, exchange, {kWakingKind});
    if (stream.chance(rate_of_waking(suspension, has_written, repeats))) woken = i;
  }
  if (has_written) ground_.last_change = world_.now();
  if (ground_.explored_pause) hide_if_repeat(repeats, drawn.sites);
  return woken;
}

std::uint32_t FaultDraws::rate_of_waking(Suspension& suspension, bool has_written,
                                         bool is_repeat) const {
  constexpr Duration kSilence = 1500ms;
  if (suspension.waking == Waking::never || is_repeat) return kLeastRate;
  if (suspension.waking == Waking::after_silence && world_.now() >= ground_.last_change + kSilence)
    suspension.ripe_at = std::min(suspension.ripe_at, world_.now());
  if (world_.now() < suspension.ripe_at) return kLeastRate;
  // A client that waits for a lease makes many other calls, which must seldom end the pause.
  return has_written ? 500'000 : 10'000;
}

// A poll may have the present time in its arguments.
bool FaultDraws::is_repeat(const std::string& exchange) {
  if (std::exchange(change_, ground_.changes) != ground_.changes) exchanges_.clear();
  return !exchanges_.insert(hash64(without_numbers(exchange, kDigitsOfTime))).second;
}

// Of a row of equal polls, the search takes the first, and the last because the client acts on it.
void FaultDraws::hide_if_repeat(bool is_repeat, const std::vector<std::size_t>& sites) {
  std::vector<OwnCallSite>& all = *ground_.sites;
  for (auto& [site, placements] : std::exchange(hidden_, {})) {
    if (!is_repeat) all[site].placements = std::move(placements);
  }
  for (const std::size_t site : sites) {
    if (is_repeat) hidden_[site] = std::exchange(all[site].placements, {});
  }
}

}  // namespace keelson::scenarios
