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
constexpr Duration kUsualLease = 30s;  // SQS hides a message this long.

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

// Returns how often a call of this kind has come for this purpose before.
std::uint32_t visit(std::map<std::string, std::uint32_t>& visits, const std::string& purpose,
                    const std::string& call) {
  constexpr std::size_t kLettersOfKind = 120;
  return visits[purpose + " " + without_numbers(call.substr(0, kLettersOfKind), 1)]++;
}

// Returns `first` for a new kind of call, and less as that kind recurs. So a rare kind gets about
// as many faults as a common one.
std::uint32_t fading_rate(std::uint32_t first, std::uint32_t visits) {
  constexpr std::uint32_t kVisitsToHalve = 4;
  return std::max(first / (1 + visits / kVisitsToHalve), kLeastRate);
}

}  // namespace

// The two ends find the most bugs, so they are more likely.
std::int64_t FaultDraws::deviation(sim::ChoiceStream& stream, std::int64_t most) {
  return most * pick<std::int64_t>(stream, {0, 4, -4, 4, -4, 3, -3, 2, -2, 1, -1}) / 4;
}

// The search of all placements also covers the calls that come after the healing.
bool FaultDraws::may_strike() const {
  using enum ClientGround::Phase;
  if (!ground_.explored_pause) return ground_.storm->is_raging();
  return ground_.phase == clients || ground_.phase == services_alone;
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
  if (ground_.phase == ClientGround::Phase::set_up) return {};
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
  // Among many polls, a few writes decide the outcome.
  std::uint32_t rate = ground_.faults_per_million;
  const std::uint32_t visits = call.is_read ? 0 : visit(ground_.visits, "write", call.text);
  if (!call.is_read && std::uint64_t{4} * (visits + 1) <= ground_.totals.calls)
    rate = std::max(rate, fading_rate(std::min(5 * rate, 400'000U), visits));
  if (!stream.chance(rate)) return std::nullopt;
  PlacedFault fault{faults[stream.choose(faults.size())]};
  fault.length = draw_short_time(stream);
  if (fault.kind == CallFault::lost_answer) fault.length /= 2;  // The client would not wait longer.
  if (fault.kind == CallFault::late_request) fault.length += call.patience;
  if (fault.kind == CallFault::clock_step)
    fault.clock_offset = Duration(deviation(stream, ground_.clocks.skew_most.count()));
  return fault;
}

// A write that follows a read may rest on what that read has shown.
std::optional<PlacedFault> FaultDraws::draw_window(const Call& call) {
  if (!has_just_read_ || call.is_read || ground_.windows_per_million == 0) return std::nullopt;
  sim::ChoiceStream& stream =
      add_site(stream_of_operation("/window"), "a read and " + call.operation, call.text);
  const std::uint32_t visits = visit(ground_.visits, "window", call.text);
  if (!stream.chance(fading_rate(ground_.windows_per_million, visits))) return std::nullopt;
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

std::optional<FaultDraws::LongPause> FaultDraws::long_pause(const std::string& when,
                                                            const std::string& details,
                                                            std::uint32_t rarity) {
  if (!ground_.awaits_long_pause || !may_strike()) return std::nullopt;
  sim::ChoiceStream& stream = add_site(stream_of_operation("/long"), when, details);
  if (!stream.chance(ground_.long_pauses_per_million / rarity)) return std::nullopt;
  ground_.awaits_long_pause = false;
  return draw_length(stream, {10s, kUsualLease, 60s, 120s, 300s});
}

// A run's other long pause mostly goes to a client that holds nothing.
std::optional<FaultDraws::LongPause> FaultDraws::pause_in_lease(const Call& call) {
  constexpr int kWritesOfHolder = 4;
  if (!ground_.awaits_pause_in_lease || call.is_read || world_.now() >= lease_.until ||
      ++lease_.writes > kWritesOfHolder || !may_strike())
    return std::nullopt;
  sim::ChoiceStream& stream =
      add_site(stream_of_operation("/lease"), "a lease and " + call.operation, call.text);
  if (!stream.chance(std::min(3 * ground_.long_pauses_per_million, 400'000U))) return std::nullopt;
  ground_.awaits_pause_in_lease = false;
  // The successor may first have to wait for a message that is hidden.
  const Duration length = lease_.length;
  return draw_length(stream, {length, length, 2 * length, length + kUsualLease, length + 60s});
}

// Each range just outlasts a timeout. Long ones make a run dear.
FaultDraws::LongPause FaultDraws::draw_length(sim::ChoiceStream& stream,
                                              const std::array<Duration, 5>& timeouts) const {
  constexpr Waking kWakings[] = {Waking::never, Waking::near_its_end, Waking::after_silence};
  const auto tenths = static_cast<std::int64_t>(10 - stream.choose(10));
  const Duration timeout = timeouts[stream.choose_weighted({2, 24, 6, 2, 1})];
  const Duration least = timeout + 1s;
  const Duration still = least + least / 500 * static_cast<std::int64_t>(stream.choose(100));
  return {ground_.storm->options().safety_span / 10 * tenths, still, timeout,
          kWakings[stream.choose_weighted({3, 3, 4})]};
}

// A lease is stored as the Unix time of its end, or of its beginning.
std::optional<Duration> FaultDraws::lease_in(std::string_view arguments, std::int64_t wall_ms) {
  constexpr std::size_t kDigitsOfMilliseconds = 13;
  constexpr std::string_view kDigits = "0123456789";
  std::optional<Duration> lease;
  for (std::size_t end = 0; end < arguments.size();) {
    const std::size_t first = std::min(arguments.find_first_of(kDigits, end), arguments.size());
    end = std::min(arguments.find_first_not_of(kDigits, first), arguments.size());
    if (end - first < kDigitsOfTime) continue;
    std::string ms(arguments.substr(first, end - first));
    ms.resize(kDigitsOfMilliseconds, '0');
    const std::int64_t ahead_ms = std::stoll(ms) - wall_ms;
    if (ahead_ms >= 2000 && ahead_ms <= 300'000) return std::chrono::milliseconds(ahead_ms);
    if (std::abs(ahead_ms) < 2000) lease = kUsualLease;
  }
  return lease;
}

// --- the moments of waking ---

std::optional<std::size_t> FaultDraws::after_call(const Call& call, Drawn& drawn, Outcome outcome,
                                                  const std::string& exchange) {
  const bool is_change = !call.is_read && outcome != Outcome::fail;
  const bool has_written = !call.is_read && outcome == Outcome::ok;
  has_just_read_ = call.is_read && outcome == Outcome::ok;
  ground_.changes += is_change ? 1 : 0;
  const bool matters = ground_.explored_pause || !ground_.suspensions.empty();
  // A heartbeat would have placements for as long as the search lets the services go on.
  const bool is_routine = ground_.explored_pause &&
                          ground_.phase == ClientGround::Phase::services_alone &&
                          visit(ground_.visits, machine_.name(), exchange) >= 2;
  const bool repeats = (matters && !is_change && is_repeat(exchange)) || is_routine;
  if (has_written && call.lease) lease_ = {*call.lease, world_.now() + *call.lease};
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

// The search takes only the first and the last of equal polls. The client acts on the last one.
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
