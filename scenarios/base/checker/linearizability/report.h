// What is said of a history that is not linearizable: as text, and as one HTML file that needs
// nothing else.
#pragma once

#include <cstddef>
#include <string>

#include "scenarios/base/checker/linearizability/check_history.h"
#include "scenarios/base/checker/linearizability/smallest.h"

namespace keelson::checker {

struct Violation {
  std::string file;
  std::string model;
  ObjectHistory object;
  SmallestPart part;  // Of object.history.
};

// Reduces the violation that check_history() found, until `is_spent` says to stop; it may be empty.
// The file and the model are left empty.
Violation smallest_violation(const History& history, ModelKind model, const HistoryResult& result,
                             const std::function<bool()>& is_spent, const LineNames& names = {});

// Returns the text report without its heading and its final newline.
std::string explanation_of(const Violation& violation, const LineNames& names);
std::string text_report(const Violation& violation);

// A timeline: a lane for each process, a bar from call to return for each operation of the part, in
// the order of the events. The answer that nothing explains is marked, and so is what was under way
// when it came. Light or dark as the reader's system is.
std::string html_report(const Violation& violation);

}  // namespace keelson::checker
