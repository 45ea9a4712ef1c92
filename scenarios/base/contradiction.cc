// Tested by tests/scenarios/protocols/contradiction_test.cc.
#include "scenarios/base/contradiction.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>

#include "core/base/number.h"
#include "scenarios/base/scenario.h"
#include "scenarios/base/words.h"

namespace keelson::scenarios {

namespace {

constexpr std::string_view kPrefix = "contradiction: ";
constexpr const char* kUnknownServer = "?";

// Reads "2.2991s", which a colon may follow.
std::optional<sim::TrueTime> time_in(const std::string& word) {
  constexpr std::size_t kDigits = 9;
  const std::size_t point = word.find('.');
  const std::size_t end = word.find('s');
  if (end == std::string::npos || point > end || end - point - 1 > kDigits) return std::nullopt;
  std::string fraction = word.substr(point + 1, end - point - 1);
  fraction.resize(kDigits, '0');
  const auto ns = parse_number<std::int64_t>(word.substr(0, point) + fraction);
  return ns ? std::optional(sim::TrueTime{*ns}) : std::nullopt;
}

}  // namespace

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

std::string to_note(const ContradictingOperation& operation) {
  return fmt::format("{}{} asked {} from {} to {}: {}", kPrefix, operation.client,
                     operation.server.empty() ? kUnknownServer : operation.server,
                     say(operation.called), say(operation.returned), operation.label);
}

std::optional<ContradictingOperation> contradiction_in(std::string_view note) {
  if (!note.starts_with(kPrefix)) return std::nullopt;
  std::istringstream words{std::string(note.substr(kPrefix.size()))};
  std::string client, server, called, returned, skipped, label;
  words >> client >> skipped >> server >> skipped >> called >> skipped >> returned >> std::ws;
  std::getline(words, label);
  const auto begin = time_in(called);
  const auto end = time_in(returned);
  if (!begin || !end) return std::nullopt;
  return ContradictingOperation{client, server == kUnknownServer ? "" : server, *begin, *end,
                                label};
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
