// Tested by tests/tools/gtest/test_applications.py.
#include "scenarios/applications/model_history.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/words.h"

namespace keelson::scenarios {

std::size_t AnyModelHistory::begin_operation() {
  if (world_.running() == nullptr) misuse("only a client or a service can call record()");
  entries_.push_back({world_.running()->name(), world_.now()});
  events_.push_back({entries_.size() - 1, false});
  return entries_.size() - 1;
}

void AnyModelHistory::end_operation(std::size_t position) {
  entries_[position].has_answer = true;
  events_.push_back({position, true});
}

// An operation without an answer need not be placed where it would change nothing.
std::optional<AnyModelHistory::State> AnyModelHistory::step(State state, std::size_t op) {
  const std::optional<State> next = apply(state, op);
  return !entries_[op].has_answer && next == state ? std::nullopt : next;
}

std::string AnyModelHistory::describe_operation(std::size_t op) const {
  const Entry& entry = entries_[op];
  return fmt::format("{}: {} (begun at {}{})", entry.client, say_operation(op), say(entry.begun),
                     entry.has_answer ? "" : ", of unknown outcome");
}

bool AnyModelHistory::check(RunContext& context) {
  const checker::LinearizabilityResult result = checker::check_linearizability(*this, events_);
  if (result.verdict == checker::Verdict::not_linearizable) {
    context.fail("invariant", "the model",
                 printable_text("the history does not fit the model: " + result.message));
  } else if (result.verdict == checker::Verdict::undecided) {
    context.report.warn(
        "the checker could not decide a history; use fewer operations, or a model with fewer "
        "states");
  }
  return result.verdict == checker::Verdict::linearizable &&
         std::ranges::any_of(entries_, &Entry::has_answer);
}

}  // namespace keelson::scenarios
