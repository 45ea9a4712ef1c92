// Tested by tests/scenarios/programs/test_fair_faults.py,
// tests/scenarios/programs/test_causes_in_reports.py and
// tests/scenarios/programs/test_file_system.py.
#include "scenarios/programs/run/deployment/machine_notes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <string_view>
#include <vector>

#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/programs/run/deployment/supervisor.h"
#include "sim/disk/sim_disk.h"
#include "sim/machine.h"

namespace keelson::programs {

namespace {

using scenarios::PromiseRow;

// "n1" is not in "n10", and "db" is not in "db-2".
bool mentions(std::string_view line, std::string_view name) {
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
  // A client's own error may name the server.
  return std::ranges::count(failure->facts.machines, machine) > 0 ||
         mentions(failure->facts.reason, machine);
}

bool has_broken(const scenarios::Report& report, unsigned traits) {
  const std::optional<scenarios::Failure>& failure = report.failure();
  return failure && scenarios::promise_has(failure->oracle, traits);
}

// Returns false if the failure quotes that program already.
bool add_quote(scenarios::Failure& failure, const scenarios::Quote& quote) {
  if (quote.lines.empty()) return true;
  std::vector<scenarios::Quote>& output = failure.facts.output;
  if (std::ranges::count(output, quote.source, &scenarios::Quote::source) > 0) return false;
  output.push_back(quote);
  return true;
}

bool is_dead(const Supervisor::Status& status) {
  return !status.is_up && !status.has_completed && status.has_exited;
}

}  // namespace

bool has_dead_service(const Supervisor& node) {
  return std::ranges::any_of(node.statuses(), is_dead);
}

void note_lost_files(scenarios::Report& report, const Supervisor& node, const LostFiles& files) {
  const std::string& name = node.host().name;
  constexpr unsigned kIsDown = PromiseRow::silence | PromiseRow::of_process;
  if (has_dead_service(node) ? has_broken(report, kIsDown | PromiseRow::found_by_user)
                             : has_broken(report, kIsDown) && is_failure_about(report, name))
    report.add_to_failure(files.as_text(name));
}

void note_dead_services(scenarios::Report& report, const std::deque<Supervisor>& nodes) {
  if (!has_broken(report, PromiseRow::silence | PromiseRow::found_by_user)) return;
  scenarios::Failure& failure = *report.failure_to_complete();
  std::set<std::string> causes;
  for (const Supervisor& node : nodes) {
    for (const Supervisor::Status& status : node.statuses()) {
      if (!is_dead(status)) continue;
      causes.insert(status.last_exit);
      const scenarios::Quote quote = status.output.quote(status.name);
      if (!add_quote(failure, quote)) continue;
      report.add_to_failure(fmt::format("\n  {} is not up: it ended by itself with {}{}",
                                        status.name, status.last_exit, quote_as_text(quote)));
    }
  }
  if (!has_broken(report, PromiseRow::silence)) return;
  for (const std::string& cause : causes) failure.fingerprint += ": " + cause;
}

void note_silent_services(scenarios::Report& report, const std::deque<Supervisor>& nodes) {
  constexpr std::size_t kServices = 3;
  constexpr std::size_t kLines = 3;
  const std::optional<scenarios::Failure>& failure = report.failure();
  if (!failure || failure->oracle != scenarios::promise::kAnswerWithin) return;
  std::size_t shown = 0;
  // The machine that the client has asked comes first, but it may only wait for another one.
  for (const bool is_named : {true, false}) {
    for (const Supervisor& node : nodes) {
      if (is_failure_about(report, node.host().name) != is_named) continue;
      for (const Supervisor::Status& status : node.statuses()) {
        const scenarios::Quote quote = status.output.quote(status.name, kLines);
        if (!status.is_up || quote.lines.empty() || shown++ >= kServices) continue;
        if (add_quote(*report.failure_to_complete(), quote))
          report.add_to_failure(quote_as_text(quote));
      }
    }
  }
}

void note_output_of_services(scenarios::Report& report, const std::deque<Supervisor>& nodes) {
  scenarios::Failure* const failure = report.failure_to_complete();
  if (failure == nullptr || (failure->oracle != scenarios::promise::kSetup &&
                             failure->oracle != scenarios::promise::kAnswerWithin))
    return;
  for (const Supervisor& node : nodes) {
    for (const Supervisor::Status& status : node.statuses())
      (void)add_quote(*failure, status.output.quote(status.name));
  }
}

void note_lost_messages(scenarios::Report& report, const std::vector<std::string>& losses) {
  constexpr std::size_t kShown = 3;
  if (!has_broken(report, PromiseRow::found_by_user)) return;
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
  if (struck.empty() ||
      !(is_failure_about(report, machine) || has_broken(report, PromiseRow::wrong_history)))
    return;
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

void LostFiles::on_loss(const std::string& path, const std::string& fate) {
  if (!path.contains("/__pycache__")) losses_[path] = {fate};
}

void LostFiles::on_write(const sim::Machine& machine, const std::string& path, std::uint64_t offset,
                         BytesView bytes) {
  LogFiles::on_write(machine, path, offset, bytes);
  const auto lost = losses_.empty() ? losses_.end() : losses_.find("/" + path);
  if (lost != losses_.end()) lost->second.is_rewritten = true;
}

// A file that was written since, such as a log, is the less likely cause.
std::string LostFiles::as_text(const std::string& machine) const {
  constexpr std::size_t kShownFiles = 8;
  if (losses_.empty()) return "";
  std::string text =
      fmt::format("\n  {} lost its power before it had synced these files:", machine);
  std::size_t count = 0;
  for (const bool is_rewritten : {false, true}) {
    for (const auto& [path, loss] : losses_) {
      if (loss.is_rewritten == is_rewritten && ++count <= kShownFiles)
        text += fmt::format("\n    {} {}", path, loss.fate);
    }
  }
  return count <= kShownFiles ? text
                              : fmt::format("{}\n    and {} more", text, count - kShownFiles);
}

void note_losses_beyond_ext4(scenarios::RunContext& context, const System& system) {
  const bool is_posix = system.file_system == sim::FileSystemType::posix;
  for (const auto& machine : context.world.machines()) {
    const auto& loss = machine->disk().beyond_ext4();
    if (!loss) continue;
    context.report.add_to_failure(fmt::format(
        "; a power loss of {} needed {}, since ext4 does not do this: {}", machine->name(),
        is_posix ? "file_system = \"posix\"" : "lose_names = true", *loss));
    return;
  }
}

}  // namespace keelson::programs
