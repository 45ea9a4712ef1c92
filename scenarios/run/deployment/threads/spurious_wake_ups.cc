// Tested by tests/tools/test_wake_ups.py.
#include "scenarios/run/deployment/threads/spurious_wake_ups.h"

#include <fmt/format.h>
#include <linux/futex.h>
#include <sys/syscall.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "scenarios/run/deployment/threads/hang_report.h"
#include "sim/kernel/code/code_file.h"
#include "sim/machine.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

enum class WayToWait : std::uint8_t { pthreads, futex, java };

// The C library and the JVM wait again if only their futex wakes. Rust waits by syscall().
std::optional<WayToWait> way_to_wait(std::string_view symbol) {
  constexpr std::pair<std::string_view, WayToWait> kFunctions[] = {
      {"pthread_cond_wait", WayToWait::pthreads},
      {"pthread_cond_timedwait", WayToWait::pthreads},
      {"pthread_cond_clockwait", WayToWait::pthreads},
      {"syscall", WayToWait::futex},
      {"JVM_MonitorWait", WayToWait::java}};
  symbol.remove_prefix(std::min(symbol.find_first_not_of('_'), symbol.size()));
  for (const auto& [name, way] : kFunctions) {
    if (symbol == name) return way;
  }
  return std::nullopt;
}

// The third argument is the operation of a futex, and Java's timeout in milliseconds.
bool is_about_to_wait(WayToWait way, const packaged::Visit& visit) {
  const auto third = static_cast<std::int64_t>(visit.argument(2));
  if (way != WayToWait::futex) return way == WayToWait::pthreads || third >= 0;
  const int operation = static_cast<int>(third) & FUTEX_CMD_MASK;
  return visit.argument(0) == SYS_futex &&
         (operation == FUTEX_WAIT || operation == FUTEX_WAIT_BITSET);
}

bool runs_interpreter(const packaged::WatchedThread& thread) {
  const std::string path(thread.process.executable);
  return packaged::author_of_binary(path) == packaged::Author::runtime;
}

std::string place_of_wait(WayToWait way, const packaged::Visit& visit) {
  if (way == WayToWait::java) return "Object.wait()";
  return frame_as_text(std::ranges::min(visit.stack(), {}, &packaged::SourceLine::author));
}

}  // namespace

SpuriousWakeUps::SpuriousWakeUps(scenarios::RunContext& context, PlaceScope scope,
                                 std::uint32_t runs_per_million)
    : ScopedWatcher(std::move(scope)),
      context_(context),
      is_on_(context.choices.stream(stream_name(sim::StreamKind::place_tactics, "wake-ups"))
                 .chance(runs_per_million)) {}

std::uint64_t SpuriousWakeUps::round_for(const packaged::WatchedThread& thread) {
  return is_on_ ? ScopedWatcher::round_for(thread) : 0;
}

bool SpuriousWakeUps::watches_file(const std::string& path) const {
  const auto has = [&](const char* part) { return path.find(part) != std::string::npos; };
  return has("/libc.so") || has("/libpthread") || has("/ld-musl") || has("/libjvm.so") ||
         (!has(".so") && ScopedWatcher::watches_file(path));
}

packaged::Offsets SpuriousWakeUps::places_in(const packaged::MappedCode& code,
                                             const packaged::Offsets& /*running*/) {
  packaged::Offsets offsets;
  for (const packaged::CodeFunction& function : code.file->functions()) {
    if (way_to_wait(function.symbol)) offsets.push_back(function.begin);
  }
  return offsets;
}

SpuriousWakeUps::Next SpuriousWakeUps::on_visit(packaged::Visit& visit) {
  // Naming the place takes time, so wake-ups get rarer as they add up.
  constexpr std::size_t kWakeUpsToHalfRate = 8;
  const packaged::WatchedThread thread = visit.thread();
  const std::optional<WayToWait> way =
      way_to_wait(visit.code.file->function_at(visit.offset)->symbol);
  if (!way || (way != WayToWait::java && runs_interpreter(thread))) return Next::remove;
  if (!is_about_to_wait(*way, visit) || !scope_.may_race(thread)) return Next::ration;
  sim::ChoiceStream& stream = context_.choices.stream(
      stream_name(sim::StreamKind::spurious_wake_up, thread.machine.name()));
  if (!stream.chance(1 + 500'000 * kWakeUpsToHalfRate / (kWakeUpsToHalfRate + places_.size())))
    return Next::ration;
  places_.push_back(place_of_wait(*way, visit));
  // Java's wait must still throw its exceptions, so it only gets a timeout.
  way == WayToWait::java ? visit.set_argument(2, 1) : visit.skip_function();
  context_.world.ledger().injected("thread.preempt");
  context_.world.ledger().effective("thread.preempt");
  context_.world.trace().line(
      thread.machine.index(), sim::Kind::log, "wake-up",
      fmt::format("thread {} wakes without a signal, in {}", thread.id, places_.back()));
  return Next::ration;
}

}  // namespace keelson::programs
