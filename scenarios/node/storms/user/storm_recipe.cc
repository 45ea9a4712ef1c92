// Tested by tests/tools/test_chosen_storm.py.
#include "scenarios/node/storms/user/storm_recipe.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/nearest_names.h"
#include "scenarios/base/retired_parts.h"
#include "scenarios/node/storms/user/line_checks.h"
#include "scenarios/node/storms/user/node_settings.h"

namespace keelson::scenarios {

namespace {

Error unknown_part(const std::string& name) {
  std::vector<std::string> parts;
  for (const StormPart& part : storm_parts()) parts.emplace_back(part.name);
  std::vector<std::string> faults;
  for (const FaultRow& row : fault_table()) {
    if (check_strikes_cluster(row)) faults.emplace_back(row.name);
  }
  return bad_options("the storm has no part '{}'; {}", name, say_nearest(name, parts, faults));
}

// REQUIRES: all wanted names are added before the others.
Result<void> add_name(const std::string& given, bool is_wanted, StormRecipe& recipe) {
  const std::string name = to_lower(without_margins(given));
  const auto was_wanted = [&](const Odds& odds) {
    return odds.part == name && odds.per_thousand > 0;
  };
  if (!is_wanted &&
      (recipe.wanted_faults.contains(name) || std::ranges::any_of(recipe.parts.odds, was_wanted)))
    return bad_options("'{}' is both wanted and left out", name);
  const auto part = std::ranges::find(storm_parts(), name, &StormPart::name);
  if (part != storm_parts().end()) {
    recipe.parts.odds.push_back({part->name, is_wanted ? Odds::kAlways : 0});
    return {};
  }
  if (const Retired* const retired = find_retired(kRetiredParts, name)) {
    if (!is_wanted) return {};
    return bad_options("the part '{}' is retired; the nearest is '{}'", name, retired->nearest);
  }
  const FaultRow* const fault = find_fault(name);
  if (fault == nullptr) return unknown_part(given);
  (is_wanted ? recipe.wanted_faults : recipe.unwanted_faults).insert(fault->name);
  return check_strikes_cluster(*fault);
}

Result<void> add_names(StormRecipe& recipe) {
  constexpr const char* kShapes[] = {
      "", "one_voter", "two_voters", "three_voters", "four_voters", "five_voters"};
  ClusterOptions& options = recipe.options;
  if (options.voters >= std::size(kShapes)) return bad_options("a storm has from 1 to 5 voters");
  if (options.voters > 0) TRY(add_name(kShapes[options.voters], true, recipe));
  for (const FaultKind kind : options.faults.kinds) recipe.wanted_faults.insert(name_of(kind));
  for (const std::string& name : options.with) TRY(add_name(name, true, recipe));
  for (const std::string& name : options.without) TRY(add_name(name, false, recipe));
  for (const std::string_view name : recipe.wanted_faults) {
    const std::optional<FaultKind> kind = programs::nemesis_kind(name);
    if (!kind) continue;
    if (!options.script.empty())
      return bad_options("a script replaces the random faults, so '{}' needs a line of it", name);
    if (!allows(options.faults, *kind, SIZE_MAX) && !options.faults.kinds.empty())
      options.faults.kinds.push_back(*kind);
  }
  return {};
}

// These parts only add faults of the usual kinds. So a user who chooses the faults gets them only
// by naming them.
void leave_out_further_faults(StormRecipe& recipe) {
  const ClusterOptions& options = recipe.options;
  if (options.script.empty() && options.faults.kinds.empty() && options.faults.actions_most > 0 &&
      recipe.unwanted_faults.empty())
    return;
  for (const char* const part : {"file_errors", "step_faults", "stalls", "needed_machine"}) {
    if (std::ranges::count(recipe.parts.odds, part, &Odds::part) == 0)
      recipe.parts.odds.push_back({part, 0});
  }
}

// A lease rests on running clocks, and a planner or a part such as many_groups chooses the number
// of groups itself.
Result<void> fit_parts_to_settings(StormRecipe& recipe) {
  sim::Choices zeros{sim::ChoicesByStream()};
  TRY(const auto named, select_parts(zeros, recipe.parts));
  const NodeSettings& settings = recipe.options.settings;
  for (const auto& [setting, guarantee] :
       {std::pair(kLeaseSetting, kRunningClocks), std::pair(kGroupsSetting, kNoPlanner)}) {
    if (!settings.contains(setting) || settings.at(setting) == 0) continue;
    recipe.parts.needs |= guarantee;
    for (const StormPart* const part : named) {
      if ((part->weakens & guarantee) != 0 || part->name.ends_with(setting))
        return bad_options("the part '{}' does not fit the setting '{}'", part->name, setting);
    }
  }
  return {};
}

// A faster clock would give up a long poll before its answer.
Result<void> check_client_clocks(const ClientClocks& clocks) {
  if (clocks.drift_ppm_most < 0 || clocks.drift_ppm_most > 100'000)
    return bad_options("client_clocks.drift_ppm_most must be from 0 to 100,000");
  if (clocks.skew_most != Duration::zero() &&
      (clocks.skew_most < std::chrono::milliseconds(1) || clocks.skew_most > std::chrono::years(1)))
    return bad_options("client_clocks.skew_most must be 0, or from 1 ms to a year");
  return {};
}

// The named parts decide which machines there are, and which faults are fair. So the lines are
// checked against a storm of those parts, which never runs.
Result<void> add_script(StormRecipe& recipe, bool may_get_clients) {
  recipe.parts.needs |= kUsualShape;
  sim::Choices zeros{sim::ChoicesByStream()};
  sim::World world(zeros, {});
  Report report;
  RunContext context{world, zeros, report};
  StormDraft draft(context, small_storm(), recipe.parts);
  recipe.apply_to(draft);
  FaultProfile fair;
  draft.options.make_plan = [&fair](std::size_t, const FaultProfile& profile) {
    fair = profile;
    return FaultPlan();
  };
  Storm storm(context, draft.options);
  for (const std::string& line : recipe.options.script) {
    std::vector<std::string> clients;
    if (const auto parsed = programs::read_step(to_lower(line)); parsed && may_get_clients)
      clients = parsed->machines;
    const auto step = step_for_cluster(line, recipe.script, storm.cluster(), clients);
    if (!step) return bad_options("the script has '{}': {}", line, step.error().message);
    const auto kind = programs::nemesis_kind(step->fault).value_or(FaultKind());
    if (recipe.unwanted_faults.contains(step->fault))
      return bad_options("the script has '{}', which is left out", step->fault);
    if (fair.on_per_thousand[static_cast<std::size_t>(kind)] == 0 &&
        without_clients(*step, recipe.script)) {
      return bad_options(
          "the script has '{}', which a cluster with these parts and settings need not survive",
          step->fault);
    }
    recipe.script.push_back(*step);
  }
  const auto span = programs::span_of_script(recipe.script, std::chrono::seconds(1));
  if (!span) return bad_options("the script {}", span.error().message);
  recipe.options.faults.span = std::max(recipe.options.faults.span, span->end);
  return {};
}

// Two clocks may drift in opposite directions. The lease must still end before an election can.
bool leases_survive(std::int64_t drift_ppm, Duration lease, Duration election_timeout) {
  constexpr std::int64_t kMillion = 1'000'000;
  constexpr std::chrono::microseconds kUnit(1);
  drift_ppm = std::abs(drift_ppm);
  return lease / kUnit * (kMillion + drift_ppm) <=
         election_timeout / kUnit * (kMillion - drift_ppm);
}

NodeConfig config_with(const ClusterOptions& options) {
  NodeConfig config = scenario_config(1, 1);
  apply_settings(options.settings, config);
  if (options.configure) options.configure(config);
  return config;
}

Result<void> check_drift(const ClusterOptions& options) {
  const std::int32_t drift = options.faults.drift_ppm_most;
  if (!options.faults.bad_conditions || drift == PlanBounds().drift_ppm_most) return {};
  const NodeConfig config = config_with(options);
  if (leases_survive(drift, config.lease, config.election_timeout)) return {};
  return bad_options("a read lease of {} need not survive clocks that drift by {} ppm",
                     say(config.lease), drift);
}

}  // namespace

Result<StormRecipe> StormRecipe::from(const ClusterOptions& options, bool may_get_clients) {
  if (options.faults.span < std::chrono::milliseconds(10) ||
      options.faults.span > std::chrono::days(1))
    return bad_options("the length of a storm must be from 10 ms to a day");
  TRY(check_client_clocks(options.client_clocks));
  if (options.operations_most == 0) return bad_options("operations_most must be at least 1");
  StormRecipe recipe{options, {.draws_others = options.draws_parts}};
  TRY(recipe.options.settings, checked_settings(options.settings));
  TRY(add_names(recipe));
  leave_out_further_faults(recipe);
  TRY(fit_parts_to_settings(recipe));
  TRY(check_drift(recipe.options));
  if (!options.script.empty()) TRY(add_script(recipe, may_get_clients));
  return recipe;
}

Duration StormRecipe::election_timeout() const {
  return config_with(options).election_timeout;
}

void StormRecipe::apply_to(StormDraft& draft) const {
  draft.options.safety_span = options.faults.span;
  draft.options.liveness_bound = options.liveness_bound;
  draft.options.profile.drift_ppm_most = std::abs(options.faults.drift_ppm_most);
  // A run with a lease could not have these faults.
  const Duration timeout = std::chrono::seconds(1);
  if (!leases_survive(options.faults.drift_ppm_most, raft::lease_max(timeout), timeout) &&
      !draft.has_rules_of_0_10)
    draft.options.leases = false;
  const std::string_view freeze = name_of(FaultKind::freeze_clock);
  for (std::size_t line = 0; line < script.size(); ++line) {
    if (script[line].fault == freeze && without_clients(script[line], Steps(script).first(line)))
      draft.options.leases = false;
  }
  draft.configure(std::bind_front(apply_settings, options.settings));
  if (options.configure) draft.configure(options.configure);
}

bool StormRecipe::draws(FaultKind kind, std::size_t nodes) const {
  return script.empty() && options.faults.actions_most > 0 &&
         !unwanted_faults.contains(name_of(kind)) && allows(options.faults, kind, nodes);
}

FaultPlan StormRecipe::draw_plan(sim::Choices& choices, std::size_t nodes,
                                 FaultProfile fair) const {
  for (std::size_t row = 0; row < kFaultKinds; ++row) {
    const auto kind = static_cast<FaultKind>(row);
    if (fair.on_per_thousand[row] > 0 && wanted_faults.contains(name_of(kind)))
      fair.set(kind, 1000);
    if (!draws(kind, nodes)) fair.set(kind, 0);
  }
  FaultProfile profile = within_bounds(std::move(fair), options.faults);
  for (const FaultRow& row : fault_table()) {
    if (row.share != nullptr && wanted_faults.contains(row.name)) profile.*row.share = 1000;
    if (row.share != nullptr && unwanted_faults.contains(row.name)) profile.*row.share = 0;
  }
  FaultPlan plan = draw_fault_plan_in_time(choices, nodes, options.faults.span, profile);
  if (!options.faults.one_victim || !plan.draw_later) return plan;
  plan.draw_later = [draw = plan.draw_later,
                     victim = choices.stream("storm/victim").choose(nodes)](std::size_t slot) {
    std::optional<FaultAction> action = draw(slot);
    if (action) aim_at_victim(victim, *action);
    return action;
  };
  return plan;
}

}  // namespace keelson::scenarios
