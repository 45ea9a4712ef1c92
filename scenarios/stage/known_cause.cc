// Tested by tests/tools/test_known_causes.py.
#include "scenarios/stage/known_cause.h"

#include <algorithm>

#include "scenarios/stage/fingerprint.h"

namespace keelson::scenarios {

bool is_need(std::string_view words) {
  return is_narrow(words) || words == need::kNoFault || words == need::kChance ||
         words == need::kShortDelay || words == need::kPowerLoss;
}

bool is_narrow(std::string_view need) {
  return need == need::kLongDelay || need == need::kSeveralFaults || need.starts_with("aws_");
}

std::string KnownCause::text() const {
  return fingerprint + (cause.empty() ? "" : kBeforeCause + cause) +
         (need.empty() ? "" : kBeforeNeed + need);
}

std::set<KnownCause> excuses_for(std::span<const KnownCause> known, std::string_view fingerprint,
                                 std::span<const std::string> causes,
                                 std::optional<std::string_view> need) {
  std::set<KnownCause> excuses;
  for (const KnownCause& failure : entries_for("", causes, "")) {
    const auto entry = std::ranges::find_if(known, [&](const KnownCause& each) {
      return (each.cause.empty() || each.cause == failure.cause) &&
             (!need || !is_narrow(each.need) || each.need == *need) &&
             is_listed_as(each.fingerprint, fingerprint);
    });
    if (entry == known.end()) return {};
    excuses.insert(*entry);
  }
  return excuses;
}

std::set<KnownCause> entries_for(const std::string& fingerprint,
                                 std::span<const std::string> causes, const std::string& need) {
  std::set<KnownCause> entries;
  for (const std::string& cause : causes) entries.insert({fingerprint, cause, need});
  if (causes.empty()) entries.insert({fingerprint, "", need});
  return entries;
}

}  // namespace keelson::scenarios
