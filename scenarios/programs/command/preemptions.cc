// Tested by tests/tools/test_races.py.
#include "scenarios/programs/command/preemptions.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/machine.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using packaged::Caller;

constexpr const char* kStyle = "style";
constexpr std::uint64_t kCallsOfStretch = 16;
constexpr Duration kRestOfThread = std::chrono::milliseconds(20);
constexpr Duration kLongestStopOfWalk = std::chrono::microseconds(1600);
// The choice of a plain delay is its length in microseconds.
constexpr std::uint64_t kPlainDelays = 1'000'000'000;

// A replay can have only a choice whose weight is not 0.
Preemptions::Style draw_style(sim::Choices& choices, Preemptions::Style of_seed) {
  std::vector<std::uint32_t> weights(static_cast<std::size_t>(Preemptions::Style::slow_places) + 1,
                                     1);
  weights[static_cast<std::size_t>(of_seed)] = UINT32_MAX;
  return static_cast<Preemptions::Style>(
      choices.stream(stream_name(sim::StreamKind::test_style, kStyle)).choose_weighted(weights));
}

// A script that runs one program after another has nothing to gain from a slow one.
std::uint32_t rate_of_slowing_one(const scenarios::Chances& chances) {
  using scenarios::ChanceKind;
  return chances.count(ChanceKind::thread) + chances.count(ChanceKind::process) > 0 ? 600'000 : 1;
}

std::string rate_stream() {
  return stream_name(sim::StreamKind::test_style, "preemption");
}

}  // namespace

Preemptions::Preemptions(scenarios::RunContext& context, scenarios::Chances& chances, Style of_seed,
                         std::vector<ThreadDelay>& delays)
    : context_(context),
      chances_(chances),
      delays_(delays),
      style_(draw_style(context.choices, of_seed)),
      spares_first_threads_(
          context.choices.stream(stream_name(sim::StreamKind::test_style, "first"))
              .chance(500'000)),
      slows_one_((style_ == Style::slow_threads || style_ == Style::plain_delays) &&
                 context.choices.stream(stream_name(sim::StreamKind::test_style, "one"))
                     .chance(rate_of_slowing_one(chances))) {}

void Preemptions::after_call(Caller& caller, const CommandProcesses::Known& process) {
  if (style_ == Style::slow_places) return;
  // A short job can end before the next one starts, and even a compiler's job can come too late.
  const bool is_job = process.is_job && !process.is_parallel;
  if (process.is_tool && !(is_job && style_ == Style::slow_threads)) return;
  // A shell does not race with its only child.
  const std::size_t harmless =
      1 + process.waiting_ancestors + (process.only_waits && caller.has_child() ? 1 : 0);
  const bool has_rivals = caller.threads_of_process > 1 || caller.processes_of_machine > harmless;
  if (!has_rivals && !is_job && !(slows_one_ && process.waiting_ancestors > 0)) return;
  Watched& thread = watch(caller, process);
  const std::uint64_t call = thread.calls++;
  if (chances_.is_baseline()) return;
  const sim::TrueTime began = context_.world.now();
  if (style_ == Style::plain_delays) {
    const std::uint64_t length = draw(thread, 0, kPlainDelays);
    if (length > 0) caller.wait(std::chrono::microseconds(length));
  } else if (style_ == Style::slow_threads) {
    slow_down(caller, thread);
  } else if (style_ == Style::pauses || !thread.has_siblings) {
    pause(caller, thread);
  } else if (style_ == Style::walks) {
    walk(caller, thread);
  } else {
    stop_far_away(caller, thread);
  }
  const Duration length = context_.world.now() - began;
  if (length > Duration::zero()) delays_.push_back({thread.name, call, length, process.name});
}

Preemptions::Watched& Preemptions::watch(const Caller& caller,
                                         const CommandProcesses::Known& process) {
  Watched& thread = threads_[caller.thread_id];
  if (thread.process != process.label) {
    const std::uint64_t number = ++threads_by_label_[process.label];
    thread = {.process = process.label,
              .name = stream_name(sim::StreamKind::delay_at_call,
                                  fmt::format("{}/{}", process.label, number))};
    thread.is_first_shell = process.only_waits && process.waiting_ancestors == 0;
    thread.stream = &context_.choices.stream(thread.name);
  }
  if (style_ == Style::slow_threads) return thread;
  const bool has_siblings = caller.threads_of_process > 1;
  if (thread.calls == thread.stretch_ends_at || has_siblings != thread.has_siblings) {
    using scenarios::ChanceKind;
    thread.has_siblings = has_siblings;
    thread.stretch_ends_at = thread.calls + kCallsOfStretch;
    thread.decision =
        chances_.meet({has_siblings ? ChanceKind::thread : ChanceKind::process, thread.name});
  }
  return thread;
}

// Single steps take much real time, so a blind rate falls with the thread's age and the strikes.
std::uint64_t Preemptions::draw(Watched& thread, std::uint32_t per_million, std::uint64_t bound) {
  constexpr std::uint64_t kCallsOfYoungThread = 32, kStrikesToHalve = 50;
  const std::uint64_t by_age = per_million / (1 + thread.calls / kCallsOfYoungThread);
  const auto if_blind = static_cast<std::uint32_t>(
      by_age >> std::min<std::uint64_t>(blind_strikes_ / kStrikesToHalve, 32));
  const std::uint64_t choice =
      thread.stream->rarely(thread.decision.rate(if_blind, per_million), bound);
  if (choice != 0 && thread.decision.verb != scenarios::Decision::Verb::strike) ++blind_strikes_;
  return choice;
}

// Each walk passes the same instructions of the runtime before it gets to those of the test. So an
// instruction that many walks have passed is seldom a stop.
void Preemptions::walk(Caller& caller, Watched& thread) {
  constexpr std::uint64_t kLetsOthersGoFirst = 4;
  constexpr std::uint32_t kPassesOfNewPlace = 8;
  // A stop shows a race only if the other threads get on meanwhile.
  const bool is_other_stopped = walker_ != 0 && context_.world.now() < walker_stops_until_;
  const bool is_first = caller.thread_id == caller.process.id;
  const std::uint32_t divisor = is_first && spares_first_threads_ ? 16 : is_other_stopped ? 3 : 1;
  const std::uint64_t choice = draw(thread, 1'000'000 / divisor, kLetsOthersGoFirst + 1);
  if (choice == 0) return;
  if (choice == kLetsOthersGoFirst) {
    if (is_first) caller.let_others_go_first();
    return;
  }
  std::uint32_t places = 0;
  std::uint32_t new_places = 0;
  caller.walk([&](std::uint64_t address) {
    if (!is_other_stopped) {
      walker_ = caller.thread_id;
      walker_stops_until_ = context_.world.now() + kLongestStopOfWalk;
    }
    ++places;
    const bool is_new = ++walks_past_[address] <= kPassesOfNewPlace;
    if (is_new) return 2'000'000 / (3 + new_places++);
    return is_other_stopped ? 500 : 600'000 / (3 + places * places) + 500;
  });
  if (walker_ == caller.thread_id) walker_ = 0;
}

// After a stop the thread stays slow, so that others can overtake it at an interpreter's lock.
void Preemptions::stop_far_away(Caller& caller, Watched& thread) {
  const bool is_slow = context_.world.now() < thread.rests_until;
  // Each try takes thousands of single steps, which only a small test can afford at every call.
  constexpr std::uint64_t kStretchesOfSmallTest = 24;
  const bool is_small = chances_.count(scenarios::ChanceKind::thread) <= kStretchesOfSmallTest;
  const std::uint32_t rate = is_small ? 900'000 : 300'000;
  const std::uint64_t choice = draw(thread, is_slow ? 0 : rate, Caller::kFarStops);
  if (is_slow) return caller.wait(Caller::kFarWait);
  if (choice != 0 && caller.stop_far_away(choice)) {
    thread.rests_until = context_.world.now() + kRestOfThread;
  }
}

void Preemptions::pause(Caller& caller, Watched& thread) {
  const std::uint64_t choice =
      draw(thread, thread.has_siblings ? 200'000 : 100'000, Caller::kPauses);
  if (choice != 0) caller.pause(choice);
}

std::uint32_t Preemptions::rate_of_slowness(const Watched& thread) const {
  if (!slows_one_) return 333'333;
  return thread.is_first_shell || context_.world.now() <= one_is_slow_until_ ? 1 : 600'000;
}

// The thread's one choice says how long each of its calls takes, from 10 us to 2.5 ms. On a busy
// computer even a slow thread gets on, so the waits soon take no more than half of the time.
void Preemptions::slow_down(Caller& caller, Watched& thread) {
  constexpr std::uint64_t kSlownesses = 5;
  constexpr Duration kFirstSlowSpan = std::chrono::milliseconds(50);
  if (thread.calls == 1) {
    thread.slowness = thread.stream->rarely(rate_of_slowness(thread), kSlownesses + 1);
  }
  const sim::TrueTime now = context_.world.now();
  if (thread.slowness == 0 || (thread.slowed > kFirstSlowSpan && now < thread.rests_until)) return;
  const std::chrono::microseconds wait(10 << 2 * (thread.slowness - 1));
  if (thread.calls == 1) {
    context_.world.ledger().injected("thread.preempt");
    context_.world.ledger().effective("thread.preempt");
    context_.world.trace().line(context_.world.running()->index(), sim::Kind::log, "preemption",
                                fmt::format("thread {} of {} waits for {} us after each call",
                                            caller.thread_id, thread.process, wait.count()));
  }
  thread.slowed += wait;
  thread.rests_until = now + 2 * wait;
  one_is_slow_until_ = now + wait;
  caller.wait(wait);
}

sim::ChoicesByStream Preemptions::with_plain_delays(sim::ChoicesByStream choices,
                                                    std::span<const ThreadDelay> delays) {
  std::erase_if(choices, [](const auto& each) {
    return sim::row_of_stream(each.first).has(sim::StreamRow::preempts);
  });
  choices[stream_name(sim::StreamKind::test_style, kStyle)] = {
      {0, static_cast<std::uint64_t>(Style::plain_delays)}};
  for (const ThreadDelay& delay : delays) {
    const auto length = static_cast<std::uint64_t>(delay.length / std::chrono::microseconds(1));
    if (length == 0) continue;
    std::vector<sim::Choice>& drawn = choices[delay.stream];
    if (drawn.empty() || drawn.back().nth != delay.call) drawn.push_back({delay.call, 0});
    drawn.back().value += length;
  }
  return choices;
}

bool has_preemptions_by_rate(const sim::ChoicesByStream& choices, const std::string& machine) {
  // The thread's id follows. The stops of a walk have a longer name, which is still in use.
  const std::string prefix = stream_name(sim::StreamKind::preemption, machine + "/");
  return choices.contains(rate_stream()) || std::ranges::any_of(choices, [&](const auto& each) {
           return each.first.starts_with(prefix) && each.first.rfind('/') < prefix.size();
         });
}

std::function<std::uint32_t()> falling_preemption_rate(scenarios::RunContext& context) {
  static constexpr std::uint32_t kWalks = 600'000, kFarStops = 900'000, kLowRate = 20'000;
  constexpr std::uint32_t kRates[] = {kWalks,   200'000, kFarStops, kWalks,
                                      kLowRate, 200'000, kFarStops, kWalks};
  const std::uint32_t rate = sim::pick(context.choices.stream(rate_stream()), kRates);
  return [rate, &counts = context.world.ledger().counts()] {
    constexpr std::uint64_t kToHalfRate = 50, kOfCloseSearch = 200;
    const auto found = counts.find("thread.preempt");
    const std::uint64_t so_far = found == counts.end() ? 0 : found->second.injected;
    const bool is_close = rate >= kWalks;
    if (is_close && so_far < kOfCloseSearch) return rate;
    const std::uint64_t first = is_close ? kLowRate : rate;
    return static_cast<std::uint32_t>(first * kToHalfRate / (kToHalfRate + so_far));
  };
}

}  // namespace keelson::programs
