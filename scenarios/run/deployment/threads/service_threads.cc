// Tested by tests/tools/test_hangs.py and test_places.py.
#include "scenarios/run/deployment/threads/service_threads.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "scenarios/run/deployment/threads/hang_report.h"
#include "scenarios/stage/clean_stop.h"
#include "scenarios/stage/promise_table.h"
#include "sim/stream_table.h"

namespace keelson::programs {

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
  if (!host->services.empty() && !deployment_.system().has_rules_of_0_8)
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

}  // namespace keelson::programs
