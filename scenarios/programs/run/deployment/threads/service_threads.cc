// Tested by tests/tools/test_hangs.py and test_places.py.
// Tested by tests/tools/test_wake_ups.py.
#include "scenarios/programs/run/deployment/threads/service_threads.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/futex.h>
#include <sys/syscall.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "scenarios/base/clean_stop.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/programs/run/deployment/threads/hang_report.h"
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

ServiceThreads::ServiceThreads(Deployment& deployment, const Supervision& supervision,
                               bool has_slow_places, std::function<AimedFaults*()> faults)
    : deployment_(deployment),
      supervision_(supervision),
      scripted_(deployment.system(), std::move(faults)) {
  const auto is_struck = [](const Host& host) { return host.has_faults && !host.services.empty(); };
  if (!has_slow_places || std::ranges::none_of(deployment.system().machines, is_struck)) return;
  const auto is_subject = [this](const packaged::WatchedThread& thread) {
    return is_service(thread.machine, thread.program);
  };
  const auto may_race = [this, is_subject](const packaged::WatchedThread& thread) {
    return supervision_.phase == Phase::storm && !deployment_.are_faults_held() &&
           thread.threads_of_process + thread.processes_of_machine > 2 && is_subject(thread);
  };
  sim::Choices& choices = deployment.context().choices;
  const PlacePlan plan = draw_place_plan(
      choices, choices.stream(stream_name(sim::StreamKind::place_tactics, "way")).choose(1000));
  slow_.emplace(deployment.context(), PlaceScope{is_subject, may_race}, none_known_, plan, false);
  wake_ups_.emplace(deployment.context(), PlaceScope{is_subject, may_race}, 500'000);
}

void ServiceThreads::prepare(const sim::Machine& machine) {
  const std::vector<Host>& hosts = deployment_.system().machines;
  const auto host = std::ranges::find(hosts, machine.name(), &Host::name);
  if (host == hosts.end()) return;
  if (!host->services.empty() && !deployment_.settings().former_rules.of_0_8)
    packaged::watch_loops(machine, *this);
  if (!host->has_faults) return;
  if (scripted_.is_needed()) packaged::watch_places(machine, scripted_);
  if (slow_ && !host->services.empty()) slow_->watch(machine);
  if (wake_ups_ && !host->services.empty()) packaged::watch_places(machine, *wake_ups_);
}

// So many calls take a few seconds of real time. A first start may have more to do.
std::optional<std::uint64_t> ServiceThreads::calls_of_loop(const sim::Machine& machine,
                                                           const std::string& program) const {
  if (!is_service(machine, program)) return std::nullopt;
  return supervision_.phase == Phase::starting ? 1'000'000 : 300'000;
}

// A correct service may spin until a timeout, or for as long as a fault lasts.
void ServiceThreads::on_loop(const sim::Machine& machine, int thread, Duration length) {
  scenarios::RunContext& context = deployment_.context();
  const std::uint64_t operations = context.report.evidence().operations;
  if (std::exchange(operations_, operations) != operations && is_looping(machine.name()))
    answered_at_ = context.world.now();
  last_loops_[machine.name()] = context.world.now();
  const Duration longest = std::chrono::seconds(30) + deployment_.system().longest_fault;
  const bool serves = answered_at_ && context.world.now() - *answered_at_ < longest;
  if (length < longest || serves || context.report.failed()) return;
  context.fail(scenarios::promise::kStuck, "a service loops",
               fmt::format("thread {} of {} has looped over system calls for {}, without waiting, "
                           "moving data or coming to a new path",
                           thread, machine.name(), scenarios::say(longest)));
}

bool ServiceThreads::is_looping(const std::string& machine) const {
  return last_loops_.contains(machine) &&
         deployment_.context().world.now() - last_loops_.at(machine) < std::chrono::seconds(1);
}

void ServiceThreads::wait_for_loops() {
  const auto loops = [this](const auto& each) { return is_looping(each.first); };
  while (!answered_at_ && std::ranges::any_of(last_loops_, loops)) {
    if (!deployment_.context().run_for(std::chrono::milliseconds(100))) return;
  }
  for (const auto& [name, at] : last_loops_) {
    if (!is_looping(name) || deployment_.context().report.failed()) continue;
    const HangReport report(deployment_.machine(name), [](const auto&) { return true; });
    deployment_.context().report.warn(fmt::format(
        "a thread of {} loops over system calls, and was slowed down; its threads are in: {}", name,
        fmt::join(report.explain().functions, ", ")));
  }
}

void ServiceThreads::finish(bool is_service_down) {
  scenarios::Report& report = deployment_.context().report;
  scripted_.finish(report);
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure) return;
  if (slow_) (void)slow_->explain_failure();
  if (failure->oracle == scenarios::promise::kStuck ||
      scenarios::promise_has(failure->oracle, scenarios::PromiseRow::silence))
    show_threads_of(suspect_machines(is_service_down));
}

bool ServiceThreads::is_service(const sim::Machine& machine, std::string_view program) const {
  const Host& host = deployment_.system().host(machine.name());
  return std::ranges::any_of(host.services, [&](const auto& each) { return each.name == program; });
}

// A service that fails to start is mostly misconfigured, and its stacks would only distract.
std::vector<std::string> ServiceThreads::suspect_machines(bool is_service_down) const {
  std::vector<std::string> all;
  std::vector<std::string> stuck;
  for (const Host& host : deployment_.system().machines) {
    all.push_back(host.name);
    const auto standstill = packaged::find_standstill(deployment_.machine(host.name));
    if (is_looping(host.name) || (standstill && !standstill->circle.empty()))
      stuck.push_back(host.name);
  }
  return !stuck.empty() || is_service_down || supervision_.phase == Phase::starting ? stuck : all;
}

void ServiceThreads::show_threads_of(const std::vector<std::string>& machines) {
  constexpr std::size_t kMaxShownMachines = 3;
  scenarios::RunContext& context = deployment_.context();
  std::vector<std::pair<std::string, HangReport>> reports;
  for (const std::string& name : machines) {
    const sim::Machine& machine = deployment_.machine(name);
    reports.emplace_back(is_looping(name) ? name + ", of which one loops" : name,
                         HangReport(machine, [&](const auto& process) {
                           return is_service(machine, process.program);
                         }));
  }
  if (reports.empty()) return;
  context.world.trace().note(0, scenarios::HangEvent());
  bool has_asked = false;
  for (const auto& [name, report] : reports) {
    if (!scenarios::CleanStop::is_wanted(context)) has_asked |= report.ask_runtimes();
  }
  if (has_asked) context.world.run_for(HangReport::kTimeToAnswer);
  std::vector<std::pair<std::string, ExplainedHang>> hangs;
  for (const auto& [name, report] : reports) {
    if (ExplainedHang hang = report.explain(); !hang.lines.empty())
      hangs.emplace_back(name, std::move(hang));
  }
  std::stable_partition(hangs.begin(), hangs.end(),
                        [](const auto& each) { return each.second.has_suspect; });
  hangs.resize(std::min(hangs.size(), kMaxShownMachines));
  for (const auto& [name, hang] : hangs) {
    context.report.add_to_failure(fmt::format("\n  the threads of {}:{}", name, hang.lines));
  }
}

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
  const auto has = [&](const char* part) { return path.contains(part); };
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
