// KnownCause: one way in which a test is known to fail. It excuses no other failure of that test.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

namespace keelson::scenarios {

// A failure needs one of these, or a fault of AWS such as "aws_late". Lists store these words.
namespace need {
inline constexpr const char* kNoFault = "no fault";
inline constexpr const char* kChance = "chance";  // It needs an order, a time or a random number.
inline constexpr const char* kShortDelay = "a short delay";
inline constexpr const char* kPowerLoss = "a power loss";
inline constexpr const char* kLongDelay = "a long delay";
inline constexpr const char* kSeveralFaults = "several faults";
}  // namespace need

bool is_need(std::string_view words);
// A narrow need excuses only the failures that have it too. The others cannot be told apart: a race
// that a short delay loses is also lost by a long one, or by chance.
bool is_narrow(std::string_view need);

struct KnownCause {
  std::string fingerprint;
  std::string cause = {};  // It is one of FailureFacts::causes. Empty: any.
  std::string need = {};   // Empty: any.

  // Returns the entry as a list has it, without a rate.
  std::string text() const;
  bool is_wide() const { return cause.empty() && need.empty(); }
  auto operator<=>(const KnownCause&) const = default;

  static constexpr const char* kBeforeCause = "; says: ";
  static constexpr const char* kBeforeNeed = "; needs: ";
};

// Returns the entries that excuse the failure, or none unless each of its causes has one. `need` is
// empty if it is not known, and absent if it is to be ignored.
std::set<KnownCause> excuses_for(std::span<const KnownCause> known, std::string_view fingerprint,
                                 std::span<const std::string> causes,
                                 std::optional<std::string_view> need);

// Returns the narrowest entries that excuse the failure.
std::set<KnownCause> entries_for(const std::string& fingerprint,
                                 std::span<const std::string> causes, const std::string& need);

}  // namespace keelson::scenarios
