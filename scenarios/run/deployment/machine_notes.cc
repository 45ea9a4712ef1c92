// Tested by tests/scenarios/programs/test_fair_faults.py.
#include "scenarios/run/deployment/machine_notes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <string_view>
#include <vector>

#include "scenarios/faults/fault_table.h"
#include "scenarios/run/deployment/supervisor.h"

namespace keelson::programs {

namespace {

// "n1" is not in "n10", and "db" is not in "db-2".
bool has_name(std::string_view line, std::string_view name) {
  const auto is_in_name = [&](std::size_t at) {
    if (at >= line.size()) return false;
    const char letter = line[at];
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '-' || letter == '_';
  };
  for (auto at = line.find(name); at != std::string_view::npos; at = line.find(name, at + 1)) {
    if ((at == 0 || !is_in_name(at - 1)) && !is_in_name(at + name.size())) return true;
  }
  return false;
}

bool is_failure_about(const scenarios::Report& report, std::string_view machine) {
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure || failure->oracle == scenarios::kSimulatorFault) return false;
  const std::string_view message = failure->message;
  return has_name(message.substr(0, message.find('\n')), machine);
}

// Any machine that has lost its data can cause these, whichever one gave the wrong answer.
bool is_wrong_answer(const scenarios::Report& report) {
  const std::optional<scenarios::Failure>& failure = report.failure();
  return failure && (failure->oracle == "history" || failure->oracle == "linearizable");
}

bool is_found_by_user(const scenarios::Failure& failure) {
  constexpr std::string_view kPromises[] = {"workload", "invariant", "replicas agree", "history",
                                            "command",  "check",     "test command",   "assertion"};
  return std::ranges::count(kPromises, failure.oracle) > 0;
}

}  // namespace

void note_dead_services(scenarios::Report& report, const std::deque<Supervisor>& nodes) {
  const std::optional<scenarios::Failure> failure = report.failure();
  if (!failure) return;
  const bool is_silence = failure->oracle == "answer within" || failure->oracle == "ready";
  if (!is_silence && !is_found_by_user(*failure)) return;
  std::set<std::string> causes;
  std::string notes;
  for (const Supervisor& node : nodes) {
    for (const Supervisor::Status& status : node.statuses()) {
      if (status.is_up || status.has_completed || !status.has_exited) continue;
      causes.insert(status.last_exit);
      const std::string lines = status.output.show(status.name);
      if (!lines.empty() && failure->message.find(lines) != std::string::npos) continue;
      notes += fmt::format("\n  {} is not up: it ended by itself with {}{}", status.name,
                           status.last_exit, lines);
    }
  }
  if (!is_silence || causes.empty()) return report.add_to_failure(notes);
  const std::string kind = failure->fingerprint.substr(failure->oracle.size() + 1);
  report.withdraw_failure();
  report.fail(failure->oracle, fmt::format("{}: {}", kind, fmt::join(causes, ": ")),
              failure->message + notes, failure->at);
}

void note_silent_services(scenarios::Report& report, const std::deque<Supervisor>& nodes) {
  constexpr std::size_t kServices = 3;
  constexpr std::size_t kLines = 3;
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure || failure->oracle != "answer within") return;
  std::size_t shown = 0;
  // The machine that the client has asked comes first, but it may only wait for another one.
  for (const bool is_named : {true, false}) {
    for (const Supervisor& node : nodes) {
      if (is_failure_about(report, node.host().name) != is_named) continue;
      for (const Supervisor::Status& status : node.statuses()) {
        const std::string lines = status.is_up ? status.output.show(status.name, kLines) : "";
        if (!lines.empty() && shown++ < kServices) report.add_to_failure(lines);
      }
    }
  }
}

void note_faults(scenarios::Report& report, std::vector<std::string> faults) {
  constexpr std::string_view kPromises[] = {"linearizable", "history",      "must grow",
                                            "one leader",   "only one",     "revisions",
                                            "lease",        "answer within"};
  constexpr std::size_t kShown = 5;
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure || faults.empty() || std::ranges::count(kPromises, failure->oracle) == 0) return;
  // Power losses are the usual cause, and the simplest faults are the next likeliest.
  std::ranges::sort(faults, {}, [](const std::string& fault) {
    const scenarios::FaultRow& row = scenarios::fault_named(fault.substr(0, fault.find(' ')));
    const scenarios::FaultRow& plain = row.carried_out_as ? row_of(*row.carried_out_as) : row;
    return std::pair(plain.effects[0] == "machine.crash" ? 0 : plain.complexity, fault);
  });
  std::vector<std::string> parts;
  auto next = faults.begin();
  while (next != faults.end() && parts.size() < kShown) {
    const auto times = std::ranges::count(faults, *next);
    parts.push_back(times == 1 ? *next : fmt::format("{} ({} times)", *next, times));
    next += times;
  }
  if (next != faults.end()) parts.push_back(fmt::format("and {} more", faults.end() - next));
  report.add_to_failure(fmt::format("\n  faults of this run: {}", fmt::join(parts, ", ")));
}

void note_lost_messages(scenarios::Report& report, const std::vector<std::string>& losses) {
  constexpr std::size_t kShown = 3;
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure || !is_found_by_user(*failure)) return;
  for (std::size_t i = losses.size() - std::min(losses.size(), kShown); i < losses.size(); ++i) {
    report.add_to_failure("\n  " + losses[i]);
  }
}

void note_damaged_disk(scenarios::Report& report, const std::string& machine) {
  std::vector<std::string_view> struck;
  for (const auto& [fault, count] : report.evidence().faults) {
    const scenarios::FaultRow* const row = scenarios::find_fault(fault);
    const bool damages = row != nullptr && row->has(scenarios::FaultRow::damages);
    if (damages && count > 0) struck.push_back(fault);
  }
  if (struck.empty() || !(is_failure_about(report, machine) || is_wrong_answer(report))) return;
  report.add_to_failure(
      fmt::format("\n  the storm had damaged the disk of {} ({}); if the system needs an operator "
                  "for that, do not ask for the fault in [storm]",
                  machine, fmt::join(struck, ", ")));
}

void note_unfinished_stop(scenarios::Report& report, const std::string& machine) {
  if (!is_failure_about(report, machine)) return;
  report.add_to_failure(
      fmt::format("\n  the storm had told {} to stop, and it has not exited yet; with a "
                  "'stop_grace_period' it would be killed, as Docker and systemd do",
                  machine));
}

}  // namespace keelson::programs
