// Tested by tests/scenarios/protocols/contradiction_test.cc.
#include "scenarios/base/contradiction.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "scenarios/base/scenario.h"
#include "scenarios/base/words.h"

namespace keelson::scenarios {

void fail_with_contradiction(RunContext& context, std::string_view promise, std::string_view kind,
                             std::string message, const Contradiction& operations) {
  if (context.report.failed()) return;
  std::set<std::string> servers;
  for (const ContradictingOperation& each : operations) servers.insert(each.server);
  servers.erase("");
  context.fail(promise, kind, std::move(message), {.machines = {servers.begin(), servers.end()}});
  if (!context.report.failed()) return;  // The scenario accepts this failure.
  for (const ContradictingOperation& each : operations) {
    context.world.trace().note(static_cast<std::uint64_t>(each.called.ns), each);
  }
}

std::string sentence_of(const ContradictingOperation& operation) {
  return fmt::format("contradiction: {} asked {} from {} to {}: {}", operation.client,
                     operation.server.empty() ? "?" : operation.server, say(operation.called),
                     say(operation.returned), operation.label);
}

std::string say_in_order(Contradiction operations) {
  std::ranges::stable_sort(operations, {}, [](const auto& each) { return each.returned.ns; });
  std::string text;
  for (const ContradictingOperation& each : operations) {
    const std::string time = say_rounded(each.returned);
    text += text.empty() ? fmt::format("{} at {}", each.label, time)
                         : fmt::format("; at {} {}", time, each.label);
  }
  return text;
}

std::string say_rounded(sim::TrueTime time) {
  const std::int64_t ms = time.ns / 1'000'000;
  return fmt::format("{}.{:03} s", ms / 1000, ms % 1000);
}

std::string host_of(std::string_view address) {
  return std::string(address.substr(0, address.rfind(':')));
}

}  // namespace keelson::scenarios
