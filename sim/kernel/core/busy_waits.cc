// A call does not prove that a loop waited: Go interrupts every computation with signals, and
// Python's threads take turns. So the first experiment asks that the loop is left for good.
//
// The last experiment comes after kLongestTurn, when the run would otherwise be given up. On Linux
// the thread would still be computing for that long, so whatever ends the loop within that span of
// virtual time counts: a call, the end of its process, or the end of the run.
//
// Tested by tests/scenarios/programs/test_computing.py and tests/tools/test_self_timing.py.
#include "sim/kernel/core/busy_waits.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <functional>
#include <iterator>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/tracing/spins.h"
#include "sim/machine.h"
#include "sim/tripwire/tripwire.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

// These are spans of real processor time within one turn.
constexpr Duration kPatience = std::chrono::seconds(3);
constexpr Duration kShortPatience = std::chrono::milliseconds(100);
constexpr Duration kLongestTurn = std::chrono::seconds(20);

// Other code may pass a trapped instruction too, so the first rounds cost no time. The pauses of
// the later ones double in every second round.
constexpr std::uint64_t kFreeRounds = 4;
constexpr std::uint64_t kPauseDoublings = 11;  // To about 2 ms.
// After this many rounds a loop may be a computation, and its breakpoint is removed. The number
// doubles each time that the loop is found waiting again.
constexpr std::uint64_t kRoundsOfWait = 32;

// These are spans of virtual time. A loop is left for good if a call follows it, and then no round.
constexpr Duration kLengthOfExperiment = std::chrono::seconds(10);
constexpr Duration kLongestInterruption = std::chrono::milliseconds(50);

// An answer is the head of a loop that waits. One below this is no address: the thread computes,
// and the answer is the seconds before the next experiment, since a wait may follow in the same
// turn.
constexpr std::uint64_t kLowestAddress = 4096;

// The instructions of loops that have waited in any run of this process, with their executables.
// This only makes experiments begin sooner.
std::set<std::pair<std::string, std::uint64_t>>& waiting_instructions() {
  static std::set<std::pair<std::string, std::uint64_t>> ever_waited;
  return ever_waited;
}

// The loops that have run for kLongestTurn in any run of this process, with their executables.
// Every experiment on them is like the last.
std::set<std::pair<std::string, std::vector<std::uint64_t>>>& endless_loops() {
  static std::set<std::pair<std::string, std::vector<std::uint64_t>>> ever_endless;
  return ever_endless;
}

// A loop's instructions vary a little with its data. Loops of one interpreter differ by more.
bool is_endless(const std::string& executable, const std::vector<std::uint64_t>& addresses) {
  CHECK(!addresses.empty() && std::ranges::is_sorted(addresses));
  return std::ranges::any_of(endless_loops(), [&](const auto& known) {
    std::vector<std::uint64_t> shared;
    std::ranges::set_intersection(known.second, addresses, std::back_inserter(shared));
    return known.first == executable &&
           10 * shared.size() >= 9 * std::max(known.second.size(), addresses.size());
  });
}

void remember_loop(const std::string& executable, const std::vector<std::uint64_t>& addresses,
                   bool waits) {
  for (const std::uint64_t address : addresses) {
    if (waits) {
      waiting_instructions().emplace(executable, address);
    } else {
      waiting_instructions().erase({executable, address});
    }
  }
}

// The experiment of a void attempt. All threads share it, as a goroutine moves between them.
struct Trial {
  pid_t process = 0;  // The real id.
  bool is_last = false;
  sim::TrueTime ends_at = {};
  std::optional<sim::TrueTime> left_at = {};  // The first call after the latest round.
  // Notes whether the loop waits. The attempt may end at any time, so this is always up to date.
  std::function<void(bool waits)> answer = {};
  bool is_over = false;
};

Trial& latest_trial() {
  static Trial latest;
  return latest;
}

// Returns null unless an experiment is under way.
Trial* trial_of(const sim::Hindsight* hindsight) {
  const bool is_on = hindsight != nullptr && hindsight->is_void() && !latest_trial().is_over;
  return is_on ? &latest_trial() : nullptr;
}

// Returns the seconds of a turn after which the next experiment begins.
std::uint64_t next_patience(Duration used) {
  if (used >= kLongestTurn) return kLowestAddress - 1;
  return (used < kPatience ? kPatience : kLongestTurn) / std::chrono::seconds(1);
}

void look_for_growing_work(Thread& thread, Duration total) {
  GrowingWork& work = thread.process.growing_work;
  const Duration used = work.on_look(total, thread.kernel.clocks.now());
  for (const auto& each : thread.kernel.hooks) each->on_computing(thread, used);
  if (!work.seems_endless()) return;
  thread.kernel.give_up(fmt::format(
      "{} seems to raise its work{} until that takes long enough, but computing takes no simulated "
      "time; give it a fixed amount of work",
      thread.process.executable, thread.kernel.upper.source_of(thread, true)));
  thread.process.end_here(SIGKILL);
}

}  // namespace

BusyWaits::BusyWaits(Thread& thread)
    : thread_(thread), hindsight_(thread.kernel.machine.world().options().hindsight) {}

void BusyWaits::begin_turn() {
  looks_ = 0;
  if (hindsight_ == nullptr) return;
  turn_ = hindsight_->next_moment();
  const std::optional<std::uint64_t> answer = hindsight_->answer_at(turn_);
  patience_.reset();
  if (answer) patience_ = std::chrono::seconds(std::min(*answer, kLowestAddress));
  if (answer >= kLowestAddress) trap(*answer);
  if (!hindsight_->loops.empty()) set_breakpoints();
}

bool BusyWaits::on_silence() {
  Tracee& tracee = thread_.tracee();
  const Duration used = real_time_of_turn();
  look_for_growing_work(thread_, real_time_at_first_look_ + used);
  // The thread has left the loop without a call. It may compute a little after its wait.
  if (Trial* const trial = trial_of(hindsight_); trial != nullptr && experiment_) {
    if (!trial->is_last || used >= kPatience) {
      trial->answer(false);
      end_experiment();
    }
  }
  const bool is_time_to_try = hindsight_ != nullptr && used >= patience();
  // A spin must always be found as one. A search takes as long as the first look, so not all
  // search.
  constexpr int kLooksPerSearch = 4;
  if ((looks_++ % kLooksPerSearch == 0 || is_time_to_try) && is_spinning(tracee)) {
    if (hindsight_ != nullptr) trap(tracee.registers().rip);
    pause(std::chrono::milliseconds(1));
    return true;
  }
  if (tracee.has_more_to_tell() || tracee.has_ended()) return false;
  if (is_time_to_try && try_waiting(used)) return true;
  if (used < kLongestTurn) return false;
  thread_.kernel.give_up(fmt::format("{} has computed for 20 s without a system call, and is at {}",
                                     thread_.process.executable,
                                     place_of(thread_, tracee.registers().rip)));
  thread_.process.end_here(SIGKILL);
}

// Only this thread of its process runs, so the process's clock measures it. The time before the
// first look is left out, as reading that clock in every turn would cost too much.
Duration BusyWaits::real_time_of_turn() {
  const Duration now = real_processor_time(thread_.process.real_id);
  if (looks_ == 0) real_time_at_first_look_ = now;
  return now - real_time_at_first_look_;
}

Duration BusyWaits::patience() const {
  if (patience_) return *patience_;
  const bool has_waited_here = waiting_instructions().contains(
      {thread_.process.executable, thread_.tracee().registers().rip});
  if (hindsight_->is_void()) return latest_trial().is_last ? kPatience : kShortPatience;
  return has_waited_here ? kShortPatience : kPatience;
}

// Begins the experiment. In an attempt that is void already, the loop is simply taken for a wait.
bool BusyWaits::try_waiting(Duration used) {
  std::optional<BusyLoop> loop = find_loop(thread_.tracee());
  patience_ = used + kPatience;
  if (!loop || !thread_.tracee().set_breakpoints({loop->head})) return false;
  if (!hindsight_->is_void()) {
    const std::string& executable = thread_.process.executable;
    if (used >= kLongestTurn) endless_loops().emplace(executable, loop->addresses);
    const bool is_last = is_endless(executable, loop->addresses);
    experiment_ = {.turn = turn_, .head = loop->head, .addresses = std::move(loop->addresses)};
    latest_trial() = {
        .process = thread_.process.real_id,
        .is_last = is_last,
        .ends_at =
            thread_.kernel.machine.world().now() + (is_last ? kLongestTurn : kLengthOfExperiment),
        .answer = [hindsight = hindsight_, tried = *experiment_, executable, used](bool waits) {
          hindsight->answer(tried.turn, waits ? tried.head : next_patience(used));
          remember_loop(executable, tried.addresses, waits);
        }};
    latest_trial().answer(is_last);
  }
  trap(loop->head);
  return true;
}

void BusyWaits::end_experiment() {
  experiment_.reset();
  CHECK(hindsight_->is_void() && !latest_trial().is_over);
  latest_trial().is_over = true;
  thread_.kernel.give_up("the run starts again");
  thread_.process.end_here(SIGKILL);
}

void BusyWaits::on_call() {
  const bool was_in_loop = std::exchange(rounds_, 0) > kFreeRounds || experiment_.has_value();
  is_waiting_ = false;
  Trial* const trial = trial_of(hindsight_);
  if (trial == nullptr) return;
  if (experiment_ && trial->is_last) end_experiment();
  experiment_.reset();
  const sim::TrueTime now = thread_.kernel.machine.world().now();
  if (was_in_loop && thread_.process.real_id == trial->process && !trial->is_last) {
    trial->left_at = now;
    trial->answer(true);
  }
  if (trial->left_at && now - *trial->left_at > kLongestInterruption) end_experiment();
}

void BusyWaits::on_breakpoint() {
  CHECK(hindsight_ != nullptr);
  if (++rounds_ <= kFreeRounds) return;
  Trial* const trial = trial_of(hindsight_);
  if (trial != nullptr && thread_.process.real_id == trial->process) {
    const bool is_late = thread_.kernel.machine.world().now() >= trial->ends_at;
    if (std::exchange(trial->left_at, std::nullopt) || is_late) trial->answer(false);
    if (is_late) end_experiment();
  }
  for (sim::Hindsight::Loop& loop : hindsight_->loops[thread_.process.executable]) {
    if (is_waiting_ || loop.address != thread_.tracee().registers().rip) continue;
    if (rounds_ >> loop.times_found >= kRoundsOfWait) loop.is_trapped = false;
  }
  pause(Clocks::kTimeOfCall * (1 << std::min((rounds_ - kFreeRounds) / 2, kPauseDoublings)));
}

void BusyWaits::trap(std::uint64_t address) {
  std::vector<sim::Hindsight::Loop>& loops = hindsight_->loops[thread_.process.executable];
  const auto known = std::ranges::find(loops, address, &sim::Hindsight::Loop::address);
  constexpr int kMaxTimesFound = 20;
  const int times = known == loops.end() ? 1 : std::min(known->times_found + 1, kMaxTimesFound);
  if (known != loops.end()) loops.erase(known);
  loops.insert(loops.begin(), {.address = address, .times_found = times, .is_trapped = true});
  is_waiting_ = true;
  thread_.kernel.env.log.event("kernel", fmt::format("thread {} waits in a loop at {}", thread_.id,
                                                     place_of(thread_, address)));
}

// The processor has few breakpoints. The loops that were found last get them.
void BusyWaits::set_breakpoints() {
  const auto found = hindsight_->loops.find(thread_.process.executable);
  if (found == hindsight_->loops.end()) return;
  std::vector<std::uint64_t> addresses;
  for (const sim::Hindsight::Loop& loop : found->second) {
    if (loop.is_trapped && addresses.size() < Tracee::kMaxBreakpoints) {
      addresses.push_back(loop.address);
    }
  }
  (void)thread_.tracee().set_breakpoints(addresses);  // Without them, each spin is found anew.
}

void BusyWaits::pause(Duration span) {
  thread_.processor_time += span;
  thread_.process.processor_time += span;
  thread_.kernel.env.scheduler.sleep_until(thread_.kernel.clocks.in(span).at);
}

Duration real_processor_time(pid_t process) {
  const sim::TripwireLifted lifted;
  clockid_t clock = 0;
  timespec time = {};
  if (clock_getcpuclockid(process, &clock) == 0) (void)clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec);
}

Duration GrowingWork::on_look(Duration total, Instant now) {
  using namespace std::chrono_literals;
  constexpr Duration kLongestBetweenLooks = 400ms;
  const Duration used =
      std::clamp<Duration>(total - std::exchange(total_, total), 0s, kLongestBetweenLooks);
  if (now - began_ > 200ms) {
    began_ = now;
    computed_ = round_ = longest_round_ = {};
    rounds_ = records_ = 0;
  }
  if (std::exchange(has_read_clock_, false)) {
    ++rounds_;
    if (round_ > longest_round_) ++records_;
    longest_round_ = std::max(longest_round_, std::exchange(round_, 0s));
  }
  round_ += used;
  computed_ += used;
  return rounds_ > 0 ? used : 0s;
}

bool GrowingWork::seems_endless() const {
  using namespace std::chrono_literals;
  constexpr int kLeastRecords = 6;
  return computed_ >= 20s && records_ >= kLeastRecords &&
         round_ > std::max<Duration>(longest_round_, 1s);
}

}  // namespace keelson::packaged
