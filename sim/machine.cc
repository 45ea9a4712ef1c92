// Tested by tests/sim/machine_test.cc.
#include "sim/machine.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/runtime/env.h"
#include "core/runtime/fiber.h"
#include "core/runtime/unwinding.h"
#include "sim/choices.h"
#include "sim/disk/sim_disk.h"
#include "sim/heap.h"
#include "sim/network/sim_network.h"
#include "sim/sim_random.h"
#include "sim/stream_table.h"
#include "sim/trace_events.h"
#include "sim/world.h"

namespace keelson::sim {

namespace {

void require_running(const Machine& machine, const char* call) {
  if (machine.is_running()) [[likely]] return;
  misuse(fmt::format("{} needs a running machine, but '{}' is down", call, machine.name()));
}

}  // namespace

const char* name_of(EndReason reason) {
  switch (reason) {
    case EndReason::returned: return "returned";
    case EndReason::fail_stopped: return "fail-stopped";
    case EndReason::crashed: return "crashed";
    case EndReason::killed: return "killed";
  }
  return "?";
}

// What is lost when the process goes.
struct Machine::Incarnation : Process, EventLog {
  explicit Incarnation(Machine& owner)
      : machine(owner),
        scheduler(owner.clock_, owner.world_.stacks(), owner.schedule_.get()),
        random(owner.world_.choices(), owner.name_, owner.index_, owner.starts_),
        workers(owner.world_.choices(), owner.name_, scheduler),
        stop_requested(scheduler) {}

  void fail_stop(std::string_view why) override {
    Unwinding::stop_if_dying();
    if (Fiber::current() == nullptr) misuse("only a machine's own fiber can call fail_stop()");
    event("process", fmt::format("fail-stop: {}", why));
    machine.end_by(EndReason::fail_stopped, std::string(why));
    while (true) scheduler.park();  // Halted: it comes back as an unwinding.
  }

  void event(std::string_view component, std::string_view text) override {
    machine.world_.trace().line(machine.index_, Kind::log, component, text);
  }

  Machine& machine;
  Heap heap;  // Goes after the fibers, whose destructors may still use it.
  Scheduler scheduler;
  SimRandomSource random;
  SimWorkers workers;
  keelson::Event stop_requested;
  std::unique_ptr<Network> network;
  std::unique_ptr<Disk> disk;
  std::optional<Env> env;
  // Set while the incarnation is to end as soon as its present turn is over.
  std::optional<EndReason> ending;
  std::string ending_why;
};

Machine::Machine(World& world, std::string name, std::uint32_t index)
    : world_(world),
      name_(std::move(name)),
      index_(index),
      clock_(world.events(), world.ledger(), world.options().wall_epoch_ms,
             [this](std::string_view what) {
               world_.trace().remark(index_, Kind::clock, what);
               timer_event_for_.reset();
               touch();
             }) {
  clock_.set_on_timed_change([this](const TimedEffect& effect) {
    world_.trace().record(index_, Kind::clock, 0, [&] { return effect; });
    timer_event_for_.reset();
    touch();
  });
  if (world.shuffle_per_million() != 0) {
    schedule_ = std::make_unique<SimSchedulePolicy>(world.choices(), name_,
                                                    world.shuffle_per_million());
  }
  disk_ = std::make_unique<SimDisk>(world, *this);
}

Machine::~Machine() { CHECK(!is_running()); }

void Machine::start(Program program) {
  program_ = std::move(program);
  restart();
}

void Machine::restart() {
  if (is_running()) misuse("machine '" + name_ + "' is running already; crash or kill it first");
  if (program_ == nullptr) misuse("machine '" + name_ + "' has no program; give one to start()");
  ++starts_;
  world_.trace().record(index_, Kind::start, starts_,
                        [&] { return std::string(starts_ == 1 ? "starts" : "starts again"); });
  const auto uptime_limit = static_cast<std::uint64_t>(world_.options().uptime_limit.count());
  ChoiceStream& origins =
      world_.choices().stream(stream_name(StreamKind::uptime, name_ + "/origin"));
  clock_.boot(Instant{static_cast<std::int64_t>(origins.choose(uptime_limit + 1))});

  incarnation_ = std::make_unique<Incarnation>(*this);
  Incarnation& incarnation = *incarnation_;
  incarnation.network = world_.network().endpoint(*this);
  incarnation.disk = disk_->attach();
  incarnation.env.emplace(Env{.clock = clock_,
                              .network = *incarnation.network,
                              .disk = *incarnation.disk,
                              .random = incarnation.random,
                              .scheduler = incarnation.scheduler,
                              .workers = incarnation.workers,
                              .process = incarnation,
                              .stop_requested = incarnation.stop_requested,
                              .log = incarnation,
                              .marks = marks_});
  incarnation.scheduler.spawn("main", [this, &incarnation, program = program_] {
    program(*incarnation.env);
    end_by(EndReason::returned, "");
  });
  waits_to_begin_ = true;
  touch();
}

void Machine::request_stop() {
  require_running(*this, "request_stop()");
  incarnation_->stop_requested.set();
  touch();
}

void Machine::spawn(std::string name, Program body) {
  require_running(*this, "spawn()");
  if (body == nullptr) misuse("spawn() needs a function");
  incarnation_->scheduler.spawn(std::move(name), [this, body = std::move(body)] {
    body(*incarnation_->env);
  });
  waits_to_begin_ = true;
  touch();
}

void Machine::crash() {
  if (!is_running()) return;
  world_.ledger().injected("machine.crash");
  end_by(EndReason::crashed, "");
}

void Machine::kill() {
  if (!is_running()) return;
  world_.ledger().injected("machine.kill");
  end_by(EndReason::killed, "");
}

// Ends the incarnation now, or, when one of its fibers asks, as soon as that fiber suspends.
void Machine::end_by(EndReason reason, std::string why) {
  if (!in_turn_) {
    end(reason, why);
  } else if (!incarnation_->ending) {
    incarnation_->ending = reason;
    incarnation_->ending_why = std::move(why);
    incarnation_->scheduler.halt();
  }
}

void Machine::end(EndReason reason, const std::string& reason_given) {
  CHECK(is_running());
  CHECK(!in_turn_);
  Scheduler& scheduler = incarnation_->scheduler;
  std::string why = reason_given;
  if (reason == EndReason::returned && scheduler.fiber_count() > 0) {
    why = fmt::format("{} fibers left", scheduler.fiber_count());
  }
  world_.trace().record(index_, Kind::end, static_cast<std::uint64_t>(reason), [&] {
    return fmt::format("{}{}{}", name_of(reason), why.empty() ? "" : ": ", why);
  });
  if (reason == EndReason::crashed) world_.ledger().effective("machine.crash");
  if (reason == EndReason::killed) world_.ledger().effective("machine.kill");

  scheduler.halt();
  revoke_env(reason);
  Machine* const before = std::exchange(world_.running_, this);
  scheduler.kill_all();
  world_.running_ = before;
  incarnation_.reset();
  paused_ = false;
  run_is_due_ = false;
  timer_event_ = 0;
  run_event_ = 0;
  if (on_ended_) {
    const OnEnded on_ended = on_ended_;  // It may replace itself.
    on_ended(reason, std::move(why));
  }
}

void Machine::revoke_env(EndReason reason) {
  const bool power_is_lost = reason == EndReason::crashed;
  world_.network().machine_gone(*this, power_is_lost);
  if (power_is_lost) {
    disk_->power_loss();
  } else {
    disk_->process_gone();
  }
}

void Machine::pause() {
  if (!is_running() || paused_) return;
  paused_ = true;
  world_.ledger().injected("machine.pause");
  world_.trace().record(index_, Kind::pause, 0, [] { return std::string("pauses"); });
}

void Machine::resume() {
  if (!paused_) return;
  CHECK(is_running());
  paused_ = false;
  if (incarnation_->scheduler.has_ready()) world_.ledger().effective("machine.pause");
  world_.trace().record(index_, Kind::resume, 0, [] { return std::string("resumes"); });
  world_.network().machine_resumed(*this);
  touch();
}

void Machine::set_slowness(Duration span) {
  if (span < Duration::zero()) misuse("set_slowness() got a negative time");
  slowness_ = span;
  if (span > Duration::zero()) world_.ledger().injected("machine.slow");
  touch();
}

void Machine::watch_waits(std::function<void(SourceLine)> watcher) {
  if (starts_ > 0) misuse("call watch_waits() before the machine's first start");
  if (!schedule_) schedule_ = std::make_unique<SimSchedulePolicy>(world_.choices(), name_, 0);
  schedule_->watch_waits(std::move(watcher));
}

void Machine::occupy(Duration span) {
  if (span < Duration::zero()) misuse("occupy() got a negative time");
  busy_until_ = std::max(busy_until_, world_.now()) + span;
}

std::size_t Machine::fiber_count() const {
  return is_running() ? incarnation_->scheduler.fiber_count() : 0;
}

Scheduler& Machine::scheduler() {
  require_running(*this, "scheduler()");
  return incarnation_->scheduler;
}

Heap& Machine::heap() {
  require_running(*this, "heap()");
  return incarnation_->heap;
}

void Machine::touch() {
  if (touched_) return;
  touched_ = true;
  world_.will_run(*this);
}

void Machine::run() {
  CHECK(!in_turn_);
  touched_ = false;
  waits_to_begin_ = false;
  if (!is_running()) return;
  Scheduler& scheduler = incarnation_->scheduler;
  if (scheduler.has_ready() && !paused_ && !waits_because_slow()) {
    in_turn_ = true;
    has_run_ = true;
    world_.running_ = this;
    scheduler.run_ready();
    world_.running_ = nullptr;
    in_turn_ = false;
    if (incarnation_->ending) {
      end(*incarnation_->ending, incarnation_->ending_why);
      return;
    }
  }
  arm_timer();
}

// A slow machine looks at what is ready only some time after the first event that made it so. A
// busy one first finishes its work.
bool Machine::waits_because_slow() {
  if (run_is_due_ || (slowness_ == Duration::zero() && busy_until_ <= world_.now())) {
    run_is_due_ = false;
    return false;
  }
  if (run_event_ == 0) {
    run_event_ = ++last_event_number_;
    world_.events().schedule(std::max(world_.now(), busy_until_) + slowness_, *this, run_event_);
    if (slowness_ > Duration::zero()) world_.ledger().effective("machine.slow");
  }
  return true;
}

// Sees to it that an event comes not later than the earliest timer. One that comes earlier, because
// the timer has been put off since, finds nothing due and arms again: most deadlines are put off.
void Machine::arm_timer() {
  const std::optional<Instant> next = incarnation_->scheduler.next_timer();
  if (!next || (timer_event_ != 0 && timer_event_for_ && *timer_event_for_ <= *next)) return;
  const TrueTime due = clock_.true_time_of(*next);
  if (due == TrueTime::end()) return;
  timer_event_for_ = *next;
  if (timer_event_ != 0 && timer_event_at_ <= due) return;
  timer_event_ = ++last_event_number_;
  timer_event_at_ = due;
  world_.events().schedule(due, *this, timer_event_);
}

void Machine::on_event(std::uint64_t argument) {
  if (argument == timer_event_) {
    timer_event_ = 0;
    incarnation_->scheduler.fire_timers();
    touch();
  } else if (argument == run_event_) {
    run_event_ = 0;
    run_is_due_ = true;
    touch();
  }
}

}  // namespace keelson::sim
