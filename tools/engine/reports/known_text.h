// Tells people which failures were excused, and which excuses should change.
#pragma once

#include <string>

#include "tools/engine/reports/summary.h"

namespace keelson::simulate {

inline constexpr const char* kTooFrequent = "a known failure has become far more frequent";
inline constexpr const char* kUndecided =
    "a failure may or may not be new; raise --time, accept it, or give --allow-undecided";

inline const char* label_of_news(const scenarios::Finding& red) {
  return red.is_undecided() ? "undecided" : "new";
}

// Returns a line for each entry that was met, and for each that enough seeds have missed.
std::string known_as_text(const Summary& summary, bool with_unseen = true);
// Returns a line for each rule that has excused something, with a seed.
std::string rules_as_text(const Summary& summary);
// Returns those, and lines about too frequent entries, too wide ones, and the earlier build.
std::string excuses_as_text(const Summary& summary);

// The text and the JSON share these views. The first three are by the entry that `accept` would
// write.
scenarios::Ledger::Counts also_before(const scenarios::Ledger& ledger);
std::map<std::string, std::string> not_before(const scenarios::Ledger& ledger);
std::map<std::string, std::string> undecided(const scenarios::Ledger& ledger);
// The keys are the fingerprints of tests.
std::map<std::string, std::set<std::string>> causes_accepted_by_name(
    const scenarios::Ledger& ledger);
// Returns the seed with the shortest delay, by the name of its test.
std::map<std::string, scenarios::Finding> slow_tests(const scenarios::Ledger& ledger);

}  // namespace keelson::simulate
