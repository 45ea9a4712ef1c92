#include "scenarios/programs/run/unanswered.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <sstream>
#include <string>
#include <utility>

#include "scenarios/base/promise_table.h"
#include "scenarios/base/words.h"

namespace keelson::programs {

namespace {

// The last line or reply of a client that failed, without the words that have digits. It is part of
// the failure's fingerprint, so that shrinking does not trade one error of the client for another.
std::string error_of_client(const std::string& said) {
  std::istringstream words(said);
  std::string kept;
  for (std::string word; words >> word;) {
    if (word.find_first_of("0123456789") == std::string::npos) kept += " " + word;
  }
  return kept.empty() ? "" : ":" + kept;
}

}  // namespace

void report_unready_service(const Supervision& supervision, const std::deque<Supervisor>& nodes,
                            Duration within) {
  std::optional<Supervisor::NotReady> cause;
  for (const Supervisor& node : nodes) {
    if (!node.is_ready() && (!cause || cause->is_waiting)) cause = node.not_ready();
  }
  if (!cause) return;
  const bool is_start = supervision.phase == Phase::starting;
  supervision.context.fail(
      scenarios::promise::kReady,
      fmt::format("{} after the {}{}", cause->service, is_start ? "start" : "storm", cause->gist),
      fmt::format("{} after the {}, {}{}", scenarios::say(within),
                  is_start ? "start" : "fault phase", cause->why, cause->last_lines),
      cause->facts);
}

void report_silence(Deployment& deployment, const Supervision& supervision,
                    const Clients::Unanswered& unanswered, sim::TrueTime since) {
  const bool has_service_exited = supervision.last_exit_at > since;
  const bool is_start = supervision.phase == Phase::starting;
  scenarios::FailureFacts facts{.reason = unanswered.said};
  if (has_service_exited) facts.machines = supervision.facts_of_last_exit.machines;
  if (has_service_exited && facts.reason.empty())
    facts.reason = supervision.facts_of_last_exit.reason;
  if (!unanswered.server.empty() && std::ranges::count(facts.machines, unanswered.server) == 0)
    facts.machines.push_back(unanswered.server);
  const std::string kind = (is_start ? "a healthy system: " : "after the storm, the system: ") +
                           unanswered.client + error_of_client(unanswered.said);
  supervision.context.fail(
      scenarios::promise::kAnswerWithin, kind,
      fmt::format("{} {}{}{}", is_start ? "a healthy system" : "after the fault phase, the system",
                  unanswered.message, has_service_exited ? "; " + supervision.last_exit : "",
                  is_start ? deployment.last_lines() : ""),
      std::move(facts));
}

}  // namespace keelson::programs
