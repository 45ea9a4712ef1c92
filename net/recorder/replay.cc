// Tested by tests/net/recorder/recorder_test.cc and tests/real/server/recorder_test.py.
#include "net/recorder/replay.h"

#include <fmt/format.h>

#include <utility>

namespace keelson::recorder {

Result<std::unique_ptr<Replay>> Replay::open(const std::string& path) {
  TRY(auto file, RecordingFile::open(path));
  return std::unique_ptr<Replay>(new Replay(std::move(file)));
}

Replay::Replay(std::unique_ptr<RecordingFile> file)
    : Tape(Way::plays, PlayedTime::scheduler),
      file_(std::move(file)),
      taped_(*this, {.clock = clock,
                     .scheduler = PlayedTime::scheduler,
                     .log = *this,
                     .marks = marks_,
                     .process = *this}) {
  if (file_->is_full()) end_ = "the file was full";
  wind_to(file_->entries(), nullptr);
  keep(build_);
  keep(about_);
}

Replay::Report Replay::run(const std::function<void(Env& env)>& node,
                           const std::function<void(BytesView text)>& on_told, Trace trace) {
  on_told_ = on_told;
  trace_ = std::move(trace);
  scheduler.spawn("node", [this, &node] {
    node(taped_.env());
    if (!is_over()) end_ = "the node ended";
  });
  while (play_turn()) {
  }
  Report report{.parting = parting_,
                .end = end_.empty() ? "the process was killed" : end_,
                .turns = turn_,
                .calls = calls_,
                .digest = digest_,
                .span = clock.now() - start_,
                .start_ms = start_ms_,
                .end_ms = clock.wall_ms(),
                .pauses = std::move(pauses_),
                .was_killed = end_.empty()};
  end();
  scheduler.kill_all();  // They own what refers to the members.
  return report;
}

bool Replay::play_turn() {
  if (is_over() || next() == Entry::nothing) return false;
  if (next() != Entry::turn) {
    part("the recording is damaged");
    return false;
  }
  take_entry();
  ++turn_;
  pass_time();
  play_events();
  scheduler.fire_timers();
  scheduler.run_ready();
  while (!is_over() && (next() == Entry::stop || next() == Entry::let_go)) {
    if (next() == Entry::stop) {
      take_entry();
      taped_.env().stop_requested.set();
    } else {
      play_let_go();
    }
    scheduler.run_ready();
  }
  compare_digests();
  return !is_over();
}

void Replay::pass_time() {
  constexpr Duration kPauseLeast = std::chrono::milliseconds(50);
  // No clock shows more than this, and sums of such readings do not overflow.
  constexpr std::int64_t kReadingMax = INT64_MAX / 2;
  std::uint64_t passed = 0;
  std::uint64_t wall_step = 0;
  keep_at_most(passed, kReadingMax - clock.now().ns);
  keep_at_most(wall_step, kReadingMax);
  clock.pass(Duration(static_cast<std::int64_t>(passed)),
             static_cast<std::int64_t>(wall_step >> 1 ^ (0 - (wall_step & 1))));
  if (std::abs(clock.wall_ms()) > kReadingMax) part("the recording is damaged");
  if (turn_ == 1) {
    start_ = clock.now();
    start_ms_ = clock.wall_ms();
  }
  const auto due = scheduler.next_timer();
  const Duration late = due ? clock.now() - *due : Duration(0);
  if (late >= kPauseLeast) {
    pauses_.push_back({.at_ms = clock.wall_ms() - late.count() / 1'000'000, .span = late});
  }
}

void Replay::play_events() {
  while (!is_over()) {
    std::uint64_t connection = 0;
    Bytes text;
    switch (next()) {
      case Entry::told:
        take_entry();
        keep(text);
        on_told_(text);
        break;
      case Entry::broke:
        take_entry();
        keep(connection);
        call_on_break(connection);
        break;
      default:
        return;
    }
  }
}

void Replay::play_let_go() {
  take_entry();
  std::uint64_t count = 0;
  keep(count);
  for (; count > 0 && !is_over(); --count) {
    std::uint64_t back = 0;
    keep(back);
    const auto held = waiting_.extract(calls_ - back);
    if (held.empty()) {
      return part(
          fmt::format("call {} was answered late; the replay does not wait for it", calls_ - back));
    }
    let_go(*held.mapped());
  }
}

void Replay::compare_digests() {
  if (is_over() || next() == Entry::nothing) return;
  if (next() != Entry::end_of_turn) {
    const auto entry = static_cast<std::uint8_t>(next());
    const auto first = static_cast<std::uint8_t>(Entry::call);
    if (entry < first) return part("the recorded node went on where the replay waits");
    return part(fmt::format("the recorded node called {}; the replay waits",
                            name_of(static_cast<CallKind>(entry - first))));
  }
  take_entry();
  std::uint64_t recorded = 0;
  keep_octets({reinterpret_cast<char*>(&recorded), sizeof recorded});
  if (!is_over() && recorded != digest_) part("the calls of this turn differ in their arguments");
}

std::string Replay::where() const {
  const std::int64_t ms = elapsed().count() / 1'000'000;
  return fmt::format("[{:>3}.{:03}s] turn {}, call {}", ms / 1000, ms % 1000, turn_, calls_);
}

void Replay::say(const std::string& text) {
  if (trace_) trace_(where() + ": " + text);
}

void Replay::on_call(const Call& call) {
  if (trace_ && call.kind != CallKind::log) say(describe(call));
}

void Replay::on_late_answer(std::uint64_t call) {
  if (trace_) say(fmt::format("call {} is answered", call));
}

void Replay::event(std::string_view component, std::string_view text) {
  if (!is_over()) say(fmt::format("{}: {}", component, text));
}

void Replay::fail_stop(std::string_view why) {
  if (!is_over()) end_ = fmt::format("the node ended at once: {}", why);
  end();
  while (true) scheduler.park();
}

}  // namespace keelson::recorder
