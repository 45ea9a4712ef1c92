// Tested by tests/tools/test_needed_faults.py.
#include "tools/engine/workers/failure_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/report.h"

namespace keelson::simulate {

namespace {

using scenarios::NeededFault;

// Power losses are the usual cause, and the simplest faults are the next likeliest.
int rank_of_suspect(const NeededFault& fault) {
  const scenarios::FaultRow* const row = scenarios::find_fault(fault.name);
  if (row == nullptr) return 0;
  const scenarios::FaultRow& plain = row->carried_out_as ? row_of(*row->carried_out_as) : *row;
  return plain.effects[0] == "machine.crash" ? 0 : plain.complexity;
}

std::string say_faults_briefly(std::vector<NeededFault> faults) {
  constexpr std::size_t kShown = 5;
  std::ranges::sort(faults, {},
                    [](const NeededFault& each) { return std::pair(rank_of_suspect(each), each); });
  std::vector<std::string> parts;
  auto next = faults.begin();
  while (next != faults.end() && parts.size() < kShown) {
    const auto times = std::ranges::count(faults, *next);
    parts.push_back(next->name + (next->machine.empty() ? "" : " on " + next->machine) +
                    (times == 1 ? "" : fmt::format(" ({} times)", times)));
    next += times;
  }
  if (next != faults.end()) parts.push_back(fmt::format("and {} more", faults.end() - next));
  return fmt::to_string(fmt::join(parts, ", "));
}

}  // namespace

std::string say_what_broke(const scenarios::Failure& failure) {
  return failure.oracle == scenarios::kSimulatorFault ? "met a bug or a limit of the simulator"
                                                      : fmt::format("broke '{}'", failure.oracle);
}

std::string say_blame(const Outcome& outcome) {
  if (!outcome.failure) return "";
  const std::string& promise = outcome.failure->oracle;
  switch (outcome.blame) {
    case Blame::check_of_test:
      return fmt::format("One of the test's own checks has failed: '{}'.\n", promise);
    case Blame::code_of_test:
      return fmt::format("The test's code, or what it calls, has broken '{}'.\n", promise);
    case Blame::keelson:
      return fmt::format("One of Keelson's own checks of its cluster has failed: '{}'.\n", promise);
    case Blame::unknown:
      break;
  }
  return "";
}

std::string details_of(const scenarios::Failure& failure) {
  constexpr std::ptrdiff_t kLastLines = 4;
  const scenarios::FailureFacts& facts = failure.facts;
  std::string text;
  if (!facts.stack.empty())
    text += fmt::format("\n  its stack:\n    {}", fmt::join(facts.stack, "\n    "));
  // The message of a service's crash has only the very last line.
  if (failure.oracle == scenarios::promise::kProgram && !facts.signal.empty()) {
    for (scenarios::Quote quote : facts.output) {
      quote.lines.erase(quote.lines.begin(),
                        quote.lines.end() - std::min(std::ssize(quote.lines), kLastLines));
      if (quote.lines.size() > 1) text += quote_as_text(quote);
    }
  }
  if (scenarios::promise_has(failure.oracle, scenarios::PromiseRow::wrong_history) &&
      !facts.machines.empty()) {
    text += fmt::format("\n  the replies came from {}", fmt::join(facts.machines, ", "));
  }
  return text;
}

std::string say_needs(const scenarios::NeededFaults& needs) {
  using enum scenarios::NeededFaults::Proof;
  if (needs.proof == unknown) return "";
  if (needs.faults.empty()) return "fails without faults";
  const std::string faults = say_faults_briefly(needs.faults);
  if (needs.proof == needed) return "needs " + faults;
  return (needs.proof == partial ? "needs at most " : "had these faults: ") + faults;
}

}  // namespace keelson::simulate
