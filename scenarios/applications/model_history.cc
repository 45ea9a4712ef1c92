// Tested by tests/tools/gtest/test_applications.py.
#include "scenarios/applications/model_history.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/base/printed_text.h"

namespace keelson::scenarios {

std::size_t AnyModelHistory::begin_operation() {
  if (world_.running() == nullptr) misuse("only a client or a service can call record()");
  entries_.push_back({world_.running()->name(), world_.now()});
  events_.push_back({entries_.size() - 1, false});
  return entries_.size() - 1;
}

void AnyModelHistory::end_operation(std::size_t position, Outcome outcome) {
  entries_[position].outcome = outcome;
  if (outcome != Outcome::unknown) events_.push_back({position, true});
}

std::optional<AnyModelHistory::State> AnyModelHistory::step(State state, std::size_t op) {
  if (entries_[op].outcome == Outcome::fail) return state;
  const std::optional<State> next = apply(state, op);
  return entries_[op].outcome == Outcome::unknown && next == state ? std::nullopt : next;
}

checker::Model::Traits AnyModelHistory::traits(std::size_t op) const {
  return {.is_eager = entries_[op].outcome == Outcome::fail, .twins = op};
}

std::string AnyModelHistory::describe_operation(std::size_t op) const {
  const Entry& entry = entries_[op];
  return fmt::format("{}: {} (begun at {}{})", entry.client, say_operation(op), say(entry.begun),
                     entry.outcome == Outcome::unknown ? ", of unknown outcome" : "");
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
         std::ranges::contains(entries_, Outcome::ok, &Entry::outcome);
}

}  // namespace keelson::scenarios
