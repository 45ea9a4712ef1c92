// Tested by tests/scenarios/programs/test_known_failures.py.
#include "scenarios/programs/run/deployment/runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <utility>

#include "core/base/text.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/base/unchecked.h"
#include "scenarios/programs/run/deployment/deployment.h"
#include "scenarios/programs/run/deployment/exits.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "scenarios/programs/run/deployment/recording.h"
#include "sim/kernel/container.h"
#include "sim/kernel/tracing/abilities.h"

namespace keelson::programs {

namespace {

// A parent that exits this soon after its child has crashed does so because of the crash.
constexpr Duration kAftermath = std::chrono::seconds(1);

// A kernel shows only those temporary files of this computer that its settings name.
void add_named_paths(const packaged::Program& program, packaged::Program& settings) {
  settings.visible_paths.push_back(program.path);
  std::vector<std::string>& texts = settings.arguments;
  texts.insert(texts.end(), program.arguments.begin(), program.arguments.end());
  texts.insert(texts.end(), {program.working_directory, program.input});
  for (const auto& [name, value] : program.environment) texts.push_back(value);
}

// More processors mean more threads and memory, so a machine with limits keeps its one.
bool may_draw_processors(const Host& host) {
  const packaged::Resources& has = host.program.resources;
  return host.has_faults && !host.services.empty() && !host.has_processor_count &&
         has.processors == 1 && has.cpuset.none() && !has.processor_quota && !has.memory &&
         !has.max_threads && has.limits.empty();
}

packaged::Program kernel_settings(const Host& host, const System& system,
                                  const RunSettings& of_run) {
  packaged::Program settings = host.program;
  if (!settings.container && !of_run.former_rules.of_0_8)
    settings.used_ids = std::make_shared<int>();
  if (may_draw_processors(host)) settings.resources.processors = of_run.fit.processors;
  for (const Service& service : host.services) {
    add_named_paths(service.program, settings);
    if (service.check) add_named_paths(service.check->command, settings);
    if (service.upgrade) add_named_paths(*service.upgrade, settings);
  }
  for (const packaged::Program& command : host.commands) add_named_paths(command, settings);
  for (const auto* const actions : {&system.setup, &system.actions}) {
    for (const Action& action : *actions) {
      add_named_paths(command_on(host, action.command), settings);
    }
  }
  const auto add_names = [&](const Host& other) {
    settings.hosts[other.address] = other.name;
    if (!other.aliases.empty()) settings.aliases[other.address] = other.aliases;
  };
  for (const Host& other : system.machines) add_names(other);
  for (const Client& client : system.clients) add_names(client.host);
  return settings;
}

// True if a parent ends with an exception or a panic that is not about the crash of its child.
bool has_own_error(const std::string& words) {
  const std::string reason = scenarios::reason_in(words).words;
  const auto says = [&](const char* word) { return reason.contains(word); };
  return !reason.empty() && !says("SIG") && !says("signal") && !says("exit status");
}

constexpr sim::Duration kJustBefore = std::chrono::milliseconds(100);

// How programs spell the errors that say nothing but that a feature is missing.
constexpr std::string_view kMissingFeature[] = {"not implemented", "not supported", "enosys",
                                                "enotsup", "eopnotsupp"};
// A program that goes on without a feature often says so, and may then fail for another reason.
constexpr std::string_view kGoesOn[] = {"falling back", "fall back", "fallback", "ignor",
                                        "continuing"};

bool names_call(const std::string& line, const std::string& what) {
  const std::size_t end = what.find('(');
  if (end == std::string::npos) return false;
  const std::string name = to_lower(what.substr(0, end));
  // These two fail for many reasons, and "socket" is an everyday word.
  if (name == "socket" || name == "fcntl") return false;
  const auto is_in_word = [&](std::size_t at) {
    return at < line.size() && std::isalnum(static_cast<unsigned char>(line[at])) != 0;
  };
  const std::size_t at = line.find(name);
  return at != std::string::npos && !is_in_word(at - 1) && !is_in_word(at + name.size());
}

}  // namespace

Runner::Runner(scenarios::RunContext& context, const System& system, const RunSettings& of_run,
               OnProgram on_program)
    : context_(context),
      system_(system),
      former_rules_(of_run.former_rules),
      on_program_(std::move(on_program)) {
  for (const Host& host : system.machines)
    settings_[host.name] = kernel_settings(host, system, of_run);
  for (const Client& client : system.clients) {
    settings_[client.host.name] = kernel_settings(client.host, system, of_run);
  }
  const auto volumes = packaged::make_shared_volumes();
  for (auto& [name, settings] : settings_) settings.shared_volumes = volumes;
}

std::shared_ptr<packaged::Kernel> Runner::boot(Env& env, sim::Machine& machine, const Host& host) {
  return packaged::boot(env, machine, settings_.at(host.name));
}

Runner::End Runner::run(Env& env, sim::Machine& machine, const Host& host,
                        packaged::Program program) {
  const auto kernel = boot(env, machine, host);
  if (on_program_) on_program_(machine, program);
  Printed printed(context_, system_, host.name);
  program.on_output = [&printed, also = program.on_output](int descriptor, BytesView bytes) {
    printed.take(std::to_string(descriptor), bytes);
    if (also) also(descriptor, bytes);
  };
  std::optional<sim::TrueTime> crashed_at;
  program.on_process_crash = [&](const packaged::ProcessCrash& crash) {
    crashed_at = context_.world.now();
    report_crash(host, crash, printed);
  };
  bool is_transient = false;
  program.on_host_trouble = [&] { is_transient = true; };
  program.on_limit = [&](const std::string& why) {
    context_.fail(scenarios::kSimulatorFault, "limit", fmt::format("{}: {}", host.name, why),
                  {.machines = {host.name}, .is_transient = is_transient});
  };
  program.on_unsupported = [&](const std::string& what) {
    if (what != packaged::kLeakCheck) {
      return unsupported_.on_call(host.name, what, context_.world.now());
    }
    note_unchecked(context_.report, "memory leaks (LeakSanitizer)",
                   "the leak check cannot work under ptrace");
  };
  const posix::Exit exit = packaged::run(env, machine, program);
  std::string last_line = printed.end();
  constexpr int kNotStarted = 127;
  // Only the storm makes a disk fail. The caller may try again.
  if (exit.status == kNotStarted && !exit.why.empty() && !exit.is_disk_fault) {
    context_.fail(scenarios::promise::kProgram, exit.why,
                  fmt::format("{}: {}", host.name, exit.why),
                  {.machines = {host.name}, .program = program.path, .reason = exit.why});
  }
  const sim::TrueTime now = context_.world.now();
  if (exit.status != 0) unsupported_.on_failed_program(host.name, last_line, now);
  if (crashed_at && has_own_error(printed.within(kAftermath))) crashed_at.reset();
  if (printed.sanitizer_reported_at() > crashed_at) crashed_at = printed.sanitizer_reported_at();
  return {.exit_code = exit.status,
          .last_line = std::move(last_line),
          .is_excused = crashed_at && now - *crashed_at <= kAftermath && !context_.report.failed(),
          .had_disk_error = exit.is_disk_fault || is_recent(exit.disk_error_at, now, system_),
          .last_error = say_last_error(exit.disk_error.empty() ? exit.peer_error : exit.disk_error),
          .has_lost_peer = !exit.peer_error.empty(),
          .silent_peers = exit.silent_peers};
}

void Runner::report_crash(const Host& host, const packaged::ProcessCrash& crash, Printed& printed) {
  using scenarios::Sign;
  const std::string last_line = printed.end();
  // A sanitizer may abort the program after its report, which has said all.
  const std::optional<sim::TrueTime> reported_at = printed.sanitizer_reported_at();
  if (reported_at && context_.world.now() - *reported_at <= kAftermath) return;
  const std::string reason = reason_for(crash, printed);
  const bool says_more = !reason.empty() && reason != scenarios::last_line_of(last_line);
  scenarios::FailureFacts facts =
      facts_of_command(host.name, host.name, printed.within(Duration::max()));
  facts.reason = reason;
  facts.place = scenarios::reason_in(printed.within(kAftermath)).place;
  packaged::ProcessCrash shown = crash;
  if (system_.may_crash) shown.unwind = {};  // No report would have the stack, which takes time.
  add_facts_of(shown, facts);
  scenarios::Finding finding(
      scenarios::promise::kProgram, kind_of(crash, reason),
      fmt::format("{}: {}: {}{}; it printed {}{}", host.name, crash.executable, crash.how,
                  says_more ? ": " + reason : "",
                  last_line.empty() ? "nothing" : "last: " + last_line,
                  say_last_error(crash.disk_error)),
      std::move(facts), signs_in(printed.within(kAftermath)));
  finding.note(Sign::crash);
  // A program stops itself with one of these three.
  finding.note(Sign::memory_error,
               crash.signal != "SIGABRT" && crash.signal != "SIGILL" && crash.signal != "SIGTRAP");
  finding.note(Sign::disk_error, is_recent(crash.disk_error_at, context_.world.now(), system_));
  finding.note(Sign::inside_command, system_.may_crash && system_.search && host.services.empty());
  if (record_finding(system_, std::move(finding)) == scenarios::Rule::none)
    return unsupported_.on_failed_program(host.name, last_line, context_.world.now());
  printed.forget();  // Its words must not make the next crash look like this one.
}

void UnsupportedCalls::on_call(const std::string& machine, const std::string& what,
                               sim::TrueTime now) {
  calls_[machine].push_back({what, now});
}

void UnsupportedCalls::on_failed_program(const std::string& machine, const std::string& last_line,
                                         sim::TrueTime now) {
  const std::string shown = scenarios::last_line_of(last_line);
  const std::string line = to_lower(shown);
  const auto is_in_line = [&](std::string_view part) { return line.contains(part); };
  if (std::ranges::any_of(kGoesOn, is_in_line)) return;
  const std::vector<Call>& calls = calls_[machine];
  for (auto call = calls.rbegin(); call != calls.rend() && now - call->at <= kJustBefore; ++call) {
    if (!names_call(line, call->what)) continue;
    blamed_[shown] = call->what;
    return;
  }
  if (calls.empty() || now - calls.back().at > kJustBefore) return;
  if (std::ranges::any_of(kMissingFeature, is_in_line)) blamed_[shown] = calls.back().what;
}

void UnsupportedCalls::explain(scenarios::Report& report) const {
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure) return;
  std::string quoted = failure->facts.reason;
  for (const scenarios::Quote& quote : failure->facts.output) {
    for (const std::string& line : quote.lines) quoted += "\n" + line;
  }
  quoted = scenarios::printable_text(quoted);
  for (const auto& [line, what] : blamed_) {
    if (!quoted.contains(line)) continue;
    return report.add_to_failure(fmt::format(
        "\n  the simulator does not support {}, which the program tried just before it failed",
        what));
  }
}

}  // namespace keelson::programs
