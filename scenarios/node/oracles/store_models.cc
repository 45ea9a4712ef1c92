// Tested by tests/scenarios/node/oracles/store_models_test.cc.
#include "scenarios/node/oracles/store_models.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <vector>

#include "scenarios/base/checker/linearizability/check_history.h"
#include "scenarios/base/words.h"

namespace keelson::scenarios {

namespace {

std::string in_quotes(const Bytes& value) { return concat({"'", value, "'"}); }

checker::Operation operation_of(const Operation& operation) {
  checker::Operation checked;
  checked.key = operation.key;
  checked.outcome = outcome_for_checker(operation.outcome);
  const Call& call = operation.call;
  if (call.kind == Call::Kind::get) {
    if (operation.answer.value) checked.value = in_quotes(*operation.answer.value);
  } else if (call.kind == Call::Kind::remove) {
    checked.kind = checker::Kind::remove;
  } else {
    checked.kind = checker::Kind::write;
    checked.value = in_quotes(call.value);
    checked.applied = operation.answer.condition_held;
    checked.is_conditional = call.kind != Call::Kind::put;
    if (call.kind == Call::Kind::put_if_match) checked.expected = in_quotes(call.expected);
  }
  return checked;
}

using Events = std::vector<History::Event>;

// Returns the history of one object. `ids` gets its operations' positions in the whole history.
checker::History history_of(const History& history, const Events& events,
                            std::vector<History::Id>& ids) {
  checker::History checked;
  for (const History::Event& event : events) {
    if (!event.is_return) {
      ids.push_back(event.op);
      checked.operations.push_back(operation_of(history.operations()[event.op]));
    }
    const auto op = static_cast<std::size_t>(std::ranges::lower_bound(ids, event.op) - ids.begin());
    // What was given up on may still take effect afterwards.
    const bool is_unknown = checked.operations[op].outcome == checker::Outcome::unknown;
    if (!event.is_return || !is_unknown) checked.events.push_back({op, event.is_return});
  }
  return checked;
}

std::string message_of(std::string_view key, const checker::LinearizabilityResult& result) {
  return fmt::format("object {} {}: {}", key,
                     result.verdict == Verdict::undecided ? "was not decided"
                                                          : "is not linearizable",
                     result.message);
}

}  // namespace

// One object after the other, so that no more than one is there in the checker's words.
HistoryVerdict check_objects(const History& history, std::uint64_t steps_limit_a_key) {
  checker::Budget budget;
  budget.steps = steps_limit_a_key;
  HistoryVerdict verdict;
  std::map<std::string_view, Events> by_key;
  for (const auto& event : history.events())
    by_key[history.operations()[event.op].key].push_back(event);
  for (const auto& [key, events] : by_key) {
    std::vector<History::Id> ids;
    const auto describe_operation = [&](std::size_t op) {
      return describe(history.operations()[ids[op]]);
    };
    const checker::LinearizabilityResult result =
        checker::check_object(history_of(history, events, ids), {}, budget, describe_operation);
    ++verdict.keys;
    verdict.steps += result.steps;
    if (result.verdict == Verdict::undecided) ++verdict.undecided_keys;
    if (result.verdict == Verdict::linearizable || result.verdict == verdict.verdict) continue;
    verdict.verdict = result.verdict;
    verdict.key = key;
    verdict.message = message_of(key, result);
    if (result.verdict == Verdict::not_linearizable) break;
  }
  return verdict;
}

}  // namespace keelson::scenarios
