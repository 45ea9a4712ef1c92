#include "scenarios/node/cluster/drawn_knobs.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/dynamodb/store/receipts.h"
#include "core/kv/tokens.h"
#include "sim/machine.h"

namespace keelson::scenarios {

DrawnKnobs::DrawnKnobs(RunContext& context, bool differ, CostlyKnobs costly)
    : context_(context),
      differ_(differ),
      costly_(costly),
      per_million_(
          pick<std::uint32_t>(context.choices.stream("storm/knob share"), {300'000, 800'000})) {}

bool DrawnKnobs::was_small(std::string_view knob) const {
  return std::ranges::any_of(drawn_, [knob](const auto& process) {
    return process.second.contains(knob) && process.second.at(knob);
  });
}

bool DrawnKnobs::is_small(std::string_view knob) {
  const sim::Machine* const machine = context_.world.running();
  // An oracle that applies entries is one more replica, but runs on no machine.
  const bool is_shared = knob.starts_with("cluster.");
  if (machine == nullptr && !is_shared) return false;
  if (!costly_.refusals && knob.starts_with("refusal.")) return false;
  if (!costly_.losses && knob.starts_with("loss.")) return false;
  const bool limits_retries =
      knob == kv::kTokensRemembered.name || knob == api::dynamodb::kAnswersBudget.name;
  if (!costly_.forgotten_retries && limits_retries) return false;
  const bool is_own = differ_ && !is_shared;
  const Start process = is_own ? Start(machine->index(), machine->incarnation()) : Start();
  const auto [drawn, is_new] = drawn_[process].try_emplace(knob);
  if (!is_new) return drawn->second;
  drawn->second = context_.choices.stream(fmt::format("storm/knob/{}", knob)).chance(per_million_);
  if (drawn->second) {
    context_.world.trace().remark(
        fmt::format("the knob '{}' is small on {}", knob, is_own ? machine->name() : "all nodes"));
    context_.report.reached("storm: a knob was small");
  }
  return drawn->second;
}

}  // namespace keelson::scenarios
