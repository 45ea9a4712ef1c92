// Tested by tests/tools/test_hangs.py and test_places.py.
#include "scenarios/run/deployment/threads/service_threads.h"

#include <fmt/format.h>

#include <algorithm>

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
  if (auto* const record = scenarios::LineRecord::present) {
    coverage_.emplace(deployment.system(), *record);
  }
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
}

void ServiceThreads::prepare(const sim::Machine& machine) {
  const std::vector<Host>& hosts = deployment_.system().machines;
  const auto host = std::ranges::find(hosts, machine.name(), &Host::name);
  if (coverage_ && host != hosts.end()) packaged::watch_places(machine, *coverage_);
  if (host == hosts.end() || !host->has_faults) return;
  if (scripted_.is_needed()) packaged::watch_places(machine, scripted_);
  if (slow_ && !host->services.empty()) slow_->watch(machine);
}

void ServiceThreads::finish() {
  scenarios::Report& report = deployment_.context().report;
  scripted_.finish(report);
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure) return;
  if (slow_) (void)slow_->explain_failure();
  if (scenarios::promise_has(failure->oracle, scenarios::PromiseRow::silence)) explain_silence();
}

bool ServiceThreads::is_service(const sim::Machine& machine, std::string_view program) const {
  const Host& host = deployment_.system().host(machine.name());
  return std::ranges::any_of(host.services, [&](const auto& each) { return each.name == program; });
}

// A service that fails to start is mostly misconfigured, and its stacks would only distract.
void ServiceThreads::explain_silence() {
  constexpr std::size_t kMaxShownMachines = 3;
  scenarios::RunContext& context = deployment_.context();
  std::vector<std::pair<std::string, HangReport>> reports;
  for (const bool needs_circle : {true, false}) {
    if (!needs_circle && (!reports.empty() || supervision_.phase == Phase::starting)) break;
    for (const Host& host : deployment_.system().machines) {
      const sim::Machine& machine = deployment_.machine(host.name);
      const auto standstill = packaged::find_standstill(machine);
      if (needs_circle && (!standstill || standstill->circle.empty())) continue;
      reports.emplace_back(host.name, HangReport(machine, [&](const auto& process) {
                             return is_service(machine, process.program);
                           }));
    }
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
