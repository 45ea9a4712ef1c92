// Tested by tests/tools/test_chosen_storm.py.
#include "scenarios/node/storms/user/storm_recipe.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/text.h"
#include "scenarios/base/faults/fault_names.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/base/faults/script_runner.h"
#include "scenarios/base/nearest_names.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/retired_parts.h"
#include "scenarios/base/test_events.h"
#include "scenarios/node/storms/user/node_settings.h"
#include "scenarios/node/storms/user/user_client.h"

namespace keelson::scenarios {

namespace {

template <typename... Arguments>
Error bad_options(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  return {ErrorCode::invalid_argument, fmt::format(format, std::forward<Arguments>(arguments)...)};
}

Result<void> check_strikes_cluster(const FaultRow& row) {
  if (row.agent == FaultRow::Agent::nemesis || row.share != nullptr) return {};
  return bad_options("'{}' strikes only Linux programs, and not Keelson's own cluster", row.name);
}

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
  const std::string name = in_lower_case(std::string(without_margins(given)));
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
  for (const char* const part : {"file_errors", "step_faults", "needed_machine"}) {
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

using Steps = std::span<const programs::ScriptStep>;

// `word` is in the line that follows `earlier`.
bool means_client(const std::string& word, Steps earlier) {
  const auto meant = programs::step_meant_by(word, earlier.size());
  if (!meant || earlier[*meant].machines.empty()) return word.starts_with("user");
  return means_client(earlier[*meant].machines.front(), earlier.first(*meant));
}

// Returns the line without its clients, or nothing if it strikes only clients.
std::optional<programs::ScriptStep> without_clients(programs::ScriptStep step, Steps earlier) {
  const auto is_client = [&](const std::string& word) { return means_client(word, earlier); };
  // The hold of a request may name its node, which it then strikes no more than this cut would.
  if (step.fault == name_of(FaultKind::hold_and_release) && is_client(step.machines.front()))
    step.fault = name_of(FaultKind::cut_clients);
  if (std::erase_if(step.machines, is_client) > 0 && step.machines.empty()) return std::nullopt;
  return step;
}

Result<void> check_clients(const programs::ScriptStep& step, Steps earlier,
                           const std::vector<std::string>& clients) {
  std::vector<std::string_view> possible;
  for (std::size_t row = 0; row < kFaultKinds; ++row) {
    const auto kind = static_cast<FaultKind>(row);
    if (UserClient::can_suffer(kind)) possible.push_back(name_of(kind));
  }
  for (const std::string& word : step.machines) {
    if (!means_client(word, earlier)) continue;
    if (std::ranges::count(possible, step.fault) == 0) {
      return bad_options("'{}' strikes only nodes; the faults of a client are {}", step.fault,
                         fmt::join(possible, ", "));
    }
    if (step.fault == name_of(FaultKind::hold_and_release) && word != step.machines.front())
      return bad_options("'{}' holds a client's request, so only a node may follow", step.fault);
    if (std::ranges::count(step.machines, word) > 1) return bad_options("'{}' is repeated", word);
    if (means_client(word, {}) && std::ranges::count(clients, word) == 0) {
      return bad_options("no client '{}' runs while faults strike{}{}", word,
                         clients.empty() ? "" : "; those that do are ", fmt::join(clients, ", "));
    }
  }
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
    if (const auto parsed = programs::parse_step(in_lower_case(line)); parsed && may_get_clients)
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

Result<void> check_machines(const programs::ScriptStep& step,
                            const std::vector<programs::ScriptStep>& earlier,
                            const Cluster& cluster) {
  std::vector<std::string> names;
  for (const sim::Machine* const machine : cluster.machines()) names.push_back(machine->name());
  return programs::check_targets(step, earlier, names);
}

// Returns "crash n1 n2".
std::string fault_and_machines(const programs::ScriptStep& step) {
  return fmt::format("{}{}{}", step.fault, step.machines.empty() ? "" : " ",
                     fmt::join(step.machines, " "));
}

// The tests of earlier releases may give a verb arguments that its fault has no use for. Such a
// verb strikes as it did there, and gets a warning where a line is refused.
programs::ScriptStep without_surplus(programs::ScriptStep step, std::size_t nodes, Report& report) {
  const FaultRow& row = fault_named(step.fault);
  if (row.name == name_of(FaultKind::partition) && nodes > 1 && step.machines.size() == nodes) {
    step.machines.resize(1);
    report.warn("'partition' takes one side and got all nodes, so it cuts off only the first");
  }
  if (row.machines == FaultRow::Machines::two && step.machines.size() > 2) {
    step.machines.resize(2);
    report.warn(fmt::format("'{}' takes two machines, so it spares the others", row.name));
  }
  if (row.machines == FaultRow::Machines::none && !std::exchange(step.machines, {}).empty())
    report.warn(fmt::format("'{}' strikes all nodes, so its targets have no effect", row.name));
  if (!row.has(FaultRow::delays | FaultRow::jumps) && std::exchange(step.amount, std::nullopt))
    report.warn(fmt::format("'{}' takes no amount, so its amount has no effect", row.name));
  return step;
}

const StormRecipe& empty_recipe() {
  static const StormRecipe recipe;
  return recipe;
}

const ClientGround& no_clients() {
  static const ClientGround ground;
  return ground;
}

const FaultProfile& all_faults() {
  static const FaultProfile profile;
  return profile;
}

// A report keeps only a view of a count's name.
std::string_view count_of_fault(std::string_view prefix, std::string_view fault) {
  static const std::set<std::string> names = [] {
    std::set<std::string> all;
    for (const FaultRow& row : fault_table())
      all.insert(
          {concat({kCountOfWantedFault, row.name}), concat({kCountOfScriptedFault, row.name})});
    return all;
  }();
  return *names.find(concat({prefix, fault}));
}

}  // namespace

Result<programs::ScriptStep> step_for_cluster(const std::string& line,
                                              const std::vector<programs::ScriptStep>& earlier,
                                              const Cluster& cluster,
                                              const std::vector<std::string>& clients) {
  TRY(programs::ScriptStep step, programs::parse_step(in_lower_case(line)));
  TRY(check_clients(step, earlier, clients));
  const std::optional<programs::ScriptStep> for_nodes = without_clients(step, earlier);
  if (!for_nodes) return step;
  const FaultRow& row = fault_named(step.fault);
  TRY(check_strikes_cluster(row));
  TRY(check_machines(*for_nodes, earlier, cluster));
  // The oracles allow for no more.
  const Duration most = std::max<Duration>(row.most, std::chrono::seconds(1));
  if (step.amount && std::chrono::abs(*step.amount) > most)
    return bad_options("'by' must be at most {}", say(most));
  return step;
}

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

class ChosenFaults::Runner : public programs::ScriptRunner {
 public:
  Runner(ChosenFaults& owner, RunContext& context, const std::vector<programs::ScriptStep>& steps)
      : ScriptRunner(context, steps, owner.storm_.nemesis(), owner.fair_,
                     owner.storm_.cluster().size()),
        owner_(owner) {}

  bool has_skipped() const { return has_skipped_; }

 protected:
  // The storm lasts until the fault has had its whole length.
  virtual void begin(const FaultAction& action) {
    if (!row_of(action.kind).has(FaultRow::instant))
      owner_.end_ = std::max(owner_.end_, owner_.world_.now() + action.duration);
    if (action.kind == FaultKind::freeze_clock)
      owner_.thaws_at_ = std::max(owner_.thaws_at_, owner_.world_.now() + action.duration);
    nemesis().strike(action);
  }
  virtual void begin_at(UserClient& client, const FaultAction& action) { client.strike(action); }
  Nemesis& nemesis() const { return owner_.storm_.nemesis(); }

 private:
  Nodes nodes_named(const std::string& word) const override { return owner_.nodes_named(word); }

  void strike(const FaultAction& action) override {
    std::uint64_t& count = owner_.struck_[step().fault];
    UserClient* const client = owner_.client_among(action.targets);
    if (client != nullptr && !client->is_busy()) return skip(client->name() + " had finished");
    if (client == nullptr && !is_survivable(action))
      return skip("the cluster of that run need not survive it");
    const auto is_vacant = [this](const std::string& word) { return nodes_meant_by(word).empty(); };
    // A line that names several machines counts once.
    const bool is_new = std::exchange(counted_, &step()) != &step();
    if (is_new && std::ranges::none_of(step().machines, is_vacant)) ++count;
    if (client == nullptr) return begin(action);
    FaultAction named = action;  // A hold has drawn a node, unless the line names one.
    named.targets.resize(std::min(named.targets.size(), step().machines.size()));
    begin_at(*client, named);
  }

  void skip(const std::string& reason) {
    has_skipped_ = true;
    warn("was skipped, because " + reason);
  }

  bool is_survivable(const FaultAction& action) const {
    return owner_.is_fair(action.kind) && nemesis().may_begin(action) &&
           (!row_of(action.kind).has(FaultRow::damages) ||
            nemesis().budget().may_harm(action.targets[0]));
  }

  ChosenFaults& owner_;
  const programs::ScriptStep* counted_ = nullptr;
  bool has_skipped_ = false;
};

class ChosenFaults::VerbRunner : public Runner {
 public:
  VerbRunner(ChosenFaults& owner, RunContext& context,
             const std::vector<programs::ScriptStep>& steps, std::optional<std::string> until)
      : Runner(owner, context, steps), until_(std::move(until)) {}

  std::function<void()> take_end() {
    return [ends = std::move(ends_)] {
      for (const auto& end : ends) end();
    };
  }

 private:
  std::string name_of_step() const override { return "'" + fault_and_machines(step()) + "'"; }

  // A verb says "until the healing" by a very long duration. But no healing thaws a clock.
  void begin(const FaultAction& action) override {
    constexpr Duration kLongestAwaited = std::chrono::minutes(1);
    if (until_) return ends_.push_back(nemesis().strike_until(action, *until_));
    if (action.duration > kLongestAwaited && action.kind != FaultKind::freeze_clock)
      return nemesis().strike(action);
    Runner::begin(action);
  }
  void begin_at(UserClient& client, const FaultAction& action) override {
    until_ ? ends_.push_back(client.strike_until(action, *until_)) : client.strike(action);
  }

  const std::optional<std::string> until_;
  std::vector<std::function<void()>> ends_;
};

ChosenFaults::ChosenFaults(Storm& storm, const StormRecipe& recipe, const FaultProfile& fair,
                           const ClientGround& clients)
    : storm_(storm),
      recipe_(recipe),
      fair_(fair),
      clients_(clients),
      may_drop_verbs_(clients.has_rules_of_0_11) {
  for (std::size_t line = 0; line < recipe.script.size(); ++line) {
    const Steps earlier = Steps(recipe.script).first(line);
    if (const auto fits = check_clients(recipe.script[line], earlier, names_of_clients()); !fits) {
      misuse(fmt::format("the script has '{}': {}", recipe.options.script[line],
                         fits.error().message));
    }
  }
}

ChosenFaults::ChosenFaults(Storm& storm)
    : ChosenFaults(storm, empty_recipe(), all_faults(), no_clients()) {
  may_drop_verbs_ = true;
}

ChosenFaults::~ChosenFaults() = default;

void ChosenFaults::start() {
  last_strike_ = world_.now() + recipe_.options.faults.span;
  watch_roles();
  script_ = std::make_unique<Runner>(*this, storm_.context(), recipe_.script);
  script_->start();
}

bool ChosenFaults::strike(const std::string& fault) {
  const auto step = step_for_cluster("at 0s: " + fault, {}, storm_.cluster(), names_of_clients());
  if (!step) misuse(fmt::format("strike() got '{}': {}", fault, step.error().message));
  const std::uint64_t before = struck_[step->fault];
  // A client that strikes in a loop must not prolong the storm for ever.
  const bool is_in_time = is_script_running_ || world_.now() <= last_strike_ + clients_.put_off_by;
  if (storm_.is_raging() && is_in_time) Runner(*this, storm_.context(), {*step}).play();
  return struck_[step->fault] > before;
}

std::function<void()> ChosenFaults::strike_verb(const programs::ScriptStep& step,
                                                const std::optional<std::string>& until) {
  const programs::ScriptStep line =
      without_surplus(step, storm_.cluster().size(), storm_.context().report);
  if (const auto checked = check_verb(line, until.has_value()); !checked) {
    misuse(fmt::format("the script strikes '{}': {}", fault_and_machines(line),
                       checked.error().message));
  }
  struck_.try_emplace(line.fault);
  if (!until && (storm_.nemesis().is_over() || storm_.nemesis().is_held())) {
    if (may_drop_verbs_) return [] {};
    misuse(fmt::format(
        "the script strikes '{}' {}, so that fault would be dropped", fault_and_machines(line),
        storm_.nemesis().is_over() ? "after the healing" : "while the storm is calm"));
  }
  // A verb draws nothing. Whatever it leaves open gets the simplest value.
  sim::Choices zeros{sim::ChoicesByStream()};
  RunContext context{world_, zeros, storm_.context().report};
  const std::vector steps{line};
  VerbRunner runner(*this, context, steps, until);
  runner.play_now();
  if (!may_drop_verbs_)
    have_verbs_struck_[line.fault][fault_and_machines(line)] |= !runner.has_skipped();
  return runner.take_end();
}

void ChosenFaults::calm_down() {
  if (may_drop_verbs_) return (void)storm_.calm_down();
  end_ = world_.now();
  for (UserClient* const client : clients_.under_faults) client->end_all_faults();
  if (storm_.calm_down()) storm_.nemesis().resume({});
}

bool ChosenFaults::is_fair(FaultKind kind) const {
  return fair_.on_per_thousand[static_cast<std::size_t>(kind)] > 0;
}

Result<void> ChosenFaults::check_verb(programs::ScriptStep step, bool has_no_length) const {
  using enum FaultKind;
  const FaultKind kind = programs::nemesis_kind(step.fault).value_or(FaultKind());
  // Unlike a line, a verb always has a duration. It may be zero.
  if (std::exchange(step.length, std::nullopt) < Duration::zero())
    return bad_options("its duration must not be negative");
  if (has_no_length && (kind == swizzle || kind == crash_loop || kind == freeze_clock))
    return bad_options("it needs a duration, so use strike() and not strike_until()");
  TRY(programs::check_step(step));
  const std::optional<programs::ScriptStep> for_nodes = without_clients(step, {});
  if (for_nodes != step && !script_)
    return bad_options("the clients begin with the faults, so use add_script_under_load()");
  TRY(check_clients(step, {}, names_of_clients()));
  if (!for_nodes) return {};
  if (kind == freeze_clock && !is_fair(kind) && storm_.config().lease > Duration::zero())
    return bad_options("the test has asked for read leases, which need not survive that");
  return check_machines(*for_nodes, {}, storm_.cluster());
}

bool ChosenFaults::are_over() const {
  // A line cannot strike in a calm that an episode has left behind.
  return (script_->is_done() || !storm_.is_raging()) &&
         world_.now() >= std::max({end_, thaws_at_, last_strike_});
}

void ChosenFaults::count_evidence() const {
  sim::FaultLedger& ledger = world_.ledger();
  if (script_) script_->finish();
  for (const FaultRow& row : fault_table()) {
    const auto lines = std::ranges::count(recipe_.script, row.name, &programs::ScriptStep::fault);
    const auto struck = struck_.find(row.name);
    const bool is_wanted = recipe_.wanted_faults.contains(row.name);
    if (!is_wanted && lines == 0 && struck == struck_.end()) continue;
    const bool has_begun = is_wanted ? row.share != nullptr || ledger.plans().begun[row.name] > 0
                                     : struck != struck_.end() && struck->second > 0 &&
                                           std::cmp_greater_equal(struck->second, lines);
    const bool has_lost_answer = row.name == name_of(FaultKind::reset_connections) &&
                                 ledger.plans().begun.contains(programs::kAimedReset);
    const bool has_struck = (has_begun && row.had_effect(ledger)) || has_lost_answer;
    // One verb that strikes must not hide another that every seed skips.
    const auto verbs = have_verbs_struck_.find(row.name);
    const bool has_verbs = verbs != have_verbs_struck_.end();
    const bool has_skipped_verb =
        has_verbs &&
        std::ranges::any_of(verbs->second, [](const auto& each) { return !each.second; });
    storm_.context().report.count(
        count_of_fault(lines > 0 || has_verbs ? kCountOfScriptedFault : kCountOfWantedFault,
                       row.name),
        has_struck && !has_skipped_verb ? 1 : 0);
  }
}

void ChosenFaults::watch_roles() {
  if (storm_.nemesis().is_over()) return;
  if (storm_.nemesis().is_held() && world_.now() < end_)
    storm_.context().report.warn(
        "a part has paused the fault phase, and ended a chosen fault early");
  if (const auto present = storm_.latest_leader(); present && present != leader_) {
    former_leader_ = std::exchange(leader_, present);
    // The usual probes are too rare to meet a leader that a line has just deposed.
    if (former_leader_ && !struck_.empty()) storm_.probes().send_burst(*former_leader_ + 1);
  }
  for (std::size_t node = 0; node < storm_.cluster().size(); ++node) {
    const std::uint64_t starts = storm_.cluster().machine(node + 1).incarnation();
    if (std::exchange(starts_[node], starts) != starts) last_started_ = node;
  }
  // Roles seldom change while the storm only waits for the long pause of a client.
  const bool is_idle =
      clients_.put_off_by > Duration::zero() && !clients_.has_rules_of_0_11 && are_over();
  world_.at(world_.now() + std::chrono::milliseconds(is_idle ? 100 : 5), [this] { watch_roles(); });
}

std::vector<std::size_t> ChosenFaults::nodes_named(const std::string& word) const {
  const std::optional<std::size_t> leader = storm_.latest_leader();
  std::vector<std::size_t> nodes;
  for (std::size_t node = 0; node < storm_.cluster().size(); ++node) {
    const bool follows = node != leader && node < storm_.config().peers.size();
    if (word == storm_.cluster().machine(node + 1).name() ||
        (word == programs::kLeader && node == leader) || (word == programs::kFollower && follows) ||
        (word == programs::kFormerLeader &&
         node == (leader == leader_ ? former_leader_ : leader_)) ||
        (word == programs::kLastStarted && node == last_started_))
      nodes.push_back(node);
  }
  for (std::size_t client = 0; client < clients_.under_faults.size(); ++client) {
    if (word == clients_.under_faults[client]->name())
      nodes.push_back(storm_.cluster().size() + client);
  }
  return nodes;
}

UserClient* ChosenFaults::client_among(const std::vector<std::size_t>& targets) const {
  const std::size_t nodes = storm_.cluster().size();
  return targets.empty() || targets[0] < nodes ? nullptr
                                               : clients_.under_faults[targets[0] - nodes];
}

std::vector<std::string> ChosenFaults::names_of_clients() const {
  std::vector<std::string> names(clients_.under_faults.size());
  std::ranges::transform(clients_.under_faults, names.begin(), &UserClient::name);
  return names;
}

}  // namespace keelson::scenarios
